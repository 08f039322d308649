"""The shop's app. GET /checkout takes the next order number from Redis, and GET /health is for HAProxy."""
import logging
import os
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import redis

# Without a timeout, a connection to a lost server waits until TCP gives up, which takes 15 minutes.
TIMEOUT = None if os.environ["REDIS_TIMEOUT"] == "none" else float(os.environ["REDIS_TIMEOUT"])
SENTINELS = [(host, 26379) for host in os.environ["SENTINELS"].split(",")]

master = redis.Sentinel(SENTINELS, socket_timeout=TIMEOUT).master_for("mymaster", max_connections=16)


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        if self.path == "/checkout":
            self.check_out()
        elif self.path == "/health":
            self.respond(200, "ok")
        else:
            self.respond(404, "not found")

    def check_out(self):
        try:
            self.respond(200, f"order {master.incr('orders')}")
        except redis.RedisError as error:
            logging.error("redis: %s", error)
            self.respond(503, f"redis: {error}")

    def respond(self, status, text):
        body = text.encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_request(self, *_):
        """Keeps the log for errors."""


class Server(ThreadingHTTPServer):
    request_queue_size = 128  # the default of 5 drops connections in a burst


logging.basicConfig(format="%(asctime)s %(levelname)s %(message)s")
Server(("", 8000), Handler).serve_forever()
