"""Carries encrypted messages between the steps of a run.

A step is a numbered set of tasks. A task sends messages under a topic, to one task number or to
all. Later steps name the topics that they read. Spark keeps the messages on the executors' disks,
shuffles them to their readers, and recomputes them if an executor is lost. Only a small topic
passes through the driver, which saves a shuffle.

Tasks are grouped into lanes, one for each Spark task, so a message to all is copied once per lane.
"""

from __future__ import annotations

import os
import secrets
import socket
import tempfile
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from itertools import chain
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple, Optional

from pyspark import StorageLevel
from pyspark.sql import DataFrame, Row, SparkSession

from .. import _native
from .errors import FAILED, TaskError
from .store import Stage, is_connect

if TYPE_CHECKING:
    # A client of Spark Connect may lack them.
    from pyspark import RDD, Broadcast

# The most bytes of one step's topic that pass through the driver.
SMALL_TOPIC = 1 << 20
_CHUNK_BYTES = 256 << 10
# Spark's default number of shuffle partitions.
_DEFAULT_LANES = 200

# A topic, the receiving task or `None` for all, and the encrypted body.
Message = tuple[str, Optional[int], bytes]


class Chunk(NamedTuple):
    """A slice of a message. `order` is the step, the sending task and its message number."""

    topic: str
    to: int | None
    order: tuple[int, int, int]
    offset: int
    content: bytes


class Inbox:
    """Reassembles messages in a folder, because a shuffle delivers chunks in any order."""

    def __init__(self, folder: str, chunks: Iterable[Chunk]) -> None:
        self.folder = folder
        self._files: dict[tuple[str, int | None], dict[tuple[int, ...], str]] = defaultdict(dict)
        for topic, to, order, offset, content in chunks:
            files = self._files[topic, to]
            path = os.path.join(folder, "-".join(map(str, order)))
            with open(path, "r+b" if order in files else "wb") as file:
                file.seek(offset)
                file.write(content)
            files[order] = path

    def messages(self) -> Iterator[tuple[str, int | None, tuple[int, ...], str]]:
        """The topic, receiver, order and file of every message."""
        for (topic, to), files in self._files.items():
            yield from ((topic, to, order, path) for order, path in files.items())

    def paths(self, topic: str, task: int) -> list[str]:
        """The files of a task's messages, in the order in which they were sent."""
        files = {**self._files[topic, None], **self._files[topic, task]}
        return [files[order] for order in sorted(files)]


@dataclass(frozen=True, repr=False)
class Task:
    """A running task. `secret` encrypts the run's messages."""

    number: int
    inbox: Inbox
    secret: str

    def read(self, topic: str) -> Iterator[bytes]:
        for path in self.inbox.paths(topic, self.number):
            yield _native.unseal(self.secret, Path(path).read_bytes())

    def message(self, topic: str, to: int | None, body: bytes) -> Message:
        return topic, to, _native.seal(self.secret, body)


class Exchange:
    """The messages of one run."""

    def __init__(self, session: SparkSession) -> None:
        self.session = session
        self.secret = secrets.token_hex(32)
        self._most_lanes = _most_lanes(session)
        self._steps = 0
        self._small: dict[str, list[Chunk]] = defaultdict(list)
        self._large: dict[str, list[RDD[Chunk]]] = defaultdict(list)
        self._routes: dict[tuple[str, int, int], RDD[tuple[int, Chunk]]] = {}
        self._persisted: list[RDD[Chunk]] = []
        self._broadcasts: list[Broadcast[Any]] = []

    def lanes(self, tasks: int) -> int:
        return max(1, min(tasks, self._most_lanes))

    def next_step(self) -> int:
        self._steps += 1
        return self._steps

    def zone(self) -> str:
        """The session's time zone as Arrow names it. Spark also accepts `GMT+8` and `CTT`."""
        java: Any = self.session._jvm
        name = self.session.conf.get("spark.sql.session.timeZone")
        zone = java.org.apache.spark.sql.catalyst.util.DateTimeUtils.getZoneId(name)
        normal: str = zone.normalized().toString()
        return "UTC" if normal == "Z" else normal

    def load(
        self, topic: str, rows: DataFrame, seal: Callable[[int, Iterable[Row]], Iterable[Chunk]]
    ) -> int:
        """Sends what `seal` makes of each partition, and returns the number of partitions."""
        partitions = rows.rdd
        self._large[topic].append(partitions.mapPartitionsWithIndex(seal))
        return partitions.getNumPartitions()

    def run(
        self,
        tasks: Sequence[int],
        reads: Sequence[str],
        work: Callable[[Task], Iterable[Message]],
        *,
        is_small: bool = False,
    ) -> None:
        """Runs a step. `is_small` promises little output, which Spark then need not store.

        If all its input is small, the driver runs the step itself.
        """
        sending = partial(send, self.next_step(), work)
        if not tasks or not any(self._large[topic] for topic in reads):
            small = [chunk for topic in reads for chunk in self._small[topic]]
            self._keep(_run_tasks(self.secret, tasks, sending, small))
        elif is_small:
            self._keep(self._map(tasks, reads, sending).collect())
        else:
            self._store(self._map(tasks, reads, sending))

    def write_parts(
        self,
        stage: Stage,
        tasks: Sequence[int],
        reads: Sequence[str],
        work: Callable[[Task], Iterable[tuple[str, bytes]]],
        places: Mapping[str, tuple[str, str]],
    ) -> None:
        """Has the executors write the files that `work` gives, as in `Stage.write_parts`."""
        stage.write_parts(self._map(tasks, reads, work), places)

    def _map(
        self, tasks: Sequence[int], reads: Sequence[str], work: Callable[[Task], Iterable[Any]]
    ) -> RDD[Any]:
        """The results of running `work` for each task on the executors."""
        context, lanes = self.session.sparkContext, self.lanes(max(tasks) + 1)
        routes = [self._route(topic, sent, lanes) for topic in reads for sent in self._large[topic]]
        # Routes share a partitioner, so their union keeps it and needs no further shuffle.
        inputs = context.union(routes) if routes else context.parallelize([], lanes)
        if inputs.getNumPartitions() != lanes:
            raise TaskError(FAILED, "this version of Spark is not supported")
        small = [chunk for topic in reads for chunk in self._small[topic]]
        # PySpark writes broadcasts to disk, so the secret travels apart from them.
        step = context.broadcast((tasks, work, small))
        self._broadcasts.append(step)
        lane = partial(_run_shuffled_lane, _native.__version__, self.secret, lanes, step)
        return inputs.mapPartitionsWithIndex(lane)

    def receive(self, topic: str, folder: str) -> Task:
        """Moves a topic to the driver's disk, one lane at a time, as the inbox of task 0."""
        large = (
            sent.filter(lambda chunk: chunk.topic == topic).toLocalIterator()
            for sent in self._large.pop(topic, ())
        )
        chunks = chain(self._small.pop(topic, ()), chain.from_iterable(large))
        return Task(0, Inbox(folder, chunks), self.secret)

    def close(self) -> None:
        """Frees the executors' disks."""
        for sent in self._persisted:
            sent.unpersist()
        for route in self._routes.values():
            route.cleanShuffleDependencies()
        for step in self._broadcasts:
            step.destroy()

    def _keep(self, chunks: Iterable[Chunk]) -> None:
        for chunk in chunks:
            self._small[chunk.topic].append(chunk)

    def _store(self, sent: RDD[Chunk]) -> None:
        self._persisted.append(sent.persist(StorageLevel.DISK_ONLY))
        limit = SMALL_TOPIC // sent.getNumPartitions()
        topics = sent.mapPartitions(partial(_small_topics, limit)).collect()
        large = {topic for topic, chunks in topics if chunks is None}
        for topic in large:
            self._large[topic].append(sent)
        for topic, chunks in topics:
            if chunks and topic not in large:
                self._keep(chunks)

    def _route(self, topic: str, sent: RDD[Chunk], lanes: int) -> RDD[tuple[int, Chunk]]:
        route = topic, id(sent), lanes
        if route not in self._routes:
            addressed = sent.flatMap(partial(_address, topic, lanes))
            self._routes[route] = addressed.partitionBy(lanes, int)
        return self._routes[route]


def chunks_of(message: Message, order: tuple[int, int, int]) -> Iterator[Chunk]:
    topic, to, body = message
    for offset in range(0, len(body), _CHUNK_BYTES):
        yield Chunk(topic, to, order, offset, body[offset : offset + _CHUNK_BYTES])


def _most_lanes(session: SparkSession) -> int:
    partitions = str(session.conf.get("spark.sql.shuffle.partitions"))
    if partitions.isdigit():
        return int(partitions)
    return _DEFAULT_LANES if is_connect(session) else session.sparkContext.defaultParallelism


def _address(topic: str, lanes: int, chunk: Chunk) -> list[tuple[int, Chunk]]:
    if chunk.topic != topic:
        return []
    return [(lane, chunk) for lane in (range(lanes) if chunk.to is None else [chunk.to % lanes])]


def _run_shuffled_lane(
    version: str,
    secret: str,
    lanes: int,
    step: Broadcast[Any],
    lane: int,
    shuffled: Iterable[tuple[int, Chunk]],
) -> Iterator[Any]:
    tasks, work, small = step.value
    chunks = chain(small, (chunk for _, chunk in shuffled))
    return run_lane(version, secret, lanes, tasks, work, lane, chunks)


def run_lane(
    version: str,
    secret: str,
    lanes: int,
    tasks: Sequence[int],
    work: Callable[[Task], Iterable[Any]],
    lane: int,
    chunks: Iterable[Chunk],
) -> Iterator[Any]:
    """Runs the tasks of one lane on an executor."""
    if version != _native.__version__:
        versions = f"medveil {_native.__version__}, but the driver has {version}"
        raise TaskError(FAILED, f"{socket.gethostname()} has {versions}")
    own = [number for number in tasks if number % lanes == lane]
    return _run_tasks(secret, own, work, chunks)


def _run_tasks(
    secret: str,
    tasks: Iterable[int],
    work: Callable[[Task], Iterable[Any]],
    chunks: Iterable[Chunk],
) -> Iterator[Any]:
    with tempfile.TemporaryDirectory(prefix="medveil-") as folder:
        inbox = Inbox(folder, chunks)
        for number in tasks:
            try:
                yield from work(Task(number, inbox, secret))
            except _native.DataError as failure:
                # Raised, never returned: a recomputed task must not lose its messages unnoticed.
                place = f"partition {number} on {socket.gethostname()}"
                raise TaskError(failure.code, f"{place}: {failure}") from None


def send(step: int, work: Callable[[Task], Iterable[Message]], task: Task) -> Iterator[Chunk]:
    for number, message in enumerate(work(task)):
        yield from chunks_of(message, (step, task.number, number))


def _small_topics(limit: int, chunks: Iterable[Chunk]) -> list[tuple[str, list[Chunk] | None]]:
    """Each topic of a lane, with its chunks if they have at most `limit` bytes."""
    sizes: dict[str, int] = defaultdict(int)
    kept = defaultdict(list)
    for chunk in chunks:
        sizes[chunk.topic] += len(chunk.content)
        if sizes[chunk.topic] <= limit:
            kept[chunk.topic].append(chunk)
    return [(topic, kept[topic] if size <= limit else None) for topic, size in sizes.items()]
