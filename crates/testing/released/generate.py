"""Writes Rust code that uses every public item of some commits. Name the newest first:

    pip install tree-sitter tree-sitter-rust
    python generate.py 65757388 ae24e147 52e9655f 1e283d49 > src/uses.in

`src/lib.rs` has the macros. A type of another project is left to inference, as `_`.
"""

from __future__ import annotations

import re
import sys
from collections import defaultdict
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace

from rust_tree import TYPES, Item, Tree, is_promised, is_public, members, split, text
from tree_sitter import Node

PRELUDE = re.compile(
    "Option|Result|Vec|String|Box|Fn|FnMut|FnOnce|Iterator|IntoIterator|ExactSizeIterator|Into|From"
    "|AsRef|Send|Sync|Sized|Clone|Copy|Default|Ord|Eq|PartialEq|PartialOrd|ToString|Future|Unpin"
)
DERIVED = ("Clone", "Copy", "Debug", "Default", "Eq", "Hash", "Ord", "PartialEq", "PartialOrd")


class Unnamable(Exception):
    """A type or bound is of another project, or has no public path."""


class Output:
    """The statements of all commits, without repetitions."""

    def __init__(self, newest: Tree) -> None:
        self._newest = newest
        self._aliases = {"std::fmt::Debug": "Debug", "std::hash::Hash": "Hash"}
        self.paths: dict[str, set[str]] = defaultdict(set)
        # By what they use, and the generic parameters that they need.
        self.statements: dict[tuple[str, str], dict[str, None]] = defaultdict(dict)
        self.methods: dict[str, dict[str, None]] = defaultdict(dict)

    def path(self, tree: Tree, item: Item) -> str:
        """An item's shortest path in the newest commit, so that all commits agree on it."""
        if item.kind == "outside" and re.match("(std|core)::", item.name):
            return item.name
        paths = tree.paths.get(item)
        if not paths and item.kind == "macro-made" and item.parent in tree.paths:
            paths = [f"{tree.paths[item.parent][0]}::{item.name}"]
        if not paths or item.kind == "outside":
            raise Unnamable
        crate, *rest = split(paths[0])
        found = self._newest.resolve(self._newest.crates[crate], ["self", *rest])
        same = (now for now in found if now.kind == item.kind and self._newest.paths.get(now))
        return next((self._newest.paths[now][0] for now in same), paths[0])

    def alias(self, path: str) -> str:
        if path not in self._aliases:
            name = split(path)[-1]
            taken = {*self._aliases.values(), *[name] * bool(PRELUDE.fullmatch(name))}
            names = (f"{name}{number if number > 1 else ''}" for number in range(1, 999))
            self._aliases[path] = next(name for name in names if name not in taken)
        return self._aliases[path]

    def lines(self) -> Iterator[str]:
        imports = defaultdict(list)
        for path, alias in sorted(self._aliases.items()):
            module, _, name = path.rpartition("::")
            imports[module].append(name if name == alias else f"{name} as {alias}")
        yield from (f"use {module}::{{{', '.join(names)}}};" for module, names in imports.items())
        for module, names in sorted(self.paths.items()):
            yield f"const _: () = {{ use {module}::{{{', '.join(sorted(names))}}}; }};"
        for owner, methods in self.methods.items():
            self.statements[owner, "()"][f"methods!({owner}; {' '.join(methods)});"] = None
        for (_, generics), statements in sorted(self.statements.items()):
            body = " ".join(statements)
            if generics == "()" and "call_async!" not in body:
                yield f"uses! {{ {body} }}"
            else:
                yield f"const _: () = {{ async fn uses{generics} {{ {body} }} }};"


@dataclass(frozen=True)
class Scope:
    """The names that a signature can use."""

    output: Output
    tree: Tree
    module: Item
    this: str = ""
    parameters: tuple[str, ...] = ()
    declarations: tuple[str, ...] = ()
    bounds: tuple[str, ...] = ()

    def within(self, node: Node) -> Scope:
        """Adds the generic parameters of an item."""
        own = [part for part, _ in members(node.child_by_field_name("type_parameters"))]
        own = [part for part in own if part.type != "lifetime_parameter"]
        names = [text(part.child_by_field_name("name")) for part in own]
        scope = replace(self, parameters=(*self.parameters, *names))
        declarations, bounds = [], []
        for name, part in zip(names, own):
            if part.type == "const_parameter":
                declarations.append(f"const {name}: {text(part.child_by_field_name('type'))}")
            else:
                declarations.append(f"{name}: 'static")
                if limits := part.child_by_field_name("bounds"):
                    bounds.append(name + scope.exact(limits))
        for clause in (part for part in node.children if part.type == "where_clause"):
            bounds += [scope.exact(part) for part, _ in members(clause)]
        declarations, bounds = [*self.declarations, *declarations], [*self.bounds, *bounds]
        return replace(scope, declarations=tuple(declarations), bounds=tuple(bounds))

    def generics(self) -> str:
        where = f" where {', '.join(self.bounds)}" if self.bounds else ""
        return f"<{', '.join(self.declarations)}>(){where}" if self.declarations else "()"

    def exact(self, node: Node) -> str:
        """The text of a type or bound, with aliases for its paths."""
        return self._write(node, is_exact=True)

    def type(self, node: Node | None) -> str:
        """Like `exact`, with `_` for what cannot be named."""
        return self._write(node, is_exact=False) if node else "()"

    def _write(self, node: Node, *, is_exact: bool) -> str:
        try:
            if node.type == "lifetime":
                return "'_" if text(node) == "'_" and _is_in_callback(node) else "'static"
            if node.type == "array_type" and (length := node.child_by_field_name("length")):
                element = self._write(node.named_children[0], is_exact=is_exact)
                is_plain = length.type in ("integer_literal", "identifier")
                size = self._write(length, is_exact=is_exact) if is_plain else "_"
                return f"[{element}; {size}]"
            if node.type in ("type_identifier", "scoped_type_identifier", "identifier"):
                return self._name(node)
            if node.type in ("abstract_type", "never_type", "scoped_identifier", "block"):
                raise Unnamable
            if node.type in ("higher_ranked_trait_bound", "for_lifetimes", "binary_expression"):
                raise Unnamable
            is_whole = is_exact or node.type in ("dynamic_type", "bounded_type", "function_type")
            written, end = "", node.start_byte
            for at, part in enumerate(node.children):
                written += " " * (part.start_byte > end)
                end = part.end_byte
                if node.type == "type_binding" and at == 0:
                    written += text(part)
                elif not part.type.endswith("comment"):
                    is_head = node.type == "generic_type" and at == 0
                    written += self._write(part, is_exact=is_whole or is_head)
            return written if node.children else text(node)
        except Unnamable:
            if is_exact:
                raise
            return "_"

    def _name(self, node: Node) -> str:
        path = split(text(node))
        if path[0] in self.parameters:
            return text(node)
        if path == ["Self"] and self.this:
            return self.this
        if path[0] == "Self" or "<" in text(node):
            raise Unnamable
        found = self.tree.resolve(self.module, path)
        item = next((item for item in found if item.kind in TYPES), found[0])
        if item.kind == "outside" and PRELUDE.fullmatch(item.name):
            return item.name
        if item.kind == "outside" and "::" not in item.name:
            item = next(iter(self.tree.macro_made(self.module, item.name)), item)
        return self.output.alias(self.output.path(self.tree, item))

    def add(self, subject: str, statement: str) -> None:
        self.output.statements[subject, self.generics()][statement] = None


def use_function(outer: Scope, node: Node, owner: str, path: str) -> None:
    """Calls a function with arguments of its types, and takes its result as its type."""
    scope, arguments = outer.within(node), []
    explicit = ", ".join(scope.parameters[len(outer.parameters) :])
    for parameter, _ in members(node.child_by_field_name("parameters")):
        declared = parameter.child_by_field_name("type")
        if declared is None:
            arguments.append(re.sub(r"'\w+ |^mut ", "", text(parameter)).replace("self", "_"))
            continue
        # `impl Trait`, also behind a reference, is a parameter without a name.
        inner = declared.child_by_field_name("type") if text(declared)[0] == "&" else declared
        if inner is None or not text(inner).startswith("impl "):
            if "impl " in text(declared):
                raise Unnamable
            arguments.append(scope.type(declared))
            continue
        name = f"Impl{len(scope.declarations)}"
        declaration = f"{name}: 'static + {' + '.join(map(scope.exact, _traits(inner)))}"
        scope = replace(scope, declarations=(*scope.declarations, declaration))
        arguments.append(re.sub(r"'\w+ ", "", text(declared).partition("impl ")[0]) + name)
    result = node.child_by_field_name("return_type")
    signature = (
        f"({', '.join(arguments)}) -> {'_' if 'impl ' in text(result) else scope.type(result)}"
    )
    modifiers = "".join(text(part) for part in node.children if part.type == "function_modifiers")
    if owner and scope.generics() == "()" and "async" not in modifiers:
        scope.output.methods[owner][f"{split(path)[-1]}{signature};"] = None
    else:
        macro = "call_async" if "async" in modifiers else "call"
        callee = f"{path}::<{explicit}>" if explicit else path
        scope.add(owner or path.rpartition("::")[0], f"{macro}!({callee}, {signature});")


def _is_in_callback(node: Node) -> bool:
    return node.type == "function_type" or bool(node.parent and _is_in_callback(node.parent))


def _traits(node: Node) -> list[Node]:
    if node.type in ("abstract_type", "bounded_type"):
        return [found for part in node.named_children for found in _traits(part)]
    return [node]


def fields(scope: Scope, node: Node, *, is_variant: bool) -> tuple[str, bool]:
    """The promised fields of a struct or variant, and whether it has no others."""
    body, found, is_visible, count = node.child_by_field_name("body"), [], is_variant, 0
    for part, attributes in members(body):
        if part.type == "visibility_modifier":
            is_visible = text(part) == "pub"
            continue
        is_named = part.type == "field_declaration"
        if (is_visible or is_public(part)) and is_promised(attributes):
            name = text(part.child_by_field_name("name")) if is_named else count
            found.append(
                f"{name}: {scope.type(part.child_by_field_name('type') if is_named else part)}"
            )
        is_visible, count = is_variant, count + 1
    return f"{{{', '.join(found)}}}", len(found) == count


def use_type(outer: Scope, item: Item, node: Node, name: str) -> None:
    """Builds a struct from its fields or reads them, and builds and matches an enum's variants."""
    scope = outer.within(node)
    scope = replace(scope, this=applied(name, node, scope))
    is_exhaustive = "non_exhaustive" not in item.attributes
    derived = re.findall(r"\w+", " ".join(re.findall(r"#\[derive\((.*?)\)", item.attributes, re.S)))
    if (traits := [name for name in DERIVED if name in derived]) and not scope.parameters:
        scope.add(name, f"implements!({scope.this}: {' '.join(traits)});")
    if item.kind == "struct":
        listed, is_whole = fields(scope, node, is_variant=False)
        if is_whole and is_exhaustive:
            scope.add(name, f"build!({scope.this}, {name} {listed});")
        elif listed != "{}":
            scope.add(name, f"read!({scope.this} {listed});")
        return
    variants = []
    for variant, attributes in members(node.child_by_field_name("body")):
        listed, is_whole = fields(scope, variant, is_variant=True)
        if is_whole and is_promised(attributes) and "non_exhaustive" not in attributes:
            variants.append(text(variant.child_by_field_name("name")) + listed.replace("{}", ""))
        else:
            is_exhaustive = False
    macro = "exhaustive" if is_exhaustive else "variants"
    scope.add(name, f"{macro}!({scope.this}, {name}: {', '.join(variants)});")


def applied(name: str, node: Node, scope: Scope) -> str:
    """A generic type with its own parameters as arguments."""
    own = [part.type for part, _ in members(node.child_by_field_name("type_parameters"))]
    arguments = ["'static"] * own.count("lifetime_parameter") + list(scope.parameters)
    return f"{name}<{', '.join(arguments)}>" if arguments else name


def use_members(scope: Scope, node: Node, owner: str, *, are_public: bool) -> Iterator[bool]:
    """Uses the functions and constants of a trait or an `impl` block."""
    for member, attributes in members(node.child_by_field_name("body")):
        if (are_public or is_public(member)) and is_promised(attributes):
            path = f"<{owner}>::{text(member.child_by_field_name('name'))}"
            try:
                if member.type.startswith("function"):
                    use_function(scope, member, owner, path)
                elif member.type == "const_item":
                    kind = scope.type(member.child_by_field_name("type"))
                    scope.add(owner, f"let _: {kind} = {path};")
                yield True
            except Unnamable:
                yield False


def use_item(scope: Scope, item: Item) -> Iterable[bool]:
    path, node = scope.output.path(scope.tree, item), item.node
    if item.variants:
        name = scope.output.alias(path)
        scope.add(name, f"names!({name}: {' '.join(item.variants)});")
    elif node and item.kind == "function":
        use_function(scope, node, "", path)
    elif node and item.kind in ("const", "static"):
        kind = scope.type(node.child_by_field_name("type"))
        scope.add(path.rpartition("::")[0], f"let _: &{kind} = &{path};")
    elif node and item.kind in ("struct", "enum"):
        use_type(scope, item, node, scope.output.alias(path))
    elif node and item.kind == "trait":
        scope = scope.within(node)
        name = applied(scope.output.alias(path), node, scope)
        declarations = (*scope.declarations, f"This: 'static + {name}")
        scope = replace(scope, this="This", declarations=declarations)
        return list(use_members(scope, node, f"This as {name}", are_public=True))
    return [True]


def use_tree(output: Output, tree: Tree) -> Iterator[bool]:
    """Uses all items. Says for each whether its types could be written down, too."""
    for item, paths in list(tree.paths.items()):
        for parent, _, name in (path.rpartition("::") for path in paths if "::" in path):
            output.paths[parent].add(name)
        try:
            yield from use_item(Scope(output, tree, item.parent), item) if item.parent else ()
        except Unnamable:
            yield False
    for module in tree.modules:
        for block in module.blocks:
            try:
                scope = Scope(output, tree, module).within(block)
                owner = scope.exact(block.child_by_field_name("type") or block)
            except Unnamable:
                continue
            yield from use_members(replace(scope, this=owner), block, owner, are_public=False)


def main() -> None:
    trees = [Tree(commit) for commit in sys.argv[1:]]
    output = Output(trees[0])
    for commit, tree in zip(sys.argv[1:], trees):
        used = list(use_tree(output, tree))
        print(f"{commit}: {sum(used)} of {len(used)} items with their types", file=sys.stderr)
    print(f"// Made by `generate.py {' '.join(sys.argv[1:])}`. Do not edit it.")
    print(*output.lines(), sep="\n")


if __name__ == "__main__":
    main()
