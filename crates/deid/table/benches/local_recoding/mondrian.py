"""Partitions Adult with anonypy's Mondrian. Arguments: input file, k, output file.

Each cell lists the values of its class, separated by `|`. Ages fill the range of the class.
"""

import csv
import sys

import pandas as pd
from anonypy.mondrian import Mondrian


def main(source: str, k: str, target: str) -> None:
    table = pd.read_csv(source, sep=";", dtype="category").astype({"age": int})
    cells = table.to_numpy()
    with open(target, "w", newline="", encoding="utf-8") as file:
        writer = csv.writer(file, delimiter=";")
        writer.writerow(table.columns)
        for rows in Mondrian(table, list(table.columns)).partition(int(k)):
            covered = [
                range(min(values), max(values) + 1) if name == "age" else sorted(set(values))
                for name, values in zip(table.columns, cells[rows].T)
            ]
            writer.writerows([["|".join(map(str, values)) for values in covered]] * len(rows))


if __name__ == "__main__":
    main(*sys.argv[1:])
