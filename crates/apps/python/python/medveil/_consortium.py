"""Statistical queries to the hospitals of a consortium.

The `medveil` command signs, decrypts and checks, so this package holds no ledger code.
"""

from __future__ import annotations

import io
import json
import math
import os
import shutil
import subprocess
import tempfile
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING, Any

from ._native import DataError

if TYPE_CHECKING:
    import pandas

# The command's exit code when it understood the input and the answer is no.
_REFUSED = 1


class NoAnswer(Exception):
    """The ledger refused a query, or its job ended without an answer."""


class Consortium:
    """An account at a node. `node` and `account` default to MEDVEIL_NODE and MEDVEIL_ACCOUNT.

    `folder` keeps each job's secret, without which its answer cannot be opened.
    """

    def __init__(
        self,
        node: str | None = None,
        account: str | os.PathLike[str] | None = None,
        *,
        folder: str | os.PathLike[str] = ".",
        command: str | os.PathLike[str] = "medveil",
    ) -> None:
        program = shutil.which(command)
        if program is None:
            raise DataError(f"cannot find the program `{command}`; give its path as `command`")
        self._program = os.path.abspath(program)
        self._folder = Path(folder).absolute()
        self._folder.mkdir(parents=True, exist_ok=True)
        self._options = [f"--node={node}"] if node else []
        if key := account or os.environ.get("MEDVEIL_ACCOUNT"):
            self._options.append(f"--account={os.path.abspath(key)}")

    def submit(
        self,
        query: str | os.PathLike[str] | Mapping[str, Any],
        *,
        contract: str,
        ethics: str | os.PathLike[str] | None = None,
        options: Sequence[str] = (),
    ) -> Job:
        """Submits a query: the path of its file, or its content as a dictionary.

        `ethics` is the ethics committee's approval, and `options` are further arguments of
        `medveil job submit`. Paths in `options` and in a dictionary are relative to `folder`.
        """
        if isinstance(query, Mapping):
            descriptor, path = tempfile.mkstemp(".json", "query-", self._folder)
            try:
                with open(descriptor, "w", encoding="utf-8") as file:
                    json.dump(dict(query), file, ensure_ascii=False)
                return self.submit(path, contract=contract, ethics=ethics, options=options)
            finally:
                os.remove(path)
        arguments = [os.path.abspath(query), f"--contract={contract}", *options]
        if ethics is not None:
            arguments.append(f"--ethics-of={os.path.abspath(ethics)}")
        return Job(self, self._run("submit", *arguments)["job"])

    def _run(self, *arguments: str) -> dict[str, Any]:
        done = subprocess.run(
            [self._program, "job", *arguments, *self._options, "--json"],
            cwd=self._folder,
            capture_output=True,
            encoding="utf-8",
        )
        if done.returncode != 0:
            raise (NoAnswer if done.returncode == _REFUSED else DataError)(done.stderr.strip())
        return dict(json.loads(done.stdout))


@dataclass(frozen=True)
class Job:
    """A submitted query. `Job(consortium, id)` resumes one in another process."""

    consortium: Consortium = field(repr=False)
    id: str

    def status(self) -> str:
        """`waiting`, `running`, `held` (for the hospitals' review), `answered` or `failed`."""
        job = self.consortium._run("show", self.id)
        if job["stage"] != "answered" and job["request"] not in ("pending", "granted"):
            # The request also ends with an answer, which may have come between two reads.
            job = self.consortium._run("show", self.id)
            return "answered" if job["stage"] == "answered" else "failed"
        return str(job["stage"])

    def result(self, timeout: float = 600, *, out: str | os.PathLike[str] | None = None) -> Answer:
        """Waits `timeout` seconds for the answer. `out` keeps its files, with the evidence.

        Raises `TimeoutError` while the job can still be answered, and `NoAnswer` once it cannot.
        """
        with tempfile.TemporaryDirectory() as scratch:
            folder = Path(scratch, "answer") if out is None else Path(out).absolute()
            fetch = ["fetch", self.id, f"--out={folder}"]
            try:
                self.consortium._run(*fetch, f"--wait={max(1, math.ceil(timeout))}s")
            except NoAnswer as error:
                if self.status() not in ("answered", "failed"):
                    raise TimeoutError(str(error)) from None
                # The job may have ended just after the timeout.
                self.consortium._run(*fetch)
            return Answer(
                data=json.loads((folder / "answer.json").read_text("utf-8")),
                csv=(folder / "answer.csv").read_text("utf-8"),
                report=(folder / "answer.html").read_text("utf-8"),
            )


@dataclass(frozen=True)
class Answer:
    """An answer after disclosure control: as parsed JSON, as CSV, and as an HTML report."""

    data: dict[str, Any]
    csv: str = field(repr=False)
    report: str = field(repr=False)

    def to_pandas(self, part: str | None = None) -> pandas.DataFrame:
        """The main table, or another list in `data` such as `hazards`. Hidden figures are NaN."""
        import pandas

        if part is not None:
            return pandas.json_normalize(self.data[part])
        # Groups named `None`, `NA` or `01` stay text.
        frame = pandas.read_csv(
            io.StringIO(self.csv),
            dtype={"group": str},
            keep_default_na=False,
            na_values=[""],
        )
        # The CSV has an apostrophe before text that a spreadsheet would take for a formula.
        return frame.replace(r"^'(?=[=+\-@\t\r])", "", regex=True)
