#!/usr/bin/env python3
"""Compares the client of a service with k6, on the same node in the same run.

In the first run, a partition takes one service away and makes 30 % of another's
requests fail. Both clients must agree on the outage's start and end within
0.5 s, and on the failed share within 3 points. The second run measures the cost
of 2,000 requests a second. Needs root, and haproxy and k6 in PATH; conda-forge
has k6.
"""

import contextlib
import csv
import os
import pathlib
import shutil
import sqlite3
import subprocess
import sys
import tempfile
import time

from agents import SECOND, cluster_text, cpu_seconds, find_agents, largest, sum_fields

NAME = f"bench{os.getpid()}"
URLS = {
    "lost": "http://10.66.1.1:8080/",
    "partial": "http://10.66.3.1:8080/partial",
    "steady": "http://10.66.3.1:8080/",
}
CLIENT = "b1"
FAULT_SECONDS = 20
INTERVAL = 0.25  # zq::kRequestInterval

HAPROXY = """
defaults
  mode http
  timeout connect 1s
  timeout client 1m
  timeout server 1m
frontend shop
  bind :8080
  http-request return status 503 if { path /partial } { nbsrv(zone_a) eq 0 } { rand(100) lt 30 }
  http-request return status 200
backend zone_a
  server a1 10.66.1.1:8080 check inter 500ms
"""

EXPERIMENT = f"""
title = "Zone a is partitioned"
expects_outage = true

[[phase]]
name = "baseline"
lasts = "10s"

[[phase]]
name = "partition"
lasts = "{FAULT_SECONDS}s"
fault = [{{ kind = "partition", between = ["zone:a", "!zone:a"] }}]

[[phase]]
name = "recovery"
lasts = "15s"
"""

# k6 dates a request at its end, so the script records the start.
K6 = """
import http from 'k6/http';
import { Trend } from 'k6/metrics';
const ok = new Trend('ok'), failed = new Trend('failed');
export const options = { scenarios: { load: {
  executor: 'constant-arrival-rate', rate: Number(__ENV.RATE), duration: '10m', preAllocatedVUs: 250,
} } };
export default function () {
  const start = Date.now() / 1000;
  const response = http.get(__ENV.URL, { timeout: '1s' });
  if (__ENV.RECORD) (response.status === 200 ? ok : failed).add(start);
}
"""


def start_on(node, command, cleanup):
    process = subprocess.Popen(["ip", "netns", "exec", f"zq-{NAME}-{node}", *command], stdout=subprocess.DEVNULL)
    cleanup.callback(process.wait)
    cleanup.callback(process.terminate)
    return process


def k6_command(folder, service, rate, record):
    command = ["k6", "run", "--quiet", "--no-usage-report", "--log-output=none", "--address=", folder / "k6.js"]
    command += ["-e", f"URL={URLS[service]}", "-e", f"RATE={rate}"]
    if record:
        # With reuse, k6 hands the first connection after the heal to requests that began up to a timeout earlier.
        command += ["--no-connection-reuse", "-e", "RECORD=1", "--out", f"csv={folder / service}.csv"]
    return command


@contextlib.contextmanager
def partition(folder, services, rate, record):
    """Runs the experiment beside one k6 for each service. Yields those processes when the fault starts."""
    cluster, store = folder / "cluster.toml", folder / "results.db"
    tables = [f'[[service]]\nname = "{name}"\nhttp = "{URLS[name]}"\nfrom = "zone:b"\nrate = {rate}\n'
              for name in services]
    cluster.write_text(cluster_text(NAME, 4) + "".join(tables))
    for name, text in {"haproxy.cfg": HAPROXY, "partition.toml": EXPERIMENT, "k6.js": K6}.items():
        (folder / name).write_text(text)
    program = pathlib.Path(os.environ["ZQ_BUILD"]) / "bin/zonequake"
    with contextlib.ExitStack() as cleanup:
        cleanup.callback(subprocess.run, [program, "testbed", "down", "-c", cluster], stdout=sys.stderr)
        subprocess.run([program, "testbed", "up", "-c", cluster], stdout=sys.stderr, check=True)
        for node in ("a1", "c1"):
            start_on(node, ["haproxy", "-q", "-n", "2000", "-f", folder / "haproxy.cfg"], cleanup)
        rivals = [start_on(CLIENT, k6_command(folder, name, rate, record), cleanup) for name in services]
        command = [program, "run", folder / "partition.toml", "--cluster", cluster, "--db", store]
        with subprocess.Popen(command, stdout=sys.stderr) as run:
            while time.monotonic_ns() < (largest(store, "fault_mono_ns", "runs") or float("inf")):
                if run.poll() is not None:
                    sys.exit("cannot compare the clients: the run ended before its fault")
                time.sleep(0.1)
            yield rivals


def query(folder, sql, *values):
    with contextlib.closing(sqlite3.connect(folder / "results.db")) as db:
        return db.execute(sql, values).fetchall()


def our_requests(folder, service):
    """Returns rows of (monotonic seconds, successes, failures)."""
    sql = "SELECT from_mono_ns / 1e9 + ?, ok, wrong + timed_out + errors FROM requests WHERE service = ?"
    return query(folder, sql, INTERVAL / 2, service)


def k6_requests(folder, service):
    """Returns rows like those of our_requests()."""
    offset = time.time() - time.monotonic()
    with open(folder / f"{service}.csv", encoding="utf-8") as file:
        return [(float(row["metric_value"]) - offset, row["metric_name"] == "ok", row["metric_name"] == "failed")
                for row in csv.DictReader(file) if row["metric_name"] in ("ok", "failed")]


def summarize(rows, fault):
    """Returns the first and the last failure in seconds since the fault, and the percentage that failed in it."""
    # On a busy machine, k6 times out by itself while the run starts.
    failures = [at - fault for at, _, failed in rows if failed and at > fault - 1]
    during = [(ok, failed) for at, ok, failed in rows if 0 <= at - fault < FAULT_SECONDS]
    return min(failures), max(failures), 100 * sum(failed for _, failed in during) / sum(map(sum, during))


def print_row(title, ours, theirs, remark=""):
    print(f"{title:32}{ours:10.2f}{theirs:10.2f}  {remark}".rstrip())


def compare_failures(folder):
    """Returns whether both clients saw the same."""
    services = ["lost", "partial"]
    with partition(folder, services, 200, record=True):
        fault = largest(folder / "results.db", "fault_mono_ns", "runs") / SECOND
    agree = True
    print(f"{'':32}{'zonequake':>10}{'k6':>10}")
    for service in services:
        results = [summarize(read(folder, service), fault) for read in (our_requests, k6_requests)]
        for title, limit, ours, theirs in zip(("start, s", "end, s", "failed, %"), (0.5, 0.5, 3), *results):
            is_close = abs(ours - theirs) <= limit
            print_row(f"{service}: {title}", ours, theirs, "" if is_close else "WRONG")
            agree &= is_close
    return agree


def children_of(process):
    """Returns the children of an agent, such as the zonequake-load that sends its requests."""
    pids = subprocess.check_output(["pgrep", "--parent", process.name], text=True).split()
    return [pathlib.Path("/proc", pid) for pid in pids]


def compare_cost(folder):
    with partition(folder, ["steady"], 2000, record=False) as (rival,):
        k6 = pathlib.Path(f"/proc/{rival.pid}")
        agent = next(agent for agent in find_agents(NAME) if (agent / "ns/net").samefile(k6 / "ns/net"))
        sides = [[agent, *children_of(agent)], [k6]]
        before = [sum(map(cpu_seconds, side)) for side in sides]
        time.sleep(FAULT_SECONDS)
        cpu = [100 * (sum(map(cpu_seconds, side)) - used) / FAULT_SECONDS for side, used in zip(sides, before)]
        memory = [sum(sum_fields(process / "status", "VmHWM") for process in side) * 1024 / 1e6 for side in sides]
    print_row("CPU, % of a core", *cpu, f"ratio {cpu[0] / cpu[1]:.2f}; goal: 0.5")
    print_row("peak memory, MB", *memory)
    [(served, seconds)] = query(folder, "SELECT sum(ok), sum(kept) * ? FROM requests", INTERVAL)
    [(stored,)] = query(folder, "SELECT sum(pgsize - unused) FROM dbstat WHERE name NOT LIKE 'sqlite_schema'")
    print(f"{served / seconds:.0f} requests a second succeeded")
    print(f"an hour of this run would store at most {stored / seconds * 3600 / 1e6:.0f} MB; goal: 50")


def main():
    for program in ("haproxy", "k6"):
        if not shutil.which(program):
            sys.exit(f"cannot compare the clients: {program} is not in PATH; see scripts/bench clients --help")
    with tempfile.TemporaryDirectory() as first, tempfile.TemporaryDirectory() as second:
        agree = compare_failures(pathlib.Path(first))
        compare_cost(pathlib.Path(second))
    return 0 if agree else 1


if __name__ == "__main__":
    sys.exit(main())
