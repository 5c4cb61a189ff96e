"""The model of an extract: what its columns hold, and how its tables join."""

from __future__ import annotations

import os
from typing import Any

from ._data import Path, error, run, text_of


class Schema:
    """The schema of some tables. It holds no patient data.

    Attributes:
        text: The schema file, in TOML.
    """

    def __init__(self, path: Path) -> None:
        """Reads a schema file, such as that of `medveil scan --write-schema`."""
        if not os.path.isfile(path):
            raise error("io.not_found", "schema: no such file; for a text, use `Schema.from_text`")
        self.text: str = Schema.from_text(text_of(path)).text

    @classmethod
    def from_text(cls, text: str) -> Schema:
        """Takes the text of a schema file. It may leave out tables and columns."""
        run("read-schema", {"text": text})
        schema = cls.__new__(cls)
        schema.text = text
        return schema

    @property
    def tables(self) -> dict[str, dict[str, Any]]:
        """A copy of each table's model, by file. The data frame `visits` is `visits.parquet`."""
        return {table.get("file", ""): table for table in run("read-schema", {"text": self.text})}

    def __repr__(self) -> str:
        return self.text


def declared(schema: Schema | Path | None) -> str | None:
    """The text of an argument `schema`."""
    if schema is None:
        return None
    return (schema if isinstance(schema, Schema) else Schema(schema)).text
