"""A table in memory is read where it lies, and gives the release of the same records as a file."""

import datetime
import decimal
import pathlib

import medveil
import pyarrow
import pytest
from pyarrow import parquet

SHUFFLING = """
[plan]
name = "all"
version = 1
release-model = "enclave"
unmatched = "keep"
order = "random"

[[rule]]
match = { kind = "patient-id" }
action = "pseudonymize"
"""
DAY = datetime.datetime(2024, 2, 29, 8, 30)
COLUMNS = [
    ("病区", pyarrow.string()),
    ("病区", pyarrow.large_string()),
    ("long enough to change the size of a batch " * 9, pyarrow.string_view()),
    ("east", pyarrow.dictionary(pyarrow.int8(), pyarrow.string())),
    (True, pyarrow.bool_()),
    (-7, pyarrow.int8()),
    (2**63 + 1, pyarrow.uint64()),
    (5.1, pyarrow.float32()),
    (decimal.Decimal("12.50"), pyarrow.decimal128(6, 2)),
    (DAY.date(), pyarrow.date64()),
    (DAY, pyarrow.timestamp("s")),
    (DAY, pyarrow.timestamp("ns", "Etc/UTC")),
    (DAY.time(), pyarrow.time64("us")),
    (None, pyarrow.null()),
]


def reader(table, rows):
    return pyarrow.RecordBatchReader.from_batches(table.schema, table.to_batches(rows))


def written_bytes():
    return int(pathlib.Path("/proc/self/io").read_text().split("wchar:")[1].split()[0])


@pytest.mark.parametrize(("value", "of"), COLUMNS, ids=[str(of) for _, of in COLUMNS])
def test_memory_and_a_stream_give_one_release_however_they_are_cut(key, value, of):
    rows = 9000
    cells = pyarrow.array([value if row % 7 else None for row in range(rows)], of)
    table = pyarrow.table({"patient_id": [f"P{row:06}" for row in range(rows)], "it": cells})
    pieces = pyarrow.Table.from_batches(table.to_batches(100))
    plan = medveil.Plan.from_text(SHUFFLING)
    given = (table, pieces, reader(table, 777))
    releases = [plan.apply(it, key=key, study="s") for it in given]
    whole, *others = (parquet.read_table(it.folder / "table.parquet") for it in releases)
    assert whole.num_rows == rows and whole["it"].null_count == cells.null_count
    assert all(whole.equals(other) for other in others)
    assert medveil.verify(releases[2].folder, raw=pieces, key=key)


@pytest.mark.skipif(not pathlib.Path("/proc/self/io").exists(), reason="only Linux counts bytes")
def test_a_table_in_memory_is_not_written_to_a_disk(visits):
    table = pyarrow.concat_tables([visits] * 50)
    start = written_bytes()
    medveil.scan(table)
    between = written_bytes()
    medveil.scan(reader(table, 1000))
    assert between - start < table.nbytes / 100
    assert written_bytes() - between > table.nbytes / 2


def test_text_that_is_no_utf8_is_refused(visits, plan, key):
    wrong = pyarrow.array([b"\xc4\xda"] * visits.num_rows).view(pyarrow.string())
    with pytest.raises(medveil.DataError, match="cannot be decoded"):
        plan.apply(visits.append_column("ward", wrong), key=key)
