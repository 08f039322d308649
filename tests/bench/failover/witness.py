"""Sends requests in an open loop, and decides whether each configuration has recovered."""

import asyncio
import random
import time
from collections import Counter
from contextlib import closing
from dataclasses import dataclass
from typing import Any

RATE = 10  # requests a second, for each configuration
TIMEOUT = 1.0
RECOVER_WITHIN = 30
WATCH = 20  # which has 200 requests, of which two may fail
SUCCESS = 0.99
STALL = 0.3  # if the witness or a whole application is this late, a timeout says nothing about a library
LASTING = 5  # seconds without a failure that end an outage


@dataclass(frozen=True)
class Request:
    sent: float
    error: str  # empty for a success


async def get(port: int, path: str) -> str:
    """Returns the error, if any."""
    try:
        async with asyncio.timeout(TIMEOUT):
            incoming, outgoing = await asyncio.open_connection("127.0.0.1", port)
            with closing(outgoing):
                outgoing.write(f"GET {path} HTTP/1.1\r\nHost: app\r\nConnection: close\r\n\r\n".encode())
                head, _, body = (await incoming.read()).decode(errors="replace").partition("\r\n\r\n")
    except OSError as failure:
        return type(failure).__name__
    return "" if head.startswith("HTTP/1.1 200") else body.strip()[:200] or "no response"


class Witness:
    def __init__(self, ports: dict[str, int]) -> None:
        self.ports = ports
        self.requests: dict[str, list[Request]] = {name: [] for name in ports}
        self.stalls: list[tuple[float, float]] = []

    async def run(self) -> None:
        """Sends until it is cancelled. The times are random, as those of customers are."""
        async with asyncio.TaskGroup() as tasks:
            for port in set(self.ports.values()):
                tasks.create_task(self.watch_for_stalls(port))
            due = time.monotonic()
            while True:
                due += random.expovariate(RATE * len(self.ports))
                if (left := due - time.monotonic()) > 0:
                    await asyncio.sleep(left)
                if (now := time.monotonic()) - due > STALL:
                    self.stalls.append((due, now))
                    due = now  # Catching up would be a burst, which makes pools grow.
                tasks.create_task(self.send(random.choice(list(self.ports))))

    async def send(self, name: str) -> None:
        sent = time.monotonic()
        error = await get(self.ports[name], f"/{name}")
        self.requests[name].append(Request(sent, error))

    async def watch_for_stalls(self, port: int) -> None:
        while True:
            sent = time.monotonic()
            await get(port, "/")  # which needs no store
            if (now := time.monotonic()) - sent > STALL:
                self.stalls.append((sent, now))
            await asyncio.sleep(TIMEOUT / 2)

    def between(self, name: str, start: float, end: float) -> list[Request]:
        return [request for request in self.requests[name] if start <= request.sent < end]

    def verdict(self, requests: list[Request]) -> str:
        failed = [request for request in requests if request.error]
        allowed = (1 - SUCCESS) * len(requests)
        if requests and len(failed) <= allowed:
            return "passed"
        certain = [request for request in failed
                   if not any(start - TIMEOUT <= request.sent <= end for start, end in self.stalls)]
        return "failed" if len(certain) > allowed else "undecided"

    def judge(self, name: str, baseline: tuple[float, float], clock: float) -> dict[str, Any]:
        """Returns the verdict, and the seconds from the clock's start to the outage's end, or None if it goes on."""
        limit, end = clock + RECOVER_WITHIN, clock + RECOVER_WITHIN + WATCH
        watched = self.between(name, limit, end)
        verdict = self.verdict(watched) if self.verdict(self.between(name, *baseline)) == "passed" else "undecided"
        last = clock
        for failure in sorted(request.sent for request in self.between(name, clock, end) if request.error):
            if verdict != "passed" or failure - last < LASTING:
                last = failure
        return {"verdict": verdict,
                "recovered": round(last - clock, 1) if last < end - LASTING else None,
                "requests": len(watched),
                "errors": dict(Counter(request.error for request in watched if request.error).most_common()),
                "failed_before_clock": sum(bool(request.error) for request in self.between(name, baseline[1], clock))}
