"""Compares a release on Spark with that of one machine."""

import json

import pyarrow
import pyarrow.parquet


def written(folder):
    parts = sorted(folder.glob("*.parquet"))
    return pyarrow.concat_tables(pyarrow.parquet.read_table(part) for part in parts)


def assert_same(release, single):
    """Records, their order, and all that receipt and report say about them."""
    for name, table in single.tables.items():
        assert written(release.folder / f"{name}.parquet") == table, name
    for ours, theirs in zip(release.figures["files"], single.figures["files"]):
        for field in ("path", "rules", "search", "dropped", "patients"):
            assert ours.get(field) == theirs.get(field), field
    for field in ("input_root", "linked", "earlier", "known_commitment", "risk", "utility"):
        assert release.receipt.get(field) == single.receipt.get(field), field
    for field in ("risk", "utility", "grading", "conclusion"):
        assert release.figures[field] == single.figures[field], field
    assert (release.notes, release.warnings) == (single.notes, single.warnings)
    ours, theirs = report(release), report(single)
    assert ours["loss"] == theirs["loss"]
    assert [it["warnings"] for it in ours["files"]] == [it["warnings"] for it in theirs["files"]]


def assert_same_decisions(release, single):
    """For two runs at the same place in their studies, since the decisions count the deliveries."""
    assert_same(release, single)
    assert release.receipt["decisions_root"] == single.receipt["decisions_root"]


def report(release):
    return json.loads((release.folder / "report.json").read_text("utf-8"))
