"""On Spark, a release is that of a single machine, or there is none."""

import datetime
import hashlib
import os
import random
import shutil

import medveil
import medveil.spark
import pyarrow
import pyarrow.parquet
import pytest
from pyspark.sql.pandas.types import from_arrow_schema
from random_tables import PLANS, ZONES, random_table
from releases import assert_same, assert_same_decisions, report, written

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


def thirds(table):
    """Partitions of odd sizes, and one without rows."""
    return table.slice(0, 1001), table.slice(0, 0), table.slice(1001, 4500), table.slice(5501)


def test_records_and_receipt_are_those_of_a_single_machine(
    spread, years, key, twin_key, tmp_path, logs
):
    plan, out = medveil.Plan.from_text(WHOLE), tmp_path / "release"
    # Under one key in twenty, two patients have the same eight digits. Under this one, none do.
    key.write_text(f"medveil-key-v1\n{hashlib.sha256(b'key').hexdigest()}\n")
    single = plan.apply(years, key=shutil.copy(key, twin_key), study="s")
    release = medveil.spark.deidentify(
        spread(*thirds(years)), plan, key, study="s", out=out, files=3
    )

    table = written(out / "table.parquet")
    assert_same_decisions(release, single)
    assert release.table.count() == table.num_rows < years.num_rows
    assert any(column["level"] for column in release.receipt["files"][0]["search"]["columns"])
    assert report(release)["loss"] == {"epsilon": 2.0, "delta": 0.0}

    # One machine checks the release too, with the order over all files.
    assert medveil.verify(out, raw=years, key=key)
    # A later release counts the patients of all files.
    later = plan.apply(years, key=key, study="s", earlier=[out]).receipt["earlier"]
    assert later["releases"][0]["patients"] == len(set(table["patient_id"]))

    secret = key.read_text().split()[1]
    for file in filter(os.path.isfile, logs.rglob("*")):
        for form in (secret.encode(), bytes.fromhex(secret), b"Ashby"):
            assert form not in file.read_bytes()
    assert sorted(os.listdir(tmp_path)) == ["hospital.key", "hospital.key.studies", "release"]


def random_frame(seed, spark, folder):
    """A random table, and its data frame in a session with the table's zone."""
    table, session = random_table(seed, ZONES[seed - 1]), spark.newSession()
    session.conf.set("spark.sql.session.timeZone", ZONES[seed - 1])
    # `createDataFrame` would give naive timestamps a zone.
    pyarrow.parquet.write_table(table, folder / "raw.parquet")
    reader = session.read.schema(from_arrow_schema(table.schema, prefer_timestamp_ntz=True))
    return table, reader.parquet(str(folder / "raw.parquet"))


@pytest.mark.parametrize(("seed", "name"), [(2, "hipaa-safe-harbor"), (4, "noisy")])
def test_random_typed_tables_follow_the_session_zone(seed, name, spark, key, tmp_path):
    table, frame = random_frame(seed, spark, tmp_path)
    release = medveil.spark.deidentify(frame, PLANS[name], key, out=tmp_path / "out")
    assert_same(release, PLANS[name].apply(table, key=key))


def test_a_small_random_table_is_refused_as_on_a_single_machine(spark, key, tmp_path):
    # Two unrelated dates single out too many of 111 patients. The share depends on the key.
    # Version 2 of the plan refuses then. Later versions recode until they meet their limit.
    key.write_text(f"medveil-key-v1\n{hashlib.sha256(b'key').hexdigest()}\n")
    (table, frame), plan = random_frame(3, spark, tmp_path), medveil.Plan("gbt-37964-controlled@2")
    with pytest.raises(medveil.Refused, match="the plan allows 20") as single:
        plan.apply(table, key=key)
    with pytest.raises(medveil.Refused) as raised:
        medveil.spark.deidentify(frame, plan, key, out=tmp_path / "out")
    # A cluster makes no trials, so it offers only the way out that needs none.
    cause, *_, hosting = single.value.reasons
    assert raised.value.reasons == [cause, "Ways out:", hosting]


@pytest.mark.parametrize(
    "name",
    [
        "diabetes-research",
        "gbt-37964-public",
        "public-health-report",
        "tele-consultation",
    ],
)
def test_built_in_plans_release_the_records_of_a_single_machine(
    name, spread, years, key, twin_key, tmp_path
):
    parts = years.slice(0, 300), years.slice(3000, 300)
    plan, out = medveil.Plan(name), tmp_path / "release"
    single = plan.apply(pyarrow.concat_tables(parts), key=twin_key, study="s")
    release = medveil.spark.deidentify(spread(*parts), plan, key, study="s", out=out)
    assert single.table.num_rows == 600
    assert_same_decisions(release, single)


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


def test_workers_follow_the_schema(spread, years, key, tmp_path):
    plan, out = medveil.Plan("hipaa-limited-data-set"), tmp_path / "release"
    # A copy of the protected column would be emptied too, so it has values of its own.
    draw = random.Random(1)
    own = pyarrow.array([draw.randrange(40, 120) / 10 for _ in range(years.num_rows)])
    table = years.append_column("qrs", years["glucose"]).append_column("qt", own)
    text = medveil.scan(table).schema.text.replace('"qt",', '"qt", kind = "phone",')
    schema = medveil.Schema.from_text(text)
    release = medveil.spark.deidentify(spread(*thirds(table)), plan, key, schema=schema, out=out)
    released = written(out / "table.parquet")
    assert (released["qrs"].null_count, released["qt"].null_count) == (0, table.num_rows)
    assert_same(release, plan.apply(table, key=key, schema=schema))
    assert medveil.verify(out, raw=table, key=key)
