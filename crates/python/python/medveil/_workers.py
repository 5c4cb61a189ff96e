"""The code that runs on the workers of Spark. Each public function is one for `mapInArrow`."""

from __future__ import annotations

import hashlib
import itertools
import json
import os
import socket
import tempfile
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

import pyarrow
import pyarrow.compute
import pyarrow.parquet
from pyspark import TaskContext

from . import _native

Batches = Iterator[pyarrow.RecordBatch]

# The text before a fault in the trace that Spark brings to the driver.
MARK = "fault of medveil: "
# The records from which the engine recognises the columns of a table.
HEAD = 4096
# Spark replaces a worker that stops reading. That takes longer than to read so many records.
FEW = 200_000
# The bytes of released records that a worker sorts into files at a time.
HELD = 64 << 20


class WorkerFault(Exception):
    """A fault without a value of the data. `None` says that the records have changed."""

    def __init__(self, message: str | None) -> None:
        super().__init__(MARK + json.dumps({"message": message}))


@dataclass(frozen=True)
class Partition:
    """A partition that has records: its number among these, and the place of its records."""

    number: int
    first: int
    records: int


@dataclass(frozen=True, repr=False)
class Errand:
    """The message to the workers. `post` has the run's folder and the secret of its files."""

    version: str
    post: dict[str, str]
    round: int
    reading: dict[str, Any]
    names: list[str]
    partitions: dict[int, Partition]
    total: int
    layout: dict[str, Any] | None = None


class _Capsule:
    def __init__(self, capsule: object) -> None:
        self._capsule = capsule

    def __arrow_c_stream__(self, requested_schema: object = None) -> object:
        return self._capsule


def head(partitions: dict[int, Partition], batches: Batches) -> Batches:
    """The partition's share of the first records of the table, as one row if it has any."""
    own = partitions.get(_task().partitionId())
    first, records = (own.first, own.records) if own else (0, 0)
    wanted, taken = min(HEAD - first, records), []
    for batch in batches:
        if wanted > 0:
            taken.append(batch.slice(0, wanted))
            wanted -= batch.num_rows
        if wanted <= 0 and records > FEW:
            break
    if taken:
        share = _packed(pyarrow.Table.from_batches(taken))
        yield pyarrow.record_batch({"first": [first], "records": [share]})


def read(errand: Errand, batches: Batches) -> Batches:
    """Serves an errand that releases nothing."""
    _serve_records(errand, batches)
    yield from ()


def release(errand: Errand, batches: Batches) -> Batches:
    """Serves an errand, and gives the released records in pieces, each for one file."""
    released = _serve_records(errand, batches)
    held: list[pyarrow.RecordBatch] = []
    size = 0
    for batch in pyarrow.RecordBatchReader.from_stream(released) if released else ():
        held.append(batch)
        size += batch.nbytes
        if size >= HELD:
            yield from _pieces(pyarrow.Table.from_batches(held))
            held, size = [], 0
    if held:
        yield from _pieces(pyarrow.Table.from_batches(held))


def write(folder: str, parts: str, batches: Batches) -> Batches:
    """Writes each file from its pieces, which come file by file."""
    pieces = (
        pair for batch in batches for pair in zip(batch["file"].to_pylist(), batch["records"])
    )
    for number, of_file in itertools.groupby(pieces, lambda pair: pair[0]):
        table = pyarrow.concat_tables(unpacked(piece.as_buffer()) for _, piece in of_file)
        # By their places, since a released column may have any name.
        ranks = pyarrow.table(table.columns[-2:], names=["high", "low"])
        order = pyarrow.compute.sort_indices(ranks, [("high", "ascending"), ("low", "ascending")])
        table = table.select(range(table.num_columns - 3)).take(order)
        digest = write_part(table, folder, os.path.join(parts, part(number)))
        yield pyarrow.record_batch(
            {"file": [number], "records": [table.num_rows], "sha256": [digest]}
        )


def check(errand: Errand, parts: str, batches: Batches) -> Batches:
    """Reads written files again, for the receipt."""
    for batch in batches:
        numbers = list(errand.partitions)
        for at in batch.column(0).to_pylist():
            written = os.path.join(parts, part(numbers[at]))
            _serve(errand, errand.partitions[numbers[at]], None, written)
    yield from ()


def part(number: int) -> str:
    """The name of a file of the release."""
    return f"part-{number:06}.parquet"


def write_part(table: pyarrow.Table, folder: str, path: str) -> str:
    """Writes a file as a whole, by way of `folder`, and returns its digest."""
    content = pyarrow.BufferOutputStream()
    pyarrow.parquet.write_table(table, content, compression="zstd")
    written = content.getvalue()
    staged = os.path.join(tempfile.mkdtemp(dir=folder), "part")
    with open(staged, "wb") as file:
        file.write(written)
    os.replace(staged, path)
    return hashlib.sha256(written).hexdigest()


def unpacked(content: Any) -> pyarrow.Table:
    return pyarrow.ipc.open_stream(content).read_all()


def _packed(table: pyarrow.Table) -> bytes:
    """Records as bytes, so that Spark carries them without turning them into rows of its types."""
    content = pyarrow.BufferOutputStream()
    options = pyarrow.ipc.IpcWriteOptions(compression="lz4", use_threads=False)
    with pyarrow.ipc.new_stream(content, table.schema, options=options) as stream:
        stream.write_table(table)
    packed: bytes = content.getvalue().to_pybytes()
    return packed


def _pieces(table: pyarrow.Table) -> Batches:
    table = table.take(pyarrow.compute.sort_indices(table.columns[-3]))
    start = 0
    for found in pyarrow.compute.value_counts(table.columns[-3]).to_pylist():
        piece = _packed(table.slice(start, found["counts"]))
        yield pyarrow.record_batch({"file": [found["values"]], "records": [piece]})
        start += found["counts"]


def _serve_records(errand: Errand, batches: Batches) -> _Capsule | None:
    own = errand.partitions.get(_task().partitionId())
    named = (batch.rename_columns(errand.names) for batch in batches if batch.num_rows)
    first = next(named, None)
    if own is None and first is None:
        return None
    if own is None or first is None:
        raise WorkerFault(None)
    records = pyarrow.RecordBatchReader.from_batches(first.schema, itertools.chain([first], named))
    return _serve(errand, own, records.__arrow_c_stream__(), None)


def _serve(errand: Errand, own: Partition, table: object, written: str | None) -> _Capsule | None:
    place = f"partition {_task().partitionId()} on {socket.gethostname()}"
    if errand.version != _native.__version__:
        raise WorkerFault(
            f"{place}: it has medveil {_native.__version__}, and the driver {errand.version}"
        )
    options = {
        "post": errand.post,
        "round": errand.round,
        "partition": own.number,
        "first": own.first,
        "records": own.records,
        "total": errand.total,
        "written": written,
        "layout": errand.layout,
        "threads": max(1, int(_task().cpus())),
        "reading": errand.reading,
    }
    try:
        steady, released = _native.serve(json.dumps(options), table)
    except _native.DataError as error:
        raise WorkerFault(f"{place}: {error}") from None
    if not steady:
        raise WorkerFault(None)
    return None if released is None else _Capsule(released)


def _task() -> TaskContext:
    task = TaskContext.get()
    if task is None:
        raise RuntimeError("not within a task of Spark")
    return task
