#!/usr/bin/env python3
"""Checks the uncommitted change, and nothing that it cannot affect.

It formats and lints the changed files and their dependants, and runs the tests of the changed
crates and of their dependants in the same layer. `.ci/run` also tests the layers above.

A change within de-identification builds no node. It is linted on the steward's crates, and also
tested with the steward's commands, the pinned releases, and one custodian's release and its audit.

With `--dry-run`, it prints the commands instead.
"""

from __future__ import annotations

import json
import shlex
import subprocess
import sys
from dataclasses import dataclass
from fnmatch import fnmatch
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]

# Files outside `crates` that a crate compiles in, or that every crate depends on.
OWNERS = {"plans/*": "medveil-deid-core", "docs/spec/*": "medveil-ledger"}
SHARED = ("Cargo.toml", "Cargo.lock", ".cargo/*", "clippy.toml", "rustfmt.toml")

STEWARD = "medveil-steward"
# `run` holds the pinned releases, and the steward those that earlier versions stored.
RELEASE_CRATES = {"medveil-run", STEWARD}
CUSTODIAN_TEST = "audits::an_honest_release_passes_and_the_sample_s_strength_is_told"

# The sections of the gate that check files other than Rust.
SECTIONS = {
    "scripts": ("*.sh", "*.js", "*.mjs", ".ci/*", ".github/*"),
    "links": ("*.md",),
    "manual": ("*.md", "packaging/manual.py"),
    "browser": ("*.js", "*.mjs"),
    "python": ("*.py", "*.pyi", "crates/apps/python/*"),
    "deny": ("deny.toml", "Cargo.lock"),
}


@dataclass(frozen=True)
class Crate:
    name: str
    folder: str
    dependencies: frozenset[str]
    has_tests: bool

    @property
    def layer(self) -> str:
        return self.folder.split("/")[1]

    @property
    def is_deidentification(self) -> bool:
        return self.layer == "deid" or self.name in (STEWARD, "medveil-desk", "medveil-identifiers")


def output(*command: str) -> str:
    return subprocess.run(command, cwd=ROOT, check=True, capture_output=True, text=True).stdout


def changed_files() -> list[str]:
    tracked = output("git", "diff", "--name-only", "--no-renames", "-z", "HEAD")
    untracked = output("git", "ls-files", "--others", "--exclude-standard", "-z")
    return (tracked + untracked).split("\0")[:-1]


def workspace() -> list[Crate]:
    metadata = json.loads(output("cargo", "metadata", "--format-version=1", "--no-deps"))
    return [
        Crate(
            package["name"],
            Path(package["manifest_path"]).parent.relative_to(ROOT).as_posix(),
            frozenset(dependency["name"] for dependency in package["dependencies"]),
            any(target["test"] for target in package["targets"]),
        )
        for package in metadata["packages"]
    ]


def matches(files: list[str], patterns: tuple[str, ...]) -> bool:
    return any(fnmatch(file, pattern) for file in files for pattern in patterns)


def changed_crates(files: list[str], crates: list[Crate]) -> set[Crate]:
    if matches(files, SHARED):
        return set(crates)
    owners = {name for pattern, name in OWNERS.items() if matches(files, (pattern,))}
    sources = [file for file in files if not file.endswith((".md", ".py", ".pyi", ".sh", ".mjs"))]
    return {
        crate
        for crate in crates
        if crate.name in owners or matches(sources, (f"{crate.folder}/*",))
    }


def with_dependants(changed: set[Crate], crates: list[Crate]) -> set[Crate]:
    names = {crate.name for crate in changed}
    more = {crate for crate in crates if crate.dependencies & names} - changed
    return with_dependants(changed | more, crates) if more else changed


def commands(files: list[str], crates: list[Crate]) -> list[list[str]]:
    steps = []
    sections = [name for name, patterns in SECTIONS.items() if matches(files, patterns)]
    if changed := changed_crates(files, crates):
        affected = with_dependants(changed, crates)
        steps.append(["cargo", "fmt", "--all", "--check"])
        if all(crate.is_deidentification for crate in changed):
            steps += deidentification_checks(affected, crates)
            # Its command reference needs the whole program.
            sections = [name for name in sections if name != "manual"]
        else:
            layers = {crate.layer for crate in changed}
            # Cargo itself skips the crates that the change does not reach.
            steps.append(lint(["--workspace"]))
            nearest = {crate for crate in affected if crate.layer in layers}
            if tested := {crate.name for crate in nearest if crate.has_tests}:
                steps.append(test(tested, targets(tested, crates)))
    if sections:
        steps.append([".ci/run", "--here", *sections])
    return steps


def deidentification_checks(affected: set[Crate], crates: list[Crate]) -> list[list[str]]:
    names = {crate.name for crate in affected if crate.is_deidentification} | RELEASE_CRATES
    return [
        lint(packages(names)),
        test(names, targets(names, crates)),
        test({"medveil-custodian"}, ["--test=custodian", "--", "--exact", custodian_test()]),
    ]


def custodian_test() -> str:
    """Checks that the test exists, because a filter that matches nothing passes."""
    module, name = CUSTODIAN_TEST.split("::")
    source = ROOT / f"crates/services/custodian/tests/custodian/{module}.rs"
    if f"fn {name}()" not in source.read_text("utf-8"):
        sys.exit(f"{CUSTODIAN_TEST} does not exist: update {__file__}")
    return CUSTODIAN_TEST


def lint(selection: list[str]) -> list[str]:
    return ["cargo", "clippy", *selection, "--all-targets", "--quiet", "--", "-Dwarnings"]


def test(names: set[str], arguments: list[str]) -> list[str]:
    # With the program selected too, dependencies keep their features and are not rebuilt.
    return ["cargo", "test", "--quiet", *packages(names | {"medveil"}), *arguments]


def packages(names: set[str]) -> list[str]:
    return [f"--package={name}" for name in sorted(names)]


def targets(tested: set[str], crates: list[Crate]) -> list[str]:
    """Selects the tests of these crates, without those of the program unless it is among them."""
    if "medveil" in tested:
        return ["--tests"]
    folders = [ROOT / crate.folder / "tests" for crate in crates if crate.name in tested]
    names = {main.parent.name for folder in folders for main in folder.glob("*/main.rs")}
    names |= {file.stem for folder in folders for file in folder.glob("*.rs")}
    return ["--lib", *(f"--test={name}" for name in sorted(names))]


def main() -> int:
    steps = commands(changed_files(), workspace())
    if not steps:
        print("no uncommitted change needs a check")
    for step in steps:
        print("+", shlex.join(step), flush=True)
        if "--dry-run" not in sys.argv and (status := subprocess.run(step, cwd=ROOT).returncode):
            return status
    return 0


if __name__ == "__main__":
    sys.exit(main())
