"""Fails over real pairs of servers in one shape, and prints the witness's results as JSON. Uses nothing of zonequake.

usage: reference.py SHAPE LOGS PLAN

PLAN is JSON with `stores`, `certificates`, the stores' `environment`, the `commands` of the applications, and the
`ports` of the configurations. This must be the first process of new PID, mount, IPC and network namespaces, so that
everything ends with it.

    applications, witness ---- router, resolver ---- primary
                                               `---- replica     (the two also have a link for replication)

The replica is promoted, and the old primary made its replica, while the clients still hear nothing. A slow machine
thus delays nothing that they can see."""

import asyncio
import json
import os
import shutil
import signal
import socket
import struct
import subprocess
import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from witness import RECOVER_WITHIN, TIMEOUT, WATCH, Witness

LAB = Path("/run/lab")
CLIENTS, RESOLVER = "10.0.1.2", "10.0.1.1"
ADDRESS = {"primary": "10.0.2.2", "replica": "10.0.3.2"}
REPLICATION = {"primary": "10.0.4.1", "replica": "10.0.4.2"}
PRIORITY = -10
WARM_UP, BASELINE, AWAY, TTL = 5, 10, 20, 5
# From the end of the silence to the start of the clock.
CLOCK = {"none": 0, "name-moves": TTL, "same-address": 0, "same-address-silent": 0, "old-primary": 2 * TTL}
SILENCE = f"ip saddr {ADDRESS['primary']} drop; ip daddr {ADDRESS['primary']} drop"
# The promoted server would answer a packet of an old connection with a reset.
ONLY_NEW = f"""ip daddr {ADDRESS['primary']} tcp flags & (syn | ack) == syn add @fresh {{ tcp sport . tcp dport }}
    ip daddr {ADDRESS['primary']} tcp sport . tcp dport != @fresh drop"""


def on(node: str, *command: str, stdin: str = "") -> str:
    inside = [] if node == "clients" else ["nsenter", f"--net=/run/netns/{node}"]
    return subprocess.run([*inside, *command], input=stdin, text=True, capture_output=True, check=True,
                          timeout=60).stdout.strip()


def wait_for(what: str, is_done: Callable[[], object], timeout: float = 120) -> None:
    deadline = time.monotonic() + timeout
    while True:
        try:
            if is_done():
                return
        except subprocess.CalledProcessError:
            pass
        if time.monotonic() > deadline:
            raise TimeoutError(f"waited {timeout} s for {what}")
        time.sleep(0.5)


def sleep_until(moment: float) -> None:
    if (left := moment - time.monotonic()) < 0:
        raise TimeoutError(f"the failover is {-left:.1f} s behind its schedule")
    time.sleep(left)


def build_network() -> None:
    on("clients", "mount", "-t", "tmpfs", "-o", "mode=755", "tmpfs", "/run")
    on("clients", "mount", "-t", "tmpfs", "tmpfs", "/dev/shm")
    LAB.mkdir()
    for name, text in [("resolv.conf", f"nameserver {RESOLVER}"), ("hosts", "127.0.0.1 localhost"),
                       ("nsswitch.conf", "passwd: files\ngroup: files\nhosts: files dns")]:
        (LAB / name).write_text(text + "\n")
        if not (target := Path("/etc", name).resolve()).exists():  # a link into /run
            target.parent.mkdir(parents=True, exist_ok=True)
            target.touch()
        on("clients", "mount", "--bind", str(LAB / name), str(target))
    on("clients", "ip", "netns", "attach", "clients", str(os.getpid()))
    for node in ("router", *ADDRESS):
        on("clients", "ip", "netns", "add", node)
    links = [{"clients": CLIENTS, "router": RESOLVER}, REPLICATION,
             *({node: address, "router": address[:-1] + "1"} for node, address in ADDRESS.items())]
    for link in links:
        a, b = link
        on(a, "ip", "link", "add", b, "type", "veth", "peer", "name", a, "netns", b)
        for node, device in ((a, b), (b, a)):
            on(node, "ip", "-batch", "-",
               stdin=f"address add {link[node]}/24 dev {device}\nlink set {device} up\nlink set lo up\n")
        if b == "router":
            on(a, "ip", "route", "add", "default", "via", link[b])
    on("router", "sysctl", "-qw", "net.ipv4.ip_forward=1")


def filter_packets(rules: str) -> None:
    """Replaces the router's rules. Its drops cause neither ICMP nor a failure of ARP."""
    on("router", "nft", "-f", "-", stdin=f"""flush ruleset
        table ip lab {{
          set fresh {{ type inet_service . inet_service; flags dynamic; }}
          chain forward {{
            type filter hook forward priority 0;
            {rules}
          }}
        }}""")


def open_connections() -> set[tuple[int, int]]:
    """Returns the clients' and the servers' ports of the connections to the first address."""
    rows = map(str.split, on("clients", "ss", "-Htn", "state", "established", "dst", ADDRESS["primary"]).splitlines())
    return {(int(row[2].rpartition(":")[2]), int(row[3].rpartition(":")[2])) for row in rows}


def raw_socket(node: str) -> socket.socket:
    def create() -> socket.socket:
        with open(f"/run/netns/{node}") as namespace:
            os.setns(namespace, os.CLONE_NEWNET)
        return socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_TCP)

    with ThreadPoolExecutor(1) as thread:  # which is the only one that changes its namespace
        return thread.submit(create).result()


def reset(connections: set[tuple[int, int]], server: str) -> None:
    """Sends "tickle ACKs". Even an idle client answers one, and the server answers that with a valid reset."""
    pseudo_header = socket.inet_aton(ADDRESS["primary"]) + socket.inet_aton(CLIENTS) + struct.pack("!HH", 6, 20)
    with raw_socket(server) as raw:
        raw.bind((ADDRESS["primary"], 0))

        def tickle() -> bool:
            connections.intersection_update(open_connections())
            for client_port, server_port in connections:
                header = struct.pack("!HHIIBBH", server_port, client_port, 0, 0, 5 << 4, 0x10, 1024)
                checksum = -sum(struct.unpack("!14H", pseudo_header + header)) % 0xFFFF
                raw.sendto(header + struct.pack("!HH", checksum, 0), (CLIENTS, 0))
            return not connections

        wait_for("the reset of all old connections", tickle, timeout=3)


class Lab:
    def __init__(self, logs: Path, stores: list[str], certificates: str, environment: dict[str, str]) -> None:
        self.logs, self.stores = logs, stores
        self.servers: dict[tuple[str, str], subprocess.Popen[bytes]] = {}
        build_network()
        shutil.copy(Path(__file__).with_name("store"), LAB)  # where the servers' user can read it
        os.environ.update(environment, CERTIFICATES=certificates, MYSQL_PWD=environment["MARIADB_ROOT_PASSWORD"])
        self.write_names("primary")
        self.resolver = self.start("router", "resolver", [
            "dnsmasq", "--no-daemon", "--conf-file=/dev/null", "--no-resolv", "--no-hosts", "--local=/#/",
            f"--addn-hosts={LAB}/names", f"--local-ttl={TTL}"])

    def start(self, node: str, name: str, command: list[str]) -> subprocess.Popen[bytes]:
        with (self.logs / f"{name}.log").open("a") as log:
            return subprocess.Popen(["nsenter", f"--net=/run/netns/{node}", *command], cwd=LAB, stdout=log, stderr=log,
                                    stdin=subprocess.DEVNULL, env=os.environ | {"PREFIX": str(LAB / node)})

    def write_names(self, node: str) -> None:
        (LAB / "names").write_text("".join(f"{ADDRESS[node]} {store}\n" for store in self.stores))

    def move_names(self) -> None:
        self.write_names("replica")
        self.resolver.send_signal(signal.SIGHUP)
        wait_for("the name", lambda: socket.gethostbyname(self.stores[0]) == ADDRESS["replica"], timeout=1)

    def ask(self, node: str, store: str, query: str) -> str:
        client = {"pg": ["psql", "-XAtq", "-v", "ON_ERROR_STOP=1", "-h", "127.0.0.1", "-U", "postgres", "app"],
                  "mysql": ["mariadb", "--no-defaults", "-N", "-h", "127.0.0.1", "-u", "root", "app"],
                  "redis": ["redis-cli"]}[store]
        return on(node, *client, stdin=query)

    def start_server(self, node: str, store: str, *primary: str) -> None:
        self.servers[node, store] = self.start(node, f"{store}-{node}", [str(LAB / "store"), store, *primary])
        query = "echo 1" if store == "redis" else "select 1"
        wait_for(f"{store} on {node}", lambda: self.ask(node, store, query) == "1")

    def for_each_store(self, action: Callable[[str], None]) -> None:
        with ThreadPoolExecutor() as threads:
            list(threads.map(action, self.stores))

    def follow(self, store: str, node: str, leader: str) -> None:
        """Makes a server a read-only replica, and waits until a write has reached it."""
        if server := self.servers.get((node, store)):
            if store == "pg":  # which cannot be demoted while it runs
                server.send_signal(signal.SIGQUIT)
                server.wait(timeout=10)
        if not server or store == "pg":
            self.start_server(node, store, REPLICATION[leader])
        mark = str(time.monotonic_ns() % 10**9 + 2)
        if store == "redis":
            self.ask(node, store, f"replicaof {REPLICATION[leader]} 6379")
            write, read = f"set mark {mark}", "get mark"
        else:
            write, read = f"insert into writes values ({mark})", f"select n from writes where n = {mark}"
        if store == "mysql":
            self.ask(node, store, f"""set global read_only = 1; set global gtid_slave_pos = @@gtid_binlog_pos;
                change master to master_host = '{REPLICATION[leader]}', master_user = 'root',
                  master_password = '{os.environ["MYSQL_PWD"]}', master_use_gtid = slave_pos;
                start slave""")
        self.ask(leader, store, write)
        wait_for(f"the replication of {store} to {node}", lambda: self.ask(node, store, read) == mark)

    def start_pair(self, store: str) -> None:
        self.start_server("primary", store)
        self.follow(store, "replica", "primary")

    def promote(self, store: str) -> None:
        self.ask("replica", store, {"pg": "select pg_promote()", "redis": "replicaof no one",
                                    "mysql": "stop slave; reset slave all; set global read_only = 0"}[store])

    def fail_over(self, shape: str, start: float) -> None:
        sleep_until(start)
        filter_packets(SILENCE)
        time.sleep(2)  # for the last writes to be replicated
        self.for_each_store(self.promote)
        if shape == "old-primary":
            self.for_each_store(lambda store: self.follow(store, "primary", "replica"))
            on("primary", "ss", "-Kt", "dst", CLIENTS)
        else:
            on("primary", "ip", "link", "set", "replica", "down")
        if shape.startswith("same-address"):
            on("primary", "ip", "route", "replace", "blackhole", "default")
            on("replica", "ip", "address", "add", f"{ADDRESS['primary']}/32", "dev", "lo")
            on("router", "ip", "route", "add", ADDRESS["primary"], "via", ADDRESS["replica"])
        sleep_until(start + AWAY - 0.5)
        old = open_connections()
        time.sleep(max(0, start + AWAY - time.monotonic()))
        match shape:
            case "name-moves":
                self.move_names()
            case "same-address":
                filter_packets("")
                reset(old, "replica")
            case "same-address-silent":
                filter_packets(ONLY_NEW)
            case "old-primary":
                filter_packets("")
                reset(old, "primary")
                sleep_until(start + AWAY + TTL)
                self.move_names()


def accepts(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


async def observe(lab: Lab, shape: str, ports: dict[str, int]) -> dict[str, object]:
    witness = Witness(ports)
    start = time.monotonic() + WARM_UP + BASELINE + TIMEOUT
    clock = start + AWAY + CLOCK[shape]
    sending = asyncio.create_task(witness.run())
    if shape != "none":
        await asyncio.to_thread(lab.fail_over, shape, start)
    await asyncio.sleep(clock + RECOVER_WITHIN + WATCH + 2 * TIMEOUT - time.monotonic())
    if sending.done():
        sending.result()
    sending.cancel()
    if witness.stalls:
        print(f"failover: in {shape}, the longest stall took {max(b - a for a, b in witness.stalls):.1f} s",
              file=sys.stderr)
    results = {name: witness.judge(name, (start - TIMEOUT - BASELINE, start - TIMEOUT), clock) for name in ports}
    if shape != "none" and (spared := [name for name in ports if not results[name]["failed_before_clock"]]):
        raise RuntimeError(f"the fault did not reach {', '.join(spared)}")
    return dict(results)


def raise_priority() -> None:
    """Keeps other work on the machine from causing timeouts. With autogroups, a nice value counts only within one."""
    os.nice(PRIORITY)
    os.setsid()
    if (autogroup := Path("/proc/self/autogroup")).exists():
        autogroup.write_text(str(PRIORITY))


def main() -> None:
    if os.getpid() != 1:
        sys.exit(__doc__)
    shape, logs, plan = sys.argv[1], Path(sys.argv[2]), json.loads(sys.argv[3])
    raise_priority()
    lab = Lab(logs, plan["stores"], plan["certificates"], plan["environment"])
    lab.for_each_store(lab.start_pair)
    apps = {name: lab.start("clients", name, command) for name, command in plan["commands"].items()}
    wait_for("the applications", lambda: all(map(accepts, set(plan["ports"].values()))))
    results = asyncio.run(observe(lab, shape, plan["ports"]))
    if ended := [name for name, app in apps.items() if app.poll() is not None]:
        raise RuntimeError(f"{', '.join(ended)} ended, with all of its configurations")
    print(json.dumps(results))


try:
    main()
except subprocess.CalledProcessError as error:
    sys.exit(f"{error}\n{error.stderr}")
