"""Fails if an internal crate exports a name that no release has exported.

A release freezes every public item, so a new one in an internal crate must be `#[doc(hidden)]` or
private. `src/surface.txt` lists the released names. Write it again for each release:

    python surface.py 65757388 ae24e147 52e9655f 1e283d49 > src/surface.txt

Without arguments, this checks the checkout. It does not see trait implementations, or what a macro
defines. It leaves out the variants of enums, which a caller of an exhaustive enum cannot ignore
whether they are hidden or not: `src/lib.rs` checks those.
"""

from __future__ import annotations

import sys
from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path

from rust_tree import Item, Tree, is_promised, is_public, members, split, text
from tree_sitter import Node

RELEASED = Path(__file__).parent / "src/surface.txt"


def exported_names(tree: Tree) -> set[str]:
    """The paths of all public items, and of their fields, methods and constants."""
    names = {path for paths in tree.paths.values() for path in paths}
    for owner, member in exported_members(tree):
        names.update(f"{path}::{member}" for path in tree.paths.get(owner, ()))
    return names


def exported_members(tree: Tree) -> Iterator[tuple[Item, str]]:
    for item in tree.paths:
        if item.node and item.kind in ("struct", "trait"):
            for name in member_names(item.node, are_public=item.kind == "trait"):
                yield item, name

    for module in tree.modules:
        for block in module.blocks:
            path = split(text(block.child_by_field_name("type")).partition("<")[0])
            for owner in tree.resolve(module, path):
                for name in member_names(block, are_public=False):
                    yield owner, name


def member_names(node: Node, *, are_public: bool) -> Iterator[str]:
    for member, attributes in members(node.child_by_field_name("body")):
        name = text(member.child_by_field_name("name"))
        if name and (are_public or is_public(member)) and is_promised(attributes):
            yield name


def print_released(commits: list[str]) -> None:
    """Prints a line for each module or type: its path, and the names in it."""
    children = defaultdict(set)
    for commit in commits:
        for path in exported_names(Tree(commit)):
            parent, _, name = path.rpartition("::")
            children[parent].add(name)
    del children[""]
    for parent, names in sorted(children.items()):
        print(parent, *sorted(names))


def read_released() -> set[str]:
    lines = (line.split() for line in RELEASED.read_text("utf-8").splitlines())
    return {f"{parent}::{name}" for parent, *names in lines for name in names}


def new_internal_names() -> list[str]:
    """The unreleased names of internal crates, without those inside another unreleased name."""
    tree = Tree(None)
    new = exported_names(tree) - read_released() - set(tree.crates)
    outermost = (path for path in new if path.rpartition("::")[0] not in new)
    return sorted(path for path in outermost if split(path)[0] in tree.internal)


def main() -> None:
    if commits := sys.argv[1:]:
        print_released(commits)
    elif names := new_internal_names():
        sys.exit("\n".join(["make these private or #[doc(hidden)]:", *names]))


if __name__ == "__main__":
    main()
