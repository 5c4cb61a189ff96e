"""Reads a hosted study's tables, and asks the host for tables that it checks.

README.txt explains it. The host supplies this file, so do not submit it.

读取托管研究的数据表并请托管方生成经其核查的统计表。用法见 README.txt。
本文件由托管方提供。无需提交。
"""

from __future__ import annotations

import csv
import re
from collections.abc import Callable, Mapping, Sequence
from datetime import date, datetime
from importlib import import_module
from numbers import Real
from pathlib import Path
from typing import Any

# Either a pandas frame, or a list with a dictionary for each row.
Data = Any

_LABELS = ("patient", "group", "category", "cluster")


def _read_text(path: str) -> list[dict[str, str]]:
    csv.field_size_limit(2**30)
    with open(path, encoding="utf-8", newline="") as file:
        return list(csv.DictReader(file))


def _time(text: str) -> datetime:
    # Before Python 3.11, a fraction needs three or six digits.
    return datetime.fromisoformat(re.sub(r"\.\d+", lambda found: found[0].ljust(7, "0"), text))


_COLUMNS = _read_text("columns.csv")
_READERS: dict[str, Callable[[str], Any]] = {
    "text": str,
    "number": float,
    "date": date.fromisoformat,
    "time": _time,
    "instant": _time,
}


def _columns_of(name: str) -> list[dict[str, str]]:
    columns = [column for column in _COLUMNS if column["file"] == f"{name}.csv"]
    if not columns:
        raise ValueError(f"columns.csv has no table {name}")
    return columns


def read_table(name: str) -> list[dict[str, Any]]:
    """A dictionary for each row, with `None` for a missing value."""
    readers = {column["column"]: _READERS[column["format"]] for column in _columns_of(name)}
    return [
        {column: readers[column](text) if text else None for column, text in row.items()}
        for row in _read_text(f"data/{name}.csv")
    ]


def read_tables() -> dict[str, list[dict[str, Any]]]:
    """All tables, by their names."""
    names = dict.fromkeys(column["file"].removesuffix(".csv") for column in _COLUMNS)
    return {name: read_table(name) for name in names}


def read_frame(name: str) -> Data:
    """A table as a pandas frame."""
    pandas = import_module("pandas")
    frame = pandas.read_csv(f"data/{name}.csv", dtype=str, keep_default_na=False, na_values=[""])
    for column in _columns_of(name):
        own, form = column["column"], column["format"]
        if form == "number":
            frame[own] = frame[own].astype(float)
        elif form != "text":
            times = frame[own].astype(object).map(_time, na_action="ignore")
            frame[own] = pandas.to_datetime(times, utc=form == "instant", errors="coerce")
            if form == "instant":
                frame[own] = frame[own].dt.tz_convert(column["time_zone"] or "UTC")
    return frame


def table_one(
    name: str,
    data: Data,
    variables: Sequence[str],
    by: str | None = None,
    median: Sequence[str] = (),
    patient: str | None = None,
) -> None:
    """Means of numbers, quartiles of those in `median`, and counts of other variables."""
    roles = [("group", own) for own in _list(by)]
    roles += [("median" if own in median else _role(data, own), own) for own in _list(variables)]
    _hand_over(name, ["table-one"], data, roles, patient)


def cross_table(name: str, data: Data, by: Sequence[str], patient: str | None = None) -> None:
    """The patients in each combination of groups."""
    summary_table(name, data, [], by, patient)


def summary_table(
    name: str,
    data: Data,
    variables: Sequence[str],
    by: Sequence[str] = (),
    patient: str | None = None,
) -> None:
    """Means, standard deviations, sums and quartiles, in each combination of groups."""
    roles = [("group", own) for own in _list(by)] + [("median", own) for own in _list(variables)]
    _hand_over(name, ["table"], data, roles, patient)


def survival_curves(
    name: str, data: Data, time: str, event: str, by: str | None = None, patient: str | None = None
) -> None:
    """Kaplan-Meier curves, with medians and the log-rank test."""
    roles = [("time", time), ("outcome", event)] + [("group", own) for own in _list(by)]
    _hand_over(name, ["survival"], data, roles, patient)


def model_table(
    name: str,
    data: Data,
    outcome: str,
    predictors: Sequence[str],
    family: str = "linear",
    *,
    time: str | None = None,
    exposure: str | None = None,
    weights: str | None = None,
    cluster: str | None = None,
    reference: Mapping[str, str] | None = None,
    patient: str | None = None,
) -> None:
    """The coefficients of a linear, logistic, poisson or cox model."""
    if family not in ("linear", "logistic", "poisson", "cox"):
        raise ValueError("the family is linear, logistic, poisson or cox")
    others = {"time": time, "exposure": exposure, "weight": weights, "cluster": cluster}
    roles = [("outcome", outcome)] + [(role, own) for role, own in others.items() if own]
    roles += [(_role(data, own), own) for own in _list(predictors)]
    _hand_over(name, [family], data, roles, patient, reference)


def flow_chart(name: str, steps: Mapping[str, Data], patient: str | None = None) -> None:
    """The patients who remain after each step of a selection."""
    rows = [
        {"patient": own, "step": number}
        for number, data in enumerate(steps.values(), 1)
        for own in dict.fromkeys(_values(data, _patient(data, patient)))
    ]
    _hand_over(name, ["flow", *steps], rows, [("step", "step")], "patient")


def _list(names: Sequence[str] | None) -> list[str]:
    return [names] if isinstance(names, str) else list(names or [])


def _values(data: Data, variable: str) -> list[Any]:
    """The values of a variable, with `None` for each kind of missing one."""
    if hasattr(data, "columns"):
        column = data[variable]
        return [None if gap else value for value, gap in zip(column.tolist(), column.isna())]
    return [None if str(row[variable]) == "nan" else row[variable] for row in data]


def _role(data: Data, variable: str) -> str:
    if hasattr(data, "columns"):
        return "number" if data[variable].dtype.kind in "iuf" else "category"
    values = [value for value in _values(data, variable) if value is not None]
    is_number = all(isinstance(value, Real) and not isinstance(value, bool) for value in values)
    return "number" if is_number else "category"


def _patient(data: Data, patient: str | None) -> str:
    known = [column["column"] for column in _COLUMNS if column["is_patient"] == "true"]
    present = data.columns if hasattr(data, "columns") else next(iter(data), known)
    found = patient or next((name for name in known if name in present), None)
    if found is None:
        raise ValueError("the data have no column of patients; name it with `patient`")
    return found


def _first_level(data: Data, variable: str) -> Any:
    is_categorical = hasattr(data, "columns") and data[variable].dtype.name == "category"
    return next(iter(data[variable].cat.categories), None) if is_categorical else None


def _cell(value: Any, role: str, name: str) -> str:
    if value is None:
        return ""
    if isinstance(value, date):
        raise TypeError(f"{name} is a date; derive a number or a category from it")
    if role not in _LABELS:
        if isinstance(value, str):
            raise TypeError(f"{name} must be a number")
        return repr(float(value))
    return f"{value:.15g}" if isinstance(value, float) else str(value)


def _hand_over(
    name: str,
    kind: list[str],
    data: Data,
    roles: list[tuple[str, str]],
    patient: str | None,
    reference: Mapping[str, str] | None = None,
) -> None:
    """Writes the rows from which the host makes output/NAME.csv."""
    roles = [("patient", _patient(data, patient)), *roles]
    columns = [[_cell(value, role, own) for value in _values(data, own)] for role, own in roles]
    levels = {own: _first_level(data, own) for _, own in roles} | dict(reference or {})
    references = [_cell(levels[own], "category", own) for _, own in roles]
    if not columns[0]:
        print(name, "has no rows")
    Path("output").mkdir(exist_ok=True)
    with open(f"output/{name}.rows", "w", encoding="utf-8", newline="") as file:
        writer = csv.writer(file, lineterminator="\n")
        writer.writerows([["medveil-rows/1", *kind], *zip(*roles), references, *zip(*columns)])
