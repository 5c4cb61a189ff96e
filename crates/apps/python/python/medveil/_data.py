"""Data of the caller: tables in memory, and files."""

from __future__ import annotations

import codecs
import json
import os
import warnings
from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Protocol, Union, runtime_checkable

from . import _native


@runtime_checkable
class Stream(Protocol):
    """A table that speaks Arrow's C interface: of pandas, Polars, PyArrow, DuckDB and others."""

    def __arrow_c_stream__(self, requested_schema: object = None) -> object: ...


Path = Union[str, "os.PathLike[str]"]
Data = Union[Stream, Path, Mapping[str, Stream], Sequence[Path]]

MIXED = (
    "its values are of several types, or of one that Arrow does not have; "
    "make them one, such as text"
)


class Table:
    """A table of a release. It speaks Arrow's C interface."""

    def __init__(self, path: str, owner: object) -> None:
        self._path = path
        # The file lives as long as the release that made it.
        self._owner = owner

    def __arrow_c_stream__(self, requested_schema: object = None) -> object:
        return _native.read(self._path)

    def like(self, library: str) -> Any:
        """The table as a data frame of a library, if that is known here."""
        if library in ("pandas", "pyarrow"):
            import pyarrow

            table = pyarrow.table(self)
            return _to_pandas(table) if library == "pandas" else table
        if library == "polars":
            import polars

            return polars.DataFrame(self)
        return self


def library_of(table: object) -> str:
    """The library whose type a data frame has, or is derived from."""
    libraries = [of.__module__.partition(".")[0] for of in type(table).__mro__]
    return next((it for it in libraries if it in ("pandas", "polars", "pyarrow")), libraries[0])


def run(task: str, options: dict[str, Any], data: Data = ()) -> Any:
    """Runs a task of the engine on the data."""
    tables, files = _split(data)
    answer = json.loads(_native.run(task, to_json(options), tables, files, None))
    if isinstance(answer, dict):
        for part in answer.pop("skipped_parts", ()):
            warnings.warn(part, stacklevel=3)
    return answer


def to_json(options: dict[str, Any]) -> str:
    """Options for the engine. Numbers may be those of NumPy."""

    def plain(value: Any) -> Any:
        if getattr(value, "shape", None) == ():
            return value.item()
        raise _native.DataError(f"an argument cannot be of the type {type(value).__name__}")

    return json.dumps(options, default=plain)


def reading(
    date_order: str | None = None,
    encoding: str | None = None,
    skip_rows: int | None = None,
    time_zone: str | None = None,
) -> dict[str, Any]:
    """The caller's reading options. The rest is detected."""
    return {
        "date_order": date_order,
        "encoding": encoding,
        "skip_rows": skip_rows,
        "time_zone": time_zone,
    }


def names(given: Iterable[str]) -> list[str]:
    """Names, such as those of columns. A single one need not be in a list."""
    if isinstance(given, str):
        return [given]
    # The engine would quote the values of a column as names that it cannot find.
    if _is_column(given) or hasattr(given, "__arrow_c_array__"):
        raise _native.DataError("a list of the names of columns is needed, not their values")
    return list(given)


def paths(given: Path | Iterable[Path]) -> list[str]:
    """Paths. A single one need not be in a list."""
    return [os.fspath(it) for it in ([given] if isinstance(given, (str, os.PathLike)) else given)]


def path_or_none(given: Path | None) -> str | None:
    return None if given is None else os.fspath(given)


def text_of(path: Path) -> str:
    """The text of a plan or schema file, as the editors of Windows may have written it."""
    with open(path, "rb") as file:
        content = file.read()
    marked = content.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE))
    for encoding in ["utf-16"] if marked else ["utf-8-sig", "gb18030"]:
        try:
            return content.decode(encoding)
        except UnicodeDecodeError:
            continue
    raise error("input.encoding", f"{path}: no text in UTF-8, UTF-16 or GB 18030")


def error(code: str, message: str) -> _native.DataError:
    """An exception with one of the codes in docs/errors.md."""
    raised = _native.DataError(message)
    raised.code = code
    return raised


def _split(data: Data) -> tuple[list[tuple[str, object, bool]], list[str]]:
    if isinstance(data, (str, os.PathLike)):
        return [], [os.fspath(data)]
    if isinstance(data, Mapping):
        if not data:
            raise _native.DataError("the dictionary has no table")
        return [(name, _stream(name, it), _is_in_memory(it)) for name, it in data.items()], []
    if isinstance(data, Stream):
        return [("table", _stream("table", data), _is_in_memory(data))], []
    if isinstance(data, (list, tuple)) and all(isinstance(x, (str, os.PathLike)) for x in data):
        return [], [os.fspath(path) for path in data]
    raise _native.DataError(_no_table("the data", data))


def _is_in_memory(table: object) -> bool:
    """Whether all records lie in memory, unlike those of a query or a reader."""
    return library_of(table) in ("pandas", "polars", "pyarrow") and hasattr(type(table), "shape")


def _is_column(data: object) -> bool:
    return type(data).__name__ in ("Series", "ChunkedArray")


def _no_table(name: str, data: object) -> str:
    if type(data).__name__ == "LazyFrame":
        return f"{name}: LazyFrame is not a table; call collect() first"
    return (
        f"{name}: {type(data).__name__} is not a table; pass a data frame (pandas 2.2 or newer, "
        "Polars, PyArrow or DuckDB), a dictionary of them, or paths of files"
    )


def _stream(name: str, table: Stream) -> object:
    """The table's stream, or for a query the function that starts it."""
    if not isinstance(name, str):
        raise _native.DataError(f"the name of a table is text, not {type(name).__name__}")
    if not isinstance(table, Stream) or _is_column(table):
        raise _native.DataError(_no_table(name, table))
    if library_of(table).lstrip("_") == "duckdb":
        return table.__arrow_c_stream__
    _refuse_objects(name, table)
    try:
        return _columns(table).__arrow_c_stream__()
    except ImportError as error:
        needed = error.name or "another package"
        fault = f"it needs {needed} to leave {library_of(table)}"
    except Exception:
        # It may quote a value, so it is not passed on.
        fault = _fault_of(table)
    raise _native.DataError(f"{name}: {fault}")


def _columns(table: Any) -> Any:
    """The table without the labels of its rows, unless they have a name.

    After a filter or a sort, pandas would give them as a column that tells each row's place in the
    raw data.
    """
    if library_of(table) == "polars":
        return table.cast({name: _exportable(of) for name, of in table.schema.items()})
    if library_of(table) != "pandas":
        return table
    import pandas
    import pyarrow

    table = table.copy(deep=False)
    for at, of in enumerate(table.dtypes):
        labels = getattr(of, "categories", None)
        if isinstance(labels, pandas.IntervalIndex):
            table.isetitem(at, table.iloc[:, at].cat.rename_categories(str))
        elif isinstance(labels, (pandas.DatetimeIndex, pandas.PeriodIndex)):
            # In a dictionary, they would lose their zone or frequency.
            table.isetitem(at, table.iloc[:, at].astype(labels.dtype))
    columns = pyarrow.Table.from_pandas(table, preserve_index=False)
    for level, name in enumerate(table.index.names):
        if name is not None and str(name) not in columns.column_names:
            labels = pyarrow.array(table.index.get_level_values(level), from_pandas=True)
            columns = columns.append_column(str(name), labels)
    return columns


def _exportable(of: Any, nested: bool = False) -> Any:
    """A Polars type for the same values that the engine's Arrow library accepts."""
    import polars

    if isinstance(of, (polars.List, polars.Array)):
        return polars.List(_exportable(of.inner, True))
    if isinstance(of, polars.Struct):
        return polars.Struct({field.name: _exportable(field.dtype, True) for field in of.fields})
    if of == polars.Null or (nested and isinstance(of, (polars.Categorical, polars.Enum))):
        return polars.String
    return polars.Decimal(38, 0) if str(of) in ("Int128", "UInt128") else of


def _refuse_objects(name: str, table: Any) -> None:
    """Polars would export objects as their addresses in memory."""
    if library_of(table) == "polars":
        for at, (column, of) in enumerate(table.schema.items()):
            if str(of) == "Object":
                raise _native.DataError(f"{name}: column {at + 1} `{column}`: {MIXED}")


def _fault_of(table: Any) -> str:
    """The reason why a data frame cannot be converted to Arrow."""
    columns = list(table.columns) if library_of(table) == "pandas" else []
    for at, column in enumerate(columns):
        place = f"column {at + 1} `{column}`"
        if column in columns[:at]:
            return f"{place}: another column has the same name"
        try:
            _columns(table.iloc[:, [at]].reset_index(drop=True))
        except Exception:
            return f'{place}: {MIXED} (in pandas: `.astype("string")`)'
    return "its library cannot give it as a table of Arrow"


def _to_pandas(table: Any) -> Any:
    """Whole numbers stay exact if some are missing. By itself, PyArrow makes them floats."""
    import pandas
    import pyarrow

    frame = table.to_pandas()
    for name, column in zip(table.column_names, table.columns):
        if pyarrow.types.is_integer(column.type) and column.null_count:
            exact = str(column.type).replace("u", "U").replace("int", "Int")
            frame[name] = column.to_pandas(
                types_mapper={column.type: pandas.api.types.pandas_dtype(exact)}.get
            )
    return frame
