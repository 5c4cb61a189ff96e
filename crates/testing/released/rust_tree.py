"""Reads the crates of a commit, and resolves names in them as the compiler would."""

from __future__ import annotations

import re
import subprocess
from collections import defaultdict, deque
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path, PurePosixPath

import tree_sitter_rust
from tree_sitter import Language, Node, Parser

ROOT = Path(__file__).resolve().parents[3]
PARSER = Parser(Language(tree_sitter_rust.language()))
# Crates that no program can depend on.
PRIVATE = re.compile(r"python|conformance|simulation|macros|released")
TYPES = ("mod", "struct", "enum", "trait", "type", "macro-made")
KINDS = {f"{kind}_item": kind for kind in (*TYPES, "function", "const", "static")}


def text(node: Node | None) -> str:
    return node.text.decode() if node and node.text else ""


def is_public(node: Node) -> bool:
    return any(part.type == "visibility_modifier" and text(part) == "pub" for part in node.children)


def members(body: Node | None) -> Iterator[tuple[Node, str]]:
    """The items, fields or variants of a body, each with its attributes."""
    attributes = ""
    for node in body.named_children if body else ():
        if node.type == "attribute_item":
            attributes += text(node)
        elif not node.type.endswith("comment"):
            yield node, attributes
            attributes = ""


def is_promised(attributes: str) -> bool:
    """Whether an item is documented, and part of the default build on Unix."""
    return not re.search(r"doc\(hidden\)|#\[cfg\((?!unix|feature = \"(node|desk)\")", attributes)


@dataclass(eq=False)
class Item:
    """A definition. A module also has its names, imports and `impl` blocks."""

    kind: str
    name: str
    parent: Item | None
    node: Node | None = None
    attributes: str = ""
    is_exported: bool = True
    items: dict[str, list[Item]] = field(default_factory=lambda: defaultdict(list))
    # The name, or `*`; the path; and whether it is exported.
    imports: list[tuple[str, list[str], bool]] = field(default_factory=list)
    blocks: list[Node] = field(default_factory=list)
    has_macros: bool = False
    # The variants of an enum that a macro defines.
    variants: list[str] = field(default_factory=list)


class Tree:
    """The library crates of a commit, or of the checkout."""

    def __init__(self, commit: str | None) -> None:
        self._commit = commit
        self._files = self._list_files()
        self.crates: dict[str, Item] = {}
        # The crates whose front page says that they are not for other programs.
        self.internal: set[str] = set()
        self.modules: list[Item] = []
        for file in sorted(self._files):
            if file.startswith("crates/") and file.endswith("/src/lib.rs"):
                root = PurePosixPath(file).parent
                package = re.findall(
                    r'^name = "(.+)"', self._read(root.parent / "Cargo.toml"), re.M
                )
                front_page = self._read(root / "lib.rs")
                if not PRIVATE.search(package[0]) and "has no stable interface" not in front_page:
                    name = package[0].replace("-", "_")
                    if "//! **Internal" in front_page:
                        self.internal.add(name)
                    is_exported = "#![doc(hidden)]" not in front_page
                    self.crates[name] = Item("mod", name, None, is_exported=is_exported)
                    self._load(self.crates[name], self._parse(root / "lib.rs"), root)
        # The public paths of each item, the shortest first.
        self.paths: dict[Item, list[str]] = defaultdict(list)
        pending: deque[tuple[str, Item, tuple[Item, ...]]] = deque(
            (name, crate, (crate,)) for name, crate in self.crates.items() if crate.is_exported
        )
        while pending:
            path, module, above = pending.popleft()
            self.paths[module].append(path)
            for name, item in self._exports(module, set()):
                if item.kind != "mod":
                    self.paths[item].append(f"{path}::{name}")
                elif item not in above:
                    pending.append((f"{path}::{name}", item, (*above, item)))

    def resolve(self, module: Item, path: list[str], seen: tuple[object, ...] = ()) -> list[Item]:
        """The items that a path names. Those of other crates have their whole path as name."""
        first, crate = path[0], module
        while crate.parent:
            crate = crate.parent
        known = {"crate": crate, "self": module, "super": module.parent}.get(first)
        found = [known] if known else self._lookup(module, first, seen)
        if not found or (path[1:] and all(item.kind not in (*TYPES, "outside") for item in found)):
            found = [self.crates.get(first) or Item("outside", first, None)]
        for name in path[1:]:
            owner = next((item for item in found if item.kind in TYPES), found[0])
            if owner.kind == "mod" and name == "super" and owner.parent:
                found = [owner.parent]
            elif owner.kind == "mod":
                found = self._lookup(owner, name, seen) or self.macro_made(owner, name)
            else:
                found = []
            found = found or [Item("outside", f"{owner.name}::{name}", None)]
        return found

    def macro_made(self, module: Item, name: str) -> list[Item]:
        """Takes a name that is defined nowhere for the work of a macro in this module."""
        if not module.has_macros:
            return []
        module.items[name].append(Item("macro-made", name, module, is_exported=False))
        return module.items[name]

    def _lookup(self, module: Item, name: str, seen: tuple[object, ...]) -> list[Item]:
        found = list(module.items.get(name, ()))
        if (module, name) in seen:
            return found
        seen = (*seen, (module, name))
        for alias, path, _ in module.imports:
            if alias == name:
                found += self.resolve(module, path, seen)
        for alias, path, _ in module.imports if not found else ():
            if alias == "*" and (module, "*") not in seen:
                for source in self.resolve(module, path, (*seen, (module, "*"))):
                    found += self._lookup(source, name, seen) if source.kind == "mod" else []
        return found

    def _exports(self, module: Item, seen: set[Item]) -> list[tuple[str, Item]]:
        own = [item for items in module.items.values() for item in items]
        found = [(item.name, item) for item in own if item.is_exported]
        for alias, path, is_exported in module.imports:
            for item in self.resolve(module, path) if is_exported and alias != "_" else ():
                if alias == "*" and item.kind == "mod" and item not in seen:
                    found += self._exports(item, seen | {module})
                elif alias != "*" and (item.is_exported or item.kind == "macro-made"):
                    found.append((alias, item))
        return list(dict.fromkeys(found))

    def _load(self, module: Item, body: Node, folder: PurePosixPath) -> None:
        self.modules.append(module)
        for node, attributes in members(body):
            is_exported = is_public(node) and is_promised(attributes)
            if "cfg(test)" in attributes:
                continue
            if node.type == "use_declaration":
                imports = _imports(node.child_by_field_name("argument"), [])
                module.imports += [(alias, path, is_exported) for alias, path in imports]
            elif node.type == "impl_item":
                if is_promised(attributes) and not node.child_by_field_name("trait"):
                    module.blocks.append(node)
            elif node.type in ("macro_invocation", "expression_statement"):
                module.has_macros = True
                _load_macro(module, text(node))
            elif node.type in KINDS:
                name = text(node.child_by_field_name("name"))
                item = Item(KINDS[node.type], name, module, node, attributes, is_exported)
                module.items[name].append(item)
                files = [folder / f"{name}.rs", folder / name / "mod.rs"]
                inner = (self._parse(file) for file in files if str(file) in self._files)
                if item.kind == "mod":
                    content = node.child_by_field_name("body") or next(inner, None)
                    if content:
                        item.is_exported &= "#![doc(hidden)]" not in text(content)
                        self._load(item, content, folder / name)

    def _parse(self, file: PurePosixPath) -> Node:
        return PARSER.parse(self._read(file).encode()).root_node

    def _list_files(self) -> set[str]:
        if self._commit is None:
            return {file.relative_to(ROOT).as_posix() for file in ROOT.glob("crates/*/*/src/**/*")}
        return set(self._git("ls-tree", "-r", "--full-tree", "--name-only", self._commit).split())

    def _read(self, file: PurePosixPath) -> str:
        if self._commit is None:
            return (ROOT / file).read_text("utf-8")
        return self._git("show", f"{self._commit}:{file}")

    def _git(self, *arguments: str) -> str:
        return subprocess.check_output(["git", *arguments], encoding="utf-8")


def _load_macro(module: Item, source: str) -> None:
    """Finds the enums of the ledger's macros, whose variants are part of its protocol."""
    source = re.sub(r'"(?:[^"\\]|\\[\s\S])*"|//.*', "", source)
    if found := re.match(r"vocabulary! \{\s*(\w+) \{", source):
        variants = re.findall(r"(\w+) = \d+", source)
    elif found := re.match(r"refusals! \{\s*pub enum (\w+)", source):
        variants = re.findall(r"(\w+) \{[^{}]*\} =", source)
    else:
        return
    module.items[found[1]].append(Item("macro-made", found[1], module, variants=variants))


def _imports(node: Node | None, prefix: list[str]) -> Iterator[tuple[str, list[str]]]:
    if node is None or node.type.endswith("comment"):
        return
    path = prefix + split(text(node.child_by_field_name("path")))
    if node.type == "use_list":
        for part in node.named_children:
            yield from _imports(part, prefix)
    elif node.type == "scoped_use_list":
        yield from _imports(node.child_by_field_name("list"), path)
    elif node.type == "use_as_clause":
        yield text(node.child_by_field_name("alias")), path[:-1] if path[-1] == "self" else path
    elif node.type == "use_wildcard":
        yield "*", prefix + split(text(node))[:-1]
    else:
        path = prefix if text(node) == "self" else prefix + split(text(node))
        yield path[-1], path


def split(path: str) -> list[str]:
    return [name.strip() for name in path.split("::") if name.strip()]
