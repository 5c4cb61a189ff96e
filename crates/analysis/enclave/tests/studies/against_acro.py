"""Gives the same tables, curves and models to ACRO and a hosted study, and compares verdicts.

    python3 against_acro.py MEDVEIL NEW_FOLDER [SEED]

Needs `acro` from PyPI, and pandas for the sandbox's Python. It fails if a figure that ACRO rejects
is shown, or if a table or a curve has a mark.
"""

import csv
import io
import itertools
import logging
import os
import subprocess
import sys
from collections import Counter
from pathlib import Path

import numpy as np
import pandas as pd
from acro import ACRO
from acro.record import Record

PROGRAM = Path(sys.argv[1]).resolve()
GROUPS = ["sex", "ward", "stage", "region", "drug"]
PATIENTS = 600


def invent(seed: int) -> pd.DataFrame:
    """Patients with rare groups, skewed costs, and a few who dominate their ward's."""
    random = np.random.default_rng(seed)
    shares = {
        "sex": [1, 1],
        "ward": [40, 30, 20, 6, 3, 1],
        "stage": [50, 30, 15, 5],
        "region": [1, 1, 1],
        "drug": [90, 8, 2],
    }
    table = pd.DataFrame({"mrn": [f"H{1_000_000 + 7 * n}" for n in range(PATIENTS)]})
    for name, own in shares.items():
        labels = [f"{name} {letter}" for letter in "ABCDEF"[: len(own)]]
        table[name] = random.choice(labels, PATIENTS, p=np.divide(own, sum(own)))
    table["cost"] = random.lognormal(7, 1, PATIENTS).round(2)
    table.loc[table.index[table.ward == "ward D"][:2], "cost"] = [900_000.5, 880_000.5]
    table.loc[table.index[table.ward == "ward C"][:1], "cost"] = 5_000_000.5
    table["score"] = random.normal(50, 10, PATIENTS).round(1)
    table["days"] = random.integers(1, 2000, PATIENTS)
    table["died"] = random.integers(0, 2, PATIENTS)
    return table


def medveil(*arguments: str) -> str:
    command = [str(PROGRAM), "--lang", "en", *arguments]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    if done.returncode:
        sys.exit(done.stderr)
    return done.stdout


def hosted(call: str) -> tuple[list[dict[str, str]], bool]:
    """The rows of one call of the library, and whether the reviewer sees a mark."""
    Path("main.py").write_text(f"from hosted import *\nd = read_frame('records')\n{call}\n")
    run = medveil("enclave", "submit", "study", "main.py", "--title", "T", "--code", "a").split()[0]
    medveil("enclave", "run", "study")
    text = medveil("enclave", "review", "study", run, "--code", "b")
    heading, *lines = text[text.index("== t.csv") :].splitlines()
    body = [line[2:] for line in lines if not line.startswith("  (The script")]
    is_marked = heading != "== t.csv" or any(not line.startswith("  ") for line in lines)
    return list(csv.DictReader(io.StringIO("\n".join(body)))), is_marked


def last(acro: ACRO) -> Record:
    return list(acro.results.results.values())[-1]


def compare(table: pd.DataFrame) -> Counter[str]:
    tally: Counter[str] = Counter()
    acro = ACRO(suppress=False)

    def judge(is_rejected: bool, is_shown: bool, kind: str) -> None:
        verdicts = "rejects" if is_rejected else "passes", "shown" if is_shown else "stopped"
        tally[f"{kind}: ACRO {verdicts[0]}, {verdicts[1]}"] += 1

    for (one, other), value in itertools.product(itertools.combinations(GROUPS, 2), [None, "cost"]):
        options = {"values": table[value], "aggfunc": "mean"} if value else {}
        acro.crosstab(table[one], table[other], **options)
        verdict = last(acro)
        variables = [value] if value else []
        rows, is_marked = hosted(f"summary_table('t', d, {variables}, {[one, other]})")
        figure = "cost mean" if value else "patients"
        shown = {(row[one], row[other]) for row in rows if row[figure]}
        for cell in itertools.product(table[one].unique(), table[other].unique()):
            is_listed = cell[0] in verdict.outcome.index and cell[1] in verdict.outcome.columns
            is_rejected = not is_listed or verdict.outcome.loc[cell] != "ok"
            judge(is_rejected, cell in shown, "means" if value else "counts")
        tally["marked tables"] += is_marked

    for size in [8, 11, 12, 13, 14, 30, 100, PATIENTS]:
        part = table.sort_values("days", kind="stable").head(size)
        acro.olsr(formula="score ~ days + died", data=part)
        is_rejected = last(acro).status == "fail"
        chosen = f"d[d.days <= {part.days.max()}]" if size > 14 else f"d.nsmallest({size}, 'days')"
        rows, _ = hosted(f"model_table('t', {chosen}, 'score', ['days', 'died'])")
        judge(is_rejected, "withheld" not in rows[0], "models")

    # ACRO rejects a point of a curve that fewer than ten events separate from the one before.
    for group in GROUPS:
        rows, is_marked = hosted(f"survival_curves('t', d, 'days', 'died', by='{group}')")
        tally["marked tables"] += is_marked
        if "withheld" in rows[0]:
            tally["curves: withheld"] += 1
            continue
        for name, points in itertools.groupby(rows, lambda row: row["group"]):
            own = table[table[group] == name]
            times = [0.0, *(float(point["time"]) for point in points)]
            for start, end in itertools.pairwise(times):
                events = own.died[(own.days > start) & (own.days <= end)].sum()
                judge(events < 10, True, "points of curves")
    return tally


if __name__ == "__main__":
    logging.disable(logging.CRITICAL)
    Path(sys.argv[2], "in").mkdir(parents=True)
    os.chdir(sys.argv[2])
    patients = invent(int(sys.argv[3]) if len(sys.argv) > 3 else 1)
    patients.to_csv("in/records.csv", index=False)
    medveil("enclave", "create", "study", "--name", "ACRO", "--purpose", "Comparison")
    answers = ["--by", "test", "--set", "unanswered=keep", "--confirm", "all"]
    medveil("review", "in", "--plan", "study/plan.toml", "--schema", "columns.toml", *answers)
    medveil("enclave", "load", "study", "in", "--schema", "columns.toml")
    for role, person in [("--researcher", "a"), ("--reviewer", "b")]:
        Path(person).write_text(medveil("enclave", "invite", "study", role, person))

    found = compare(patients)
    for verdict, count in sorted(found.items()):
        print(f"{count:5}  {verdict}")
    has_leak = any(name.endswith("rejects, shown") for name in found)
    sys.exit(has_leak or found["marked tables"] > 0)
