"""Compares local recoding by Medveil, ARX and Mondrian on UCI Adult, from file to file.

A cell that stands for m of its column's n values loses (m - 1) / (n - 1), and a dropped row loses
everything. Mondrian releases arbitrary sets of values, so the loss is also given with each cell
widened to the smallest node of the hierarchy that contains it.
"""

import argparse
import csv
import resource
import shutil
import subprocess
import sys
import tempfile
from collections import Counter, defaultdict
from pathlib import Path

HERE = Path(__file__).parent


def read(path: Path) -> list[list[str]]:
    with path.open(newline="", encoding="utf-8-sig") as file:
        return [row for row in csv.reader(file, delimiter=";") if row]


def cpu_seconds(*command: object) -> float:
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    subprocess.run([str(word) for word in command], check=True, stdout=subprocess.DEVNULL)
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime


def report(tool: str, seconds: float, adult: Path, release: Path) -> None:
    names, *raw = read(adult / "adult.csv")
    header, *rows = read(release)
    loss = widened = float((len(raw) - len(rows)) * len(names))
    for column, name in enumerate(names):
        domain = {row[column] for row in raw}
        nodes: dict[str, set[str]] = defaultdict(set, {"": domain})
        for path in read(adult / f"adult_hierarchy_{name}.csv"):
            for label in path:
                nodes[label] |= {path[0]} & domain
        for label, count in Counter(row[header.index(name)] for row in rows).items():
            values = set(label.split("|")) & domain or nodes[label]
            if not values:
                sys.exit(f"{tool}: a label of `{name}` is not in its hierarchy")
            smallest = min(len(node) for node in nodes.values() if values <= node)
            loss += count * (len(values) - 1) / (len(domain) - 1)
            widened += count * (smallest - 1) / (len(domain) - 1)
    classes = Counter(tuple(row) for row in rows if set(row) - {"*", ""})
    cells = len(raw) * len(names)
    print(
        f"{tool}: loss {loss / cells:.4f}, in the hierarchies {widened / cells:.4f}, "
        f"smallest class {min(classes.values())}, CPU {seconds:.2f} s",
        flush=True,
    )


def plan(names: list[str], k: int) -> str:
    return (
        '[plan]\nname = "adult"\nversion = 1\nrelease-model = "controlled"\nunmatched = "keep"\n'
        f'[privacy]\nquasi-identifiers = {names}\nmodels = ["k={k}"]\nrecoding = "local"\n'
        "suppression = 0.02\n[privacy.hierarchies]\n"
    ) + "".join(f'{name} = {{ file = "adult_hierarchy_{name}.csv" }}\n' for name in names)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("medveil", help="the program")
    parser.add_argument("--adult", type=Path, required=True, help="ARX's folder `data`")
    parser.add_argument("--arx", required=True, help="the class path of ARX and its libraries")
    parser.add_argument("-k", type=int, default=5)
    parser.add_argument("--iterations", type=int, default=100, help="of ARX")
    tools = ["medveil", "arx", "mondrian"]
    parser.add_argument("--tools", nargs="+", choices=tools, default=tools)
    args = parser.parse_args()
    with tempfile.TemporaryDirectory() as temporary:
        folder = Path(temporary)
        for file in args.adult.glob("adult*.csv"):
            shutil.copyfile(file, folder / file.name)
        table, out = folder / "adult.csv", folder / "out"
        if "medveil" in args.tools:
            rules = folder / "plan.toml"
            rules.write_text(plan(read(table)[0], args.k), encoding="utf-8")
            seconds = cpu_seconds(args.medveil, "deid", table, "--plan", rules, "--out", out)
            report("Medveil", seconds, folder, out / table.name)
        out = folder / "out.csv"
        if "arx" in args.tools:
            cpu_seconds("javac", "-cp", args.arx, "-d", folder, HERE / "ArxLocal.java")
            java = ["java", "-cp", f"{folder}:{args.arx}", "ArxLocal"]
            report("ARX", cpu_seconds(*java, folder, args.k, args.iterations, out), folder, out)
        if "mondrian" in args.tools:
            seconds = cpu_seconds(sys.executable, HERE / "mondrian.py", table, args.k, out)
            report("Mondrian", seconds, folder, out)


if __name__ == "__main__":
    main()
