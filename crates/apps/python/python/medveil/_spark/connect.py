"""Runs on Spark Connect, which has neither RDDs nor Hadoop's file systems.

Both are replaced by a mount that the client and all executors share. Messages lie there encrypted,
in a hidden folder beside the release.
"""

from __future__ import annotations

import os
import re
import shutil
import tempfile
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import Any, NamedTuple

import pyarrow
from pyspark import TaskContext
from pyspark.sql import DataFrame, Row, SparkSession

from .. import _native
from .errors import FAILED, TaskError
from .exchange import Chunk, Exchange, Inbox, Message, Task, chunks_of, run_lane, send
from .store import Stage

_STORED = "topic string, to long, step long, task long, number long, path string"


class Stored(NamedTuple):
    """A message in a file of the shared folder."""

    topic: str
    to: int | None
    step: int
    task: int
    number: int
    path: str


class MountedExchange(Exchange):
    """The messages of one run, as files. Spark reports which attempt of a task counts."""

    def __init__(self, session: SparkSession, beside: str) -> None:
        super().__init__(session)
        self._folder = tempfile.mkdtemp(".partial", ".medveil-", beside)
        # Executors may be other users of the group.
        os.chmod(self._folder, os.stat(beside).st_mode & 0o2770)
        self._stored: dict[str, list[Stored]] = defaultdict(list)

    def load(
        self, topic: str, rows: DataFrame, seal: Callable[[int, Iterable[Row]], Iterable[Chunk]]
    ) -> int:
        job = rows.mapInArrow(partial(_load, self._folder, seal), _STORED)
        self._record(job)
        return max((message.task for message in self._stored[topic]), default=0) + 1

    def run(
        self,
        tasks: Sequence[int],
        reads: Sequence[str],
        work: Callable[[Task], Iterable[Message]],
        *,
        is_small: bool = False,
    ) -> None:
        if tasks:
            keep = partial(_store, self._folder)
            self._record(self._job(tasks, reads, partial(send, self.next_step(), work), keep))

    def write_parts(
        self,
        stage: Stage,
        tasks: Sequence[int],
        reads: Sequence[str],
        work: Callable[[Task], Iterable[tuple[str, bytes]]],
        places: Mapping[str, tuple[str, str]],
    ) -> None:
        for file in self._job(tasks, reads, work, partial(_store_parts, self._folder)).collect():
            target = stage.folder / places[file.topic][0]
            target.parent.create()
            os.rename(file.path, str(target))

    def receive(self, topic: str, folder: str) -> Task:
        return Task(0, Inbox(folder, _read(self._stored.pop(topic, []))), self.secret)

    def close(self) -> None:
        # Under another name, where tasks that are still running put nothing more.
        ended = self._folder.removesuffix(".partial") + "-ended.partial"
        os.rename(self._folder, ended)
        shutil.rmtree(ended, ignore_errors=True)

    def zone(self) -> str:
        name = self.session.sql("SELECT current_timezone()").collect()[0][0]
        offset = re.sub(r"^(GMT|UTC|UT)(?=[+-]|$)", "", name)
        return "UTC" if offset in ("", "Z", "+00:00", "Etc/UTC", "Etc/GMT") else offset

    def _job(
        self,
        tasks: Sequence[int],
        reads: Sequence[str],
        work: Callable[[Task], Iterable[Any]],
        keep: Callable[[Iterable[Any]], Iterable[Stored]],
    ) -> DataFrame:
        lanes = self.lanes(max(tasks) + 1)
        inputs = [message for topic in reads for message in self._stored[topic]]
        run = partial(run_lane, _native.__version__, self.secret, lanes, tasks, work)
        lane = partial(_lane, run, lanes, inputs, keep)
        return self.session.range(0, lanes, 1, lanes).mapInArrow(lane, _STORED)

    def _record(self, job: DataFrame) -> None:
        for row in job.collect():
            self._stored[row.topic].append(Stored(*row))


def _load(
    folder: str,
    seal: Callable[[int, Iterable[Row]], Iterable[Chunk]],
    batches: Iterable[pyarrow.RecordBatch],
) -> Iterator[pyarrow.RecordBatch]:
    context = TaskContext.get()
    rows = (Row(**row) for batch in batches for row in batch.to_pylist())
    return _batches(_store(folder, seal(context.partitionId() if context else 0, rows)))


def _lane(
    run: Callable[[int, Iterable[Chunk]], Iterable[Any]],
    lanes: int,
    inputs: list[Stored],
    keep: Callable[[Iterable[Any]], Iterable[Stored]],
    batches: Iterable[pyarrow.RecordBatch],
) -> Iterator[pyarrow.RecordBatch]:
    for lane in (number for batch in batches for number in batch.column(0).to_pylist()):
        own = [message for message in inputs if message.to is None or message.to % lanes == lane]
        yield from _batches(keep(run(lane, _read(own))))


def _read(messages: Iterable[Stored]) -> Iterator[Chunk]:
    for topic, to, step, task, number, path in messages:
        try:
            body = Path(path).read_bytes()
        except FileNotFoundError:
            raise _not_shared() from None
        yield from chunks_of((topic, to, body), (step, task, number))


def _store(folder: str, chunks: Iterable[Chunk]) -> Iterator[Stored]:
    for topic, to, order, path in Inbox(_attempt(folder), chunks).messages():
        step, task, number = order
        yield Stored(topic, to, step, task, number, path)


def _store_parts(folder: str, parts: Iterable[tuple[str, bytes]]) -> Iterator[Stored]:
    attempt = _attempt(folder)
    for label, content in parts:
        Path(attempt, label).write_bytes(content)
        yield Stored(label, None, 0, 0, 0, os.path.join(attempt, label))


def _attempt(folder: str) -> str:
    """A folder for one attempt of a task, so that a failed one leaves no half of a message."""
    if not os.path.isdir(folder):
        raise _not_shared()
    attempt = tempfile.mkdtemp(dir=folder)
    shutil.copymode(folder, attempt)
    return attempt


def _batches(stored: Iterable[Stored]) -> Iterator[pyarrow.RecordBatch]:
    types = [pyarrow.string(), *[pyarrow.int64()] * 4, pyarrow.string()]
    schema = pyarrow.schema(zip(Stored._fields, types))
    yield pyarrow.RecordBatch.from_pylist([message._asdict() for message in stored], schema)


def _not_shared() -> TaskError:
    return TaskError(FAILED, "Spark Connect needs a folder that the client and all executors mount")
