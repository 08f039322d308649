"""Orders in PostgreSQL, whose transaction is repeated after any error. For tests/bench/cuts.sh.

usage: orders.py serve flawed|sound EXCHANGES   the table of `sound` takes an order only once
       orders.py random CUTS                    prints how many orders that many cuts at random times have doubled
"""

import contextlib
import itertools
import queue
import random
import socket
import sys
import threading
import time
from collections.abc import Iterator
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import psycopg2
import psycopg2.extensions

ORDERS_A_SECOND = 10  # as zonequake sends by default
IDLE: queue.LifoQueue[psycopg2.extensions.connection] = queue.LifoQueue()
SOCKETS: list[socket.socket] = []


@contextlib.contextmanager
def transaction() -> Iterator[psycopg2.extensions.cursor]:
    """Use a pooled connection, which is dropped after an error."""
    try:
        connection = IDLE.get_nowait()
    except queue.Empty:
        connection = psycopg2.connect("host=db user=shop dbname=postgres sslmode=disable tcp_user_timeout=1000")
        if sys.argv[1] == "random":
            SOCKETS.append(socket.fromfd(connection.fileno(), socket.AF_INET, socket.SOCK_STREAM))
    with connection:
        yield connection.cursor()
    IDLE.put(connection)


def place(table: str, order: str, exchanges: int) -> None:
    """Store the order. BEGIN, INSERT and COMMIT are three of the exchanges."""
    for _ in range(8):
        with contextlib.suppress(psycopg2.Error):
            with transaction() as cursor:
                for item in range(exchanges - 3):
                    cursor.execute("SELECT %s", [item])
                cursor.execute(f"INSERT INTO {table} VALUES (%s) ON CONFLICT DO NOTHING", [order])
            return
    raise TimeoutError


class Orders(BaseHTTPRequestHandler):
    """A POST places the order with the name of its path, and a GET counts it."""

    def answer(self, copies: int) -> None:
        """Send the number as JSON."""
        self.send_response_only(HTTPStatus.OK)
        self.end_headers()
        self.wfile.write(b'{"copies": %d}' % copies)

    def do_POST(self) -> None:
        """Place an order."""
        place(sys.argv[2], self.path, int(sys.argv[3]))
        self.answer(1)

    def do_GET(self) -> None:
        """Count an order."""
        with transaction() as cursor:
            cursor.execute(f"SELECT FROM {sys.argv[2]} WHERE name = %s", [self.path])
        self.answer(cursor.rowcount)


def keep_ordering() -> None:
    """Place orders at random times."""
    for number in itertools.count():
        time.sleep(random.expovariate(ORDERS_A_SECOND))
        place("flawed", str(number), 3)


def cut_at_random(cuts: int) -> int:
    """End all connections that many times, and return the number of doubled orders."""
    threading.Thread(target=keep_ordering, daemon=True).start()
    for _ in range(cuts):
        time.sleep(random.uniform(0.15, 0.25))
        while SOCKETS:
            with SOCKETS.pop() as each, contextlib.suppress(OSError):
                each.shutdown(socket.SHUT_RDWR)
    cursor = psycopg2.connect("host=db user=shop dbname=postgres").cursor()
    cursor.execute("SELECT FROM flawed GROUP BY name HAVING count(*) > 1")
    return cursor.rowcount


if sys.argv[1] == "serve":
    ThreadingHTTPServer(("", 8000), Orders).serve_forever()
else:
    print(cut_at_random(int(sys.argv[2])))
