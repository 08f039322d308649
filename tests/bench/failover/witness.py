"""Sends requests in an open loop, and decides whether each configuration has recovered."""

import asyncio
import random
import time
from collections import Counter
from dataclasses import dataclass
from typing import Any

RATE = 10  # requests a second, for each configuration
TIMEOUT = 1.0
RECOVER_WITHIN = 30
WATCH = 20  # which has 200 requests, of which two may fail
SUCCESS = 0.99
STALL = 0.3  # a witness that is this late cannot blame the application for a timeout
LASTING = 3  # seconds without a failure that count as a recovery at the end of the watch


@dataclass(frozen=True)
class Request:
    sent: float
    error: str  # empty for a success


class Witness:
    def __init__(self, ports: dict[str, int]) -> None:
        self.ports = ports
        self.requests: dict[str, list[Request]] = {name: [] for name in ports}
        self.stalls: list[tuple[float, float]] = []

    async def run(self) -> None:
        """Sends until it is cancelled. The times are random, as those of customers are."""
        async with asyncio.TaskGroup() as tasks:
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
        try:
            async with asyncio.timeout(TIMEOUT):
                incoming, outgoing = await asyncio.open_connection("127.0.0.1", self.ports[name])
                try:
                    outgoing.write(f"GET /{name} HTTP/1.1\r\nHost: app\r\nConnection: close\r\n\r\n".encode())
                    response = (await incoming.read()).decode(errors="replace")
                finally:
                    outgoing.close()
            body = response.partition("\r\n\r\n")[2]
            error = "" if response.startswith("HTTP/1.1 200") else body.strip()[:200] or "no response"
        except OSError as failure:
            error = type(failure).__name__
        self.requests[name].append(Request(sent, error))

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
        """Returns the verdict, and the seconds from the clock's start to the last failure, or None if they go on."""
        limit, end = clock + RECOVER_WITHIN, clock + RECOVER_WITHIN + WATCH
        watched = self.between(name, limit, end)
        verdict = self.verdict(watched) if self.verdict(self.between(name, *baseline)) == "passed" else "undecided"
        outage = self.between(name, clock, limit if verdict == "passed" else end)
        last = max((request.sent for request in outage if request.error), default=clock)
        return {"verdict": verdict,
                "recovered": round(last - clock, 1) if last < end - LASTING else None,
                "requests": len(watched),
                "errors": dict(Counter(request.error for request in watched if request.error).most_common()),
                "failed_before_clock": sum(bool(request.error) for request in self.between(name, baseline[1], clock))}
