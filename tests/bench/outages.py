#!/usr/bin/env python3
"""Checks that one command finds miniatures of 16 public outages, and names their causes.

usage: scripts/bench outages [CASE]... [--only STEP]... [--quick]
                             [--measure TIME] [--out FOLDER]

The cases are in tests/bench/incidents/incidents.toml, and eleven more, which
need only `isolate`, in tests/e2e/apps/defects.toml. Each has these steps:
  found     `survive --zone a --fault all` fails the incident's fault
  twin      the repaired service passes that fault
  cause     the first suspect is the true one
  confirm   `why --confirm` confirms no harmless connection
  harmless  nor does it when it spares only such a suspect
The last two run only with --only. A witness, which uses nothing of zonequake,
must agree with the first two. --quick runs only the incident's fault. With
--measure, no stage ends early, which must change no verdict.

Needs root and `scripts/setup apps`, and takes over an hour. The same command
resumes, and repeats the undecided steps. To repeat a case, remove its folder
in --out (default: bench-outages in the build).
"""

import argparse
import json
import os
import re
import subprocess
import sys
import tomllib
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
APPS = ROOT / "tests/e2e/apps"
INCIDENTS = ROOT / "tests/bench/incidents"
DEFECTS = {defect["name"]: defect for file in (INCIDENTS / "incidents.toml", APPS / "defects.toml")
           for defect in tomllib.loads(file.read_text())["defect"]}
BUILD = Path(os.environ["ZQ_BUILD"])
# Half of the default time to recover; the slowest failover takes 7 s. With the witness, 30 requests arrive a second.
SERVICE = '[[service]]\nname = "web"\nhttp = "http://10.66.2.1:8080/"\nrecover_within = "15s"\nrate = 20\n'
WITNESS = """include = ["{recipe}"]
[[process]]
name = "witness"
on = "{on}"
command = ["/usr/bin/python3", "{program}", "{url}", "{folder}/witness-{{cluster}}", "{connections}"]
"""
STEPS = ["found", "twin", "cause", "confirm", "harmless"]
UNDECIDED = "undecided"
WRONG = "WRONG"
DISPUTED = "DISPUTED"  # by the witness
SECOND = 10**9


def suspects_of(why):
    return [suspect for diagnosis in why["diagnoses"] for suspect in diagnosis["suspects"]]


class Case:
    """Has a method for each step, which returns the step's cell of the table."""

    def __init__(self, name, options):
        self.name = name
        self.defect = DEFECTS[name]
        self.is_incident = "fault" in self.defect
        self.fault = self.defect.get("fault", "isolate")
        self.is_quick = options.quick
        self.measure = options.measure or (None if self.is_incident else "15s")
        self.folder = options.out.resolve() / (f"{name}-{options.measure}" if options.measure else name)
        self.folder.mkdir(parents=True, exist_ok=True)
        self.write_files()

    def write_files(self):
        on, url = "zone:b", "http://10.66.2.1:8080/"
        if self.is_incident:
            text, recipe = (INCIDENTS / "cluster.toml").read_text(), INCIDENTS / f"{self.name}.toml"
            on, url = "role:entry", "http://10.66.9.1:8080/"
        elif self.defect.get("shop"):
            text, recipe = (ROOT / "experiments/clusters/shop.toml").read_text(), ROOT / "experiments/recipes/shop.toml"
            url += "checkout"
        else:
            text, recipe = (APPS / "cluster.toml").read_text() + SERVICE, APPS / f"{self.name}.toml"
            text += self.defect.get("keys", "")
        # Its own name lets a case run beside another.
        text = re.sub(r"(?m)^name = .*", f'name = "outage{list(DEFECTS).index(self.name)}"', text, count=1)
        (self.folder / "cluster.toml").write_text(re.sub(r"(?m)^recipe = .*", 'recipe = "recipe.toml"', text))
        connections = "kept" if "wait_forever" in text else "fresh"
        (self.folder / "recipe.toml").write_text(WITNESS.format(
            recipe=recipe, on=on, program=INCIDENTS / "witness.py", url=url, folder=self.folder, connections=connections))

    def zonequake(self, side, *arguments):
        """Returns what the command prints as JSON."""
        command = [BUILD / "bin/zonequake", *arguments, "--db", f"{side}.db", "--json"]
        with open(self.folder / "log", "a", encoding="utf-8") as log:
            print("$", *command, file=log, flush=True)
            with subprocess.Popen(command, cwd=self.folder, stdout=subprocess.PIPE, stderr=log, text=True) as process:
                try:
                    output = process.stdout.read()
                except KeyboardInterrupt:
                    process.communicate()  # it got the signal too, and removes its testbed
                    sys.exit("stopped; the same command resumes")
        if not output:
            sys.exit(f"cannot run {self.name}: zonequake exited with {process.returncode}; see {log.name}")
        return json.loads(output)

    def on_testbed(self, side, *arguments):
        parameters = self.defect.get(side, [])
        options = [f"--set={parameter}" for parameter in parameters]
        return self.zonequake(side, *arguments, "--cluster", "cluster.toml", "--testbed", *options)

    def runs(self, side):
        """Returns the runs of the case's fault, or nothing if one is undecided. Decided ones are not repeated."""
        fault = "all" if side == "broken" and self.is_incident and not self.is_quick else self.fault
        decided = self.folder / f"{side}-{fault}.json"
        if decided.exists():
            return json.loads(decided.read_text())
        options = ["--measure", self.measure] if self.measure else []
        answer = self.on_testbed(side, "survive", "--zone", "a", "--fault", fault, *options)
        runs = [run for run in answer["runs"] if run["fault"] == self.fault]
        if any(run["verdict"] not in ("passed", "failed") for run in runs):
            return None
        decided.write_text(json.dumps(runs))
        return runs

    def saw_harm(self, side, run):
        """Returns whether the witness was harmed after the time to recover, or nothing if it saw too little."""
        shown = self.zonequake(side, "show", str(run["run"]))
        testbed = shown["run"]["session"].rsplit("-", 2)[0]
        calls = [line.split() for line in (self.folder / f"witness-{testbed}").read_text().splitlines()]
        grace = shown["run"]["variables"]["recover_max"] * SECOND

        def results(start, end):
            return [result for at, result in calls if start <= int(at) < end - SECOND]
        phases = shown["phases"][-1:] if self.fault == "blip" else shown["phases"][1:]
        judged = [results(phase["from_mono_ns"] + grace, phase["until_mono_ns"]) for phase in phases]
        if sum(map(len, judged)) < 10:
            return None
        if self.fault == "restart" and "b1" not in judged[-2]:
            return True
        return any(part.count("failed") > max(1, 0.01 * len(part)) for part in judged)

    def why(self):
        """Returns the diagnosis of the present build for the first run that failed."""
        failed = [run for run in self.runs("broken") or [] if run["verdict"] == "failed"]
        return self.zonequake("broken", "why", str(failed[0]["run"])) if failed else None

    def confirmation(self, why, suspect=None):
        """Returns the diagnosis after `why --confirm`, which spares only the suspect of that number if given."""
        decided = self.folder / f"confirm-{suspect or 'all'}.json"
        if decided.exists():
            return json.loads(decided.read_text())
        only = ["--suspect", str(suspect)] if suspect else []
        [diagnosis] = self.on_testbed("broken", "why", str(why["run"]), "--confirm", *only)["diagnoses"]
        tested = diagnosis["suspects"][suspect - 1] if suspect else diagnosis
        if tested["confirmation"] != UNDECIDED:
            decided.write_text(json.dumps(diagnosis))
        return diagnosis

    def is_true(self, suspect):
        if not (cause := self.defect.get("cause")):
            return False
        quoted = suspect["log"]["example"] if suspect["log"] else ""
        return (re.fullmatch(cause["kind"], suspect["kind"]) and suspect["parties"][0]["owner"] == cause["owner"]
                and re.fullmatch(cause["to"], f"{suspect['address']}:{suspect['port']}")
                and cause.get("log", "") in quoted)

    def is_harmless(self, suspect):
        return suspect["port"] in self.defect["harmless"]

    def found(self):
        if not (runs := self.runs("broken")):
            return UNDECIDED
        failed = [run for run in runs if run["verdict"] == "failed"]
        if not failed:
            return WRONG
        return failed[0]["result"] if all(self.saw_harm("broken", run) for run in failed) else DISPUTED

    def twin(self):
        if "fixed" not in self.defect:
            return "-"
        if not (runs := self.runs("fixed")):
            return UNDECIDED
        if any(run["verdict"] == "failed" or run["diagnoses"] for run in runs):
            return WRONG
        return DISPUTED if any(self.saw_harm("fixed", run) for run in runs) else "passed"

    def cause(self):
        suspects = suspects_of(self.why() or {"diagnoses": []})
        if suspects and self.is_true(suspects[0]):
            return "first"
        if not self.is_incident:
            return WRONG
        return "another" if suspects else "no suspect"

    def confirm(self):
        if "harmless" not in self.defect or not (why := self.why()) or not suspects_of(why):
            return "-"
        diagnosis = self.confirmation(why)
        confirmed = [suspect for suspect in diagnosis["suspects"] if suspect["confirmation"] == "confirmed"]
        return WRONG if any(map(self.is_harmless, confirmed)) else diagnosis["confirmation"]

    def harmless(self):
        if "harmless" not in self.defect or not (why := self.why()):
            return "-"
        results = [self.confirmation(why, number)["suspects"][number - 1]["confirmation"]
                   for number, suspect in enumerate(suspects_of(why), 1) if self.is_harmless(suspect)]
        if "confirmed" in results:
            return WRONG
        if UNDECIDED in results:
            return UNDECIDED
        return f"{len(results)} not confirmed" if results else "none suspected"


def print_row(name, fault, cells):
    print(f"{name:24}{fault:8}" + " ".join(f"{cell:{21 if i == 0 else 10}}" for i, cell in enumerate(cells)).rstrip(),
          flush=True)


def main():
    parser = argparse.ArgumentParser(prog="scripts/bench outages")
    parser.add_argument("cases", metavar="CASE", nargs="*", default=list(DEFECTS))
    parser.add_argument("--only", action="append", choices=STEPS)
    parser.add_argument("--quick", action="store_true")
    parser.add_argument("--measure")
    parser.add_argument("--out", type=Path, default=BUILD / "bench-outages")
    options = parser.parse_intermixed_args()
    if not set(options.cases) <= set(DEFECTS):
        parser.error(f"the cases are {', '.join(DEFECTS)}")
    steps = options.only or STEPS[:3]

    print_row("", "fault", steps)
    rows = {True: [], False: []}  # by whether the case is an incident
    for name in options.cases:
        case = Case(name, options)
        rows[case.is_incident].append({step: getattr(case, step)() for step in steps})
        print_row(name, case.fault, rows[case.is_incident][-1].values())
    bad = {WRONG, UNDECIDED, DISPUTED}
    for what, part in ("incidents", rows[True]), ("other defects", rows[False]):
        if part and {"found", "cause"} <= set(steps):
            print(f"Of {len(part)} {what}, it found {sum(row['found'] not in bad for row in part)}, "
                  f"and the true cause came first in {sum(row['cause'] == 'first' for row in part)}.")
    print(f"The runs and their output are in {options.out}")
    return int(any(bad & set(row.values()) for row in rows[True] + rows[False]))


if __name__ == "__main__":
    sys.exit(main())
