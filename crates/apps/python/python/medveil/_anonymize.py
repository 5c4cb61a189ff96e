"""k-anonymity and other models, without a plan."""

from __future__ import annotations

import os
import shutil
import tempfile
import warnings
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any

from ._data import Data, Table, library_of, names, path_or_none, reading, run
from ._data import Path as AnyPath
from ._native import DataError
from ._plan import page


class Anonymized:
    """A generalised table, and what it cost.

    `unnamed` has the columns that were left as they are, although people may be known by them.
    """

    def __init__(self, path: str, scratch: object, given: Data, answer: dict[str, Any]) -> None:
        self._path, self._scratch = path, scratch
        only = next(iter(given.values())) if isinstance(given, Mapping) else given
        self._library = library_of(only)
        self._input = Path(only).resolve() if isinstance(only, (str, os.PathLike)) else None
        with open(path, "rb") as file:
            self._is_parquet = file.read(4) == b"PAR1"
        self.figures: dict[str, Any] = answer["figures"]
        self.report: str = answer["report"]
        self.unnamed: list[str] = answer["unnamed"]

    @property
    def table(self) -> Any:
        """The table, as a data frame like the one that was given."""
        if not self._is_parquet:
            raise DataError("a file was given, so there is no table in memory; `save` writes it")
        return Table(self._path, self).like(self._library)

    def save(self, path: AnyPath, *, overwrite: bool = False) -> None:
        """Writes the table, or nothing: a data frame as Parquet, a file in its own format."""
        if os.path.exists(path) and not overwrite:
            raise DataError(f"{path}: exists; choose another name, or say overwrite=True")
        target = Path(path).absolute()
        if self._input and self._input.is_relative_to(target.resolve()):
            raise DataError(f"{path}: holds the raw data, so it is not replaced")
        run("check-overwrite", {"path": str(target)})
        if self._is_parquet and target.suffix.lower() in (".csv", ".tsv", ".txt", ".xlsx"):
            raise DataError(f"{path}: the table is written as Parquet; let the name end so")
        target.parent.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(".partial", ".medveil-", target.parent) as beside:
            os.replace(shutil.copyfile(self._path, Path(beside, "table")), target)

    def __repr__(self) -> str:
        return f"Anonymized({self.figures['rows']} rows)"

    def _repr_html_(self) -> str:
        return page(self.report)


def anonymize(
    data: Data,
    quasi_identifiers: Iterable[str],
    k: int | None = None,
    *,
    sensitive: Iterable[str] = (),
    # The name under which l-diversity is known.
    l: int | None = None,  # noqa: E741
    t: float | None = None,
    models: Iterable[str] = (),
    drop: Iterable[str] = (),
    keep: Iterable[str] = (),
    subject: str | None = None,
    suppression: float = 0.0,
    metric: str = "loss",
    weights: Mapping[str, float] | None = None,
    local: bool = False,
    hierarchies: AnyPath | None = None,
    population: AnyPath | None = None,
    deadline: float | None = None,
    date_order: str | None = None,
    encoding: str | None = None,
    skip_rows: int | None = None,
    time_zone: str | None = None,
) -> Anonymized:
    """Finds the generalisation of a table that loses least under privacy models.

    Args:
        data: A data frame or a file.
        quasi_identifiers: Columns that an attacker may know.
        k: How many persons every class must have.
        sensitive: Columns that an attacker wants to learn.
        l: How many values of each sensitive column every class must have.
        t: How far their distribution in a class may be from that in the table.
        models: Other conditions, such as "max-risk=0.1".
        drop: Columns that are left out.
        keep: Columns that stay although they look like identifiers or demographics.
        subject: The column that names the patients, if it is not found by what it holds.
        suppression: The largest share of records that may be suppressed.
        metric: The cost that the search keeps low.
        weights: Weights of quasi-identifiers in that cost.
        local: Generalise each record only as far as its class needs.
        hierarchies: A folder of hierarchy files. Others are drafted.
        population: A table of the population, for k-map and delta-presence.
        deadline: Seconds after which the search ends with the best that it has found.
        date_order: "day-first", "month-first" or "year-first", for dates such as 03/04/2024.
        encoding: That of text files.
        skip_rows: The rows above the header of text files.
        time_zone: The zone of timestamps that are stored in UTC, such as "Asia/Shanghai".

    Raises:
        Refused: Nothing satisfies the models.
        DataError: The data cannot be read, or a column is left that names people.
    """
    scratch = tempfile.TemporaryDirectory(prefix="medveil-")
    out = os.path.join(scratch.name, "table")
    answer = run(
        "anonymize",
        {
            "quasi_identifiers": names(quasi_identifiers),
            "sensitive": names(sensitive),
            "drop": names(drop),
            "keep": names(keep),
            "subject": subject,
            "models": all_models(k, l, t, models),
            "suppression": suppression,
            "metric": metric,
            "weights": dict(weights or {}),
            "local": local,
            "hierarchies": path_or_none(hierarchies),
            "population": path_or_none(population),
            "deadline": deadline,
            "out": out,
            "overwrite": False,
            "reading": reading(date_order, encoding, skip_rows, time_zone),
        },
        data,
    )
    for warning in answer["warnings"]:
        warnings.warn(warning, stacklevel=2)
    return Anonymized(out, scratch, data, answer)


def all_models(
    k: int | None, distinct: int | None, t: float | None, others: Iterable[str]
) -> list[str]:
    """The models as the engine reads them."""
    asked = {"k": k, "distinct-l": distinct, "t": t}
    given = [f"{name}={value}" for name, value in asked.items() if value is not None]
    if not (models := [*given, *names(others)]):
        raise DataError("a condition is needed, such as k=5")
    return models
