"""A counter in Redis, behind one shared connection. usage: counter.py flawed|sound.

Both connect again after an error of the socket. Only `sound` has a timeout, and also leaves a read-only server.
"""

import sys
import threading
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import redis

IS_SOUND = sys.argv[1] == "sound"
CACHE = redis.Connection("cache", 7000, socket_timeout=0.5 if IS_SOUND else None)
IN_USE = threading.Lock()


def ask(command: str) -> bool:
    """Return whether Redis has carried the command out."""
    if not IN_USE.acquire(timeout=0.5):
        return False
    try:
        CACHE.send_command(command, sys.argv[1])
        CACHE.read_response()
    except redis.RedisError:
        if IS_SOUND:
            CACHE.disconnect()
        return False
    finally:
        IN_USE.release()
    return True


class Counter(BaseHTTPRequestHandler):
    """Serves /count, which writes, /read, and any other path without Redis."""

    def do_GET(self) -> None:
        """Answer without a body."""
        command = {"/count": "INCR", "/read": "GET"}.get(self.path)
        self.send_response_only(HTTPStatus.OK if command is None or ask(command) else HTTPStatus.SERVICE_UNAVAILABLE)
        self.end_headers()


ThreadingHTTPServer.request_queue_size = 128
ThreadingHTTPServer(("", 8000), Counter).serve_forever()
