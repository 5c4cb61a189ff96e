"""Measures a consortium that has a project and nothing to do, and how fast it wakes."""

from __future__ import annotations

import time
from dataclasses import dataclass

from consortium import VALIDATORS, Consortium
from measuring import LOOKUP_BYTES, check, megabytes, print_table, seconds, size, timed
from study import Study

# A chain stays awake for a while after a node's start, and briefly after a transaction.
START_SECONDS = 25
PAUSE_SECONDS = 10
HOUR_SECONDS = 3600
YEAR_SECONDS = 8766 * HOUR_SECONDS


@dataclass
class Counters:
    """What a node has used so far."""

    blocks: int
    folder_bytes: int
    chain_bytes: int
    written_bytes: int


def run(consortium: Consortium, duration: int) -> None:
    consortium.found()
    Study(consortium)
    rest(consortium, START_SECONDS)
    before = {member: read_counters(consortium, member) for member in VALIDATORS}
    elapsed = timed(lambda: rest(consortium, duration))
    columns = {
        member: describe(before[member], read_counters(consortium, member), elapsed)
        for member in VALIDATORS
    }
    print_table(f"in {seconds(elapsed)}", columns)

    latencies = {"none": seconds(timed(consortium.transact))}
    rest(consortium, PAUSE_SECONDS)
    for member in VALIDATORS:
        consortium.kill(member)
        latencies[member] = seconds(timed(lambda: consortium.transact(at=min(consortium.nodes))))
        if member != VALIDATORS[-1]:
            consortium.start(member)
            rest(consortium, START_SECONDS)
    print_table("validator just killed", {"first transaction after a pause": latencies})


def rest(consortium: Consortium, duration: int) -> None:
    """Sends nothing, and checks each second that all nodes are ready."""
    end = time.monotonic() + duration
    while time.monotonic() < end:
        time.sleep(1)
        for member in VALIDATORS:
            check(consortium.is_ready(member), f"the idle node of {member} is not ready")


def read_counters(consortium: Consortium, member: str) -> Counters:
    home = consortium.folder / member
    engine = home / "data/engine"
    return Counters(
        blocks=consortium.height(member),
        folder_bytes=size(home),
        chain_bytes=size(engine / "medveil-blocks-value", engine / "medveil-certificates-value"),
        written_bytes=consortium.counter(member, "io", "write_bytes"),
    )


def describe(before: Counters, after: Counters, elapsed: float) -> dict[str, str]:
    blocks = after.blocks - before.blocks
    kept = after.chain_bytes - before.chain_bytes
    check(kept >= 0, "the node has archived its recent blocks meanwhile; use fewer `--seconds`")
    written = after.written_bytes - before.written_bytes
    return {
        "blocks": str(blocks),
        "growth of the folder, with journals": megabytes(after.folder_bytes - before.folder_bytes),
        "kept for good: blocks and certificates": f"{kept:,} bytes",
        "scaled to a year": megabytes((kept + blocks * LOOKUP_BYTES) * YEAR_SECONDS / elapsed),
        "written": megabytes(written),
        "scaled to an hour": megabytes(written * HOUR_SECONDS / elapsed),
    }
