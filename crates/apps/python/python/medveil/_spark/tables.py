"""Loads data frames and released tables into the exchange, or brings data frames to the driver."""

from __future__ import annotations

import hashlib
import tempfile
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import partial
from itertools import chain
from pathlib import Path
from typing import Any

import pyarrow
import pyarrow.parquet
from pyspark.sql import DataFrame, Row
from pyspark.sql.pandas.types import to_arrow_schema

from .. import _native
from .._data import error
from .._native import DataError
from .errors import CHANGED
from .exchange import Chunk, Exchange, Message, Task, chunks_of
from .store import Location, read_files

# The number of leading records that the driver gets.
HEAD = 4096
COUNTS = "counts"
_HEADS = "heads"


@dataclass(frozen=True)
class Table:
    """A table in the exchange. The messages to task n under `topic` are its partition n.

    They are Arrow streams, or one Parquet file if `in_files`.
    """

    topic: str
    counts: list[int]
    digests: list[str]
    in_files: bool

    def read(self, task: Task) -> Iterator[bytes]:
        """A partition's messages, checked to be those that were counted.

        Spark computes a lost partition again. Decisions about one version of the records must not
        be applied to another.
        """
        if _digest(task.read(self.topic)) != self.digests[task.number]:
            advice = "write it to Parquet first"
            raise error(CHANGED, f"the table changed when Spark computed it again; {advice}")
        return task.read(self.topic)


def check(name: object, frame: object) -> None:
    """Refuses what cannot be a table of a release."""
    if not isinstance(name, str):
        raise DataError(f"a table name must be a string, not {type(name).__name__}")
    if not isinstance(frame, DataFrame):
        raise DataError(f"{name}: {type(frame).__name__} is not a Spark data frame")
    if frame.isStreaming:
        raise DataError(f"{name}: the risk of a stream cannot be measured; pass a whole table")
    if not frame.columns:
        raise DataError(f"{name}: the data frame has no columns")
    for at, column in enumerate(frame.columns):
        if column in frame.columns[:at]:
            raise DataError(f"{name}: column {at + 1} `{column}`: another column has the same name")


def load_frame(exchange: Exchange, frame: DataFrame) -> tuple[Table, pyarrow.Table]:
    """Computes a data frame once, and returns it with its first records."""
    zone = exchange.zone()
    topic, tasks = _send_frame(exchange, frame, zone)
    exchange.run(tasks, [topic], partial(_count_records, topic), is_small=True)
    table = counted(exchange, topic, in_files=False)
    if any(table.counts[1:]) and table.counts[0] < HEAD:
        exchange.run(tasks, [topic], partial(_continue_head, table), is_small=True)
    heads = _received(exchange, _HEADS, unpack)
    return table, pyarrow.concat_tables(heads or [_empty(frame, zone)])


def fetch_frame(
    exchange: Exchange, frame: DataFrame, zone: str, folder: Path
) -> pyarrow.Table | pyarrow.RecordBatchReader:
    """Brings all records of a data frame into a folder of the driver, where they stay encrypted."""
    topic, tasks = _send_frame(exchange, frame, zone)
    inbox = exchange.receive(topic, tempfile.mkdtemp(dir=folder)).inbox
    if not any(inbox.messages()):
        return _empty(frame, zone)
    partitions = (Task(number, inbox, exchange.secret).read(topic) for number in tasks)
    return reader(chain.from_iterable(partitions))


def load_parts(exchange: Exchange, parts: Sequence[Location]) -> Table:
    """Reads the files of a released table on the executors."""
    step = exchange.next_step()
    topic, numbers = f"parts {step}", {part.name: at for at, part in enumerate(parts)}
    files = read_files(exchange.session, parts).select("path", "content")
    exchange.load(topic, files, partial(_seal_files, exchange.secret, topic, step, numbers))
    exchange.run(range(len(parts)), [topic], partial(_count_file, topic), is_small=True)
    return counted(exchange, topic, in_files=True)


def count_message(task: Task, records: int, contents: Iterable[bytes]) -> Message:
    return task.message(COUNTS, 0, f"{records} {_digest(contents)}".encode())


def counted(exchange: Exchange, topic: str, *, in_files: bool) -> Table:
    """The table whose partitions have each sent a `count_message`."""
    pairs = _received(exchange, COUNTS, lambda body: body.decode().split())
    return Table(topic, [int(pair[0]) for pair in pairs], [pair[1] for pair in pairs], in_files)


def pack(table: pyarrow.Table, compression: str | None = None) -> bytes:
    content = pyarrow.BufferOutputStream()
    options = pyarrow.ipc.IpcWriteOptions(compression=compression, use_threads=False)
    with pyarrow.ipc.new_stream(content, table.schema, options=options) as stream:
        stream.write_table(table)
    return bytes(content.getvalue())


def unpack(content: bytes) -> pyarrow.Table:
    options = pyarrow.ipc.IpcReadOptions(use_threads=False)
    return pyarrow.ipc.open_stream(content, options=options).read_all()


def reader(bodies: Iterable[bytes]) -> pyarrow.RecordBatchReader:
    """The records of one or more packed tables, which are unpacked one at a time."""
    tables = map(unpack, bodies)
    first = next(tables)
    batches = (batch for table in chain([first], tables) for batch in table.to_batches())
    return pyarrow.RecordBatchReader.from_batches(first.schema, batches)


def _send_frame(exchange: Exchange, frame: DataFrame, zone: str) -> tuple[str, range]:
    """Sends each partition to the task with its number. Returns the topic and these numbers."""
    step, names = exchange.next_step(), frame.columns
    topic = f"records {step}"
    # Spark would parse dots in column names.
    numbered = frame.toDF(*(f"c{at}" for at in range(len(names))))
    rows = numbered.mapInArrow(partial(_pack_batches, names, zone), "records binary")
    return topic, range(exchange.load(topic, rows, partial(_seal, exchange.secret, topic, step)))


def _empty(frame: DataFrame, zone: str) -> pyarrow.Table:
    return _in_zone(to_arrow_schema(frame.schema).empty_table(), zone)


def _received(exchange: Exchange, topic: str, parse: Callable[[bytes], Any]) -> list[Any]:
    with tempfile.TemporaryDirectory(prefix="medveil-") as folder:
        return [parse(body) for body in exchange.receive(topic, folder).read(topic)]


def _digest(contents: Iterable[bytes]) -> str:
    digest = hashlib.sha256()
    for content in contents:
        digest.update(content)
    return digest.hexdigest()


def _in_zone(table: pyarrow.Table, zone: str) -> pyarrow.Table:
    for at, field in enumerate(table.schema):
        if pyarrow.types.is_timestamp(field.type) and field.type.tz:
            zoned = field.with_type(pyarrow.timestamp(field.type.unit, zone))
            table = table.set_column(at, zoned, table.column(at).cast(zoned.type))
    return table


def _pack_batches(
    names: list[str], zone: str, batches: Iterable[pyarrow.RecordBatch]
) -> Iterator[pyarrow.RecordBatch]:
    for batch in filter(len, batches):
        table = pyarrow.Table.from_batches([batch]).rename_columns(names)
        # These bytes pass through Java twice before they are sealed, and every step hashes them.
        yield pyarrow.record_batch({"records": [pack(_in_zone(table, zone), "zstd")]})


def _seal(secret: str, topic: str, step: int, task: int, rows: Iterable[Row]) -> Iterator[Chunk]:
    for number, row in enumerate(rows):
        sealed = _native.seal(secret, bytes(row[0]))
        yield from chunks_of((topic, task, sealed), (step, task, number))


def _seal_files(
    secret: str, topic: str, step: int, numbers: dict[str, int], _: int, files: Iterable[Row]
) -> Iterator[Chunk]:
    for file in files:
        task = numbers[file.path.rpartition("/")[2]]
        yield from _seal(secret, topic, step, task, [Row(file.content)])


def _count_records(topic: str, task: Task) -> Iterator[Message]:
    records = sum(unpack(body).num_rows for body in task.read(topic))
    yield count_message(task, records, task.read(topic))
    if task.number == 0:
        yield from _head(task, task.read(topic), HEAD)


def _continue_head(table: Table, task: Task) -> Iterator[Message]:
    wanted = HEAD - sum(table.counts[: task.number])
    if task.number > 0 and wanted > 0:
        yield from _head(task, table.read(task), wanted)


def _head(task: Task, bodies: Iterable[bytes], wanted: int) -> Iterator[Message]:
    for records in map(unpack, bodies):
        yield task.message(_HEADS, 0, pack(records.slice(0, wanted)))
        wanted -= records.num_rows
        if wanted <= 0:
            return


def _count_file(topic: str, task: Task) -> Iterator[Message]:
    content = b"".join(task.read(topic))
    try:
        records = pyarrow.parquet.read_metadata(pyarrow.BufferReader(content)).num_rows
    except (pyarrow.ArrowException, OSError):
        # The engine names the damage when it reads the file.
        records = 0
    yield count_message(task, max(0, records), [content])
