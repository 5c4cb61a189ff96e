"""The tasks that run the engine on a partition, and those that write its records as files."""

from __future__ import annotations

import json
import os
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pyarrow
import pyarrow.compute
import pyarrow.parquet
from pyspark import TaskContext

from .. import _native
from .exchange import Message, Task
from .tables import Table, count_message, pack, reader, unpack

# The bytes of released records that a task splits by file at a time.
_HELD = 64 << 20
# Spark holds a file in one array.
_LARGEST_FILE = 1 << 30


@dataclass(frozen=True, repr=False)
class Command:
    """A step of the engine.

    Attributes:
        body: Its encrypted description.
        options: The settings of `_native.serve` that all its tasks share.
        reads: The topics that the engine reads.
        table: The table. Each task gets its partition, unless there is a `head`.
        head: The encrypted first records, for tasks that merge messages.
        pieces: The topic for released records.
    """

    body: bytes
    options: dict[str, Any]
    reads: list[str]
    table: Table
    head: bytes | None
    pieces: str

    def __call__(self, task: Task) -> Iterator[Message]:
        context = TaskContext.get()
        options = {
            **self.options,
            "post": {"folder": task.inbox.folder, "secret": task.secret},
            "task": task.number,
            "inbox": {topic: task.inbox.paths(topic, task.number) for topic in self.reads},
            "first": 0 if self.head else sum(self.table.counts[: task.number]),
            "total": sum(self.table.counts),
            "threads": max(1, int(context.cpus())) if context else 1,
            "key": self.options["worker_key" if context else "key"],
        }
        stream, file = None, b""
        if self.head:
            stream = _stream([_native.unseal(task.secret, self.head)])
        elif self.table.in_files:
            file = b"".join(self.table.read(task))
        else:
            stream = _stream(self.table.read(task))
        sent, released = _native.serve(json.dumps(options), self.body, stream, file)
        for topic, to, path in sent:
            yield topic, to, Path(path).read_bytes()
            os.remove(path)
        if released is not None:
            for held in _tables(pyarrow.RecordBatchReader.from_stream(_Capsule(released))):
                for number, piece in _by_file(held):
                    yield task.message(self.pieces, number, pack(piece))


def write_file(pieces: str, topic: str, schema: pyarrow.Schema, task: Task) -> Iterator[Message]:
    """Sorts the pieces of one file by rank, and encodes them as Parquet."""
    table, received = schema.empty_table(), [unpack(piece) for piece in task.read(pieces)]
    if received:
        table = pyarrow.concat_tables(received)
        # By position, since a released column may have any name.
        ranks = pyarrow.table(table.columns[-2:], names=["high", "low"])
        order = pyarrow.compute.sort_indices(ranks, [("high", "ascending"), ("low", "ascending")])
        table = table.select(range(table.num_columns - 3)).take(order)
    output = pyarrow.BufferOutputStream()
    pyarrow.parquet.write_table(table.replace_schema_metadata(), output, compression="zstd")
    content = bytes(output.getvalue())
    if len(content) > _LARGEST_FILE:
        raise _native.DataError("a file would exceed 1 GiB; increase `files`")
    yield task.message(topic, task.number, content)
    yield count_message(task, table.num_rows, [content])


def file_rows(tables: list[Table], task: Task) -> Iterator[tuple[str, bytes]]:
    """A label and the content of each table's file with the task's number."""
    for at, table in enumerate(tables):
        if task.number < len(table.counts):
            yield f"{at}-{task.number}", b"".join(table.read(task))


class _Capsule:
    def __init__(self, capsule: object) -> None:
        self._capsule = capsule

    def __arrow_c_stream__(self, requested_schema: object = None) -> object:
        return self._capsule


def _stream(bodies: Iterable[bytes]) -> object:
    return reader(bodies).__arrow_c_stream__()


def _tables(batches: Iterable[pyarrow.RecordBatch]) -> Iterator[pyarrow.Table]:
    held, size = [], 0
    for batch in batches:
        held.append(batch)
        size += batch.nbytes
        if size >= _HELD:
            yield pyarrow.Table.from_batches(held)
            held, size = [], 0
    if held:
        yield pyarrow.Table.from_batches(held)


def _by_file(table: pyarrow.Table) -> Iterator[tuple[int, pyarrow.Table]]:
    table = table.take(pyarrow.compute.sort_indices(table.columns[-3]))
    start = 0
    for found in pyarrow.compute.value_counts(table.columns[-3]).to_pylist():
        yield found["values"], table.slice(start, found["counts"])
        start += found["counts"]
