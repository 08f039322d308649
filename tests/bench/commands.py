#!/usr/bin/env python3
"""Times each command that only reads, and the pages of `serve`, on a usual input and on one of ten times its size.

A ratio near 10 is linear. Each time is the median of three tries.
usage: scripts/bench commands [FACTOR]   (default: 10; needs root and `scripts/setup shop docker-compose`)
"""

import contextlib
import json
import lzma
import os
import re
import sqlite3
import statistics
import subprocess
import sys
import tempfile
import time
import urllib.request
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path

from sized_inputs import kubernetes_api, write_cluster, write_project, write_recording

PROGRAM = Path(os.environ["ZQ_BUILD"]) / "bin/zonequake"
TESTS = Path(__file__).resolve().parents[1]
RECORDED_RUNS = sorted(TESTS.glob("replay/runs/*.db.xz"))
type Cases = Iterator[tuple[str, Callable[[], object]]]


def zonequake(*arguments: str) -> None:
    """Run a command, which may also report a failure in what it has read."""
    done = subprocess.run([PROGRAM, *arguments], capture_output=True, text=True, check=False)
    if done.returncode not in {0, 1}:
        sys.exit(f"zonequake {' '.join(arguments)}: {done.stdout}{done.stderr}")


def commands(*lines: str) -> Cases:
    """Name each command by its words before the bar."""
    for line in lines:
        yield line.partition(" |")[0], partial(zonequake, *line.replace("|", "").split())


def postpone(database: sqlite3.Connection, later: int) -> None:
    """Move the runs of a file by so many nanoseconds. An answer knows its runs by their times."""
    if database.execute("SELECT 1 FROM sqlite_master WHERE name = 'answers'").fetchall():
        for (started,) in database.execute("SELECT started_wall_ns FROM runs").fetchall():
            database.execute("UPDATE answers SET json = replace(json, ?, ?)", (started, started + later))
    database.execute("UPDATE runs SET started_wall_ns = started_wall_ns + :later, "
                     "ended_wall_ns = ended_wall_ns + :later", {"later": later})


def write_results(copies: int) -> list[str]:
    """Write each recorded run so many times, as if it had been repeated every day."""
    files = []
    for day in range(copies):
        for recorded in RECORDED_RUNS:
            files.append(f"{day}-{recorded.stem}")
            Path(files[-1]).write_bytes(lzma.decompress(recorded.read_bytes()))
            with contextlib.closing(sqlite3.connect(files[-1])) as database, database:
                postpone(database, day * 86_400 * 10**9)
    return files


def fetch(url: str) -> None:
    """Load a page of our own server."""
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url) as response:
        response.read()


def of_results(factor: int) -> Cases:
    """A results file with 42 runs."""
    zonequake("db", "merge", *write_results(2 * factor))
    runs = 2 * factor * len(RECORDED_RUNS)
    yield from commands("runs", "show --all | last", "why", "judge | last", "report | last -o run.html",
                        "report --format site | -o site", f"compare | 1..{runs // 2} {runs // 2 + 1}..{runs}",
                        "db prune --dry-run | --keep 1")
    with subprocess.Popen([PROGRAM, "serve", "--listen", "127.0.0.1:0"], stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True) as server:
        try:
            site = next(found[0] for line in server.stdout or [] if (found := re.search(r"http://\S+/", line)))
            for page in ("index.html", "run-1.html"):
                yield f"serve: {page}", partial(fetch, site + page)
        finally:
            server.terminate()


def of_cluster(factor: int) -> Cases:
    """A cluster file with 150 nodes."""
    write_cluster(Path("cluster.toml"), 150 * factor)
    yield from commands("catalogue | -c cluster.toml", "survive --fault all --save | steps -c cluster.toml",
                        "plan | steps/survive-isolate-zone-a.toml -c cluster.toml")


def of_project(factor: int) -> Cases:
    """A Compose project with 12 containers."""
    write_project(Path("compose.yaml"), 12 * factor)
    yield from commands("survive --save | steps --compose compose.yaml http://app0:8080/")


def of_recording(factor: int) -> Cases:
    """A recording with 300 requests."""
    write_recording(Path("visit.har"), 300 * factor)
    yield from commands("import | visit.har")


def of_namespace(factor: int) -> Cases:
    """A namespace with 600 pods."""
    with kubernetes_api(nodes=21 * factor, deployments=200 * factor) as url:
        Path("kubeconfig").write_text(json.dumps({
            "current-context": "bench",
            "clusters": [{"name": "bench", "cluster": {"server": url}}],
            "contexts": [{"name": "bench", "context": {"cluster": "bench"}}],
        }))
        yield from commands("check --namespace | shop")


def seconds(action: Callable[[], object]) -> float:
    """Return the wall time of one try."""
    start = time.monotonic()
    action()
    return time.monotonic() - start


def measure(cases: Callable[[int], Cases], factor: int) -> dict[str, float]:
    """Time the cases in a new folder."""
    with tempfile.TemporaryDirectory() as folder, contextlib.chdir(folder):
        os.environ.update(ZONEQUAKE_DB=f"{folder}/zonequake.db", KUBECONFIG=f"{folder}/kubeconfig")
        return {name: statistics.median(seconds(action) for _ in range(3)) for name, action in cases(factor)}


def main() -> None:
    """Print the table."""
    factor = int(sys.argv[1]) if sys.argv[1:] else 10
    if "IN_ENGINE" not in os.environ:  # which also has no route to the addresses of the inputs
        engine = TESTS / "compose/engine"
        sys.exit(subprocess.call([engine, sys.executable, *sys.argv], env=os.environ | {"IN_ENGINE": "yes"}))
    sys.stdout.write(f"{'usual':>44}{f'x {factor}':>10}{'ratio':>8}\n")
    for cases in (of_results, of_cluster, of_project, of_recording, of_namespace):
        usual, large = measure(cases, 1), measure(cases, factor)
        sys.stdout.write(f"{cases.__doc__}\n")
        for name, took in usual.items():
            sys.stdout.write(f"  {name:<32}{took:8.2f} s{large[name]:8.2f} s{large[name] / took:8.1f}\n")
        sys.stdout.flush()


main()
