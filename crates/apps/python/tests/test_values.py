"""Zones, special types and late values mean the same in a frame and in a file."""

import datetime
import uuid
from pathlib import Path

import duckdb
import medveil
import pandas
import polars
import pyarrow
import pytest
from pyarrow import parquet
from random_tables import PLANS, random_table

pytestmark = pytest.mark.filterwarnings("ignore::UserWarning")
IDS = [f"P{7000 + at}" for at in range(400)]
YEAR = '{ match = { column = "born" }, action = { generalize = { to = "year" } } }'


def keeping(rule=""):
    head = 'name = "p", version = 1, release-model = "enclave", unmatched = "keep"'
    return medveil.Plan.from_text(f"plan = {{ {head} }}\nrule = [{rule}]")


def rule_for(column, action):
    return f'{{ match = {{ column = "{column}" }}, action = "{action}" }}'


def released(plan, data, **options):
    return pyarrow.table(plan.apply(data, **options).table).to_pydict()


@pytest.fixture(params=["frame", "file"])
def given(request, tmp_path):
    def give(frame):
        frame.to_parquet(str(tmp_path / "table.parquet"))
        return frame if request.param == "frame" else tmp_path / "table.parquet"

    return give


@pytest.mark.parametrize("zone", ["Europe/Berlin", "Asia/Urumqi", "America/Denver", "+05:45"])
def test_the_year_is_that_of_the_columns_zone(given, zone):
    times = pandas.DatetimeIndex(["1990-01-01 00:00", "1990-12-31 23:59"], tz=zone).as_unit("s")
    for born in (times, pandas.Categorical(times)):
        data = given(pandas.DataFrame({"born": born}))
        assert released(keeping(YEAR), data) == {"born": ["1990", "1990"]}


@pytest.mark.parametrize("zone", ["Europe/Berlin", "America/Sao_Paulo", "Asia/Shanghai"])
def test_a_shift_across_summer_time_gives_the_day_of_a_plain_date(given, key, zone):
    day = datetime.date(1988, 7, 1)
    dates = {"a_date": day, "b_date": pandas.Timestamp(day, tz=zone)}
    # A day that all patients share stays out of a draft, so the rules name each column.
    actions = {"patient_id": "pseudonymize", "a_date": "shift-date", "b_date": "shift-date"}
    plan = keeping(", ".join(rule_for(name, action) for name, action in actions.items()))
    found = released(plan, given(pandas.DataFrame({"patient_id": IDS, **dates})), key=key)
    assert [time.date() for time in found["b_date"]] == found["a_date"]
    assert len({time.utcoffset() for time in found["b_date"]}) == 2


def test_a_file_without_a_zone_warns_until_the_zone_is_stated(tmp_path):
    path = str(tmp_path / "births.parquet")
    duckdb.sql("SELECT TIMESTAMPTZ '1990-01-01 00:00+08' AS born").write_parquet(path)
    assert "time_zone" in str(keeping(YEAR).apply(path).warnings)
    with pytest.warns(UserWarning, match="time_zone"):
        medveil.anonymize(path, ["born"], k=1)
    for zone in ("asia/shanghai", "GMT+8", "+08:00"):
        assert "time_zone" not in str(keeping(YEAR).apply(path, time_zone=zone).warnings)
        assert released(keeping(YEAR), path, time_zone=zone) == {"born": ["1990"]}
    with pytest.raises(medveil.DataError, match="unknown time zone"):
        medveil.scan(path, time_zone="Asia/Beijing")


def test_periods_durations_and_a_range_index_are_values(given):
    periods = {name: pandas.Period("1969-05-02", name) for name in "DMQY"}
    index = pandas.RangeIndex(7, 9, name="bed")
    frame = pandas.DataFrame({**periods, "stay": pandas.Timedelta(hours=40)}, index)
    plan = keeping('{ match = { column = "stay" }, action = { round = { to = 1 } } }')
    last = [str(cells[1]) for cells in released(plan, given(frame)).values()]
    assert last == ["1969-05-02", "1969-05", "1969Q2", "1969", "2 days, 0:00:00", "8"]


def test_empty_and_nested_columns_have_one_root_in_every_library(plan, key):
    wards = pyarrow.array([["A"]], pyarrow.list_(pyarrow.dictionary("int8", "string")))
    nested = {"wards": wards, "none": [[]], "doses": [[1.5, float("nan")]]}
    table = pyarrow.table({"patient_id": [7], "unused": [None], **nested})
    frames = (table, table.to_pandas(), polars.from_arrow(table), duckdb.from_arrow(table))
    assert len({plan.apply(frame, key=key).receipt["input_root"] for frame in frames}) == 1


def test_weeks_do_not_pass_for_numbers(given):
    with pytest.raises(medveil.DataError, match="`week`"):
        keeping().apply(given(pandas.DataFrame({"week": [pandas.Period("2024-01-01", "W")]})))


def test_bins_of_pandas_are_their_labels():
    frame = pandas.DataFrame({"band": pandas.cut([3], [0, 10])})
    assert released(keeping(), frame) == {"band": ["(0, 10]"]}


def test_uuids_enums_and_intervals_of_duckdb_are_values(given):
    token = str(uuid.UUID(int=7**45))
    columns = f"UUID '{token}' id, 'b'::ENUM('a', 'b') arm, INTERVAL '1 month 2 days' wait"
    found = released(keeping(rule_for("id", "keep")), given(duckdb.sql(f"SELECT {columns}")))
    assert found == {"id": [token], "arm": ["b"], "wait": [datetime.timedelta(32)]}


@pytest.mark.parametrize("empty", [None, "N/A"])
@pytest.mark.parametrize("extension", ["csv", "parquet"])
def test_names_after_thousands_of_empty_cells_are_recognised(tmp_path, extension, empty):
    names = ["王李张刘陈"[at % 5] + ["建国", "秀英", "桂兰", "志强"][at % 4] for at in range(100)]
    frame, path = pandas.DataFrame({"age": 50, "ext": [empty] * 9000 + names}), tmp_path / "t"
    getattr(frame, f"to_{extension}")(path, index=False)
    with pytest.raises(medveil.DataError, match="`ext`"):
        medveil.anonymize(path, ["age"], k=5)
    assert "Person name" in repr(medveil.scan(path))
    plan = keeping('{ match = { kind = "person-name" }, action = "redact" }')
    assert plan.apply(path).figures["files"][0]["rules"][1]["action"] == "redact"


def test_a_changed_value_in_any_column_fails_verification(key, tmp_path):
    table, path = random_table(0, "Europe/Berlin"), tmp_path / "export.parquet"
    release = PLANS["noisy"].apply(table, key=key)
    for at, name in enumerate(table.column_names):
        other = table.set_column(at, name, table[at][::-1])
        parquet.write_table(other, path)
        assert bool(medveil.verify(release.folder, raw=path, key=key)) == (other == table), name
    parquet.write_table(table, path)
    assert medveil.verify(release.folder, raw=path, key=key)


@pytest.mark.parametrize("way", ["folder", "frame"])
def test_receipts_that_bind_stored_types_still_verify(way, tmp_path):
    old, key = Path(__file__).parent / "stored-types", tmp_path / "old.key"
    key.touch(0o600)
    key.write_bytes((old / "test-key").read_bytes())
    raw = old / "raw"
    if way == "frame":
        raw = parquet.read_table(raw / "part-0.parquet", columns=["patient_id", "glucose"])
    assert medveil.verify(old / way, raw=raw, key=key)


def test_a_release_of_the_first_version_is_proved_without_decisions(tmp_path):
    old, key = Path(__file__).parents[3] / "deid/run/tests/release-0.1.0", tmp_path / "old.key"
    key.touch(0o600)
    key.write_text(f"medveil-key-v1\n{'05' * 32}\n")
    assert medveil.verify(old / "release")
    checks = medveil.verify(old / "release", raw=old / "raw", key=key)
    assert (checks.holds, checks.repeated_by) == (True, None)
    assert checks.values["proved"] > 0 == checks.values["unproved"]
