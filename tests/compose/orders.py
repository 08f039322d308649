"""Orders in Redis, beside a task that polls it. usage: orders.py flawed|sound|exits.

All but `exits` repeat a write after an error. Only the write of `sound` is safe to repeat, and it comes twice.
"""

import os
import sys
import threading
import time
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import redis

KIND = sys.argv[1]
CACHE = redis.Redis("cache", 7000, socket_timeout=0.3)


def place(order: str) -> None:
    """Check the stock, and store the order."""
    CACHE.get("stock")
    if KIND == "sound":
        CACHE.set(order, 1)
        CACHE.get("stock")  # it follows a SET, and so does the first request of the next order
        CACHE.set(order, 1)
    else:
        CACHE.incr(order)


def poll() -> None:
    """Send the traffic that a cut must not be aimed at."""
    while True:
        time.sleep(0.05)
        try:
            CACHE.llen("jobs")
        except redis.RedisError:
            continue


class Orders(BaseHTTPRequestHandler):
    """A POST places the order with the name of its path, and a GET counts it."""

    def answer(self, copies: int) -> None:
        """Send the number as JSON."""
        self.send_response_only(HTTPStatus.OK)
        self.end_headers()
        self.wfile.write(b'{"copies": %d}' % copies)

    def do_POST(self) -> None:
        """Place an order."""
        try:
            place(self.path)
        except redis.RedisError:
            if KIND == "exits":
                os._exit(1)
            place(self.path)
        self.answer(1)

    def do_GET(self) -> None:
        """Count an order."""
        self.answer(int(CACHE.get(self.path) or 0))


threading.Thread(target=poll, daemon=True).start()
ThreadingHTTPServer(("", 8000), Orders).serve_forever()
