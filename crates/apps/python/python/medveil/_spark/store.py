"""Folders on Hadoop file systems, reached through Spark with its connectors and credentials.

Spark Connect gives no access to these, so there a folder must be on a shared mount.
"""

from __future__ import annotations

import os
import re
import secrets
import shutil
import tempfile
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any

from pyspark.sql import DataFrame, SparkSession, functions

from .._data import Path as AnyPath
from .._data import error, run
from .._native import DataError
from .errors import FAILED

if TYPE_CHECKING:
    from pyspark import RDD

RECEIPT = "receipt.json"
# The files that say which others Medveil wrote.
_LISTS = (RECEIPT, ".medveil-files")
# File systems that rename a folder in one step.
_ATOMIC = ("file", "hdfs")
_PARQUET_END = b"PAR1"
_URI = re.compile(r"[\w+.-]{2,}:/")


class Location:
    """A file or folder."""

    def __init__(self, session: SparkSession, system: Any, path: Any) -> None:
        self.session, self._system, self._path = session, system, path

    @classmethod
    def of(cls, session: SparkSession, place: AnyPath) -> Location:
        """Takes a URI, or a path on the driver."""
        text = os.fspath(place)
        if is_connect(session):
            return Mounted(session, text)
        hadoop = _hadoop(session)
        path = hadoop.Path(text if _URI.match(text) else _local_uri(text))
        if path.toUri().getScheme() == "file":
            path = hadoop.Path(_local_uri(path.toUri().getPath()))
        system = path.getFileSystem(session._jsparkSession.sessionState().newHadoopConf())
        if path.toUri().getScheme() == "file":
            # Without Hadoop's `.crc` files.
            system = system.getRawFileSystem()
        return cls(session, system, system.makeQualified(path))

    def __truediv__(self, name: str) -> Location:
        path = _hadoop(self.session).Path(f"{self.uri.rstrip('/')}/{name}")
        return Location(self.session, self._system, path)

    def __str__(self) -> str:
        return str(self._path.toUri().getPath()) if self.scheme == "file" else self.uri

    @property
    def uri(self) -> str:
        return str(self._path.toString())

    @property
    def scheme(self) -> str:
        return self.uri.partition(":")[0]

    @property
    def name(self) -> str:
        return str(self._path.getName())

    @property
    def pattern(self) -> str:
        """The URI for Spark's readers, which expand wildcards."""
        return re.sub(r"([\\{}\[\]*?])", r"\\\1", self.uri)

    @property
    def parent(self) -> Location:
        if self._path.isRoot():
            raise error("output.not_a_folder", f"{self}: choose a folder below the root")
        return Location(self.session, self._system, self._path.getParent())

    def exists(self) -> bool:
        return bool(self._system.exists(self._path))

    def is_file(self) -> bool:
        return self.exists() and bool(self._system.getFileStatus(self._path).isFile())

    def files(self) -> Iterator[str]:
        """The relative paths of all files below a folder, without Hadoop's checksums."""
        for status in self._system.listStatus(self._path):
            name = status.getPath().getName()
            if status.isDirectory():
                yield from (f"{name}/{inner}" for inner in (self / name).files())
            elif not re.fullmatch(r"\..+\.crc", name):
                yield name

    def download(self, target: Path) -> None:
        if not self.is_file():
            for name in self.files():
                (self / name).download(target / name)
            return
        target.parent.mkdir(parents=True, exist_ok=True)
        self._system.copyToLocalFile(False, self._path, self.of(self.session, target)._path, True)

    def write(self, content: bytes) -> None:
        stream = self._system.create(self._path, False)
        try:
            stream.write(content)
        finally:
            stream.close()

    def create(self) -> None:
        if not self._system.mkdirs(self._path):
            raise error("io.failed", f"{self.parent}: cannot write")

    def move(self, target: Location) -> None:
        # Hadoop would move it into an existing folder.
        if target.exists() or not self._system.rename(self._path, target._path):
            raise error("io.failed", f"{target}: cannot write")

    def delete(self) -> None:
        self._system.delete(self._path, True)


class Mounted(Location):
    """A file or folder on a mount that the client of Spark Connect shares with all executors."""

    def __init__(self, session: SparkSession, place: str) -> None:
        if _URI.match(place) and not place.startswith("file:"):
            advice = "Spark Connect needs a folder that the client and all executors mount"
            raise error(FAILED, f"{place}: {advice}")
        self.session, self._local = session, Path(os.path.realpath(place.removeprefix("file:")))

    def __truediv__(self, name: str) -> Location:
        return Mounted(self.session, f"{self._local}/{name}")

    def __str__(self) -> str:
        return str(self._local)

    @property
    def uri(self) -> str:
        return f"file:{self._local}"

    @property
    def name(self) -> str:
        return self._local.name

    @property
    def parent(self) -> Location:
        if self._local.parent == self._local:
            raise error("output.not_a_folder", f"{self}: choose a folder below the root")
        return Mounted(self.session, str(self._local.parent))

    def exists(self) -> bool:
        return self._local.exists()

    def is_file(self) -> bool:
        return self._local.is_file()

    def files(self) -> Iterator[str]:
        found = (path for path in self._local.rglob("*") if path.is_symlink() or path.is_file())
        return (path.relative_to(self._local).as_posix() for path in found)

    def download(self, target: Path) -> None:
        target.parent.mkdir(parents=True, exist_ok=True)
        (shutil.copyfile if self.is_file() else shutil.copytree)(self._local, target)

    def write(self, content: bytes) -> None:
        self._local.parent.mkdir(parents=True, exist_ok=True)
        self._local.write_bytes(content)

    def create(self) -> None:
        self._local.mkdir(parents=True, exist_ok=True)

    def move(self, target: Location) -> None:
        if target.exists():
            raise error("io.failed", f"{target}: cannot write")
        self._local.rename(str(target))

    def delete(self) -> None:
        if self.exists():
            shutil.rmtree(self._local)


class Stage:
    """A hidden folder beside the output, which takes its place once it is complete."""

    def __init__(self, out: Location, overwrite: bool) -> None:
        self._out, self._overwrite = out, overwrite
        self._check()
        self._root = out.parent / f".medveil-{secrets.token_hex(8)}.partial"
        self.folder, self._old = self._root / "new", self._root / "old"
        self.folder.create()

    def write_parts(self, parts: RDD[Any], places: Mapping[str, tuple[str, str]]) -> None:
        """Has the executors write Parquet files, and read them back.

        `parts` has a label and the content of each; `places` its path and SHA-256, by label.
        """
        session, written = self._out.session, self._root / "written"
        written.delete()
        # Spark has no writer for binary files, and its Parquet writer would change column types.
        # Its text writer copies bytes, and appends a separator: here the file's own last bytes.
        rows = parts.mapValues(lambda content: content.removesuffix(_PARQUET_END))
        frame = session.createDataFrame(rows, "label string, content binary")
        texts = frame.select("label", frame.content.cast("string")).write.partitionBy("label")
        texts.text(written.uri, compression="none", lineSep=_PARQUET_END.decode())

        files = read_files(session, [written]).select("path", functions.sha2("content", 256))
        found = {}
        for path, digest in files.collect():
            folder, name = path.split("/")[-2:]
            found[folder.removeprefix("label="), digest] = f"{folder}/{name}"
        for label, (path, digest) in places.items():
            if (label, digest) not in found:
                advice = "the driver and all executors must reach this file system"
                raise error(FAILED, f"{self._out}: {path} is missing or damaged; {advice}")
            (self.folder / path).parent.create()
            (written / found[label, digest]).move(self.folder / path)

    def publish(self) -> None:
        """Puts the folder in place. If that fails, earlier output is restored."""
        self._check()
        # An object store renames file by file, so there the receipt comes last.
        receipt = self._root / RECEIPT
        if self._out.scheme not in _ATOMIC and (self.folder / RECEIPT).exists():
            (self.folder / RECEIPT).move(receipt)
        if self._out.exists():
            self._out.move(self._old)
        try:
            self.folder.move(self._out)
            if receipt.exists():
                receipt.move(self._out / RECEIPT)
        except BaseException:
            if self._out.scheme not in _ATOMIC and self._out.exists():
                self._out.delete()
            if self._old.exists():
                self._old.move(self._out)
            raise
        self._old.delete()

    def close(self) -> None:
        # Earlier output that could not be restored is kept.
        if not self._old.exists():
            self._root.delete()

    def _check(self) -> None:
        out = self._out
        if out.is_file():
            raise error("output.not_a_folder", f"{out}: is a file; a folder is needed")
        if not out.exists() or next(out.files(), None) is None:
            return
        if not self._overwrite:
            advice = "choose another, or pass overwrite=True"
            raise error("output.exists", f"{out}: the folder exists and is not empty; {advice}")
        # The engine judges a local copy with empty files.
        with tempfile.TemporaryDirectory(prefix="medveil-") as folder:
            for name in out.files():
                if name in _LISTS:
                    (out / name).download(Path(folder, name))
                else:
                    touch(folder, name)
            try:
                run("check-overwrite", {"path": folder})
            except DataError as failure:
                raise error(failure.code, str(failure).replace(folder, str(out))) from None


def is_connect(session: SparkSession) -> bool:
    return type(session).__module__.startswith("pyspark.sql.connect.")


def read_files(session: SparkSession, places: Sequence[Location]) -> DataFrame:
    """The path and content of these files, or of all files in these folders."""
    reader = session.read.format("binaryFile").option("recursiveFileLookup", True)
    return reader.load([place.pattern for place in places])


def touch(folder: AnyPath, name: str) -> None:
    path = Path(folder, name)
    path.parent.mkdir(parents=True, exist_ok=True)
    path.touch()


def _local_uri(path: str) -> str:
    return f"file://{os.path.realpath(path)}"


def _hadoop(session: SparkSession) -> Any:
    java: Any = session._jvm
    return java.org.apache.hadoop.fs
