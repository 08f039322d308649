"""An ordinary application. POST /orders takes an order, and GET /orders/NUMBER shows it."""

import json
import logging
import os
from collections.abc import Callable
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import redis

Response = tuple[HTTPStatus, bytes]

# Without a timeout, a connection that the server has lost waits until TCP gives up, which takes 15 minutes.
TIMEOUT = None if os.environ["DB_TIMEOUT"] == "none" else float(os.environ["DB_TIMEOUT"])
# All requests share one connection, as they do with ioredis, Lettuce or StackExchange.Redis.
POOL = redis.BlockingConnectionPool(max_connections=1, timeout=0.5, host=os.environ["DB"], socket_timeout=TIMEOUT)
DB = redis.Redis(connection_pool=POOL)
LOG = logging.getLogger("orders")


def take_order(order: bytes) -> Response:
    """Store the order under a new number."""
    number = DB.incr("orders")
    DB.set(f"order:{number}", order)
    return HTTPStatus.CREATED, json.dumps({"number": number}).encode()


def show_order(number: str) -> Response:
    """Return the order as it was placed."""
    order = DB.get(f"order:{number}")
    return (HTTPStatus.OK, order) if order else (HTTPStatus.NOT_FOUND, b"no such order")


class Orders(BaseHTTPRequestHandler):
    """Serves one connection."""

    def do_GET(self) -> None:
        """Show an order."""
        self.serve(lambda: show_order(self.path.removeprefix("/orders/")))

    def do_POST(self) -> None:
        """Take an order."""
        order = self.rfile.read(int(self.headers["Content-Length"]))
        self.serve(lambda: take_order(order))

    def serve(self, work: Callable[[], Response]) -> None:
        """Answer with the result of the work, or with its error."""
        try:
            status, body = work()
        except redis.RedisError as error:
            status, body = HTTPStatus.SERVICE_UNAVAILABLE, str(error).encode()
            LOG.warning("redis: %s", error)
        self.send_response_only(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


logging.basicConfig(format="%(asctime)s %(levelname)s %(message)s")
ThreadingHTTPServer.request_queue_size = 128  # the default of 5 drops connections in a burst
ThreadingHTTPServer(("", 8000), Orders).serve_forever()
