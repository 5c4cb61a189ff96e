"""Exceptions carry the codes of docs/errors.md."""

from pathlib import Path

import medveil
import pytest


def test_a_bad_file_has_the_code_of_the_command_line(tmp_path: Path) -> None:
    (tmp_path / "visits.csv").write_text("")
    with pytest.raises(medveil.DataError) as raised:
        medveil.scan(tmp_path / "visits.csv")
    assert raised.value.code == "input.empty"


def test_an_unknown_plan_has_a_code() -> None:
    with pytest.raises(medveil.DataError) as raised:
        medveil.Plan("no-such-plan")
    assert raised.value.code == "plan.not_found"


def test_every_exception_has_a_code() -> None:
    assert medveil.DataError("made by a caller").code == "other"
