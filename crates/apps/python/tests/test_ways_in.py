"""The same records give the same release, order and input root, however they arrive."""

import datetime
import os
import random

import duckdb
import medveil
import pandas
import polars
import pyarrow
import pytest
from pyarrow import compute, parquet, types
from random_tables import PLANS, ZONES, outcome, random_table

pytestmark = pytest.mark.filterwarnings("ignore::UserWarning")


def retyped(table, draw):
    """The same values in other physical types and batches."""

    def column(cells):
        of, others = cells.type, []
        if types.is_string(of):
            others = [pyarrow.large_string(), pyarrow.string_view()]
        elif types.is_integer(of):
            others = [pyarrow.uint32(), pyarrow.float64(), pyarrow.decimal128(38, 10)]
        elif types.is_timestamp(of):
            others = [pyarrow.timestamp(unit, of.tz) for unit in ("s", "ms", "ns")]
        elif types.is_duration(of):
            others = [pyarrow.duration("s"), pyarrow.duration("ns")]
        elif types.is_decimal(of):
            others = [pyarrow.decimal256(50, 6), pyarrow.decimal128(38, 18)]
        elif types.is_date(of):
            others = [pyarrow.date64()]
        elif types.is_floating(of):
            return cells.fill_null(float("nan"))
        return draw.choice([cells.dictionary_encode(), *map(cells.cast, others)])

    table = pyarrow.table(list(map(column, table.columns)), table.column_names)
    return pyarrow.Table.from_batches(table.to_batches(draw.randrange(20, 200)))


def ways_in(table, zone, folder, draw):
    """Yields the name of each way, the data, and the zone if the data have lost it."""
    frame, other = table.to_pandas(), retyped(table, draw)
    frame.index = draw.sample(range(len(frame)), len(frame))
    database = duckdb.connect()
    database.execute(f"SET TimeZone = '{zone}'")
    query, of_polars = database.from_arrow(table), polars.from_arrow(table)

    def in_chunks(path):
        os.mkdir(path)
        cuts = [0, 0, 1, *sorted(draw.sample(range(2, len(table)), 4)), len(table)]
        for at, (start, end) in enumerate(zip(cuts, cuts[1:])):
            table[start:end].to_pandas().to_parquet(f"{path}/part-{at}.parquet")

    frames = {
        "retyped": other,
        "stream": other.to_reader(),
        "run ends": table.set_column(0, "patient_id", compute.run_end_encode(table[0])),
        "pandas": frame,
        "pandas on Arrow": table.to_pandas(types_mapper=pandas.ArrowDtype),
        "pandas from Polars": of_polars.to_pandas(),
        "Polars": of_polars,
        "DuckDB": query,
    }
    writers = {
        "retyped file": lambda path: parquet.write_table(other, path, row_group_size=97),
        "INT96": lambda path: parquet.write_table(table, path, flavor="spark"),
        "pandas file": frame.to_parquet,
        "pandas chunks": in_chunks,
        "pandas partitions": lambda path: frame.to_parquet(path, partition_cols=["sex"]),
        "Polars file": of_polars.cast({"sex": polars.Categorical}).write_parquet,
        "Polars partitions": lambda path: of_polars.write_parquet(path, partition_by="sex"),
        "DuckDB file": query.write_parquet,
        "DuckDB partitions": lambda path: query.write_parquet(path, partition_by=["sex"]),
    }
    for name, data in frames.items():
        yield name, {"visits": data}, None
    for name, write in writers.items():
        (folder / name).mkdir()
        path = str(folder / name / ("visits" if name.endswith("s") else "visits.parquet"))
        write(path)
        yield name, path, zone if name.startswith("DuckDB") else None


def records(release):
    """The released values, read by PyArrow. A date equals its midnight."""

    def plain(value):
        if type(value) is datetime.date:
            value = datetime.datetime.combine(value, datetime.time())
        return value.isoformat() if isinstance(value, datetime.datetime) else value

    columns = parquet.read_table(release.folder / "visits.parquet").to_pydict()
    return [(name, list(map(plain, cells))) for name, cells in columns.items()]


@pytest.mark.parametrize("seed", range(int(os.environ.get("MEDVEIL_SEEDS", "3"))))
def test_a_random_table_gives_one_release_through_every_way_in(seed, key, tmp_path):
    draw = random.Random(seed)
    zone, plan = draw.choice(ZONES), list(PLANS.values())[seed % len(PLANS)]
    table = random_table(seed, zone)
    first = plan.apply({"visits": table}, key=key)
    expected = records(first)
    assert len(first.table) > len(table) / 2
    for way, data, lost_zone in ways_in(table, zone, tmp_path, draw):
        release = plan.apply(data, key=key, time_zone=lost_zone)
        assert outcome(release) == outcome(first), way
        assert records(release) == expected, way
        if isinstance(data, str):
            assert medveil.verify(first.folder, raw=data, key=key), way
