"""Scans and releases share one schema of all tables."""

from pathlib import Path

import medveil
import pyarrow
import pytest

PLAN = "hipaa-limited-data-set"
Tables = dict[str, pyarrow.Table]


@pytest.fixture
def extract() -> Tables:
    """Visits, and results that name only their visit. One result has no visit."""
    ids = [f"V{row:06}" for row in range(61)]
    days = [f"2023-{row % 11 + 1:02}-{row % 27 + 1:02}" for row in range(61)]
    visits = {
        "patient_id": [f"P{row // 2:06}" for row in range(60)],
        "visit_id": ids[:60],
        "visit_date": days[:60],
        "extract_date": ["2024-06-30"] * 60,
    }
    results = {"visit_id": ids, "test_date": days, "qrs": [row + 80.5 for row in range(61)]}
    return {"visits": pyarrow.table(visits), "results": pyarrow.table(results)}


def test_a_scan_has_the_schema_and_the_joins(extract: Tables) -> None:
    found = medveil.scan(extract)
    assert found.schema.tables["results.parquet"]["through"] == "visit_id"
    assert [(join["parent"], join["orphans"]) for join in found.joins] == [("visits.visit_id", 1)]
    assert "qrs: study content" in repr(found)


def test_a_drafted_plan_keeps_study_content(extract: Tables, key: Path) -> None:
    tables = {**extract, "results": extract["results"].slice(0, 60)}
    released = medveil.scan(tables).draft_plan().apply(tables, key=key).tables["results"]
    assert sorted(released["qrs"].to_pylist()) == tables["results"]["qrs"].to_pylist()


def test_the_day_of_the_export_is_emptied(extract: Tables, key: Path) -> None:
    with pytest.warns(UserWarning) as caught:
        release = medveil.Plan(PLAN).apply(extract, key=key)
    assert "extract_date" in " ".join(str(warning.message) for warning in caught)
    assert not any(release.tables["visits"]["extract_date"].to_pylist())


def test_orphans_are_a_warning(extract: Tables, key: Path) -> None:
    with pytest.warns(UserWarning) as caught:
        medveil.Plan(PLAN).apply(extract, key=key)
    assert "1 of 61 rows have no match" in " ".join(str(warning.message) for warning in caught)


def test_a_corrected_schema_decides_and_is_recorded(
    extract: Tables, key: Path, tmp_path: Path
) -> None:
    text = medveil.scan(extract).schema.text.replace('"qrs",', '"qrs", kind = "phone",')
    (tmp_path / "schema.toml").write_text(text, "utf-16")
    for schema in (medveil.Schema.from_text(text), tmp_path / "schema.toml"):
        assert medveil.scan(extract, schema=schema).columns["qrs"] == "phone"
        release = medveil.Plan(PLAN).apply(extract, key=key, schema=schema)
        assert release.tables["results"]["qrs"].null_count == 61
        assert medveil.verify(release.folder, raw=extract, key=key)


def test_a_schema_that_cannot_apply_is_refused(extract: Tables) -> None:
    schema = medveil.scan(extract).schema
    misspelt = medveil.Schema.from_text(schema.text.replace("qrs", "qsr"))
    for plan, given, message in [
        (PLAN, misspelt, "no column `qsr`"),
        (PLAN, "missing.toml", "no such file"),
    ]:
        with pytest.raises(medveil.DataError, match=message):
            medveil.Plan(plan).apply(extract, schema=given)


def test_an_unreadable_file_stops_the_run_until_its_loss_is_accepted(
    extract: Tables, tmp_path: Path
) -> None:
    extract["visits"].to_pandas().to_csv(tmp_path / "visits.csv", index=False)
    (tmp_path / "labs.parquet").write_bytes(b"PAR1 cut off")
    with pytest.warns(UserWarning, match=r"labs\.parquet"):
        medveil.scan(tmp_path)
    with pytest.raises(medveil.DataError, match=r"labs\.parquet"):
        medveil.Plan(PLAN).apply(tmp_path)

    dictionary = tmp_path / "schema.toml"
    dictionary.write_text(
        'version = 4\n[[loss]]\nfile = "labs.parquet"\nbytes = 12\naccepted-by = "Lin"\n'
    )
    with pytest.warns(UserWarning, match=r"labs\.parquet: lost, as Lin accepted"):
        medveil.Plan(PLAN).apply(tmp_path, schema=dictionary)
