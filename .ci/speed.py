"""Measures the CPU time, wall time and peak memory of a steward's main jobs. Needs Linux.

Each figure is the median of several rounds. Jobs that are compared take turns, so that other work
on the machine disturbs them alike.
"""

from __future__ import annotations

import argparse
import csv
import datetime
import itertools
import os
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from pathlib import Path

# Fifteen variables, from all five tables of `synth`.
NEEDS = """\
[variables]
age = "default"
sex = "default"
"patients.insurance_type" = "default"
"visits.admit_date" = "default"
"visits.department" = "default"
"visits.hba1c" = "default"
"diagnoses.diagnosis_code" = "default"
"diagnoses.recorded_date" = "default"
"labs.loinc" = "default"
"labs.value" = "default"
"labs.unit" = "default"
"labs.collected_date" = "default"
"medications.atc" = "default"
"medications.dose" = "default"
"medications.prescribed_date" = "default"
"""

QUERY = """\
kind = "table"
title = "Insurance by sex"
from = "patients"
where = [{{ column = "birth_date", from = "{born}" }}]
by = [{{ column = "sex" }}, {{ column = "insurance_type" }}]
"""

PLAN = "research-cohort"
SHARED_DATA = Path(__file__).resolve().parents[2] / "shared" / "data"

# A program and its arguments. It runs in an empty folder, so its inputs have absolute paths.
Command = Sequence[object]


@dataclass(frozen=True)
class Cost:
    cpu: float
    wall: float
    megabytes: float

    def __str__(self) -> str:
        return (
            f"{self.cpu:.2f} s CPU, {self.wall:.2f} s wall ({self.wall / self.cpu:.2f} of CPU), "
            f"{self.megabytes:.0f} MB"
        )


class Inputs:
    """A folder of synthetic inputs. Those that it lacks are made on demand."""

    def __init__(self, program: Path, folder: Path) -> None:
        self.program = program
        self.folder = folder

    def synthetic(self, form: str, patients: int) -> Path:
        path = self.folder / f"{form}-{patients}"
        if not path.exists():
            options = ["--patients", patients, "--seed", 5, "--formats", form, "--out", path]
            run([self.program, "synth", *options])
        return path

    def without_notes(self, patients: int) -> Path:
        path = self.folder / f"plain-{patients}"
        if not path.exists():
            # An interrupted copy must not be reused.
            partial = path.with_suffix(".partial")
            partial.mkdir(exist_ok=True)
            for table in self.synthetic("csv", patients).glob("*.csv"):
                copy_without_column(table, partial / table.name, "note")
            partial.rename(path)
        return path

    def patients_only(self, patients: int) -> Path:
        path = self.folder / f"patients-{patients}"
        if not path.exists():
            table = self.synthetic("csv", patients) / "patients.csv"
            path.mkdir()
            shutil.copy(table, path)
        return path

    def confirmed_dictionary(self, extract: Path) -> Path:
        path = extract.with_suffix(".toml")
        if not path.exists():
            run(review(self.program, extract, path))
        return path


class Benchmarks:
    def __init__(self, options: argparse.Namespace, inputs: Inputs) -> None:
        self.options = options
        self.inputs = inputs

    def study(self) -> None:
        needs = self.inputs.folder / "needs.toml"
        needs.write_text(NEEDS)
        release = self.release(self.inputs.without_notes(self.options.patients), PLAN)
        self.measure({"a study of 15 variables": [*release, "--needs", needs]})

    def formats(self) -> None:
        for name, form in ("FHIR", "fhir"), ("HL7 v2", "hl7v2"):
            records = self.inputs.synthetic(form, self.options.format_patients)
            self.compare(name, ["deid", records, "--plan", "hipaa-safe-harbor", "--out", "release"])

    def memory(self) -> None:
        patients = self.options.memory_patients
        release = self.release(self.inputs.synthetic("csv", patients), PLAN)
        self.measure({f"{patients:,} patients, --memory 64M": [*release, "--memory", "64M"]})

    def tenfold(self) -> None:
        jobs = {
            f"{patients:,} patients": self.release(self.inputs.synthetic("csv", patients), PLAN)
            for patients in (self.options.patients, 10 * self.options.patients)
        }
        small, large = self.measure(jobs)
        print(f"ten times the patients: {large.cpu / small.cpu:.1f} times the CPU time")

    def cores(self) -> None:
        extract = self.inputs.without_notes(self.options.patients)
        jobs = {plan: self.release(extract, plan) for plan in (PLAN, "gbt-37964-controlled")}
        jobs["review"] = review(self.options.program, extract, Path("dictionary.toml"))
        self.measure(jobs)

    def adult(self) -> None:
        folder = self.options.data / "tabular" / "adult"
        table = folder / "adult.csv"
        columns = table.read_text().splitlines()[0].replace(";", ",")
        model = ["--quasi-identifiers", columns, "--model", "k=5", "--suppression", 0.02]
        options = ["--hierarchies", folder, "--threads", 1, "--out", "adult.csv"]
        # A run is so short that its time varies more.
        self.compare("Adult", ["anonymize", table, *model, *options], repeats=7)

    def accounts(self) -> None:
        """Answers and releases to a recipient with a long account, and to one without any."""
        # The smallest table leaves the account the largest share of the time.
        extract = self.inputs.patients_only(self.options.account_patients)
        with tempfile.TemporaryDirectory(prefix="accounts-") as scratch:
            keys = [Path(scratch, name) for name in ("long.key", "new.key")]
            queries = (write_query(Path(scratch), number) for number in itertools.count())

            def answer(key: Path, query: Path) -> Command:
                recipient = ["--key", key, "--recipient-name", "River", "--out", "answer"]
                return [self.options.program, "job", "run", query, extract, *recipient]

            def release(key: Path, _: Path) -> Command:
                recipient = ["--key", key, "--recipient-name", "River", "--study", "heart"]
                return [*self.release(extract, PLAN), *recipient]

            for key in keys:
                run([self.options.program, "key", "new", "--out", key])
            for query in itertools.islice(queries, self.options.entries):
                run(answer(keys[0], query))
            for name, job in ("an answer", answer), ("a release", release):
                # Each round has a new query, since a repeated one gets its stored answer.
                new = itertools.islice(queries, 3 * self.options.rounds)
                rounds = [[run(job(key, query)) for key in keys] for query in new]
                long, short = (median(costs) for costs in zip(*rounds))
                print(f"{name}, {self.options.entries:,} entries: {long}\n{name}, none: {short}")
                print(f"{name}: {long.wall / short.wall:.2f} times the wall time", flush=True)

    def release(self, extract: Path, plan: str) -> Command:
        schema = ["--schema", self.inputs.confirmed_dictionary(extract), "--require-confirmed"]
        return [self.options.program, "deid", extract, "--plan", plan, *schema, "--out", "release"]

    def compare(self, name: str, arguments: Command, repeats: int = 1) -> None:
        """Measures a job beside the second program, if there is one."""
        jobs: dict[str, Command] = {name: [self.options.program, *arguments]}
        if self.options.beside is None:
            self.measure(jobs, repeats)
            return
        jobs[f"{name}, second program"] = [self.options.beside, *arguments]
        own, other = self.measure(jobs, repeats)
        print(f"{name}: {own.cpu / other.cpu:.2f} of the second program's CPU time")

    def measure(self, jobs: dict[str, Command], repeats: int = 1) -> list[Cost]:
        """Prints and returns the median cost of each job."""
        rounds = [[run(job) for job in jobs.values()] for _ in range(repeats * self.options.rounds)]
        medians = [median(costs) for costs in zip(*rounds)]
        for name, cost in zip(jobs, medians):
            print(f"{name}: {cost}", flush=True)
        return medians


PARTS: dict[str, Callable[[Benchmarks], None]] = {
    "study": Benchmarks.study,
    "formats": Benchmarks.formats,
    "memory": Benchmarks.memory,
    "tenfold": Benchmarks.tenfold,
    "cores": Benchmarks.cores,
    "adult": Benchmarks.adult,
    "accounts": Benchmarks.accounts,
}


def write_query(folder: Path, number: int) -> Path:
    """A table of a cohort that is younger for each higher number."""
    born = datetime.date(1940, 1, 1) + datetime.timedelta(days=15 * number)
    path = folder / f"{number}.toml"
    path.write_text(QUERY.format(born=born))
    return path


def main() -> None:
    options = parse_arguments()
    with tempfile.TemporaryDirectory(prefix="speed-") as scratch:
        folder = options.inputs or Path(scratch)
        folder.mkdir(parents=True, exist_ok=True)
        benchmarks = Benchmarks(options, Inputs(options.program, folder))
        for part in options.parts:
            PARTS[part](benchmarks)


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    add = parser.add_argument
    add("program", type=absolute, help="a release build of medveil or medveil-steward")
    add("--parts", nargs="+", choices=PARTS, default=list(PARTS), help="what to measure (all)")
    add("--beside", type=absolute, help="a second program, for `formats` and `adult`")
    add("--rounds", type=positive, default=3, help="the runs of each job (3)")
    add("--patients", type=positive, default=33_000, help="for `study`, `tenfold`, `cores` (33000)")
    add("--format-patients", type=positive, default=3_000, help="for `formats` (3000)")
    add("--memory-patients", type=positive, default=250_000, help="for `memory` (250000)")
    add("--account-patients", type=positive, default=330_000, help="for `accounts` (330000)")
    add("--entries", type=positive, default=1_000, help="for `accounts` (1000)")
    add(
        "--inputs",
        type=absolute,
        help="a folder that keeps the inputs for later runs, such as csv-33000, plain-33000 "
        "(without notes), fhir-3000 and the dictionary csv-33000.toml",
    )
    add(
        "--data",
        type=absolute,
        default=os.environ.get("MEDVEIL_TEST_DATA", SHARED_DATA),
        help="the folder with tabular/adult (MEDVEIL_TEST_DATA)",
    )
    return parser.parse_args()


def absolute(text: str) -> Path:
    return Path(text).resolve()


def positive(text: str) -> int:
    if int(text) < 1:
        raise argparse.ArgumentTypeError("must be at least 1")
    return int(text)


def review(program: Path, extract: Path, dictionary: Path) -> Command:
    answers = ["--by", "steward", "--set", "unanswered=keep", "--confirm", "all"]
    return [program, "review", extract, "--plan", PLAN, "--schema", dictionary, *answers]


def run(command: Command) -> Cost:
    """Runs a command in an empty folder. Its failure ends the script."""
    words = [str(word) for word in command]
    with tempfile.TemporaryDirectory(prefix="speed-") as folder, tempfile.TemporaryFile() as log:
        start = time.monotonic()
        child = subprocess.Popen(
            words, cwd=folder, stdin=subprocess.DEVNULL, stdout=log, stderr=log
        )
        # Unlike `Popen.wait`, this tells what the one child has used.
        _, status, usage = os.wait4(child.pid, 0)
        wall = time.monotonic() - start
        child.returncode = os.waitstatus_to_exitcode(status)
        if child.returncode != 0:
            log.seek(0)
            shutil.copyfileobj(log, sys.stderr.buffer)
            sys.exit(f"error: `{' '.join(words)}` ended with {child.returncode}")
    return Cost(usage.ru_utime + usage.ru_stime, wall, usage.ru_maxrss * 1024 / 1e6)


def median(costs: Sequence[Cost]) -> Cost:
    return Cost(
        statistics.median(cost.cpu for cost in costs),
        statistics.median(cost.wall for cost in costs),
        statistics.median(cost.megabytes for cost in costs),
    )


def copy_without_column(source: Path, target: Path, column: str) -> None:
    with (
        source.open(encoding="utf-8", newline="") as table,
        target.open("w", encoding="utf-8", newline="") as copy,
    ):
        rows = csv.reader(table)
        header = next(rows)
        kept = [at for at, name in enumerate(header) if name != column]
        writer = csv.writer(copy, lineterminator="\n")
        writer.writerow(header[at] for at in kept)
        writer.writerows([row[at] for at in kept] for row in rows)


if __name__ == "__main__":
    main()
