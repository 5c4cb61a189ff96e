"""Calls that were written for a released version still fit the functions."""

import inspect
import pkgutil
from pathlib import Path

import pytest

LINES = (Path(__file__).parent / "released.txt").read_text().splitlines()


@pytest.mark.parametrize("released", [line for line in LINES if not line.startswith("#")])
def test_a_released_signature_still_accepts_its_calls(released):
    name, is_callable, parameters = released.rstrip(")").partition("(")
    if name.startswith("medveil.spark."):
        pytest.importorskip("pyspark", reason="`medveil.spark` needs PySpark")
    found = pkgutil.resolve_name(name)
    if not is_callable:
        return
    signature = inspect.signature(found)
    receiver = [None] if "self" in signature.parameters else []
    positional, _, keywords = (part.replace(",", " ").split() for part in parameters.partition("*"))
    names = [parameter.rstrip("=") for parameter in positional]
    assert list(signature.parameters)[len(receiver) :][: len(names)] == names
    optional = dict.fromkeys(keyword.rstrip("=") for keyword in keywords)
    signature.bind(*receiver, *names, **optional)
    required = [parameter for parameter in positional + keywords if not parameter.endswith("=")]
    signature.bind(*receiver, **dict.fromkeys(required))
