"""The open questions about columns, as `medveil review` lists them."""

from __future__ import annotations

from typing import Any

from ._schema import Schema


class Review:
    """The doubtful columns of some tables. Its text and its notebook view show no values.

    Attributes:
        questions: The open questions, the most urgent first, as in `medveil review --json`. Their
            `samples` are raw values.
        schema: The declarations with the answers so far, for the next call or for `Plan.apply`.
    """

    def __init__(self, answer: dict[str, Any]) -> None:
        self.questions: list[dict[str, Any]] = answer["questions"]
        self.schema = Schema.from_text(answer["schema"])

    def __repr__(self) -> str:
        return "\n".join(map(_describe, self.questions)) or "no open questions"


def _describe(question: dict[str, Any]) -> str:
    names = ", ".join(answer["name"] for answer in question["answers"])
    return f"{', '.join(question['columns'])}: {question['evidence']['en']} (answers: {names})"
