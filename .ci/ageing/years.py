"""Ages a consortium week by week, and measures it after the first year and at the end."""

from __future__ import annotations

import shutil
import statistics
import sys
import time
from dataclasses import dataclass

from clock import Clock
from consortium import OWNER, RECIPIENT, VALIDATORS, Consortium
from measuring import LOOKUP_BYTES, megabytes, print_table, seconds, size, timed
from study import SCHEDULE_DAYS, Study

ABSENTEE = "east"
ABSENT_WEEKS = range(3, 8)
RENEWAL_WEEKS = 24
# An idle chain makes a block a minute.
EMPTY_BLOCKS_A_WEEK = 7 * 24 * 60
# With its certificate, as `idle` measures it. A backup leaves out most certificates.
EMPTY_BLOCK_BYTES = 604


@dataclass
class Checkpoint:
    """The consortium at one age. Sizes are in bytes, and times in seconds."""

    week: int
    rows: dict[str, str]
    disk: int
    restore: float
    join: float


def run(consortium: Consortium, clock: Clock, weeks: int) -> list[Checkpoint]:
    # A week is a series of transactions, each of which would wait for the default interval.
    consortium.found("min-interval-ms = 50")
    study = Study(consortium)
    checkpoints, withdrawals = [], []
    start = time.monotonic()
    for week in range(1, weeks + 1):
        if week == ABSENT_WEEKS[0]:
            consortium.stop(ABSENTEE)
        pass_week(study, clock)
        if week % RENEWAL_WEEKS == 0:
            study.renew()
        withdrawals.append(timed(study.withdraw))
        if week in ABSENT_WEEKS and week in (ABSENT_WEEKS[-1], weeks):
            consortium.start(ABSENTEE)
            consortium.wait_for("the absent member's shard", lambda: consortium.copies() == {1})
        print(f"week {week}: {time.monotonic() - start:.1f} s", file=sys.stderr)
        if week in (52, weeks):
            checkpoints.append(measure(study, week, statistics.median(withdrawals[-13:])))
            print_table("measured", {f"week {point.week}": point.rows for point in checkpoints})

    # The restored owner must go on, and an unrenewed project must end.
    study.withdraw()
    clock.advance(181)
    consortium.transact()
    consortium.wait_for("the destruction after the term", lambda: consortium.copies() == {0})
    return checkpoints


def pass_week(study: Study, clock: Clock) -> None:
    """Advances the clock. If the schedule falls due, there are new patients to deliver."""
    is_due = (clock.days + 7) // SCHEDULE_DAYS > clock.days // SCHEDULE_DAYS
    if is_due:
        study.admit_newcomers()
    clock.advance(7)
    # This stands for the empty blocks that would have moved the ledger's time.
    study.consortium.transact()
    if is_due:
        study.receive()


def measure(study: Study, week: int, withdrawal: float) -> Checkpoint:
    consortium = study.consortium
    home, blocks = consortium.folder / OWNER, consortium.height(OWNER)
    others = [member for member in VALIDATORS if member != OWNER]
    disks = {member: size(consortium.folder / member) for member in VALIDATORS}
    peaks = {member: 1024 * consortium.counter(member, "status", "VmHWM") for member in VALIDATORS}
    rows = {
        "deliveries": str(study.deliveries),
        "patients in the last": f"{len(study.consenting()):,}",
        "blocks": f"{blocks:,}",
        "copies in custody": str(max(consortium.copies())),
        "the owner's disk": megabytes(disks[OWNER]),
        "of that, its private records": megabytes(size(home / "node-records")),
        "of those, indexes for tracing": megabytes(size(home / "node-records/custodian/traces")),
        "another member's disk, at most": megabytes(max(disks[member] for member in others)),
        "the owner's peak memory": megabytes(peaks[OWNER]),
        "another member's, at most": megabytes(max(peaks[member] for member in others)),
        "from a withdrawal to its attestation": seconds(withdrawal),
    }

    consortium.stop(OWNER)
    restart = timed(lambda: consortium.start(OWNER))
    join, restore = time_join(consortium), time_restore(consortium)
    rows |= {"restart": seconds(restart), "restore": seconds(restore), "join": seconds(join)}
    return Checkpoint(week, rows, max(disks.values()), restore, join)


def time_join(consortium: Consortium) -> float:
    """Starts the recipient's node from a snapshot. Afterwards it is as if it had never run."""
    home, unused = consortium.folder / RECIPIENT, consortium.folder / "unused"
    shutil.copytree(home, unused, symlinks=True)
    start = time.monotonic()
    consortium.run("node snapshot --dir south --out snapshot")
    consortium.run(f"node restore --from snapshot --dir {RECIPIENT}")
    consortium.start(RECIPIENT)
    elapsed = time.monotonic() - start

    consortium.transact(at=RECIPIENT)
    consortium.stop(RECIPIENT)
    shutil.rmtree(home)
    unused.rename(home)
    (consortium.folder / "snapshot").unlink()
    return elapsed


def time_restore(consortium: Consortium) -> float:
    """Replaces the owner's whole folder by its backup."""
    consortium.run(f"node recovery-key --dir {OWNER} --out recovery.key")
    consortium.run(f"node backup --dir {OWNER} --out backup")
    consortium.stop(OWNER)
    shutil.rmtree(consortium.folder / OWNER)
    start = time.monotonic()
    consortium.run(f"node restore --from backup --recovery-key recovery.key --dir {OWNER}")
    consortium.start(OWNER)
    elapsed = time.monotonic() - start

    shutil.rmtree(consortium.folder / "backup")
    (consortium.folder / "recovery.key").unlink()
    return elapsed


def print_scaled(checkpoints: list[Checkpoint], commands: Consortium, blocks: int) -> None:
    """Measures a chain of empty blocks, and adds as many as the clock's jumps have skipped."""
    found = commands.run(
        f"bench ledger --scenario backup --crypto-suite national --blocks {blocks} --rate 10",
        timeout=600 + blocks / 100,
    )
    saving = found["backup"]["seconds"]
    restoring = found["restore"]["seconds"] + found["first_start"]["seconds"]
    measured = {
        "size of the backup": megabytes(found["backup_bytes"]),
        "backup": seconds(saving),
        "restore and first start": seconds(restoring),
        "the node's peak memory": megabytes(found["node_peak_bytes"]),
    }
    print_table("measured", {f"{blocks:,} empty blocks": measured})

    columns = {}
    for point in checkpoints:
        empty = point.week * EMPTY_BLOCKS_A_WEEK
        factor = empty / blocks
        columns[f"week {point.week}"] = {
            "empty blocks added": f"{empty:,}",
            "a member's disk": megabytes(point.disk + empty * (EMPTY_BLOCK_BYTES + LOOKUP_BYTES)),
            "restore": seconds(point.restore + factor * restoring),
            "join": seconds(point.join + factor * (saving + restoring)),
        }
    print_table("scaled", columns)
