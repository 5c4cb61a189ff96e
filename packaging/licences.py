#!/usr/bin/env python3
"""Prints the licences of everything that is inside the program: licences.py FEATURES

Each text stands once, below the packages that have it.
"""

from __future__ import annotations

import json
import re
import subprocess
import sys
from collections import defaultdict
from pathlib import Path
from typing import Any

NAMES = re.compile(r"(licen[cs]e|copying|notice|unlicense)", re.IGNORECASE)


def metadata(features: str) -> dict[str, Any]:
    host = subprocess.check_output(["rustc", "--print", "host-tuple"], text=True).strip()
    command = ["cargo", "metadata", "--format-version=1", "--locked", f"--filter-platform={host}"]
    command += ["--manifest-path", "crates/apps/cli/Cargo.toml", "--no-default-features"]
    found: dict[str, Any] = json.loads(
        subprocess.check_output([*command, f"--features={features}"], text=True)
    )
    return found


def inside(found: dict[str, Any]) -> set[str]:
    """The packages that are compiled into the program, by id."""
    nodes = {node["id"]: node for node in found["resolve"]["nodes"]}
    wanted, seen = [found["resolve"]["root"]], set()
    while wanted:
        package = wanted.pop()
        if package in seen:
            continue
        seen.add(package)
        for dependency in nodes[package]["deps"]:
            if any(kind["kind"] is None for kind in dependency["dep_kinds"]):
                wanted.append(dependency["pkg"])
    return seen


def texts(package: dict[str, Any]) -> list[str]:
    folder = Path(package["manifest_path"]).parent
    files = sorted(file for file in folder.iterdir() if file.is_file() and NAMES.search(file.name))
    found = [file.read_text("utf-8", "replace").strip() for file in files]
    # pdf_encoding embeds Adobe's glyph list, whose licence is in its header.
    for glyphs in folder.glob("*/glyphlist.txt"):
        lines = glyphs.read_text("utf-8").splitlines()
        found.append("\n".join(line[2:] for line in lines if line.startswith("#")))
    return found


def main() -> None:
    found = metadata(sys.argv[1])
    ids = inside(found)
    packages = [it for it in found["packages"] if it["id"] in ids and it["source"]]
    of_text: dict[str, list[str]] = defaultdict(list)
    print("Medveil contains these packages, under the licences that they name.\n")
    for package in sorted(packages, key=lambda it: (it["name"], it["version"])):
        name = f"{package['name']} {package['version']}"
        print(f"{name}: {package['license']}, {package['repository'] or 'crates.io'}")
        for text in texts(package):
            of_text[text].append(name)
    for text, names in of_text.items():
        print(f"\n{'=' * 80}\n{', '.join(names)}\n{'-' * 80}\n{text}")


if __name__ == "__main__":
    main()
