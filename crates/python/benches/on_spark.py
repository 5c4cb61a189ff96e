"""Compares a release on Spark, with two local workers, with that of the command.

    python on_spark.py MEDVEIL VISITS.csv [PLAN]

MEDVEIL is the command, and VISITS.csv a table of `medveil synth`. Both read it as one file of
Parquet. Spark's own cost is that of a job which passes the records through Python unchanged, and
writes them. Processor times are those of all processes, as Linux tells them.
"""

from __future__ import annotations

import contextlib
import hashlib
import json
import os
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import Any

PLAN = Path(__file__).parents[2] / "cli/src/demo/bench/visits.toml"


def as_parquet(visits: str, out: str) -> None:
    from pyarrow import csv, parquet, string

    texts = dict.fromkeys(csv.open_csv(visits).schema.names, string())
    blocks = csv.ReadOptions(block_size=32 << 20)
    table = csv.open_csv(visits, blocks, convert_options=csv.ConvertOptions(column_types=texts))
    with parquet.ParquetWriter(out, table.schema, compression="zstd") as writer:
        for batch in table:
            writer.write(batch)


def with_spark(way: str, folder: str, plan: str) -> None:
    import medveil.spark
    from pyspark.sql import SparkSession

    settings: dict[str, Any] = {
        "spark.driver.memory": "3g",
        "spark.sql.files.maxPartitionBytes": "32m",
        "spark.ui.enabled": False,
        "spark.ui.showConsoleProgress": False,
    }
    spark = SparkSession.builder.master("local[2]").config(map=settings).getOrCreate()
    visits = spark.read.parquet(f"{folder}/visits.parquet")
    if way == "identity":
        same = visits.mapInArrow(lambda batches: batches, visits.schema)
        same.write.parquet(f"{folder}/identity", compression="zstd")
    else:
        medveil.spark.deidentify(
            visits, plan, f"{folder}/key", out=f"{folder}/spark", name="visits"
        )
    spark.stop()


def measure(name: str, command: list[str]) -> None:
    """Runs a command. Spark waits for none of its workers, so their times are looked up."""
    start, used = time.monotonic(), {}
    process = subprocess.Popen(command, stdout=subprocess.DEVNULL)
    while process.poll() is None:
        family = [str(process.pid)]
        for member in family:
            with contextlib.suppress(OSError):
                fields = Path(f"/proc/{member}/stat").read_text().rpartition(")")[2].split()
                used[member] = (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")
                for children in Path(f"/proc/{member}/task").glob("*/children"):
                    family += children.read_text().split()
        time.sleep(0.1)
    if process.returncode:
        sys.exit(f"{name} failed")
    wall, processor = time.monotonic() - start, sum(used.values())
    print(f"{name}: {wall:.0f} seconds, {processor:.0f} processor seconds", flush=True)


def digest(files: str) -> str:
    """SHA-256 over the digests of all records, sorted."""
    import duckdb

    query = "SELECT unhex(sha256(record::VARCHAR)) FROM read_parquet(?) record ORDER BY 1"
    found, whole = duckdb.execute(query, [files]), hashlib.sha256()
    while rows := found.fetchmany(1 << 16):
        whole.update(b"".join(row[0] for row in rows))
    return whole.hexdigest()


def figures(release: str) -> dict[str, Any]:
    """A receipt without what depends on the order of the records, or on their files."""
    receipt = json.loads(Path(release, "receipt.json").read_text())
    (file,) = receipt.pop("files")
    own = ("output_leaf_key", "output_root", "mac")
    return {
        **{name: value for name, value in receipt.items() if name not in own},
        **{name: file.get(name) for name in ("path", "rules", "dropped", "search", "patients")},
        "records": (file["input"]["records"], file["output"]["records"]),
    }


def main(medveil: str, visits: str, plan: str = str(PLAN)) -> None:
    os.environ["PYSPARK_PYTHON"] = sys.executable
    with tempfile.TemporaryDirectory() as folder:
        raw, key = f"{folder}/visits.parquet", f"{folder}/key"
        as_parquet(visits, raw)
        subprocess.run([medveil, "key", "new", "--out", key], check=True)
        options = ["--plan", plan, "--key", key, "--out", f"{folder}/single"]
        measure("the command", [medveil, "deid", raw, *options])
        measure("Spark with the plan", [sys.executable, __file__, "plan", folder, plan])
        measure("Spark alone", [sys.executable, __file__, "identity", folder, plan])
        subprocess.run([medveil, "verify", f"{folder}/spark/receipt.json"], check=True)
        single, spark = figures(f"{folder}/single"), figures(f"{folder}/spark")
        differences = [name for name in single if single[name] != spark.get(name)]
        print(f"records in and out: {spark['records']}; the receipts differ in: {differences}")
        digests = [digest(f"{folder}/{it}") for it in ("single/*.parquet", "spark/*/*.parquet")]
        print("sorted records:", *digests)
        if differences or digests[0] != digests[1]:
            sys.exit("the releases differ")


if __name__ == "__main__":
    if sys.argv[1] in ("plan", "identity"):
        with_spark(*sys.argv[1:])
    else:
        main(*sys.argv[1:])
