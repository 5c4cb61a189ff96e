"""The jobs of Spark that a task of the engine needs. This runs on the driver."""

from __future__ import annotations

import contextlib
import hashlib
import json
import math
import os
import re
import secrets
import shutil
import tempfile
from collections.abc import Iterator
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any
from urllib.parse import unquote, urlparse

import pyarrow
import pyarrow.parquet
from pyspark.sql import DataFrame, Row
from pyspark.sql.functions import spark_partition_id
from pyspark.sql.pandas.types import to_arrow_schema
from pyspark.sql.types import TimestampType

from . import _native, _workers
from ._data import to_json
from ._native import DataError
from ._workers import Errand, Partition

# The size of a file of the release in memory, about. A worker sorts one file at a time.
FILE_BYTES = 128 << 20
# The list of the files with their digests. Readers of Parquet skip names that begin so.
LIST = "_SHA256SUMS"
UTC = ("UTC", "Etc/UTC", "GMT", "Z", "+00:00")


class _Changed(Exception):
    """The data frame gave other records, or another order, when it was computed again."""


def run(
    task: str,
    options: dict[str, Any],
    frame: DataFrame,
    *,
    name: str,
    key: str | None,
    files: int | None,
) -> Any:
    """Runs a task of the engine on a data frame. `key` is the key file on the workers."""
    _check(frame, options["out"], files)
    # Columns go by their places, since Spark reads dots in names.
    names, numbered = frame.columns, frame.toDF(*(f"c{at}" for at in range(len(frame.columns))))
    for _ in range(2):
        with contextlib.suppress(_Changed), _folder_beside(options["out"]) as folder:
            jobs = _Jobs(numbered, names, folder, options["reading"], files)
            settings = {"post": jobs.post, "records": jobs.total, "parts": jobs.parts, "key": key}
            tables = [(name, jobs.head.__arrow_c_stream__(), False)]
            cluster = (json.dumps(settings), jobs.run)
            return json.loads(_native.run(task, to_json(options), tables, [], cluster))
        # One version of the records, which Spark keeps on the workers.
        with _named_faults():
            numbered = numbered.localCheckpoint(eager=False)
    raise DataError("the data frame gives other records each time; write it to Parquet first")


def _check(frame: DataFrame, out: str, files: int | None) -> None:
    if not isinstance(frame, DataFrame):
        raise DataError(f"{type(frame).__name__} is no data frame of Spark; see `Plan.apply`")
    if frame.isStreaming:
        raise DataError("a stream has no end, so its risk cannot be measured; give a whole table")
    if not frame.columns:
        raise DataError("the data frame has no columns")
    if files is not None and not 0 < files < 1_000_000:
        raise DataError("files: a number from 1 to 999,999 is needed")
    zone = frame.sparkSession.conf.get("spark.sql.session.timeZone")
    for at, field in enumerate(frame.schema.fields):
        place = f"column {at + 1} `{field.name}`"
        if field.name in frame.columns[:at]:
            raise DataError(f"{place}: another column has the same name")
        if isinstance(field.dataType, TimestampType) and zone not in UTC:
            raise DataError(
                f"{place}: its times are those of the zone {zone}, and would move to another day "
                'in UTC; make them local times without a zone: `.cast("timestamp_ntz")`'
            )
    target = Path(out).resolve()
    for source in map(urlparse, frame.inputFiles()):
        if source.scheme == "file" and Path(unquote(source.path)).resolve().is_relative_to(target):
            raise DataError(f"{out}: the data frame is read from this folder; choose another")


@contextlib.contextmanager
def _folder_beside(out: str) -> Iterator[str]:
    """The folder of a run. It is on the file system of the release, so files can be moved there."""
    try:
        os.makedirs(os.path.dirname(out), exist_ok=True)
        folder = tempfile.mkdtemp(prefix=".medveil-", suffix=".partial", dir=os.path.dirname(out))
    except OSError as error:
        raise DataError(f"{out}: cannot write: {error.strerror}") from None
    try:
        os.mkdir(os.path.join(folder, "run"))
        yield os.path.join(folder, "run")
    finally:
        # Under another name, where tasks that are still running put nothing more.
        with contextlib.suppress(OSError):
            os.rename(os.path.join(folder, "run"), os.path.join(folder, "ended"))
        shutil.rmtree(folder, ignore_errors=True)


@contextlib.contextmanager
def _named_faults() -> Iterator[None]:
    """Turns a failed job into a fault of ours. Spark's own messages may quote values."""
    try:
        yield
        return
    except Exception as error:
        trace, kind = str(error), type(error).__name__
    ours = re.search(re.escape(_workers.MARK) + r"(\{.*\})", trace)
    if ours:
        message = json.loads(ours[1])["message"]
        raise _Changed if message is None else DataError(message)
    if "No module named 'medveil" in trace:
        cause = "a worker lacks the package medveil"
    elif re.search("exited unexpectedly|ExecutorLostFailure|Connection reset|Broken pipe", trace):
        cause = "a worker died"
    else:
        cause = f"a job failed ({kind})"
    raise DataError(f"{cause}, and Spark gave up; nothing is released. Spark's log says more")


def _collect(frame: DataFrame, first: int | None = None) -> list[Row]:
    """All rows, or the `first` ones, for which Spark runs only as many partitions as it must."""
    try:
        with _named_faults():
            return frame.collect() if first is None else frame.take(first)
    except DataError as error:
        message = str(error)
    # Without Spark's exception behind it.
    raise DataError(message)


def _partitions(counts: dict[int, int]) -> dict[int, Partition]:
    found, first = {}, 0
    for number, (name, records) in enumerate(sorted(counts.items())):
        found[name] = Partition(number, first, records)
        first += records
    return found


class _Jobs:
    """A data frame whose partitions are counted, and the jobs on it."""

    def __init__(
        self,
        frame: DataFrame,
        names: list[str],
        folder: str,
        reading: dict[str, Any],
        files: int | None,
    ) -> None:
        self._frame, self._folder = frame, folder
        self.post = {"folder": folder, "secret": secrets.token_hex(32)}
        self.parts = os.path.join(folder, "parts")
        os.mkdir(self.parts)
        counted = frame.select(spark_partition_id().alias("id")).groupBy("id").count()
        partitions = _partitions({row[0]: row[1] for row in _collect(counted)})
        self.total = sum(partition.records for partition in partitions.values())
        self.head = self._first_records(partitions).rename_columns(names)
        size = self.head.nbytes * self.total / max(1, self.head.num_rows)
        self._files = files or max(1, math.ceil(size / FILE_BYTES))
        self._errand = Errand(
            _native.__version__, self.post, 0, reading, names, partitions, self.total
        )
        self._written: dict[int, Partition] = {}

    def run(self, request: str) -> str:
        """Runs a round for the engine, and says how many partitions have answered."""
        asked = json.loads(request)
        errand, listed = replace(self._errand, round=asked["number"]), None
        if asked["kind"] == "read":
            _collect(self._frame.mapInArrow(partial(_workers.read, errand), "none int"))
        elif asked["kind"] == "write":
            layout = {"files": self._files, "shuffled": asked["shuffled"]}
            listed = self._write(replace(errand, layout=layout), asked["empty"])
        else:
            total = sum(file.records for file in self._written.values())
            errand = replace(errand, partitions=self._written, total=total)
            files = self._frame.sparkSession.range(0, len(self._written), 1, len(self._written))
            _collect(files.mapInArrow(partial(_workers.check, errand, self.parts), "none int"))
        return json.dumps({"partitions": len(errand.partitions), "listed": listed})

    def _first_records(self, partitions: dict[int, Partition]) -> pyarrow.Table:
        if not partitions:
            return to_arrow_schema(self._frame.schema).empty_table()
        job = self._frame.mapInArrow(
            partial(_workers.head, partitions), "first long, records binary"
        )
        needed = sum(partition.first < _workers.HEAD for partition in partitions.values())
        pieces = [_workers.unpacked(bytes(row[1])) for row in sorted(_collect(job, needed))]
        if sum(piece.num_rows for piece in pieces) != min(self.total, _workers.HEAD):
            raise _Changed
        return pyarrow.concat_tables(pieces)

    def _write(self, errand: Errand, empty: str) -> str:
        """Writes the files of the release and their list, and returns the digest of the list."""
        job = (
            self._frame.mapInArrow(partial(_workers.release, errand), "file long, records binary")
            .repartition(self._files, "file")
            .sortWithinPartitions("file")
            .mapInArrow(
                partial(_workers.write, self._folder, self.parts),
                "file long, records long, sha256 string",
            )
        )
        files = sorted(map(tuple, _collect(job)))
        if not files:
            path = os.path.join(self.parts, _workers.part(0))
            table = pyarrow.parquet.read_schema(empty).empty_table()
            files = [(0, 0, _workers.write_part(table, self._folder, path))]
        self._written = _partitions({number: records for number, records, _ in files})
        lines = "".join(f"{digest}  {_workers.part(number)}\n" for number, _, digest in files)
        Path(self.parts, LIST).write_text(lines, "ascii")
        return hashlib.sha256(lines.encode()).hexdigest()
