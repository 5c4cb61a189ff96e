"""Compares a release on Spark, with two local workers, with that of the command.

    python on_spark.py MEDVEIL VISITS.csv [--plan PLAN] [--folder FOLDER]

MEDVEIL is the command, and VISITS.csv a table of `medveil synth`. Both read it as one file of
Parquet. Spark's own cost is that of a job which passes the records through Python unchanged, and
writes them. Processor times are those of all processes, as Linux tells them.

FOLDER keeps the files and the result of each step. A second run goes on after the last finished
step, and needs no VISITS.csv once that is converted. Delete `STEP.done` to repeat a step.
"""

from __future__ import annotations

import argparse
import contextlib
import hashlib
import json
import os
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

PLAN = Path(__file__).parents[2] / "demo/src/bench/visits.toml"
# The same for the plan and for Spark alone.
JAVA = [
    "-XX:+UseParallelGC",
    "-XX:+UseTransparentHugePages",
    "-Xmn256m",
    "-Darrow.enable_unsafe_memory_access=true",
    "-Darrow.enable_null_check_for_get=false",
]
SETTINGS: dict[str, Any] = {
    "spark.driver.memory": "3g",
    "spark.driver.extraJavaOptions": " ".join(JAVA),
    "spark.sql.files.maxPartitionBytes": "32m",
    # Medveil compresses what it shuffles.
    "spark.shuffle.compress": False,
    "spark.ui.enabled": False,
    "spark.ui.showConsoleProgress": False,
}


def as_parquet(visits: str, out: Path) -> str:
    from pyarrow import csv, parquet, string

    texts = dict.fromkeys(csv.open_csv(visits).schema.names, string())
    blocks = csv.ReadOptions(block_size=32 << 20)
    table = csv.open_csv(visits, blocks, convert_options=csv.ConvertOptions(column_types=texts))
    with parquet.ParquetWriter(out, table.schema, compression="zstd") as writer:
        for batch in table:
            writer.write(batch)
    records, size = parquet.read_metadata(out).num_rows, os.path.getsize(visits)
    return f"{records} records, {size / 1e9:.2f} GB as CSV, {out.stat().st_size / 1e9:.2f} GB"


def with_spark(way: str, folder: str, plan: str) -> None:
    import medveil.spark
    from pyspark.sql import SparkSession

    spark = SparkSession.builder.master("local[2]").config(map=SETTINGS).getOrCreate()
    visits, out = spark.read.parquet(f"{folder}/visits.parquet"), f"{folder}/{way}"
    if way == "identity":
        same = visits.mapInArrow(lambda batches: batches, visits.schema)
        same.write.parquet(out, compression="zstd")
    else:
        medveil.spark.deidentify(visits, plan, f"{folder}/key", out=out, name="visits")
    spark.stop()


def measured(*command: object) -> str:
    """Runs a command. Spark waits for none of its workers, so their times are looked up."""
    start, used = time.monotonic(), {}
    process = subprocess.Popen(list(map(str, command)), stdout=subprocess.DEVNULL)
    while process.poll() is None:
        family = [str(process.pid)]
        for member in family:
            with contextlib.suppress(OSError):
                name, _, rest = Path(f"/proc/{member}/stat").read_text().rpartition(")")
                seconds = sum(map(int, rest.split()[11:13])) / os.sysconf("SC_CLK_TCK")
                used[member] = (name.endswith("(java"), seconds)
                for children in Path(f"/proc/{member}/task").glob("*/children"):
                    family += children.read_text().split()
        time.sleep(0.5)
    if process.returncode:
        sys.exit(f"{command[0]} failed")
    wall, processor = time.monotonic() - start, sum(it for _, it in used.values())
    java = sum(it for is_java, it in used.values() if is_java)
    return f"{wall:.0f} seconds, {processor:.0f} processor seconds, of which Java {java:.0f}"


def digest(table: Path) -> str:
    """SHA-256 over the columns' names and the sorted digests of all records."""
    import numpy
    import pyarrow
    from pyarrow import compute, parquet

    found, sha256 = bytearray(), hashlib.sha256
    for path in sorted(table.glob("*.parquet")) if table.is_dir() else [table]:
        file = parquet.ParquetFile(path)
        for batch in file.iter_batches(8192, use_threads=False):
            # No cell of the visits has one of these two control characters.
            cells = (column.cast(pyarrow.string()) for column in batch.columns)
            records = compute.binary_join_element_wise(
                *cells, "\x1f", null_handling="replace", null_replacement="\x00"
            )
            lines = records.cast(pyarrow.binary()).to_numpy(zero_copy_only=False)
            found += b"".join([sha256(line).digest() for line in lines])
    digests = numpy.frombuffer(found, "<u8").reshape(-1, 4)
    # Two digests that only begin alike could make equal tables differ, but no others equal.
    order = digests[:, 0].argsort()
    whole = sha256(json.dumps(file.schema_arrow.names).encode())
    for start in range(0, len(order), 1 << 16):
        whole.update(digests[order[start : start + (1 << 16)]].tobytes())
    return f"{len(order)} records, {whole.hexdigest()}"


def figures(release: Path) -> dict[str, Any]:
    """A receipt without what depends on the order of the records, or on their files."""
    receipt = json.loads((release / "receipt.json").read_text())
    (file,) = receipt.pop("files")
    own = ("output_leaf_key", "output_root", "mac")
    return {
        **{name: value for name, value in receipt.items() if name not in own},
        **{name: file.get(name) for name in ("path", "rules", "dropped", "search", "patients")},
        "records": (file["input"]["records"], file["output"]["records"]),
    }


def compare(medveil: str, visits: str, plan: str, folder: Path) -> None:
    def step(name: str, title: str, work: Callable[[], str]) -> str:
        """Does what is not done yet. `name` is also that of its output, if it has one."""
        done = folder / f"{name}.done"
        if not done.exists():
            shutil.rmtree(folder / name, ignore_errors=True)
            done.write_text(work())
        print(f"{title}: {done.read_text()}", flush=True)
        return done.read_text()

    os.environ["PYSPARK_PYTHON"] = sys.executable
    raw, key, single, spark = (folder / it for it in ("visits.parquet", "key", "single", "spark"))
    if not key.exists():
        subprocess.run([medveil, "key", "new", "--out", key], check=True)
    options = ["--plan", plan, "--key", key, "--out", single]
    script = [sys.executable, __file__]
    step("parquet", "as Parquet", lambda: as_parquet(visits, raw))
    step("spark", "Spark with the plan", lambda: measured(*script, "spark", folder, plan))
    step("single", "the command", lambda: measured(medveil, "deid", raw, *options))
    ours, theirs = figures(spark), figures(single)
    differences = [name for name in {**ours, **theirs} if ours.get(name) != theirs.get(name)]
    print(f"records in and out: {ours['records']}; receipts differ in: {differences}", flush=True)
    digests = {
        step("spark-digest", "sorted, of Spark", lambda: digest(spark / raw.name)),
        step("single-digest", "sorted, of the command", lambda: digest(single / raw.name)),
    }
    step("verify", "verify holds", lambda: measured(medveil, "verify", spark / "receipt.json"))
    step("identity", "Spark alone", lambda: measured(*script, "identity", folder, plan))
    if differences or len(digests) > 1:
        sys.exit("the releases differ")
    print("the releases are equal")


def main() -> None:
    parser = argparse.ArgumentParser(usage=__doc__)
    parser.add_argument("medveil")
    parser.add_argument("visits")
    parser.add_argument("--plan", default=str(PLAN))
    parser.add_argument("--folder")
    asked = parser.parse_args()
    with tempfile.TemporaryDirectory() as scratch:
        folder = Path(asked.folder or scratch).absolute()
        folder.mkdir(parents=True, exist_ok=True)
        compare(asked.medveil, asked.visits, asked.plan, folder)


if __name__ == "__main__":
    if sys.argv[1:2] in (["spark"], ["identity"]):
        with_spark(*sys.argv[1:])
    else:
        main()
