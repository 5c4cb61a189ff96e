"""A simulated calendar for the benchmark's own processes. The machine's clock is never set."""

from __future__ import annotations

from pathlib import Path

from measuring import check


class Clock:
    """Runs like the real clock, a number of days ahead. libfaketime reads them from a file."""

    def __init__(self, file: Path) -> None:
        self.file = file
        self.days = 0
        self.advance(0)

    def advance(self, days: int) -> None:
        self.days += days
        partial = self.file.with_suffix(".partial")
        partial.write_text(f"+{self.days}d\n")
        partial.replace(self.file)

    def environment(self) -> dict[str, str]:
        """The variables under which a process follows this clock."""
        patterns = ("lib/*/faketime/libfaketimeMT.so.1", "lib*/faketime/libfaketimeMT.so.1")
        libraries = [path for pattern in patterns for path in Path("/usr").glob(pattern)]
        check(bool(libraries), "libfaketime is missing: apt-get install libfaketime")
        return {
            "LD_PRELOAD": str(libraries[0]),
            "FAKETIME_TIMESTAMP_FILE": str(self.file),
            # All processes must see a jump at once, or they would refuse each other's messages.
            "FAKETIME_NO_CACHE": "1",
            "FAKETIME_DONT_FAKE_MONOTONIC": "1",
            "NO_FAKE_STAT": "1",
        }
