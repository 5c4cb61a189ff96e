"""Compares the package with the command, and with pandas and Polars.

    python beside.py MEDVEIL VISITS.csv

MEDVEIL is the command, and VISITS.csv a table of `medveil synth`. Each program de-identifies the
table in a process of its own, and writes it as CSV. The package is given the file, and then a data
frame of Polars. The scripts for pandas and Polars change the values as the plan does, but measure
no risk and make no receipt.
"""

from __future__ import annotations

import hashlib
import hmac
import os
import sys
import tempfile
from collections.abc import Iterable
from datetime import timedelta
from pathlib import Path
from typing import Any

PLAN = Path(__file__).parents[2] / "demo/src/bench/visits.toml"
KEY = b"a key of the study"
REMOVED = ["name", "phone"]
PSEUDONYMS = ["visit_id", "patient_id"]
DATES = ["admit_date", "discharge_date"]


def pseudonyms(values: Iterable[str]) -> dict[str, str]:
    return {v: hmac.digest(KEY, v.encode(), "sha256").hex()[:16] for v in values}


def shifts(patients: Iterable[str]) -> dict[str, int]:
    """The days by which the dates of each patient move."""
    digests = {it: hashlib.sha256(KEY + it.encode()).digest() for it in patients}
    return {it: int.from_bytes(digest[:4], "big") % 730 - 365 for it, digest in digests.items()}


def with_package(visits: str, out: str) -> None:
    import medveil

    medveil.new_key(f"{out}/key")
    medveil.Plan(PLAN).apply(visits, key=f"{out}/key", out=f"{out}/release")


def with_frame(visits: str, out: str) -> None:
    import medveil
    import polars

    medveil.new_key(f"{out}/key")
    table = polars.read_csv(visits, infer_schema=False)
    medveil.Plan(PLAN).apply(table, key=f"{out}/key").table.write_csv(f"{out}/released.csv")


def with_pandas(visits: str, out: str) -> None:
    import numpy
    import pandas

    table = pandas.read_csv(visits, dtype=str)
    offsets = table["patient_id"].map(shifts(table["patient_id"].unique()))
    for column in PSEUDONYMS:
        table[column] = table[column].map(pseudonyms(table[column].unique()))
    for column in DATES:
        days = pandas.to_datetime(table[column]) + pandas.to_timedelta(offsets, unit="D")
        table[column] = days.dt.strftime("%Y-%m-%d")
    age = table["age"].astype(int)
    lower = age // 5 * 5
    table["birth_date"] = table["birth_date"].str[:4].where(age < 90, "90+")
    table["age"] = (lower.astype(str) + "-" + (lower + 4).astype(str)).where(age < 90, "90+")
    table["district_code"] = table["district_code"].str[:4] + "00"
    noise = numpy.random.default_rng().laplace(0, 40, len(table))
    table["glucose"] = (table["glucose"].astype(float) + noise).clip(0, 40).round(1)
    table[REMOVED] = None
    table.to_csv(f"{out}/released.csv", index=False)


def with_polars(visits: str, out: str) -> None:
    import numpy
    import polars
    from polars import col

    table = polars.read_csv(visits, infer_schema=False)
    offsets = shifts(table["patient_id"].unique())
    age = col("age").cast(polars.Int32)
    lower = age // 5 * 5
    noise = polars.Series(numpy.random.default_rng().laplace(0, 40, len(table)))
    days = polars.duration(days=col("patient_id").replace_strict(offsets))
    changed: list[Any] = [polars.lit(None).alias(name) for name in REMOVED]
    changed += [col(it).replace_strict(pseudonyms(table[it].unique())) for it in PSEUDONYMS]
    changed += [(col(it).str.to_date() + days).dt.strftime("%Y-%m-%d") for it in DATES]
    pooled = polars.lit("90+")
    changed += [
        polars.when(age < 90).then(col("birth_date").str.head(4)).otherwise(pooled),
        polars.when(age < 90).then(polars.format("{}-{}", lower, lower + 4)).otherwise(pooled),
        col("district_code").str.head(4) + "00",
        (col("glucose").cast(polars.Float64) + noise).clip(0, 40).round(1),
    ]
    names = [*REMOVED, *PSEUDONYMS, *DATES, "birth_date", "age", "district_code", "glucose"]
    changed = [it.alias(name) for it, name in zip(changed, names)]
    table.with_columns(changed).write_csv(f"{out}/released.csv")


WAYS = {
    "package": with_package,
    "package on a data frame": with_frame,
    "Polars": with_polars,
    "pandas": with_pandas,
}


def measured(command: list[str]) -> tuple[timedelta, float]:
    """The processor time of a process, and the gigabytes that it had at most."""
    process = os.posix_spawnp(command[0], command, os.environ)
    _, status, used = os.wait4(process, 0)
    if status:
        sys.exit(f"{command[0]} failed")
    return timedelta(seconds=used.ru_utime + used.ru_stime), used.ru_maxrss / 1e6


def main(medveil: str, visits: str) -> None:
    with tempfile.TemporaryDirectory() as folder:
        key = f"{folder}/key"
        measured([medveil, "key", "new", "--out", key])
        options = ["--plan", str(PLAN), "--key", key, "--out", f"{folder}/release"]
        commands = {"command": [medveil, "deid", visits, *options]}
        for way in WAYS:
            os.mkdir(f"{folder}/{way}")
            commands[way] = [sys.executable, __file__, way, visits, f"{folder}/{way}"]
        times = {}
        for name, command in commands.items():
            times[name], memory = measured(command)
            print(
                f"{name}: {times[name].total_seconds():.1f} processor seconds, "
                f"{times[name] / times['command']:.2f} of the command's, {memory:.1f} GB",
                flush=True,
            )


if __name__ == "__main__":
    if sys.argv[1] in WAYS:
        WAYS[sys.argv[1]](*sys.argv[2:])
    else:
        main(*sys.argv[1:])
