"""Plans, and the releases that they make."""

from __future__ import annotations

import html
import json
import os
import shutil
import tempfile
import warnings
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any

from ._data import Data, Table, error, library_of, path_or_none, paths, reading, run, text_of
from ._data import Path as AnyPath
from ._native import DataError
from ._review import Review
from ._schema import Schema, declared


def plans() -> dict[str, str]:
    """The built-in plans, by name, with their texts."""
    found: dict[str, str] = run("plans", {})
    return found


def new_key(path: AnyPath) -> None:
    """Makes a key file, which only its owner can read.

    Protect it like the raw data: whoever has it can link a release to the patients.
    """
    run("new-key", {"out": os.fspath(path)})


class Plan:
    """A plan: what becomes of each kind of data, and how private the result must be."""

    # The text of a built-in plan that was named without a version.
    _newest_text: str | None = None

    def __init__(self, source: AnyPath) -> None:
        """Takes a built-in plan as `NAME` or `NAME@VERSION`, or the path of a plan file.

        `NAME` is the newest version, except in a study that already uses an earlier one.
        """
        path = Path(source)
        built_in = run("built-in-plan", {"name": str(source)})
        if not path.is_file() and built_in is not None:
            self.text, self._folder = built_in, None
            self._newest_text = None if "@" in str(source) else built_in
        elif path.is_file():
            self.text, self._folder = text_of(path), str(path.absolute().parent)
        else:
            names = ", ".join(plans())
            message = f"{source}: neither a plan file nor a built-in plan ({names})"
            raise error("plan.not_found", message)
        self._read()

    @classmethod
    def from_text(cls, text: str) -> Plan:
        """Takes the text of a plan, in TOML or JSON."""
        plan = cls.__new__(cls)
        plan.text, plan._folder = text, None
        plan._read()
        return plan

    def with_needs(self, path: AnyPath) -> Plan:
        """The plan for a study that lists its variables in this file, as for `deid --needs`.

        Only those variables leave, whether by `apply` or on Spark.
        """
        read = run("read-plan", {"text": self.text, "needs": text_of(Path(path))})
        plan = self.from_text(json.dumps(read["plan"]))
        plan._folder = self._folder
        return plan

    def _read(self) -> None:
        read = run("read-plan", {"text": self.text})
        self.rules: dict[str, Any] = read["plan"]
        self.sha256: str = read["sha256"]

    @property
    def name(self) -> str:
        name: str = self.rules["plan"]["name"]
        return name

    def __repr__(self) -> str:
        return f"Plan({self.name!r})"

    def review(
        self,
        data: Data,
        *,
        schema: Schema | AnyPath | None = None,
        answers: Mapping[str, str] | None = None,
        key: AnyPath | None = None,
        study: str | None = None,
        earlier: AnyPath | Iterable[AnyPath] = (),
        subject: str | None = None,
        date_order: str | None = None,
        encoding: str | None = None,
        skip_rows: int | None = None,
        time_zone: str | None = None,
    ) -> Review:
        """Lists the questions about columns that a release would leave open, and writes nothing.

        `answers` maps `"table.column"` to the name of an answer, or to a kind such as "age".
        "all" accepts the proposals for the rest of that column's group. The result's `schema`
        holds the answers. The other arguments are those of `apply`. Pass `key` and `study` for a
        study's later release, since its earlier ones can raise questions.
        """
        options = {
            "plan": self.text,
            "unversioned": self.text == self._newest_text,
            "key": path_or_none(key),
            "study": study,
            "earlier": earlier_releases(earlier, key),
            "subject": subject,
            "schema": declared(schema),
            "answers": dict(answers or {}),
            "reading": reading(date_order, encoding, skip_rows, time_zone),
        }
        return Review(run("questions", options, data))

    def apply(
        self,
        data: Data,
        *,
        key: AnyPath | None = None,
        study: str | None = None,
        subject: str | None = None,
        schema: Schema | AnyPath | None = None,
        require_reviewed: bool = False,
        require_confirmed: bool = False,
        exports: str | None = None,
        withdrawn: Iterable[str | int] = (),
        earlier: AnyPath | Iterable[AnyPath] = (),
        known: AnyPath | None = None,
        patients: AnyPath | None = None,
        crosswalk: AnyPath | None = None,
        seed: str | None = None,
        recipient: Mapping[str, str | float] | None = None,
        need: Iterable[str] = (),
        workload: str | Iterable[str] = (),
        out: AnyPath | None = None,
        overwrite: bool = False,
        date_order: str | None = None,
        encoding: str | None = None,
        skip_rows: int | None = None,
        time_zone: str | None = None,
    ) -> Release:
        """De-identifies a data frame, a dictionary of them by name, or files.

        Several tables of one call are released together: one patient is one pseudonym and one date
        offset in all of them.

        Args:
            data: The tables or files.
            key: The key file of the hospital. Without it, the release can never be extended,
                restored or proven. The study's record is kept beside it, and later runs follow it.
            study: Pseudonyms and date shifts agree within a study, and nowhere else. The default is
                the plan's name.
            subject: The column that names the patients, if it is not found by what it holds.
            schema: A corrected schema, or the path of its file. What it leaves open is inferred.
            require_reviewed: Whether the release is refused while `review` has open questions.
            require_confirmed: Whether a draft is refused. `medveil review` confirms a `schema`.
            exports: "complete" if each export has all of the study's patients, so that missing
                ones are listed for deletion, or "increments". The study's record keeps it.
            withdrawn: The patients to leave out and list for deletion, by any of their numbers or
                by pseudonym. An entry that names nobody stops the run, until it is corrected or
                begins with "dismiss:". The study's record keeps them.
            earlier: Folders of earlier releases to the same recipient. The risk is that of all
                together.
            known: A file of names, numbers and addresses to look for in free text, one a line.
            patients: A CSV file with subject numbers for `lookup`, or an earlier crosswalk.
            crosswalk: The CSV file to write with the patients' identifiers and pseudonyms.
            seed: 64 hexadecimal digits that vary the noise.
            need: Columns that the study needs, by name or kind. The others give way to them.
            recipient: Facts for the GB/T 42460 level: `controls` and `motive` ("low", "medium" or
                "high"), `prevalence` and `breach` (shares). The default is the worst case.
            workload: Analyses to compare before and after, such as "regression=cost~age+sex".
            out: The folder of the release. Without it, `Release.save` writes one.
            overwrite: Whether earlier output is replaced. A folder with other files is refused.
            date_order: "day-first", "month-first" or "year-first", for dates such as 03/04/2024.
            encoding: That of text files.
            skip_rows: The rows above the header of text files.
            time_zone: The zone of timestamps that are stored in UTC, such as "Asia/Shanghai".

        Raises:
            Refused: The release would be less private than the plan requires.
            DataError: The data cannot be read.
        """
        before = earlier_releases(earlier, key)
        scratch = None
        if out is None:
            scratch = tempfile.TemporaryDirectory(prefix="medveil-")
            out = os.path.join(scratch.name, "release")
        folder = os.path.abspath(out)
        answer = run(
            "deidentify",
            {
                "plan": self.text,
                "folder": self._folder,
                "unversioned": self.text == self._newest_text,
                "key": path_or_none(key),
                "known": path_or_none(known),
                "patients": path_or_none(patients),
                "crosswalk": path_or_none(crosswalk),
                "study": study,
                "subject": subject,
                "schema": declared(schema),
                "require_reviewed": require_reviewed,
                "require_confirmed": require_confirmed,
                "seed": seed,
                "earlier": before,
                **delivery_terms(exports, withdrawn),
                "recipient": recipient_facts(recipient),
                "need": [need] if isinstance(need, str) else list(need),
                "workload": [workload] if isinstance(workload, str) else list(workload),
                "out": folder,
                "overwrite": overwrite,
                "reading": reading(date_order, encoding, skip_rows, time_zone),
            },
            data,
        )
        release = Release(folder, scratch, data, answer)
        warn(release)
        return release


def delivery_terms(exports: str | None, withdrawn: Iterable[str | int]) -> dict[str, Any]:
    """What `--exports` and `--withdrawn` state."""
    if exports not in (None, "complete", "increments"):
        raise ValueError('exports: expected "complete" or "increments"')
    if isinstance(withdrawn, (str, bytes)) or hasattr(withdrawn, "columns"):
        raise TypeError("withdrawn: expected a list of patient numbers")
    return {"exports": exports, "withdrawn": [str(number) for number in withdrawn]}


def earlier_releases(earlier: AnyPath | Iterable[AnyPath], key: AnyPath | None) -> list[str]:
    """Their folders. They can be followed only with their key."""
    folders = paths(earlier)
    if folders and key is None:
        raise error("key.required", "earlier: the key of those releases is needed too")
    return folders


def recipient_facts(recipient: Mapping[str, str | float] | None) -> str:
    """The facts about a recipient, as `--recipient` takes them."""
    return ",".join(f"{name}={value}" for name, value in (recipient or {}).items())


class Release:
    """A release: its tables, its receipt, and the report with exact figures.

    The report is for the steward alone. `save` writes another, which may leave with the data.

    Attributes:
        figures: `conclusion`, `files`, `risk`, `utility`, `grading`, `lost_columns`, `workload`,
            `verdict`, `draft`, `manifest`, `delivery` and `open_questions`, as in `deid --json`.
        draft: Whether the source dictionary has unconfirmed entries.
        warnings: What the steward must know before the release leaves.
        notes: How the tables were read.
        skipped: The files among the inputs that are no data.
        unused_rules: The numbers of the plan's rules that matched nothing, from 1.
    """

    def __init__(
        self,
        folder: str,
        scratch: tempfile.TemporaryDirectory[str] | None,
        given: Data,
        answer: dict[str, Any],
    ) -> None:
        self.folder = Path(folder)
        self.report: str = answer["report"]
        self.figures: dict[str, Any] = answer["figures"]
        self.draft: bool = self.figures["draft"]
        self.notes: list[str] = answer["notes"]
        self.warnings: list[str] = answer["warnings"]
        self.skipped: list[str] = answer["skipped"]
        self.unused_rules: list[int] = answer["unused_rules"]
        self._files: list[str] = answer["files"]
        self._scratch = scratch
        # Not the data themselves, which would stay in memory as long as the release.
        tables = given if isinstance(given, Mapping) else {"table": given}
        self._libraries = {name: library_of(table) for name, table in tables.items()}

    @property
    def receipt(self) -> dict[str, Any]:
        receipt: dict[str, Any] = json.loads((self.folder / "receipt.json").read_text("utf-8"))
        return receipt

    @property
    def tables(self) -> dict[str, Any]:
        """The released tables by name. Each is a data frame like the one that was given."""
        found = {}
        for file in self._files:
            name, _, ending = file.rpartition(".")
            if ending != "parquet":
                raise DataError(f"{file}: no table in memory; it is in the folder {self.folder}")
            table = Table(str(self.folder / file), self)
            found[name] = table.like(self._libraries.get(name, self._libraries.get(file, "")))
        return found

    @property
    def table(self) -> Any:
        """The only table of the release."""
        tables = list(self.tables.values())
        if len(tables) != 1:
            raise DataError(f"the release has {len(tables)} tables; take them from `tables`")
        return tables[0]

    def save(self, folder: AnyPath, *, overwrite: bool = False) -> None:
        """Writes the release with its receipt and report into a new folder, or nothing."""
        target = Path(folder).resolve()
        if target.is_file():
            raise DataError(f"{folder}: is a file; a folder is needed")
        if target.exists() and any(target.iterdir()):
            if not overwrite:
                raise DataError(f"{folder}: exists; choose another name, or say overwrite=True")
            if not (target / "receipt.json").exists():
                raise DataError(f"{folder}: is no release, and is not replaced; choose another")
            run("check-overwrite", {"path": str(target)})
        if self.folder.resolve() in target.parents:
            raise DataError(f"{folder}: lies within the release; choose a folder outside")
        target.parent.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(".partial", ".medveil-", target.parent) as beside:
            new, old = Path(beside, "new"), Path(beside, "old")
            shutil.copytree(self.folder, new)
            try:
                if target.exists():
                    target.rename(old)
                new.rename(target)
            finally:
                if old.exists() and not target.exists():
                    old.rename(target)

    def __repr__(self) -> str:
        return f"Release({'draft: ' if self.draft else ''}{', '.join(self._files)})"

    def _repr_html_(self) -> str:
        return page(self.report)


def warn(release: Release) -> None:
    """Shows the warnings at the line that asked for the release."""
    for warning in release.warnings:
        warnings.warn(warning, stacklevel=3)


def page(report: str) -> str:
    """A report within a notebook. Its styles stay its own."""
    source = html.escape(report, quote=True)
    return f'<iframe srcdoc="{source}" sandbox="allow-scripts" width="100%" height="640"></iframe>'
