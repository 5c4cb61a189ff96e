"""On Spark, a release is that of a single machine, or there is none."""

import datetime
import hashlib
import json
import os
import random
import shutil
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path

import medveil
import pyarrow
import pyarrow.parquet
import pytest

pyspark = pytest.importorskip("pyspark", reason="the tests of Spark need PySpark")
if not (shutil.which("java") or os.environ.get("JAVA_HOME")):
    pytest.skip("the tests of Spark need Java 17 or newer", allow_module_level=True)

import medveil.spark  # noqa: E402
from pyspark.sql import DataFrame, SparkSession, functions  # noqa: E402

# Everything that is only right over the whole table.
WHOLE = """
[plan]
name = "whole"
version = 1
release-model = "controlled"
order = "random"
invalid = "redact"

[privacy]
knows = "one-visit"
quasi-identifiers = ["sex", "age", "stay"]
sensitive = ["diagnosis"]
models = ["k=40", "distinct-l=2"]
suppression = 0.03
contributions = 2

[[rule]]
match = { kind = "patient-id" }
action = { pseudonymize = { alphabet = "digits", length = 8 } }

[[rule]]
match = { kind = "event-date" }
action = "shift-date"

[[rule]]
match = { kind = "age" }
action = { generalize = { bin = 5, top = 90 } }

[[rule]]
match = { column = "glucose" }
action = { laplace = { epsilon = 1.0, lower = 0, upper = 40, decimals = 1 } }

[[rule]]
match = { column = "s*" }
action = "keep"

[[rule]]
match = { column = "diagnosis" }
action = "keep"
"""


@pytest.fixture(scope="module")
def logs(tmp_path_factory):
    return tmp_path_factory.mktemp("spark")


@pytest.fixture(scope="module")
def spark(logs):
    os.environ["PYSPARK_PYTHON"] = sys.executable
    os.environ["SPARK_LOCAL_IP"] = "127.0.0.1"
    settings = {
        "spark.ui.enabled": False,
        "spark.ui.showConsoleProgress": False,
        "spark.driver.extraJavaOptions": "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC",
        "spark.sql.shuffle.partitions": 2,
        "spark.sql.session.timeZone": "Asia/Shanghai",
        "spark.eventLog.enabled": True,
        "spark.eventLog.compress": False,
        "spark.eventLog.dir": logs.as_uri(),
        "spark.local.dir": str(logs),
    }
    # Two workers, and two attempts for each task.
    session = SparkSession.builder.master("local[2,2]").config(map=settings).getOrCreate()
    yield session
    session.stop()


@pytest.fixture(scope="module")
def years():
    """Three visits of each of 3,000 patients, year by year: each patient is in each third."""
    random.seed(11)
    born = [(random.randrange(20, 95), random.choice("FM")) for _ in range(3000)]
    return pyarrow.Table.from_pylist(
        [
            {
                "patient_id": f"P{patient:06}",
                "patient_name": f"Ashby, Jo {patient}",
                "sex": sex,
                "age": age + year,
                "stay": int(random.expovariate(0.3)),
                "admission_date": "soon"
                if patient == 77
                else f"202{year}-03-{patient % 28 + 1:02}",
                "diagnosis": random.choice(["E11.9", "I10", "J18.9", "K35.8"]),
                "glucose": round(random.uniform(4, 11), 1),
            }
            for year in range(3)
            for patient, (age, sex) in enumerate(born)
        ]
    )


@pytest.fixture
def spread(spark, tmp_path_factory):
    """Makes a data frame with a partition for each table."""

    def of(*tables):
        folder, frame = tmp_path_factory.mktemp("raw"), None
        for at, table in enumerate(tables):
            pyarrow.parquet.write_table(table, folder / f"{at}.parquet")
            more = spark.read.parquet(str(folder / f"{at}.parquet"))
            frame = more if frame is None else frame.union(more)
        return frame

    return of


def thirds(table):
    """Partitions of odd sizes, and one without rows."""
    return table.slice(0, 1001), table.slice(0, 0), table.slice(1001, 4500), table.slice(5501)


def written(folder):
    parts = sorted(folder.glob("*.parquet"))
    return pyarrow.concat_tables(pyarrow.parquet.read_table(part) for part in parts)


def in_order(table):
    return table.sort_by([(name, "ascending") for name in table.column_names])


def test_records_and_receipt_are_those_of_a_single_machine(spread, years, key, tmp_path, logs):
    plan, out = medveil.Plan.from_text(WHOLE), tmp_path / "release"
    # Under one key in twenty, two patients have the same eight digits. Under this one, none do.
    key.write_text(f"medveil-key-v1\n{hashlib.sha256(b'key').hexdigest()}\n")
    single = plan.apply(years, key=key, study="s")
    release = medveil.spark.deidentify(
        spread(*thirds(years)), plan, key, study="s", out=out, files=3
    )

    table = written(out / "table.parquet")
    assert in_order(table) == in_order(single.table)
    assert release.table.count() == table.num_rows < years.num_rows
    ours, theirs = release.receipt["files"][0], single.receipt["files"][0]
    assert any(column["level"] for column in ours["search"]["columns"])
    for field in ("rules", "search", "dropped", "patients"):
        assert ours[field] == theirs[field]
    assert release.receipt["input_root"] == single.receipt["input_root"]
    for figures in ("risk", "utility"):
        assert release.figures[figures] == single.figures[figures]
    assert release.notes == single.notes
    reports = [json.loads((it.folder / "report.json").read_text()) for it in (release, single)]
    assert reports[0]["loss"] == reports[1]["loss"] == {"epsilon": 2.0, "delta": 0.0}

    # A single machine repeats the run, with the order over all files.
    assert medveil.verify(out, raw=years, key=key)
    if "MEDVEIL" in os.environ:
        subprocess.run([os.environ["MEDVEIL"], "verify", out / "receipt.json"], check=True)
    # A later release counts the patients of all files.
    later = plan.apply(years, key=key, study="s", earlier=[out]).receipt["earlier"]
    assert later["releases"][0]["patients"] == len(set(table["patient_id"]))

    secret = key.read_text().split()[1]
    for file in filter(os.path.isfile, logs.rglob("*")):
        for form in (secret.encode(), bytes.fromhex(secret), b"Ashby"):
            assert form not in file.read_bytes()
    assert sorted(os.listdir(tmp_path)) == ["hospital.key", "release"]

    first, second, last = sorted((out / "table.parquet").glob("*.parquet"))
    for damage in (
        lambda folder: (folder / last.name).unlink(),
        lambda folder: (folder / first.name).rename(folder / "part-000009.parquet"),
        lambda folder: shutil.copy(folder / second.name, folder / "more.parquet"),
        shutil.rmtree,
    ):
        release.save(tmp_path / "copy")
        release.save(tmp_path / "copy", overwrite=True)
        damage(tmp_path / "copy/table.parquet")
        assert not medveil.verify(tmp_path / "copy")
        shutil.rmtree(tmp_path / "copy")


@pytest.mark.parametrize(
    "name",
    [
        "diabetes-research",
        "gbt-37964-controlled",
        "gbt-37964-enclave",
        "gbt-37964-public",
        "hipaa-limited-data-set",
        "hipaa-safe-harbor",
        "public-health-report",
        "tele-consultation",
    ],
)
def test_built_in_plans_release_the_records_of_a_single_machine(name, spread, years, key, tmp_path):
    parts = years.slice(0, 300), years.slice(3000, 300)
    plan, out = medveil.Plan(name), tmp_path / "release"
    single = plan.apply(pyarrow.concat_tables(parts), key=key, study="s")
    medveil.spark.deidentify(spread(*parts), plan, key, study="s", out=out)
    assert single.table.num_rows == 600
    assert in_order(written(out / "table.parquet")) == in_order(single.table)


def test_columns_are_recognised_once_for_all_partitions(spread, key, tmp_path):
    plan = medveil.Plan.from_text(
        """
        rule = [{ match = { kind = "email" }, action = "redact" }]

        [plan]
        name = "notes"
        version = 1
        release-model = "controlled"
        unmatched = "keep"
        order = "source"
        """
    )
    # By itself, the second partition shows nothing of what its column is.
    texts = [f"jo{at}@example.org" for at in range(4500)] + ["ask Jo Ashby"] * 50
    seen = [datetime.datetime(2024, 3, 5, 23, 30)] * len(texts)
    table = pyarrow.table({"x": texts, "a.b": range(len(texts)), "file": seen})
    frame = spread(table.slice(0, 4500), table.slice(4500))
    medveil.spark.deidentify(frame, plan, key, out=tmp_path / "release", name="notes", files=2)
    released = written(tmp_path / "release/notes.parquet")
    assert released["x"].null_count == len(texts)
    assert released == plan.apply(table, key=key).table


def test_records_of_one_patient_in_several_partitions_hide_nobody(spread, years, key, tmp_path):
    # 30 patients are fewer than k, and their 90 records are not.
    few = [years.slice(start, 30) for start in (0, 3000, 6000)]
    plan = medveil.Plan.from_text(WHOLE)
    with pytest.raises(medveil.Refused) as single:
        plan.apply(pyarrow.concat_tables(few), key=key)
    with pytest.raises(medveil.Refused) as raised:
        medveil.spark.deidentify(spread(*few), plan, key, out=tmp_path / "release")
    assert raised.value.reasons == single.value.reasons
    assert os.listdir(tmp_path) == ["hospital.key"]


@pytest.mark.parametrize("local", [False, True])
def test_a_table_is_anonymized_as_on_a_single_machine(spread, years, tmp_path, local):
    asked = {
        "sensitive": ["diagnosis"],
        "l": 2,
        "drop": ["patient_id", "patient_name"],
        "suppression": 0.02,
        "local": local,
    }
    known, out = ["sex", "age", "stay"], tmp_path / "table"
    single = medveil.anonymize(years, known, 25, **asked)
    found = medveil.spark.anonymize(spread(*thirds(years)), known, 25, out=out, files=2, **asked)
    assert found.figures == single.figures
    assert found.figures["persons"] == 3000
    assert written(out) == single.table
    assert hashlib.sha256((out / "_SHA256SUMS").read_bytes()).hexdigest() in found.report


def test_a_table_without_rows_is_released_without_rows(spread, visits, plan, key, tmp_path):
    release = medveil.spark.deidentify(spread(visits.slice(0, 0)), plan, key, out=tmp_path / "out")
    assert release.table.columns == plan.apply(visits, key=key).table.column_names
    assert release.table.count() == 0
    assert medveil.verify(tmp_path / "out")


def test_records_that_change_between_jobs_are_fixed_first(spread, visits, plan, key, tmp_path):
    def some(batches):
        for batch in batches:
            yield batch.slice(int.from_bytes(os.urandom(2), "big") % 600)

    frame = spread(visits, visits)
    release = medveil.spark.deidentify(
        frame.mapInArrow(some, frame.schema), plan, key, out=tmp_path / "out"
    )
    assert release.receipt["files"][0]["input"]["records"] == release.table.count()
    assert medveil.verify(tmp_path / "out")


def dying(frame, folder, times):
    """A data frame whose worker dies from the third reading of the second partition on."""

    def records(batches):
        if pyspark.TaskContext.get().partitionId() == 1:
            before = len(os.listdir(folder))
            os.mkdir(os.path.join(folder, str(before)))
            if 2 <= before < 2 + times:
                os._exit(1)
        yield from batches

    return frame.mapInArrow(records, frame.schema)


def test_a_worker_that_dies_costs_no_record_or_the_release(spread, visits, plan, key, tmp_path):
    frame = spread(visits.slice(0, 500), visits.slice(500))
    (tmp_path / "once").mkdir()
    medveil.spark.deidentify(dying(frame, tmp_path / "once", 1), plan, key, out=tmp_path / "out")
    assert len(os.listdir(tmp_path / "once")) == 4
    assert medveil.verify(tmp_path / "out", raw=visits, key=key)

    (tmp_path / "always").mkdir()
    frame = dying(frame, tmp_path / "always", 99)
    with pytest.raises(medveil.DataError, match="a worker died") as raised:
        medveil.spark.deidentify(frame, plan, key, out=tmp_path / "out", overwrite=True)
    assert raised.value.__context__ is None
    assert medveil.verify(tmp_path / "out", raw=visits, key=key)
    assert sorted(os.listdir(tmp_path)) == ["always", "hospital.key", "once", "out"]


def test_a_worker_without_the_key_of_the_driver_is_named(spread, visits, plan, key, tmp_path):
    frame, other = spread(visits), tmp_path / "other.key"
    with pytest.raises(medveil.DataError, match=r"partition 0 on .*: this worker lacks the key"):
        medveil.spark.deidentify(frame, plan, key, out=tmp_path / "out", worker_key=other)
    medveil.new_key(other)
    with pytest.raises(medveil.DataError, match="this worker has another key than the driver"):
        medveil.spark.deidentify(frame, plan, key, out=tmp_path / "out", worker_key=other)
    assert sorted(os.listdir(tmp_path)) == ["hospital.key", "other.key"]


def test_a_key_that_only_some_workers_have_releases_nothing(spread, visits, plan, key, tmp_path):
    theirs, readings = shutil.copy(key, tmp_path / "worker.key"), tmp_path / "readings"
    readings.mkdir()

    def records(batches):
        """At its third reading, the last partition waits for the first, and loses the key."""
        if pyspark.TaskContext.get().partitionId() == 1:
            before = len(os.listdir(readings))
            (readings / str(before)).mkdir()
            end = time.monotonic() + 60
            while before >= 2 and theirs.exists() and time.monotonic() < end:
                if any(tmp_path.glob(".medveil-*/run/*-0.answer")):
                    theirs.unlink()
                time.sleep(0.05)
        yield from batches

    frame = spread(visits.slice(0, 500), visits.slice(500))
    frame = frame.mapInArrow(records, frame.schema)
    with pytest.raises(medveil.DataError, match=r"partition 1 on .*: this worker lacks the key"):
        medveil.spark.deidentify(frame, plan, key, out=tmp_path / "out", worker_key=theirs)
    assert sorted(os.listdir(tmp_path)) == ["hospital.key", "readings"]


def test_a_bad_value_is_named_by_its_row_in_the_whole_table(spread, visits, plan, key, tmp_path):
    dates = visits["admission_date"].to_pylist()
    dates[900] = "03/04/2024"
    table = visits.set_column(4, "admission_date", pyarrow.array(dates))
    frame = spread(table.slice(0, 500), table.slice(500))
    with pytest.raises(medveil.DataError, match=r"row 901, column 5 .* `date_order`") as raised:
        medveil.spark.deidentify(frame, plan, key, out=tmp_path / "out")
    assert "03/04" not in str(raised.value)
    assert os.listdir(tmp_path) == ["hospital.key"]


def test_what_cannot_be_done_is_refused_with_a_reason(spread, visits, plan, key, tmp_path):
    frame, out = spread(visits), tmp_path / "out"
    drawn = plan.text.replace('"pseudonymize"', '{ pseudonymize = { codes = "random" } }')
    nested = frame.withColumn("sex", functions.array("sex"))
    timed = frame.withColumn("seen", functions.current_timestamp())
    source = os.path.dirname(frame.inputFiles()[0].removeprefix("file://"))
    for data, rules, folder, fault in [
        (frame.select("sex", "sex"), plan, out, "column 2 `sex`: another column has the same name"),
        (timed, plan, out, "`seen`: its times are those of the zone Asia/Shanghai"),
        (nested, plan, out, "column 3 `sex`"),
        (frame, medveil.Plan.from_text(drawn), out, "draws random codes"),
        (frame, plan, "s3a://bucket/release", "mounted"),
        (frame, plan, source, "is read from this folder"),
        (visits, plan, out, "Table is no data frame of Spark"),
    ]:
        with pytest.raises(medveil.DataError, match=fault):
            medveil.spark.deidentify(data, rules, key, out=folder, overwrite=True)
    assert os.listdir(tmp_path) == ["hospital.key"]


def test_workers_follow_the_schema(
    spread: Callable[..., DataFrame], years: pyarrow.Table, key: Path, tmp_path: Path
) -> None:
    plan, out = medveil.Plan("hipaa-limited-data-set"), tmp_path / "release"
    table = years.append_column("qrs", years["glucose"]).append_column("qt", years["glucose"])
    text = medveil.scan(table).schema.text.replace('"qt",', '"qt", kind = "phone",')
    schema = medveil.Schema.from_text(text)
    with pytest.warns(UserWarning, match="on Spark"):
        medveil.spark.deidentify(spread(*thirds(table)), plan, key, schema=schema, out=out)
    released = written(out / "table.parquet")
    assert (released["qrs"].null_count, released["qt"].null_count) == (0, table.num_rows)
    assert in_order(released) == in_order(plan.apply(table, key=key, schema=schema).table)
    assert medveil.verify(out, raw=table, key=key)
