"""Runs a task of the engine on the driver, and turns each step that it requests into a job."""

from __future__ import annotations

import contextlib
import hashlib
import json
import math
import os
import re
import tempfile
from collections import defaultdict
from collections.abc import Mapping
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import Any
from urllib.parse import unquote

import pyarrow
import pyarrow.parquet
from pyspark.sql import DataFrame, SparkSession

from .. import _native
from .._data import Path as AnyPath
from .._data import error, to_json
from .._native import DataError, Refused
from . import tables, tasks
from .connect import MountedExchange
from .errors import CHANGED, FAILED, guarded
from .exchange import Exchange
from .store import RECEIPT, Location, Stage, is_connect, touch
from .tables import Table

# The driver holds a table of this length anyway, so it can take the results of its passes.
SMALL_TABLE = tables.HEAD
# The approximate size of a released file in memory. A task sorts one file at a time.
_FILE_BYTES = 128 << 20
# The list of a table's files with their digests. Parquet readers skip names with this prefix.
_LIST = "_SHA256SUMS"
_PART = re.compile(r"(.+)/part-\d{6}\.parquet")
_ZONE = ", zone "
_ANSWERS = "answers"

# A table for the engine: its name, its stream of Arrow, and whether it is in memory.
_Given = tuple[str, object, bool]


@dataclass(frozen=True)
class Request:
    """A task of the engine. Its options `earlier` and `receipt` may be URIs."""

    task: str
    options: dict[str, Any]
    frames: Mapping[str, DataFrame]
    session: SparkSession
    worker_key: str | None = None
    files: int | None = None


def check(request: Request) -> Any:
    """Runs a task that writes nothing."""
    return _attempts(request, None)


def release(request: Request, out: AnyPath, overwrite: bool) -> tuple[Location, Any]:
    """Runs a task, and puts its output into `out`, completely or not at all."""
    if request.files is not None and not 0 < request.files < 1_000_000:
        raise DataError("files: must be between 1 and 999,999")
    place = guarded(os.fspath(out), lambda: Location.of(request.session, out))
    for name, frame in request.frames.items():
        guarded(name, partial(_refuse_overlap, frame, place))
    stage = guarded(str(place), lambda: Stage(place, overwrite))
    try:
        answer = guarded(str(place), lambda: _attempts(request, stage))
        guarded(str(place), stage.publish)
        return place, answer
    finally:
        with contextlib.suppress(Exception):
            stage.close()


def _refuse_overlap(frame: DataFrame, out: Location) -> None:
    for folder in {unquote(file).rpartition("/")[0] for file in frame.inputFiles()}:
        if folder.partition(":")[0] != "file" and is_connect(out.session):
            continue
        if f"{Location.of(out.session, folder).uri}/".startswith(f"{out.uri}/"):
            message = f"{out}: the data frame is read from this folder; choose another"
            raise error("output.overlap", message)


def _attempts(request: Request, stage: Stage | None) -> Any:
    """Starts again once if Spark recomputed a lost partition with other records."""
    try:
        return _attempt(request, stage)
    except DataError as failure:
        if failure.code != CHANGED:
            raise
    return _attempt(request, stage)


def _attempt(request: Request, stage: Stage | None) -> Any:
    exchange = _exchange(request, stage)
    try:
        with tempfile.TemporaryDirectory(prefix="medveil-") as folder:
            run = _Run(request, exchange, Path(folder))
            answer = run.start(writes=stage is not None)
            if stage:
                run.deliver(stage)
            return answer
    finally:
        # A dead session must not hide the error that it caused.
        with contextlib.suppress(Exception):
            exchange.close()


def _exchange(request: Request, stage: Stage | None) -> Exchange:
    if not is_connect(request.session):
        return Exchange(request.session)
    if stage:
        return MountedExchange(request.session, str(stage.folder.parent.parent))
    release = Location.of(request.session, request.options["receipt"])
    beside = release.parent.parent if release.is_file() else release.parent
    return guarded(str(release), lambda: MountedExchange(request.session, str(beside)))


@dataclass
class _Source:
    """A table that the engine knows: a data frame with its `head`, or a table of a release."""

    name: str
    table: Table
    head: pyarrow.Table | None = None


@dataclass
class _Run:
    request: Request
    exchange: Exchange
    folder: Path
    sources: list[_Source] = field(default_factory=list)
    # The released tables, by their path in the output.
    written: dict[str, Table] = field(default_factory=dict)
    # The place of each release that was read, by the path of its local copy.
    mirrors: dict[str, str] = field(default_factory=dict)

    def start(self, *, writes: bool) -> Any:
        options = dict(self.request.options)
        if writes:
            options.update(out=str(self.folder / "out"), overwrite=False)
        if "earlier" in options:
            options["earlier"] = [os.path.dirname(self._mirror(it)) for it in options["earlier"]]
        if "receipt" in options:
            options["receipt"] = self._mirror(options["receipt"])
            given = self._fetch_frames(Path(options["receipt"]))
        else:
            given = self._load_frames()
        cluster = self._settings(), self._step
        try:
            return json.loads(_native.run(self.request.task, to_json(options), given, [], cluster))
        except (DataError, Refused) as failure:
            failure.args = (self._unmirrored(str(failure)),)
            if isinstance(failure, Refused):
                failure.reasons = [self._unmirrored(reason) for reason in failure.reasons]
            raise

    def deliver(self, stage: Stage) -> None:
        """Writes the approved tables from the executors, and their documents from the driver."""
        written = list(self.written.values())
        places = {
            f"{at}-{number}": (f"{path}/{_part(number)}", digest)
            for at, (path, table) in enumerate(self.written.items())
            for number, digest in enumerate(table.digests)
        }
        numbers = range(max(len(table.counts) for table in written))
        topics = [table.topic for table in written]
        self.exchange.write_parts(stage, numbers, topics, partial(tasks.file_rows, written), places)
        for path, table in self.written.items():
            (stage.folder / f"{path}/{_LIST}").write(_listing(table))
        for document in self.folder.glob("out/*"):
            if document.name not in self.written:
                (stage.folder / document.name).write(document.read_bytes())

    def _load_frames(self) -> list[_Given]:
        """Leaves the data frames on the cluster, and gives the engine their first records."""
        given: list[_Given] = []
        for name, frame in self.request.frames.items():
            table, head = guarded(name, partial(tables.load_frame, self.exchange, frame))
            self.sources.append(_Source(name, table, head))
            given.append((name, head.__arrow_c_stream__(), False))
        return given

    def _fetch_frames(self, receipt: Path) -> list[_Given]:
        """Gives the engine all records, so that a check trusts nothing that a task has derived."""
        # Timestamps are read in the zone of the run, whatever the session's is.
        formats = _formats(receipt).values()
        zone = next((format.partition(_ZONE)[2] for format in formats if _ZONE in format), "UTC")
        given: list[_Given] = []
        for name, frame in self.request.frames.items():
            fetch = partial(tables.fetch_frame, self.exchange, frame, zone, self.folder)
            records = guarded(name, fetch)
            given.append((name, records.__arrow_c_stream__(), isinstance(records, pyarrow.Table)))
        return given

    def _settings(self) -> str:
        widest = max((len(source.table.counts) for source in self.sources), default=1)
        listed = [
            {"name": it.name, "partitions": it.table.counts, "is_released": it.head is None}
            for it in self.sources
        ]
        return json.dumps(
            {
                "post": {"folder": str(self.folder), "secret": self.exchange.secret},
                "tables": listed,
                "shards": self.exchange.lanes(widest),
            }
        )

    def _mirror(self, release: str) -> str:
        return guarded(release, lambda: self._copy(Location.of(self.request.session, release)))

    def _copy(self, release: Location) -> str:
        """Copies a release to the driver, and returns the path of its receipt there.

        The parts of its tables stay on the cluster, and empty files stand for them. Only a check
        against raw data needs them here.
        """
        receipt = release if release.is_file() else release / RECEIPT
        if not receipt.exists():
            raise error("io.not_found", f"{receipt}: no such file")
        release, copy = receipt.parent, self.folder / f"{len(self.mirrors)}-release"
        self.mirrors[str(copy)] = str(release)
        receipt.download(copy / receipt.name)
        formats, parts = _formats(copy / receipt.name), defaultdict(list)
        needs_parts = "receipt" in self.request.options and bool(self.request.frames)
        for name in sorted(release.files()):
            part = None if needs_parts else _PART.fullmatch(name)
            if part and " in parts" in formats.get(part[1], ""):
                parts[part[1]].append(release / name)
                touch(copy, name)
            elif name != receipt.name:
                (release / name).download(copy / name)
        for path, files in parts.items():
            self.sources.append(_Source(str(copy / path), tables.load_parts(self.exchange, files)))
        return str(copy / receipt.name)

    def _unmirrored(self, message: str) -> str:
        for copy, release in self.mirrors.items():
            message = message.replace(copy, release)
        return message

    def _step(self, text: str) -> str:
        step = json.loads(text)
        source = self.sources[step["table"]]
        try:
            return json.dumps(guarded(source.name, lambda: self._job(step, source)))
        except DataError as failure:
            if source.head is not None or failure.code in (FAILED, CHANGED):
                raise
            # A damaged release fails a check; it does not stop the others.
            return json.dumps({"damage": str(failure).removeprefix(f"{source.name}: ")})

    def _job(self, step: dict[str, Any], source: _Source) -> dict[str, Any]:
        file, writing = step["file"], step.get("write")
        table = self.written[file] if step.get("check") else source.table
        if "merge" in step:
            numbers, reads = list(range(step["merge"])), step["reads"]
            head = _native.seal(self.exchange.secret, tables.pack(source.head))
        else:
            numbers = [at for at, count in enumerate(table.counts) if count or table.in_files]
            head, reads = None, [table.topic, *step["reads"]]
        layout = writing and {"files": self._files(source), "shuffled": writing["shuffled"]}
        options = {
            "file": file,
            "answers": step["answers"] or _ANSWERS,
            "layout": layout,
            "key": self.request.options.get("key"),
            "worker_key": self.request.worker_key,
            "reading": self.request.options["reading"],
        }
        body, pieces = Path(step["command"]).read_bytes(), f"pieces {file}"
        command = tasks.Command(body, options, step["reads"], table, head, pieces)
        is_small = "check" in step or (head is None and sum(table.counts) <= SMALL_TABLE)
        self.exchange.run(numbers, reads, command, is_small=is_small)
        inbox = self.exchange.receive(_ANSWERS, str(self.folder)).inbox
        reply: dict[str, Any] = {"answers": inbox.paths(_ANSWERS, 0)}
        if writing:
            topic, schema = f"files {file}", pyarrow.parquet.read_schema(writing["schema"])
            write = partial(tasks.write_file, pieces, topic, schema)
            self.exchange.run(range(self._files(source)), [pieces], write)
            self.written[file] = tables.counted(self.exchange, topic, in_files=True)
            reply["listed"] = hashlib.sha256(_listing(self.written[file])).hexdigest()
        return reply

    def _files(self, source: _Source) -> int:
        records = sum(source.table.counts)
        size = source.head.nbytes * records / source.head.num_rows if source.head else 0
        return max(1, min(records, self.request.files or math.ceil(size / _FILE_BYTES)))


def _formats(receipt: Path) -> dict[str, str]:
    try:
        files = json.loads(receipt.read_bytes())["files"]
        return {file["path"]: str(file["format"]) for file in files}
    except (ValueError, KeyError, TypeError):
        # The engine names the damage.
        return {}


def _part(number: int) -> str:
    return f"part-{number:06}.parquet"


def _listing(table: Table) -> bytes:
    return "".join(f"{digest}  {_part(at)}\n" for at, digest in enumerate(table.digests)).encode()
