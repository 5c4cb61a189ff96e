"""Linked tables on Spark give the release of one machine."""

import csv
import os
import re
import shlex
import shutil
import subprocess
import tarfile
from pathlib import Path

import medveil
import medveil.spark
import pyarrow
import pyarrow.compute
import pyarrow.csv
import pytest
from releases import assert_same, assert_same_decisions, written
from test_guide import GUIDES, code

DATA = os.environ.get("MEDVEIL_TEST_DATA", "")
EXTRACTS = Path(DATA, "../extracts/extracts.tar.xz")
K5 = """
rule = [{ match = { kind = "patient-id" }, action = "pseudonymize" }]
plan = { name = "k5", version = 1, release-model = "controlled", unmatched = "keep" }
privacy = { models = ["k=5"] }
"""
LINKED = """
rule = [
  { match = { kind = "patient-id" }, action = "pseudonymize" },
  { match = { kind = "visit-number" }, action = "pseudonymize" },
  { match = { kind = "age" }, action = { generalize = { bin = 5, top = 90 } } },
  { match = { column = "glucose" }, action = { laplace = { epsilon = 1, lower = 0, upper = 40 } } },
]
plan = { name = "linked", version = 1, release-model = "controlled", unmatched = "keep" }
[privacy]
models = ["k=5"]
suppression = 0.1
contributions = 1
hierarchies = { sex = { file = { path = "sex.csv" } } }
"""
CONSENTING = """
rule = [
  { match = { kind = "patient-id" }, action = "pseudonymize" },
  { match = { column = "consent" }, action = { drop-row = { values = ["no"] } } },
]
plan = { name = "consenting", version = 1, release-model = "controlled", unmatched = "keep" }
"""


@pytest.fixture
def frames(spread):
    """Cuts each table with more than a few rows into two partitions."""

    def cut(table):
        at = table.num_rows // 3 + 1
        return spread(table.slice(0, at), table.slice(at)) if at > 5 else spread(table)

    return lambda tables: {name: cut(table) for name, table in tables.items()}


@pytest.mark.skipif("MEDVEIL" not in os.environ, reason="the command is not named")
def test_the_guide_releases_five_tables_like_one_machine(spark, tmp_path, monkeypatch):
    assert code("spark.md") == code("spark.zh-CN.md")
    command = os.path.abspath(os.environ["MEDVEIL"])
    monkeypatch.chdir(tmp_path)
    for line in re.findall(r"^medveil (.*)", (GUIDES / "spark.md").read_text("utf-8"), re.M):
        subprocess.run([command, *shlex.split(line)], check=True)
    made = {}
    spark.conf.set("spark.sql.files.maxPartitionBytes", "400k")
    for block in code("spark.md"):
        exec(block, made)
    tables = {name: frame.toArrow() for name, frame in made["tables"].items()}
    spark.conf.unset("spark.sql.files.maxPartitionBytes")
    # Without its count of disclosures, a copy of the key does not reuse Spark's labels.
    secret = "".join(Path("hospital.key").read_text().splitlines(keepends=True)[:2])
    for folder in ("python", "command"):
        os.mkdir(folder)
        Path(shutil.copy("hospital.key", folder)).write_text(secret)
    plan = medveil.Plan("research-cohort")
    assert len(tables) == 5
    single = plan.apply(tables, key="python/hospital.key", study="dm-2026")
    assert_same_decisions(made["release"], single)
    assert made["found"].figures["min_class"] >= 5
    subprocess.run([command, "verify", "release/receipt.json"], check=True)
    options = "--plan research-cohort --key command/hospital.key --study dm-2026 --out command/out"
    subprocess.run([command, "deid", "hospital", *options.split()], check=True)
    for name, frame in made["release"].tables.items():
        with open(f"command/out/{name}.csv", encoding="utf-8", newline="") as file:
            _, *rows = csv.reader(file)
        assert sorted([cell or "" for cell in row] for row in frame.collect()) == sorted(rows)


@pytest.mark.skipif(not (DATA and EXTRACTS.exists()), reason="needs the public extracts")
def test_the_public_omop_extract_is_released_like_on_one_machine(frames, key, tmp_path):
    tables = {}
    with tarfile.open(EXTRACTS) as archive:
        for member in archive:
            if name := re.search(r"omop/(\w+)\.csv", member.name):
                table = pyarrow.csv.read_csv(archive.extractfile(member))
                types = {"null": pyarrow.string(), "timestamp[s]": pyarrow.timestamp("us")}
                fields = [(it.name, types.get(str(it.type), it.type)) for it in table.schema]
                tables[name[1]] = table.cast(pyarrow.schema(fields))
    plan = medveil.Plan("gbt-37964-controlled")
    release = medveil.spark.deidentify(frames(tables), plan, key, out=tmp_path / "out")
    assert len(tables) == 39
    assert_same(release, plan.apply(tables, key=key))


def test_a_large_cohort_is_recoded_in_shards_like_on_one_machine(frames, key, twin_key, tmp_path):
    # One record more than a shard holds.
    patients = [at // 64 for at in range(2**18 + 1)]
    table = pyarrow.table(
        {
            "patient_id": [f"P{patient:06}" for patient in patients],
            "sex": ["FM"[patient % 2] for patient in patients],
            "age": [20 + patient * patient % 59 + patient // 8000 * 9 for patient in patients],
        }
    )
    plan, tables = medveil.Plan("research-cohort"), {"visits": table}
    release = medveil.spark.deidentify(frames(tables), plan, key, out=tmp_path / "out")
    single = plan.apply(tables, key=twin_key)
    assert_same_decisions(release, single)
    assert 0 < single.figures["conclusion"]["lower_guess"] <= 0.2

    # The woman joins an earlier group, and the child has to wait.
    newcomers = {"patient_id": ["P999998", "P999999"], "sex": ["F", "F"], "age": [40, 5]}
    later = {"visits": pyarrow.concat_tables([table, pyarrow.table(newcomers)])}
    second = medveil.spark.deidentify(frames(later), plan, key, out=tmp_path / "second")
    assert second.figures["delivery"]["added"] == second.figures["delivery"]["waiting"] == 1
    assert_same_decisions(second, plan.apply(later, key=twin_key))
    rows = written(second.folder / "visits.parquet").sort_by("patient_id")
    earlier = single.tables["visits"].sort_by("patient_id")
    assert rows.filter(pyarrow.compute.is_in(rows["patient_id"], earlier["patient_id"])) == earlier


def test_tables_that_identify_patients_when_joined_are_refused(frames, shuffled, key, tmp_path):
    patients, plan = [f"P{at:06}" for at in range(400)], medveil.Plan.from_text(K5)
    ages = pyarrow.table({"patient_id": patients, "age": [30 + at // 8 for at in range(400)]})
    sexes = pyarrow.table({"patient_id": patients, "sex": ["F", "M"] * 200})
    tables, out = {"ages": ages, "sexes": sexes}, tmp_path / "out"
    spread = frames(tables)
    with pytest.raises(medveil.Refused) as single:
        plan.apply(tables, key=key)
    with pytest.raises(medveil.Refused) as raised:
        medveil.spark.deidentify(spread, plan, key, out=out)
    assert raised.value.reasons == single.value.reasons

    first = medveil.spark.deidentify(spread["ages"], plan, key, out=tmp_path / "first", files=2)
    with pytest.raises(medveil.Refused) as single:
        plan.apply(sexes, key=key, study="b", earlier=first.folder)
    with pytest.raises(medveil.Refused) as raised:
        medveil.spark.deidentify(spread["sexes"], plan, key, out=out, study="b", earlier=first.uri)
    assert raised.value.reasons == single.value.reasons
    assert sorted(os.listdir(tmp_path)) == ["first", "hospital.key", "hospital.key.studies"]


def test_dropped_patients_leave_tables_that_are_written_earlier(frames, key, twin_key, tmp_path):
    patients = [f"P{at:06}" for at in range(400)]
    consents = {"patient_id": patients, "consent": ["no", "yes", "yes", "yes"] * 100}
    sexes = {"patient_id": patients, "sex": ["F", "M"] * 200}
    tables = {"consents": pyarrow.table(consents), "patients": pyarrow.table(sexes)}
    plan = medveil.Plan.from_text(CONSENTING)
    release = medveil.spark.deidentify(frames(tables), plan, key, out=tmp_path / "out")
    assert written(release.folder / "patients.parquet").num_rows == 300
    assert_same_decisions(release, plan.apply(tables, key=twin_key))


def numbered(visits):
    return visits.add_column(0, "visit_id", [[f"V{at:08}" for at in range(visits.num_rows)]])


def test_identifiers_and_patients_are_found_across_tables(frames, shuffled, visits, key, tmp_path):
    visits = numbered(visits).append_column("extract_date", [["2024-12-30"] * 1200])
    numbers = [f"ZK{73190000 + at // 2 * 7}" for at in range(1200)]
    visits = visits.append_column("mrn", [numbers])
    # In reverse, each result lies in another partition than its visit.
    labs = {
        "visit_id": visits["visit_id"][::-1],
        "collected_date": visits["admission_date"][::-1],
        "unit": [numbers[0], *["mmol/L"] * 1199],
        "note": ["The sample was taken by tansy reed and sent to the ward."] * 1200,
    }
    tables, known = {"visits": visits, "labs": pyarrow.table(labs)}, tmp_path / "staff.txt"
    known.write_text("Tansy Reed\n")
    plan, out = medveil.Plan("gbt-37964-enclave"), tmp_path / "out"
    # Free text stays out of a draft until a person has answered for it.
    note = '{ name = "note", kind = "free-text", known-as = "chart", confirmed-by = "Lin" }'
    answer = f'version = 4\n[[table]]\nfile = "labs.parquet"\ncolumns = [{note}]'
    options = {"known": known, "schema": medveil.Schema.from_text(answer)}
    release = medveil.spark.deidentify(frames(tables), plan, key, out=out, **options)
    assert_same(release, plan.apply(tables, key=key, **options))

    joined = written(out / "labs.parquet").join(written(out / "visits.parquet"), "visit_id")
    assert joined["collected_date"] == joined["admission_date"]
    assert joined["collected_date"].null_count == 0
    assert joined["extract_date"].null_count == 1200
    assert set(joined["unit"].to_pylist()) == {"mmol/L", None}
    assert all("sample" in it and "tansy" not in it for it in joined["note"].to_pylist())


def test_an_identifier_in_the_receipt_refuses_the_release(spread, visits, key, tmp_path):
    frame = spread(visits.append_column("mrn", [[f"ZK{73190000 + at // 2}" for at in range(1200)]]))
    with pytest.raises(medveil.Refused, match="receipt or report would have an identifier"):
        medveil.spark.deidentify(
            frame, "hipaa-safe-harbor", key, out=tmp_path / "out", study="case ZK73190599"
        )


def test_suppression_and_noise_carry_over_to_other_tables(frames, shuffled, visits, key, tmp_path):
    visits = numbered(visits).drop_columns(["patient_name", "admission_date", "age"])
    visits = visits.append_column("age", [[95, 89, 18, 18, *[41] * 598, *[62] * 598]])
    labs = pyarrow.table({"visit_id": visits["visit_id"], "value": visits["glucose"]})[::-1]
    (tmp_path / "sex.csv").write_text("F;*\nM;*\n")
    (tmp_path / "plan.toml").write_text(LINKED)
    plan, tables = medveil.Plan(tmp_path / "plan.toml"), {"visits": visits, "ward_labs": labs}
    earlier = plan.apply(tables, key=key)
    release = medveil.spark.deidentify(
        frames(tables), plan, key, out=tmp_path / "out", earlier=earlier.folder
    )
    assert_same(release, plan.apply(tables, key=key, earlier=earlier.folder))
    assert [file["dropped"] for file in release.figures["files"]] == [4, 4]
    assert any("value" in note and "glucose" in note for note in release.notes)
    assert release.receipt["earlier"]["releases"][0]["tied"] == 598
