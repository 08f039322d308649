#!/usr/bin/env python3
"""Partitions 200 real agents in network namespaces, and measures their cost.

A packet capture on the testbed's router checks, independently of the agents,
that no path probe crosses the partition later than 1 ms after its planned
start. Around that instant, the benchmark sends extra probes from every node as
fast as it can. The same check must fail between zones without a fault. The
baseline is a cluster of 12 agents, which probe more often. Needs root.

usage: agents [--check] [NODES]...   (default: 12 200)
  --check   each agent also runs a TCP health check once a second
"""

import argparse
import contextlib
import ctypes
import dataclasses
import math
import os
import pathlib
import signal
import socket
import sqlite3
import struct
import subprocess
import sys
import tempfile
import time

ZONES = "abcd"  # a and b are partitioned from c and d
FAULT_SECONDS = 25
IDLE_SECONDS = 3
PROBE_PORT = 5799
SECOND = 10**9
LATEST_CROSSING = 10**6
FLOOD = SECOND // 5  # before and after the fault's start
LARGE_CLUSTER = 100
MOST_CPU_PERCENT = 0.3
MOST_PRIVATE_MB = 20

# Linux's constants that Python 3.11 lacks.
ETH_P_IP = 0x0800
SO_RCVBUFFORCE = 33
SO_TIMESTAMPNS = 35
SOL_PACKET = 263
PACKET_STATISTICS = 6
LIBC = ctypes.CDLL(None, use_errno=True)

EXPERIMENT = f"""
title = "Two zones are partitioned"
select.cut = "zone:a | zone:b"
limits.max_zones_cut = 2

[[phase]]
name = "baseline"
lasts = "3s"

[[phase]]
name = "partition"
lasts = "{FAULT_SECONDS}s"
fault = [{{ kind = "partition", between = ["cut", "!cut"] }}]

[[phase]]
name = "recovery"
lasts = "5s"

[[expect]]
id = "partition-is-seen"
during = "partition"
eventually = "max(net.reachable{{from=cut, to!=cut}}) == 0"
within = "5s"

[[expect]]
id = "rest-is-reachable"
during = "partition"
always = "min(net.reachable{{from!=cut, to!=cut}}) == 1"
"""

# The agent's own port for throughput measurements is the only server on a bare node.
CHECK = f"""
[[signal]]
name = "port"
kind = "measurement"
tcp = "{{ip}}:{PROBE_PORT}"
every = "1s"
"""


def cluster_text(name, nodes):
    recipe = pathlib.Path(__file__).resolve().parents[2] / "experiments/recipes/bare.toml"
    text = f'name = "{name}"\ntestbed.recipe = "{recipe}"\n[[region]]\nname = "east"\n'
    for index, zone in enumerate(ZONES):
        text += f'[[region.zone]]\nname = "{zone}"\n'
        for host, _ in enumerate(range(index, nodes, len(ZONES)), 1):
            text += f'[[region.zone.node]]\nname = "{zone}{host}"\nroles = ["agent"]\n'
            text += f'addresses = ["10.66.{index + 1}.{host}"]\n'
    return text


def find_agents(name):
    agents = []
    for process in pathlib.Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            command = (process / "cmdline").read_bytes()
            if b"\0serve\0" in command and f"/{name}/".encode() in command:
                agents.append(process)
    return agents


def cpu_seconds(process):
    clock = ctypes.c_int()
    if LIBC.clock_getcpuclockid(int(process.name), ctypes.byref(clock)) != 0:
        sys.exit(f"cannot measure the agent {process.name}: it has exited")
    return time.clock_gettime(clock.value)


def cpu_percent(agents, seconds):
    before = [cpu_seconds(agent) for agent in agents]
    start = time.monotonic()
    time.sleep(seconds)
    took = time.monotonic() - start
    return [(cpu_seconds(agent) - then) / took * 100 for agent, then in zip(agents, before)]


def sum_fields(path, prefix):
    lines = path.read_text().splitlines()
    return sum(int(line.split()[1]) for line in lines if line.startswith(prefix))


def enter(namespace):
    if LIBC.setns(namespace.fileno(), 0) != 0:
        raise OSError(ctypes.get_errno(), "cannot enter a network namespace")


def open_socket(namespace, family, protocol=0):
    with open("/proc/self/ns/net") as own, open(f"/run/netns/{namespace}") as other:
        enter(other)
        try:
            return socket.socket(family, socket.SOCK_DGRAM, protocol)
        finally:
            enter(own)


def open_senders(name, nodes, cleanup):
    """Returns a socket in each node, connected to a node on the other side."""
    senders = []
    for node in range(nodes):
        host, zone = divmod(node, len(ZONES))
        sender = open_socket(f"zq-{name}-{ZONES[zone]}{host + 1}", socket.AF_INET)
        senders.append(cleanup.enter_context(sender))
        sender.connect((f"10.66.{(zone + 2) % len(ZONES) + 1}.{host + 1}", PROBE_PORT))
    return senders


def open_capture(namespace):
    """Returns a socket in which the kernel keeps the IPv4 packets that the namespace receives."""
    capture = open_socket(namespace, socket.AF_PACKET, socket.htons(ETH_P_IP))
    capture.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 500 << 20)
    capture.setsockopt(socket.SOL_SOCKET, SO_TIMESTAMPNS, 1)
    capture.setblocking(False)
    return capture


@dataclasses.dataclass
class Probe:
    at: int  # nanoseconds after the fault's planned start
    source: bytes
    crosses: bool


def read_probes(capture, start):
    """Returns the captured path probes up to the fault's end."""
    _, dropped = struct.unpack("II", capture.getsockopt(SOL_PACKET, PACKET_STATISTICS, 8))
    if dropped:
        sys.exit(f"cannot check the partition: the capture lost {dropped} packets")
    wall_start = start + max(time.time_ns() - time.monotonic_ns() for _ in range(100))
    probes = []
    with contextlib.suppress(BlockingIOError):
        while True:
            packet, control, _, _ = capture.recvmsg(24, 64)
            protocol, source, target, port = struct.unpack("!9xB2x4s4s2xH", packet)
            seconds, nanoseconds = struct.unpack("qq", control[0][2])
            at = seconds * SECOND + nanoseconds - wall_start
            is_probe = protocol == socket.IPPROTO_UDP and port == PROBE_PORT
            if is_probe and at < FAULT_SECONDS * SECOND - LATEST_CROSSING:
                probes.append(Probe(at, source, (source[2] <= 2) != (target[2] <= 2)))
    return probes


def largest(store, value, table):
    """Returns the largest value in a table of the results, or None if there is none yet."""
    with contextlib.suppress(sqlite3.OperationalError):
        with contextlib.closing(sqlite3.connect(f"file:{store}?mode=ro", uri=True)) as db:
            return db.execute(f"SELECT max({value}) FROM {table}").fetchone()[0]
    return None


def measure(nodes, with_check, cleanup):
    """Returns the table's column for one cluster, and the goals that it missed."""
    folder = pathlib.Path(cleanup.enter_context(tempfile.TemporaryDirectory()))
    name = f"bench{os.getpid()}"
    cluster = folder / "cluster.toml"
    cluster.write_text(cluster_text(name, nodes) + (CHECK if with_check else ""))
    experiment = folder / "partition.toml"
    experiment.write_text(EXPERIMENT)
    store = folder / "results.db"
    program = pathlib.Path(os.environ["ZQ_BUILD"]) / "bin/zonequake"

    cleanup.callback(subprocess.run, [program, "testbed", "down", "-c", cluster], stdout=sys.stderr)
    subprocess.run([program, "testbed", "up", "-c", cluster], stdout=sys.stderr, check=True)
    agents = find_agents(name)
    if len(agents) != nodes:
        sys.exit(f"cannot measure {nodes} agents: found {len(agents)}")
    idle = cpu_percent(agents, IDLE_SECONDS)
    capture = cleanup.enter_context(open_capture(f"zq-{name}-core"))
    senders = open_senders(name, nodes, cleanup)

    command = [program, "run", experiment, "--cluster", cluster, "--db", store]
    run = subprocess.Popen(command, stdout=sys.stderr, process_group=0)
    cleanup.callback(run.wait)
    cleanup.callback(run.send_signal, signal.SIGINT)
    while time.monotonic_ns() + FLOOD < (start := largest(store, "fault_mono_ns", "runs") or math.inf):
        if run.poll() is not None:
            sys.exit(f"cannot measure {nodes} agents: the run ended before its fault")
        time.sleep(0.1)
    while time.monotonic_ns() < start + FLOOD:
        for sender in senders:
            sender.send(b"")
    time.sleep(0.5)  # lets the agents discard these packets
    setup = sum(map(cpu_seconds, agents)) / nodes
    busy = cpu_percent(agents, FAULT_SECONDS - 4)
    private = max(sum_fields(agent / "smaps_rollup", "Private_") for agent in agents) * 1024 / 1e6
    threads = max(sum_fields(agent / "status", "Threads") for agent in agents)
    maps = sum(sum_fields(info, "memlock") for info in (agents[0] / "fdinfo").iterdir())
    run.wait()

    probes = read_probes(capture, start)
    before = [probe for probe in probes if probe.crosses and -SECOND // 20 <= probe.at < 0]
    late = [probe.crosses for probe in probes if probe.at > LATEST_CROSSING]
    column = {
        "CPU until the fault, mean (s)": setup,
        "CPU while idle, mean (% of a core)": sum(idle) / nodes,
        "CPU in the fault, mean (% of a core)": sum(busy) / nodes,
        "CPU in the fault, most (% of a core)": max(busy),
        "private memory, most (MB)": private,
        "BPF objects in the kernel (MB)": maps / 1e6,
        "threads, most": threads,
        # All agents have the controller's clock, so the true offsets are zero.
        "clock offset error, most (ms)": largest(store, "abs(clock_offset_ns)", "nodes") / 1e6,
        "crossings in the last 50 ms before": len(before),
        "last crossing, from the start (ms)": max(one.at for one in probes if one.crosses) / 1e6,
        "crossings later than 1 ms": late.count(True),
        "the same between unpartitioned zones": late.count(False),
    }
    goals = {
        "the run passes": run.returncode == 0,
        "the capture sees every node": len({probe.source for probe in before}) == nodes,
        "the capture sees probes during the fault": False in late,
        "no probe crosses later than 1 ms": True not in late,
        f"at most {MOST_PRIVATE_MB} MB": private <= MOST_PRIVATE_MB,
        f"at most {MOST_CPU_PERCENT} % CPU": nodes < LARGE_CLUSTER or max(busy) <= MOST_CPU_PERCENT,
    }
    return column, [f"{nodes} agents: {goal}" for goal, is_met in goals.items() if not is_met]


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--check", action="store_true")
    parser.add_argument("nodes", type=int, nargs="*", default=[12, 200])
    arguments = parser.parse_args()
    sizes = arguments.nodes
    if any(nodes <= 0 or nodes % len(ZONES) for nodes in sizes):
        parser.error(f"the number of nodes must be a multiple of {len(ZONES)}")
    columns = []
    missed = []
    for nodes in sizes:
        with contextlib.ExitStack() as cleanup:
            column, goals = measure(nodes, arguments.check, cleanup)
        columns.append(column)
        missed += goals
    title = f"agents on {len(os.sched_getaffinity(0))} cores"
    print(f"{title:38}" + "".join(f"{heading:>10}" for heading in [*sizes, "ratio"]))
    for row, first in columns[0].items():
        values = [round(column[row], 3) for column in columns]
        ratio = f"{columns[-1][row] / first:.2f}" if first > 0 else "-"
        print(f"{row:38}" + "".join(f"{value:>10}" for value in [*values, ratio]))
    print("\n".join(f"MISSED with {goal}" for goal in missed) or "Every run passed and met its goals.")
    return 1 if missed else 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit(130)
