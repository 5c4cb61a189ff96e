"""Looking at data and at releases, without changing them."""

from __future__ import annotations

import html
import os
import warnings
from collections.abc import Iterable
from typing import Any

from ._data import Data, names, path_or_none, reading, run
from ._data import Path as AnyPath
from ._native import DataError
from ._plan import Plan
from ._schema import Schema, declared


class Findings:
    """The kind of each column, and how dangerous it is. No value of the data is in it.

    Attributes:
        schema: The schema that a built-in or drafted plan would use.
        joins: Each foreign key with its `parent`, and the numbers of its `rows` and `orphans`.
    """

    def __init__(self, answer: dict[str, Any]) -> None:
        self.files: list[dict[str, Any]] = answer["files"]
        self.schema = Schema.from_text(answer["schema"])
        self.joins: list[dict[str, Any]] = answer["joins"]
        self._kinds: dict[str, dict[str, str]] = answer["kinds"]
        self._plan: str = answer["plan"]

    def draft_plan(self) -> Plan:
        """A plan to read and decide on. Detection is a heuristic."""
        return Plan.from_text(self._plan)

    @property
    def columns(self) -> dict[str, str | None]:
        """The kind of each column; `None` for study content and what was not recognised."""
        return {column["name"]: column["kind"] for file in self.files for column in file["columns"]}

    def _rows(self) -> list[tuple[str, str, str, str]]:
        rows, tables = [], self.schema.tables
        for file in self.files:
            title = "study content" if file["path"] in tables else "not recognised"
            unknown = {"title": title, "class": ""}
            for column in file["columns"]:
                kind = self._kinds.get(column["kind"] or "", unknown)
                confidence = str(column["confidence"]) if column["kind"] else ""
                rows.append((column["name"], kind["title"], kind["class"], confidence))
        return rows

    def __repr__(self) -> str:
        return "\n".join(f"{name}: {title}" for name, title, _, _ in self._rows())

    def _repr_html_(self) -> str:
        head = ("column", "what it is", "how it endangers people", "confidence")
        rows = "".join(f"<tr>{_cells('td', row)}</tr>" for row in self._rows())
        return f"<table><thead><tr>{_cells('th', head)}</tr></thead><tbody>{rows}</tbody></table>"


def _cells(tag: str, texts: Iterable[str]) -> str:
    return "".join(f"<{tag}>{html.escape(text)}</{tag}>" for text in texts)


def scan(
    data: Data,
    *,
    full: bool = False,
    schema: Schema | AnyPath | None = None,
    date_order: str | None = None,
    encoding: str | None = None,
    skip_rows: int | None = None,
    time_zone: str | None = None,
) -> Findings:
    """Says what is in a data frame or in files. `full` reads every value, not a sample.

    `schema` has declarations, as for `Plan.apply`.
    """
    options = {
        "full": full,
        "schema": declared(schema),
        "reading": reading(date_order, encoding, skip_rows, time_zone),
    }
    answer = run("scan", options, data)
    for name, reason in answer["unreadable"]:
        warnings.warn(f"{name}: not read: {reason}", stacklevel=2)
    return Findings(answer)


class Assessment:
    """The risk of a table, in figures and words."""

    def __init__(self, answer: dict[str, Any]) -> None:
        self.figures: dict[str, Any] = answer["figures"]
        self._lines: list[str] = answer["lines"]

    def __repr__(self) -> str:
        return "\n".join(self._lines)

    def _repr_html_(self) -> str:
        return f"<pre>{html.escape(repr(self))}</pre>"


def assess(
    data: Data,
    quasi_identifiers: Iterable[str],
    *,
    sensitive: Iterable[str] = (),
    subject: str | None = None,
    release_model: str = "controlled",
    population: int | None = None,
    date_order: str | None = None,
    encoding: str | None = None,
    skip_rows: int | None = None,
    time_zone: str | None = None,
) -> Assessment:
    """Measures how easily people can be found in a table as it stands.

    Args:
        data: A data frame or a file.
        quasi_identifiers: Columns that an attacker may know.
        sensitive: Columns that an attacker wants to learn.
        subject: The column that names the patients, if it is not found by what it holds.
        release_model: Who will see the table: "public", "controlled" or "enclave".
        population: Persons of the population that the records are a random sample of.
        date_order: "day-first", "month-first" or "year-first", for dates such as 03/04/2024.
        encoding: That of text files.
        skip_rows: The rows above the header of text files.
        time_zone: The zone of timestamps that are stored in UTC, such as "Asia/Shanghai".
    """
    options = {
        "quasi_identifiers": names(quasi_identifiers),
        "sensitive": names(sensitive),
        "subject": subject,
        "release_model": release_model,
        "population": population,
        "reading": reading(date_order, encoding, skip_rows, time_zone),
    }
    return Assessment(run("assess", options, data))


class Checks:
    """The checks of a receipt. It is true if all of them hold.

    `holds` is `None` if nothing is wrong, but the version `repeated_by` has left values unproved.
    With raw data, `values` counts those that are proved, stated, unproved and contradicted.
    `draft` is true if the columns are not confirmed. A draft must not be shared, however intact.
    """

    def __init__(self, answer: dict[str, Any]) -> None:
        self.holds: bool | None = answer["holds"]
        self.draft: bool = answer["draft"]
        self.checks: list[dict[str, Any]] = answer["checks"]
        self.values: dict[str, int] | None = answer["values"]
        self.repeated_by: str | None = answer["repeated_by"]

    def __bool__(self) -> bool:
        return self.holds is True

    def __repr__(self) -> str:
        lines = []
        for check in self.checks:
            lines.append(f"{'holds ' if check['holds'] else 'FAILED'}  {check['what']}")
            if check.get("difference"):
                lines.append(f"        {check['difference']}")
        if self.holds and self.draft:
            lines.append("intact, but a draft: its columns are not confirmed. Do not share it")
        if self.repeated_by:
            lines.append(f"not all proved: verify the release with {self.repeated_by}, its maker")
        return "\n".join(lines)


def verify(
    release: AnyPath,
    *,
    raw: Data = (),
    key: AnyPath | None = None,
    seed: str | None = None,
    earlier: AnyPath | Iterable[AnyPath] = (),
    known: AnyPath | None = None,
    patients: AnyPath | None = None,
    hierarchies: AnyPath | None = None,
    date_order: str | None = None,
    encoding: str | None = None,
    skip_rows: int | None = None,
    time_zone: str | None = None,
) -> Checks:
    """Checks the receipt of a release, a folder or its `receipt.json`, against its files.

    With the raw data and the key, each released value is checked against its source. The other
    arguments are those that the run was given; `hierarchies` is the folder of its plan file.
    `earlier` is ignored, since the decisions say what the earlier releases required.
    """
    # Otherwise the checks would hold, although the raw data were never looked at.
    if (isinstance(raw, (list, tuple)) and not raw) != (key is None):
        raise DataError("to check the values, both `raw` and `key` are needed")
    path = os.fspath(release)
    options = {
        "receipt": os.path.join(path, "receipt.json") if os.path.isdir(path) else path,
        "key": path_or_none(key),
        "known": path_or_none(known),
        "patients": path_or_none(patients),
        "seed": seed,
        "folder": path_or_none(hierarchies),
        "reading": reading(date_order, encoding, skip_rows, time_zone),
    }
    return Checks(run("verify", options, raw))
