"""Reports failed jobs. Spark's own messages may quote data, so they are never passed on."""

from __future__ import annotations

import json
import re
from collections.abc import Callable
from typing import TypeVar

from .._data import error
from .._native import DataError, Refused

T = TypeVar("T")

CHANGED = "input.changed"
FAILED = "run.cluster"

_MARK = "medveil task error: "
_CAUSES = {
    "No module named 'medveil": "a worker lacks the package medveil, or has another version",
    "UnsupportedFileSystem|FileSystem not found": "Spark has no connector for this file system",
    "FILE_NOT_EXIST|PATH_NOT_FOUND": "a file of the table is missing",
    "TYPE_MISMATCH|CANNOT_MERGE_SCHEMAS": "the table's files have different column types",
    "FAILED_READ_FILE|CANNOT_READ_FILE_FOOTER": "a file of the table is damaged or unreadable",
    "No space left on device": "a disk is full",
    "AccessControlException|AccessDenied|Permission denied": "access is denied",
    "Mkdirs failed|ParentNotDirectory": "a folder cannot be created",
    "MemoryError": "a worker ran out of memory",
    "exited unexpectedly|ExecutorLostFailure|FetchFailed|Master removed|Connection reset"
    "|Broken pipe": "a worker died, and Spark gave up retrying",
}


class TaskError(Exception):
    """Carries one of our errors to the driver, inside Spark's stack trace."""

    def __init__(self, code: str, message: str) -> None:
        super().__init__(_MARK + json.dumps([code, message]))


def guarded(place: str, call: Callable[[], T]) -> T:
    """Calls Spark. A failure becomes a `DataError` that is not chained to Spark's exception."""
    try:
        return call()
    except (DataError, Refused):
        raise
    except Exception as failure:
        trace, kind = str(failure), type(failure).__name__
    ours = re.search(re.escape(_MARK) + r"(\[.*\])", trace)
    if ours:
        code, message = json.loads(ours[1])
        raise error(code, f"{place}: {message}")
    causes = (cause for pattern, cause in _CAUSES.items() if re.search(pattern, trace))
    cause = next(causes, f"Spark failed ({kind})")
    raise error(FAILED, f"{place}: {cause}; see Spark's log")
