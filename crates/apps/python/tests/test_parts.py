"""A folder of parts is one table, and a faulty folder releases nothing."""

import medveil
import pandas
import pyarrow
import pytest
from pyarrow import parquet

SPARK = "part-{:05}-0b7a2f0e-5d1c-4e55-9c1d-3f6a8b2c4d7e-c000.snappy.parquet"


@pytest.fixture
def write(visits, tmp_path):
    """Writes three parts beside another table, and returns their paths."""

    def parts(name="part-{}.parquet"):
        paths = [tmp_path / "extract/visits" / name.format(at) for at in range(3)]
        for at, path in enumerate(paths):
            path.parent.mkdir(parents=True, exist_ok=True)
            parquet.write_table(visits.slice(400 * at, 400), path)
        parquet.write_table(visits.select([0, 2]), tmp_path / "extract/patients.parquet")
        return paths

    return parts


@pytest.fixture
def refusal(key, tmp_path):
    def error():
        with pytest.raises(medveil.DataError) as raised:
            plan = medveil.Plan("hipaa-safe-harbor")
            plan.apply(tmp_path / "extract", key=key, out=tmp_path / "release")
        assert not (tmp_path / "release").exists()
        return f"{raised.value.code}: {raised.value}"

    return error


@pytest.mark.parametrize(
    "name", [SPARK, "part.{}.parquet", "data_{}.parquet", "00000{}_0", "visits-{}-of-3.parquet"]
)
def test_every_function_sees_one_table(visits, plan, key, write, name):
    folder, known = write(name)[0].parent, ["sex", "age"]
    (folder / "_SUCCESS").touch()
    assert list(medveil.scan(folder).schema.tables) == ["visits.parquet"]
    assert medveil.assess(folder, known).figures == medveil.assess(visits, known).figures
    options = {"k": 5, "drop": ["patient_id", "patient_name"]}
    generalised = medveil.anonymize(visits, known, **options).table
    assert pyarrow.table(medveil.anonymize(folder, known, **options).table) == generalised
    release = plan.apply(folder, key=key)
    assert release.skipped == []
    assert medveil.verify(release.folder, raw=visits, key=key)


def test_partition_keys_of_csv_parts_are_columns(visits, plan, key, tmp_path):
    frame = visits.slice(0, 40).to_pandas()
    for patient, rows in frame.groupby("patient_id"):
        folder = tmp_path / f"visits/patient_id={patient}"
        folder.mkdir(parents=True)
        rows.iloc[:, 1:].to_csv(folder / "part-0.csv", sep=";", index=False, encoding="utf-16")
    release = plan.apply(tmp_path / "visits", key=key)
    found = pandas.read_csv(release.folder / "visits.csv", sep=";")
    assert found.to_dict() == plan.apply(frame, key=key).table.to_dict()
    assert medveil.verify(release.folder, raw=tmp_path / "visits", key=key)


def test_columns_are_matched_by_name(visits, plan, key, write):
    path = write()[1]
    parquet.write_table(parquet.read_table(path).select(visits.column_names[::-1]), path)
    release = plan.apply(path.parent, key=key)
    assert medveil.verify(release.folder, raw=visits, key=key)


@pytest.mark.parametrize(
    ("change", "cause"),
    [
        (lambda table: table.drop_columns("age"), "`age` is in"),
        (lambda table: table.append_column("ward", table["sex"]), "`ward` is in"),
        (lambda table: table.set_column(3, "age", table["sex"]), "`age` is int64"),
    ],
)
def test_a_part_with_other_columns_is_named_without_its_key(visits, write, refusal, change, cause):
    parquet.write_table(change(visits), write("mrn=Z88{}/0.parquet")[1])
    error = refusal()
    assert error.startswith("input.parts_differ") and cause in error and "(#2)" in error
    assert "Z88" not in error


@pytest.mark.parametrize("length", [0, 500])
def test_a_truncated_part_is_named(write, refusal, length):
    path = write()[1]
    path.write_bytes(path.read_bytes()[:length])
    assert path.name in refusal()


@pytest.mark.parametrize(("name", "lost"), [("part-{}.parquet", 1), ("part-{}-of-3.parquet", 2)])
def test_names_reveal_a_missing_part(write, refusal, name, lost):
    write(name)[lost].unlink()
    assert refusal().startswith("input.part_missing")


@pytest.mark.parametrize("witness", [".crc", "_metadata", "_temporary"])
def test_side_files_reveal_a_missing_last_part(write, refusal, witness):
    path = write(SPARK)[2]
    if witness == "_metadata":
        footer = parquet.read_metadata(path)
        footer.set_file_path(path.name)
        footer.write_metadata_file(path.with_name(witness))
    elif witness == ".crc":
        path.with_name(f".{path.name}.crc").touch()
    else:
        path.with_name(witness).mkdir()
    path.unlink()
    assert f"`{witness}`" in refusal()


@pytest.mark.parametrize("name", [SPARK, "{:08x}.parquet", "site=1/part-{}.parquet"])
def test_a_gap_that_may_be_an_empty_partition_waits_for_a_person(write, refusal, name):
    write(name)[1].unlink()
    assert "visits.parquet/part-1: part number 1 is missing" in refusal()


def test_a_partition_key_keeps_its_time_zone(key, tmp_path):
    born = pandas.Timestamp("1990-01-01", tz="Europe/Berlin")
    frame = pandas.DataFrame({"glucose": [5.5, 6.5], "birth_date": born})
    frame.to_parquet(tmp_path / "table", partition_cols=["birth_date"])
    release = medveil.Plan("hipaa-safe-harbor").apply(tmp_path / "table", key=key)
    births = pyarrow.table(release.table)["birth_date"].to_pylist()
    assert [str(birth) for birth in births] == ["1990", "1990"]


@pytest.mark.parametrize("log", ["_delta_log/0.json", "metadata/v1.metadata.json"])
def test_a_table_with_a_log_is_left_to_spark(plan, write, log):
    folder = write(SPARK)[0].parent
    (folder / log).parent.mkdir()
    (folder / log).write_text("{}")
    for read in (medveil.scan, plan.apply, lambda data: medveil.assess(data, ["sex"])):
        with pytest.raises(medveil.DataError, match="through Spark"):
            read(folder)
