"""The shop's app. POST /orders takes an order, GET /orders/NUMBER shows it, GET /checkout shows how many there are,
and GET /health is for HAProxy."""
import json
import logging
import os
import urllib.request
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import redis

# Without a timeout, a connection to a lost server waits until TCP gives up, which takes 15 minutes.
TIMEOUT = None if os.environ["REDIS_TIMEOUT"] == "none" else float(os.environ["REDIS_TIMEOUT"])
SENTINELS = [(host, 26379) for host in os.environ["SENTINELS"].split(",")]
PRICES = os.environ["PRICES"]
# Redis acknowledges a write before any replica has it. If the master is then replaced, the write is gone.
WAITS_FOR_REPLICA = os.environ.get("WAIT_FOR_REPLICA") == "yes"

master = redis.Sentinel(SENTINELS, socket_timeout=TIMEOUT).master_for("mymaster", max_connections=16)


def take_order(order):
    number = master.incr("orders")
    commands = master.pipeline(transaction=False).set(f"order:{number}", order)
    if WAITS_FOR_REPLICA:
        commands.wait(1, 300)
    if not commands.execute()[-1]:
        raise redis.RedisError("no replica has the order")
    return 201, json.dumps({"number": number})


def show_order(number):
    order = master.get(f"order:{number}")
    return (200, order.decode()) if order else (404, "no such order")


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        if self.path == "/checkout":
            self.serve(lambda: (200, f"{int(master.get('orders') or 0)} orders so far"))
        elif self.path.startswith("/orders/"):
            self.serve(lambda: show_order(self.path.removeprefix("/orders/")))
        else:
            self.respond(*((200, "ok") if self.path == "/health" else (404, "not found")))

    def do_POST(self):
        order = self.rfile.read(int(self.headers["Content-Length"]))
        self.serve(lambda: take_order(order))

    def serve(self, work):
        try:
            if PRICES != "none":
                urllib.request.urlopen(f"http://{PRICES}:9000/", timeout=0.5).read()
            response = work()
        except redis.RedisError as error:
            self.fail(f"redis: {error}")
        except OSError as error:
            self.fail(f"prices: {error}")
        else:
            self.respond(*response)

    def fail(self, text):
        logging.error(text)
        self.respond(503, text)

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
