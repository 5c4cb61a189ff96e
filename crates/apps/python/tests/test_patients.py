"""Subject numbers and the crosswalk."""

import medveil
import pyarrow

PLAN = """
plan = { name = "trial", version = 1, release-model = "controlled" }
rule = [{ match = { column = "patient_id" }, action = "lookup" }]
"""


def test_subject_numbers_replace_identifiers_and_reach_the_crosswalk(key, tmp_path):
    plan = medveil.Plan.from_text(PLAN)
    patients, crosswalk = tmp_path / "patients.csv", tmp_path / "crosswalk.csv"
    patients.write_text("identifier,subject\nP40017,S-1\nP40018,exclude\n")
    table = pyarrow.table({"patient_id": ["P40017", "P40018"]})
    release = plan.apply(table, key=key, patients=patients, crosswalk=crosswalk)
    assert release.table["patient_id"].to_pylist() == ["S-1"]
    assert any("P40017" in row and "S-1" in row for row in crosswalk.read_text().splitlines())
