#!/usr/bin/env python3
"""Checks that imitated failovers get the verdicts of real ones.

usage: scripts/bench failover [--only reference|project|remedies]
                              [--store STORE]... [--shape SHAPE]...
                              [--reference FILE] [--jobs N] [--out FOLDER]

Four applications have the configurations of client libraries that are in
tests/bench/failover/configurations.toml. The reference, which uses nothing of
zonequake, fails over two real servers of each store behind a real resolver.
A configuration passes if 99 % of its writes succeed from 30 s after the store
is back and the name's old answer has expired. Then `zonequake failover` gets
the same applications, with one server of each store, as a Compose project.

The table has the reference's results and times to recover, and marks where
zonequake differs. The benchmark fails if zonequake passes what the reference
fails, or if more than one configuration in 24 differs.

  --only reference  does not run zonequake
  --only project    only builds the applications and writes the project
  --only remedies   runs the reference with the remedies that zonequake ships,
                    and fails if one does not help; see remedies.toml
  --store           pg, mysql or redis
  --shape           name-moves, same-address, same-address-silent,
                    old-primary, or none, which is the reference's control
  --reference       takes the results from the reference.json of an earlier run
  --jobs            shapes that the reference runs side by side (default: 2)
  --out             keeps the applications, the results, the logs and the
                    project (default: bench-failover in the build)

In the project's folder, `./in-engine COMMAND...` runs a command beside a Docker
engine that has the project's image.

Needs root, `scripts/setup runs docker-compose`, Debian's mariadb-server, and
Java 25 with Maven, Go 1.27, Python 3.15 and Node.js 26. The reference takes
six minutes.
"""

import argparse
import hashlib
import json
import os
import shlex
import shutil
import subprocess
import sys
import tarfile
import tempfile
import time
import tomllib
from collections.abc import Iterable, Mapping
from multiprocessing.pool import ThreadPool
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[2]
HERE = ROOT / "tests/bench/failover"
BUILD = Path(os.environ.get("ZQ_BUILD", ROOT / "build/test"))
APPS: dict[str, dict[str, str]] = tomllib.loads((HERE / "configurations.toml").read_text())
REMEDIES: dict[str, dict[str, dict[str, Any]]] = tomllib.loads((HERE / "remedies.toml").read_text())
LIBRARIES = {file.stem: tomllib.loads(file.read_text()) for file in (ROOT / "experiments/libraries").glob("*.toml")}
SHAPES_OF_FLAW = {"silence": ["name-moves", "same-address-silent"], "old-primary": ["old-primary"],
                  "exit": ["same-address"]}
PORTS = {app: 8001 + index for index, app in enumerate(APPS)}
STORE_PORTS = {"pg": 5432, "mysql": 3306, "redis": 6379}
STORES = list(STORE_PORTS)
CONTROL = "none"
SHAPES = ["name-moves", "same-address", "same-address-silent", "old-primary"]
PASSWORDS = {"pg": {"POSTGRES_PASSWORD": "secret"}, "mysql": {"MARIADB_ROOT_PASSWORD": "secret"}, "redis": {}}
IMAGE = "failover-bare"
STAGGER = 20  # seconds between shapes that run side by side, as all clients of one reconnect in a burst
BUILD_COMMANDS = {
    "java": ["mvn", "--batch-mode", "--quiet", "compile", "dependency:copy-dependencies"],
    "go": ["env", "CGO_ENABLED=0", "go", "build", "-buildvcs=false", "-o", "app", "."],
    "python": [sys.executable, "-m", "pip", "install", "--quiet", "--root-user-action=ignore", "--target=packages",
               "--requirement=requirements.txt"],
    "node": ["npm", "ci", "--silent"],
}

Results = dict[str, dict[str, dict[str, Any]]]  # by shape and configuration
Verdicts = dict[tuple[str, str], str]  # likewise


def note(text: str) -> None:
    print(f"failover: {text}", file=sys.stderr, flush=True)


def program(name: str) -> Path:
    return Path(shutil.which(name) or sys.exit(f"failover: {name} is not installed")).resolve()


def configurations(stores: list[str], apps: Mapping[str, Iterable[str]] = APPS) -> dict[str, str]:
    """Maps the configurations of some stores to their applications."""
    return {name: app for store in stores for app in apps for name in apps[app] if name.startswith(f"{store}_")}


def shipped_settings() -> dict[str, str]:
    """Returns the parameters and the variables of each library's remedies, as the queries of URLs."""
    return {f"{prefix}_{name.upper().replace('-', '_')}":
            "&".join(f"{key}={json.dumps(value).strip('"')}"
                     for remedy in library.get("remedy", []) for key, value in remedy.get(kind, {}).items())
            for name, library in LIBRARIES.items()
            for prefix, kind in (("REMEDY", "parameters"), ("VARIABLES", "variables"))}


def build(apps: Path) -> None:
    for app, command in BUILD_COMMANDS.items():
        sources = sorted(file for file in (HERE / app).rglob("*") if file.is_file())
        digest = hashlib.sha256(b"".join(file.read_bytes() for file in sources) + sys.version.encode()).hexdigest()
        if not (built := apps / app / f"built-{digest}").exists():
            note(f"building the application in {app}")
            shutil.rmtree(apps / app, ignore_errors=True)
            shutil.copytree(HERE / app, apps / app)
            subprocess.run(command, cwd=apps / app, stdout=sys.stderr, check=True)
            built.touch()
    shutil.copy(HERE / "store", apps)
    if not (apps / "server.pem").exists():
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-noenc",
                        "-days", "3650", "-subj", "/CN=store", "-keyout", "server.key", "-out", "server.pem",
                        "-addext", "subjectAltName=" + ",".join(f"DNS:{store}" for store in STORES)],
                       cwd=apps, capture_output=True, check=True)


def app_commands(apps: Path, names: dict[str, str]) -> dict[str, list[str]]:
    programs: dict[str, list[str | Path]] = {
        "java": [program("java"), "-Xmx128m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData",
                 "--enable-native-access=ALL-UNNAMED", "-cp",
                 f"{apps}/java/target/classes:{apps}/java/target/dependency/*", "App"],
        "go": [apps / "go/app"],
        # Without SSL_CERT_FILE, redis-py parses all of the machine's certificates for each connection.
        "python": ["env", f"PYTHONPATH={apps}/python/packages", f"SSL_CERT_FILE={apps}/server.pem",
                   Path(sys.executable).resolve(), apps / "python/app.py"],
        "node": [program("node"), apps / "node/app.js"],
    }
    return {app: [*map(str, words), str(PORTS[app]), f"{apps}/server.pem", *(n for n in names if names[n] == app)]
            for app, words in programs.items()}


def search_path() -> str:
    newest = max(Path("/usr/lib/postgresql").glob("*/bin/initdb"), key=lambda file: float(file.parts[-3]), default=None)
    return f"{(newest or sys.exit('failover: PostgreSQL is not installed')).parent}:/usr/sbin:/usr/bin"


def run_reference(out: Path, names: dict[str, str], shape: str) -> dict[str, dict[str, Any]]:
    logs = out / "logs" / shape
    shutil.rmtree(logs, ignore_errors=True)
    logs.mkdir(parents=True)
    plan = {"stores": [store for store in STORES if any(name.startswith(f"{store}_") for name in names)],
            "certificates": str(out / "apps"), "commands": app_commands(out / "apps", names),
            "environment": PASSWORDS["pg"] | PASSWORDS["mysql"] | shipped_settings(),
            "ports": {name: PORTS[app] for name, app in names.items()}}
    note(f"the reference runs {shape}")
    lab = subprocess.run(["setpriv", "--pdeathsig", "KILL",
                          "unshare", "--net", "--mount", "--ipc", "--pid", "--fork", "--mount-proc", "--kill-child",
                          sys.executable, "-B", HERE / "reference.py", shape, logs, json.dumps(plan)],
                         env={"PATH": search_path()}, stdout=subprocess.PIPE, check=False)
    if lab.returncode != 0:
        note(f"the reference broke in {shape}; see {logs}")
        return {}
    return json.loads(lab.stdout)


def run_references(out: Path, names: dict[str, str], shapes: list[str], jobs: int) -> Results:
    def run(shape: str) -> dict[str, dict[str, Any]]:
        time.sleep(STAGGER * shapes.index(shape) if shape in shapes[:jobs] else 0)
        results = run_reference(out, names, shape)
        if not results or any(result["verdict"] == "undecided" for result in results.values()):
            note(f"{shape} is undecided, and gets a second attempt")
            results = run_reference(out, names, shape)
        return results

    # Its threads do not delay an exit after Ctrl-C, and the labs end with them.
    with ThreadPool(jobs) as threads:
        return dict(zip(shapes, threads.map(run, shapes, chunksize=1), strict=True))


def write_image(file: Path) -> None:
    """Writes an image that has no programs, as the containers mount those of this machine."""
    with tempfile.TemporaryDirectory() as folder, tarfile.open(file, "w") as image:
        root = Path(folder)
        root.chmod(0o755)
        for name in ("etc", "usr", "run", "tmp", "var"):
            (root / name).mkdir()
        (root / "tmp").chmod(0o1777)
        (root / "var/run").symlink_to("../run")
        for name in ("bin", "sbin", "lib", "lib64"):
            (root / name).symlink_to(f"usr/{name}")
        (root / "etc/passwd").write_text("root:x:0:0::/tmp:/bin/sh\nnobody:x:65534:65534::/tmp:/bin/sh\n")
        (root / "etc/group").write_text("root:x:0:\nnogroup:x:65534:\n")
        image.add(root, ".")


def write_project(project: Path, apps: Path) -> None:
    project.mkdir(exist_ok=True)
    write_image(project / "image.tar")
    # Debian's JDK has links to its settings in /etc.
    toolchains = [program("java").parents[1], *Path("/etc").glob("java-*"), program("node").parents[1],
                  Path(sys.executable).resolve().parents[1]]
    mounts = ["/usr", apps, *(folder for folder in toolchains if not folder.is_relative_to("/usr"))]

    def service(command: list[str], **environment: str) -> dict[str, object]:
        return {"image": IMAGE, "command": command, "stop_signal": "SIGKILL",
                "environment": {"PATH": search_path(), **environment},
                "volumes": [f"{folder}:{folder}:ro" for folder in mounts]}

    services = {name: service([f"{apps}/store", name], CERTIFICATES=str(apps), **PASSWORDS[name]) for name in STORES}
    services |= {app: service(command) | {"depends_on": STORES}
                 for app, command in app_commands(apps, configurations(STORES)).items()}
    for store, port in STORE_PORTS.items():
        services[store]["healthcheck"] = {"test": ["CMD", "bash", "-c", f"</dev/tcp/127.0.0.1/{port}"],
                                          "interval": "5s", "start_period": "2m"}
    # Copies of one name share their cgroups, also in different engines.
    unique = "failover-" + hashlib.sha256(bytes(project)).hexdigest()[:6]
    (project / "compose.yaml").write_text(json.dumps({"name": unique, "services": services}, indent=2) + "\n")
    for store in STORES:
        (project / f"{store}.toml").write_text("\n".join(
            f'[[service]]\nname = "{name}"\nhttp = "http://{app}:{PORTS[app]}/{name}"\nrate = 10\n'
            for name, app in configurations([store]).items()))
    (project / "in-engine").write_text(f"""#!/bin/sh
cd "$(dirname "$0")" || exit
export XDG_STATE_HOME="$PWD" ZONEQUAKE_DB="$PWD/zonequake.db"
exec {shlex.quote(str(ROOT / "tests/compose/engine"))} sh -c 'docker import image.tar {IMAGE} >&2 && exec "$@"' sh "$@"
""")
    (project / "in-engine").chmod(0o755)


def run_zonequake(out: Path, store: str, shapes: list[str]) -> Verdicts:
    note(f"zonequake fails over {store}")
    zonequake = next((file for file in (BUILD / "bin/zonequake", BUILD / "zonequake") if file.is_file()), None)
    if not zonequake:
        sys.exit(f"failover: {BUILD} has no zonequake; set ZQ_BUILD, or use --only reference")
    faults = [] if shapes == SHAPES else [word for shape in shapes for word in ("--fault", shape)]
    answer, log = out / f"zonequake-{store}.json", out / f"zonequake-{store}.log"
    with answer.open("w") as stdout, log.open("w") as stderr:
        code = subprocess.call([out / "project/in-engine", zonequake.resolve(), "failover", "--compose", "compose.yaml",
                                f"{store}.toml", "--store", store, "--json", "--yes", *faults],
                               stdin=subprocess.DEVNULL, stdout=stdout, stderr=stderr)
    try:
        runs = json.loads(answer.read_text())["runs"]
    except (ValueError, KeyError):
        note(f"zonequake gave no answer, and exit code {code}; see {log}")
        return {}
    # A failed run that blames no service has failed for another reason, and says nothing about them.
    return {(run["fault"], name): "failed" if name in run["failed"] else "passed"
            for run in runs if run["place"] == store
            if run["verdict"] == "passed" or (run["verdict"] == "failed" and run["failed"])
            for name in configurations([store])}


def describe(result: dict[str, Any] | None) -> str:
    if not result or result["verdict"] == "undecided":
        return "undecided"
    if result["verdict"] == "passed":
        return f"{result['recovered']:.0f} s"
    if result["recovered"] is not None:
        return f"fails: {result['recovered']:.0f} s"
    share = sum(result["errors"].values()) / result["requests"]
    return "fails" if share > 0.95 else f"fails {share * 100:.0f} %"


def report(reference: Results, ours: Verdicts | None, stores: list[str], shapes: list[str]) -> bool:
    """Prints the table, and returns whether the benchmark has passed."""
    names = configurations(stores)
    print(f"| Store | Configuration | {' | '.join(shapes)} |\n|{'---|' * (len(shapes) + 2)}")
    agreeing = wrong_passes = doubts = 0
    for name, app in names.items():
        cells, agrees = [], True
        for shape in shapes:
            result = reference.get(shape, {}).get(name)
            real = result["verdict"] if result else "undecided"
            doubts += real == "undecided" or (shape == CONTROL and real != "passed")
            cells.append(describe(result))
            if ours is None or shape == CONTROL:
                continue
            imitated = ours.get((shape, name), "undecided")
            if imitated != real or real == "undecided":
                cells[-1] += f" **(zonequake: {imitated})**"
                agrees = False
            wrong_passes += (real, imitated) == ("failed", "passed")
        agreeing += agrees
        print(f"| {name.partition('_')[0]} | {APPS[app][name]} | {' | '.join(cells)} |")
    print("\nTimes are those to recover in the reference. A share is that of the writes that still failed.")
    if doubts:
        print(f"Results of the reference that are undecided, or failed without a fault: {doubts}")
    if ours is None:
        return not doubts
    print(f"Configurations that agree in every shape: {agreeing} of {len(names)}\nWrong passes: {wrong_passes}")
    return not doubts and not wrong_passes and 24 * agreeing >= 23 * len(names)


def report_remedies(reference: Results, stores: list[str], shapes: list[str]) -> bool:
    """Prints the table, and returns whether each library file is tested, and has been right."""
    print(f"| Configuration | Files | {' | '.join(shapes)} |\n|{'---|' * (len(shapes) + 2)}")
    wrong = 0
    for name, app in configurations(stores, REMEDIES).items():
        files, is_useless = REMEDIES[app][name]["libraries"], REMEDIES[app][name].get("useless", False)
        table, key = ("useless", "against") if is_useless else ("remedy", "repairs")
        claimed = {shape for file in files for entry in LIBRARIES[file][table] for shape in SHAPES_OF_FLAW[entry[key]]}
        # Whether a silent connection fills a pool depends on the pool's size.
        claimed -= {"same-address-silent"} if is_useless else set()
        cells = []
        for shape in shapes:
            result = reference.get(shape, {}).get(name)
            is_wrong = shape in claimed and (result or {}).get("verdict") != ("failed" if is_useless else "passed")
            wrong += is_wrong
            cells.append(describe(result) + " **(wrong)**" * is_wrong if shape in claimed else "-")
        print(f"| {name} | {', '.join(files)} | {' | '.join(cells)} |")
    tested = {(file, "useless" if entry.get("useless") else "remedy")
              for entries in REMEDIES.values() for entry in entries.values() for file in entry["libraries"]}
    untested = [file for file, library in LIBRARIES.items() for table in ("remedy", "useless")
                if table in library and (file, table) not in tested]
    print(f"\nWrong claims: {wrong}\nUntested files: {', '.join(untested) or 'none'}")
    return not wrong and not untested


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", choices=["reference", "project", "remedies"])
    parser.add_argument("--store", action="append", choices=STORES)
    parser.add_argument("--shape", action="append", choices=[CONTROL, *SHAPES])
    parser.add_argument("--reference", type=Path)
    parser.add_argument("--jobs", type=int, choices=range(1, len(SHAPES) + 2), default=2)
    parser.add_argument("--out", type=Path, default=BUILD / "bench-failover")
    options = parser.parse_args()
    if os.geteuid() != 0:
        sys.exit("failover: needs root")
    stores = [store for store in STORES if store in (options.store or STORES)]
    shapes = [shape for shape in (CONTROL, *SHAPES) if not options.shape or shape in options.shape]
    out = options.out.resolve()
    build(out / "apps")
    write_project(out / "project", out / "apps")
    if options.only == "project":
        print(out / "project")
        return 0
    if options.only == "remedies":
        shapes = [shape for shape in shapes if shape != CONTROL]
        results = run_references(out, configurations(stores, REMEDIES), shapes, options.jobs)
        return 0 if report_remedies(results, stores, shapes) else 1
    if options.reference:
        reference: Results = json.loads(options.reference.read_text())
    else:
        reference = run_references(out, configurations(stores), shapes, options.jobs)
        (out / "reference.json").write_text(json.dumps(reference, indent=1) + "\n")
    ours: Verdicts | None = None
    if options.only != "reference" and (faults := [shape for shape in shapes if shape != CONTROL]):
        ours = {key: verdict for store in stores for key, verdict in run_zonequake(out, store, faults).items()}
    return 0 if report(reference, ours, stores, shapes) else 1


try:
    sys.exit(main())
except KeyboardInterrupt:
    sys.exit(130)
