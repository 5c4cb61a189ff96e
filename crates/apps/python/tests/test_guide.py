"""The examples of the Python guide run from its text."""

import os
import re
import shlex
import subprocess
from pathlib import Path

import pytest

GUIDES = Path(__file__).parents[4] / "docs/guides"


def code(page):
    return re.findall(r"```python\n(.*?)```", (GUIDES / page).read_text("utf-8"), re.DOTALL)


def test_both_languages_show_the_same_code():
    assert code("python.md") == code("python.zh-CN.md") != []


@pytest.mark.skipif("MEDVEIL" not in os.environ, reason="the command is not named")
def test_the_guide_ends_with_a_release_whose_tables_join(tmp_path, monkeypatch):
    command = os.path.abspath(os.environ["MEDVEIL"])
    synth = re.search(r"^medveil (synth .*)", (GUIDES / "python.md").read_text("utf-8"), re.M)
    monkeypatch.chdir(tmp_path)
    subprocess.run([command, *shlex.split(synth[1])], check=True)
    made = {}
    for block in code("python.md"):
        exec(block, made)
    assert "k=10" in made["plan"].text
    tables = made["release"].tables
    assert tables["visits"]["glucose"].notna().any()
    assert len(tables["visits"].merge(tables["labs"], on="patient_id")) > 0
    subprocess.run([command, "verify", "release/receipt.json"], check=True)
