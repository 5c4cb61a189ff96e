"""Measures what time costs a consortium, and prints the tables of docs/benchmarks/nodes.md.

It needs Linux and free ports from 7510 to 7551, and `years` needs libfaketime. After a failure, the
members' folders and logs are kept.
"""

from __future__ import annotations

import argparse
import shutil
import signal
import sys
import tempfile
from contextlib import closing
from pathlib import Path

import idle
import years
from clock import Clock
from consortium import Consortium
from measuring import Failure


def main() -> None:
    arguments = parse_arguments()
    # Unwinding stops the nodes.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    folder = Path(tempfile.mkdtemp(prefix="ageing-"))
    program = arguments.program.resolve()
    try:
        if arguments.part == "idle":
            with closing(Consortium(program, folder, {})) as consortium:
                idle.run(consortium, arguments.seconds)
        else:
            clock = Clock(folder / "clock")
            with closing(Consortium(program, folder, clock.environment())) as consortium:
                checkpoints = years.run(consortium, clock, arguments.weeks)
            if arguments.blocks > 0:
                years.print_scaled(checkpoints, Consortium(program, folder, {}), arguments.blocks)
    except Failure as failure:
        sys.exit(f"error: {failure}\nThe logs are in {folder}.")
    shutil.rmtree(folder)


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=Path, help="a release build of medveil")
    parts = parser.add_subparsers(dest="part", required=True)

    aged = parts.add_parser("years", help="monthly deliveries and weekly withdrawals")
    aged.add_argument("--weeks", type=positive, default=261, help="the simulated weeks (261)")
    aged.add_argument(
        "--blocks",
        type=int,
        default=525_960,
        help="the empty blocks to measure and scale, or 0 for none (a year's)",
    )

    quiet = parts.add_parser("idle", help="a chain without transactions, and the first after that")
    quiet.add_argument("--seconds", type=positive, default=300, help="the idle time (300)")
    return parser.parse_args()


def positive(text: str) -> int:
    if int(text) < 1:
        raise argparse.ArgumentTypeError("must be at least 1")
    return int(text)


if __name__ == "__main__":
    main()
