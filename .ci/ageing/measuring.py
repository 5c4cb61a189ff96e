"""Checks, times, sizes and tables."""

from __future__ import annotations

import os
import time
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

# What a node adds to find a block again: 56 bytes each for the block and its certificate in the
# engine's `past.rs`, and an allowance for the index. They grow in steps too large to measure.
LOOKUP_BYTES = 2 * 56 + 100


class Failure(Exception):
    """A command or a check has failed."""


def check(holds: bool, fault: str) -> None:
    if not holds:
        raise Failure(fault)


def timed(work: Callable[[], object]) -> float:
    start = time.monotonic()
    work()
    return time.monotonic() - start


def size(*folders: Path) -> int:
    """The bytes in all files below these folders, which a node may be changing."""
    total = 0
    for folder in folders:
        for parent, _, names in os.walk(folder):
            for name in names:
                with suppress(FileNotFoundError):
                    total += Path(parent, name).lstat().st_size
    return total


def megabytes(count: float) -> str:
    return f"{count / 1e6:,.{2 if count < 1e7 else 0}f} MB"


def seconds(count: float) -> str:
    return f"{count:,.{1 if count < 10 else 0}f} s"


def print_table(corner: str, columns: dict[str, dict[str, str]]) -> None:
    """Prints Markdown. Each column has a cell under the name of each row."""
    print(f"\n| {' | '.join([corner, *columns])} |")
    print("|---" * (len(columns) + 1) + "|")
    for row in next(iter(columns.values())):
        cells = [column[row] for column in columns.values()]
        print(f"| {' | '.join([row, *cells])} |", flush=True)
