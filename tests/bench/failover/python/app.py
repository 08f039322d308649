"""Serves the configurations of Python; see ../configurations.toml and ../remedies.toml.

usage: app.py PORT CERTIFICATE CONFIGURATION..."""

import asyncio
import os
import sys
from collections.abc import Awaitable, Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from http import HTTPStatus
from unittest.mock import patch
from urllib.parse import parse_qsl

import asyncpg
import redis
import sqlalchemy

Write = Callable[[], Awaitable[object]]

PORT, CERTIFICATE, *CHOSEN = sys.argv[1:]
INSERT = "insert into writes values (1)"
WORKERS = 16
PG = "postgresql+psycopg://app:app@pg/app?gssencmode=disable"
LIBPQ_TIMEOUTS = "connect_timeout=2&tcp_user_timeout=2000&keepalives_idle=1&keepalives_interval=1"
MYSQL = "mysql+pymysql://app:app@mysql/app?connect_timeout=2&read_timeout=2&write_timeout=2"


def limited(write: Write) -> Write:
    """Refuses a request while all workers are busy, so that no backlog delays the other configurations."""
    free = asyncio.Semaphore(WORKERS)

    async def submit() -> object:
        if free.locked():
            raise RuntimeError("all workers are busy")
        async with free:
            return await write()

    return submit


def in_threads(write: Callable[[], object]) -> Write:
    threads = ThreadPoolExecutor(WORKERS)
    return lambda: asyncio.get_running_loop().run_in_executor(threads, write)


async def with_sqlalchemy(url: str, **options: object) -> Write:
    engine = sqlalchemy.create_engine(url, **options)

    def write() -> None:
        with engine.begin() as connection:
            connection.exec_driver_sql(INSERT)

    return in_threads(write)


async def with_asyncpg() -> Write:
    pool = await asyncpg.create_pool("postgresql://app:app@pg/app", ssl=False)
    return lambda: pool.execute(INSERT)


async def with_asyncpg_and_variables() -> Write:
    """No other configuration of that run may get the variables, and a pool reads them for each connection."""
    variables = dict(parse_qsl(os.environ["VARIABLES_ASYNCPG"]))

    async def connect(*arguments: object, **options: object) -> asyncpg.Connection:
        with patch.dict(os.environ, variables):
            connecting = asyncio.eager_task_factory(asyncio.get_running_loop(), asyncpg.connect(*arguments, **options))
        return await connecting

    pool = await asyncpg.create_pool("postgresql://app:app@pg/app", ssl=False, connect=connect)
    return lambda: pool.execute(INSERT)


async def with_redis(parameters: str = "", **options: object) -> Write:
    client = redis.Redis.from_url(f"redis://redis?{parameters}") if parameters else redis.Redis(host="redis", **options)
    return in_threads(lambda: client.incr("writes"))


CONFIGURATIONS: dict[str, Callable[[], Awaitable[Write]]] = {
    "pg_sqlalchemy": lambda: with_sqlalchemy(f"{PG}&sslmode=disable"),
    "pg_sqlalchemy_tls": lambda: with_sqlalchemy(
        f"{PG}&sslmode=verify-full&sslrootcert={CERTIFICATE}&{LIBPQ_TIMEOUTS}"),
    "pg_sqlalchemy_read_write": lambda: with_sqlalchemy(
        f"{PG}&sslmode=disable&{LIBPQ_TIMEOUTS}&target_session_attrs=read-write"),
    "pg_sqlalchemy_remedy": lambda: with_sqlalchemy(f"{PG}&sslmode=disable&{os.environ['REMEDY_LIBPQ']}"),
    "pg_sqlalchemy_ping": lambda: with_sqlalchemy(f"{PG}&sslmode=disable", pool_pre_ping=True),
    "pg_asyncpg": with_asyncpg,
    "pg_asyncpg_remedy": with_asyncpg_and_variables,
    "mysql_pymysql_remedy": lambda: with_sqlalchemy(
        f"mysql+pymysql://app:app@mysql/app?{os.environ['REMEDY_PYMYSQL']}", pool_recycle=20,
        connect_args={"ssl_disabled": True}),
    "mysql_pymysql_tls": lambda: with_sqlalchemy(f"{MYSQL}&ssl_ca={CERTIFICATE}"),
    "mysql_pymysql_recycle": lambda: with_sqlalchemy(MYSQL, pool_recycle=10, connect_args={"ssl_disabled": True}),
    "redis_py": with_redis,
    "redis_py_remedy": lambda: with_redis(os.environ["REMEDY_REDIS_PY"]),
    "redis_py_tls": lambda: with_redis(port=6380, ssl=True, ssl_ca_certs=CERTIFICATE, socket_timeout=2,
                                       socket_connect_timeout=2),
}


async def open_when_ready(name: str) -> Write:
    while True:
        try:
            write = await CONFIGURATIONS[name]()
            await write()
            return limited(write)
        except Exception as error:
            print(name, error, file=sys.stderr)
            await asyncio.sleep(1)


async def main() -> None:
    writers = {f"/{name}": await open_when_ready(name) for name in CHOSEN}

    async def answer(path: str) -> tuple[HTTPStatus, bytes]:
        if path not in writers:
            return HTTPStatus.NOT_FOUND, b""
        try:
            await writers[path]()
        except Exception as error:
            return HTTPStatus.SERVICE_UNAVAILABLE, repr(error).encode()
        return HTTPStatus.OK, b"ok"

    async def serve(incoming: asyncio.StreamReader, outgoing: asyncio.StreamWriter) -> None:
        with closing(outgoing), suppress(OSError, asyncio.IncompleteReadError):
            head = b""
            while b"connection: close" not in head.lower():
                head = await incoming.readuntil(b"\r\n\r\n")
                status, body = await answer(head.split()[1].decode())
                outgoing.write(f"HTTP/1.1 {status} {status.phrase}\r\nContent-Length: {len(body)}\r\n\r\n".encode()
                               + body)

    await (await asyncio.start_server(serve, "0.0.0.0", int(PORT), backlog=1024)).serve_forever()


asyncio.run(main())
