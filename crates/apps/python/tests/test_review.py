"""Open questions about columns can be read and answered, and can hold a release."""

import medveil
import pyarrow
import pytest

pytestmark = pytest.mark.filterwarnings("ignore::UserWarning")


@pytest.mark.parametrize("as_file", [False, True])
def test_a_release_waits_until_its_questions_are_answered(visits, key, tmp_path, as_file):
    data = visits.append_column(
        "score", pyarrow.array([age * 3 for age in visits["age"].to_pylist()])
    )
    if as_file:
        data.to_pandas().to_csv(tmp_path / "table.csv", index=False)
        data = tmp_path / "table.csv"
    plan, out = medveil.Plan("hipaa-safe-harbor"), tmp_path / "out"
    review = plan.review(data)
    assert "table.score" in repr(review)
    with pytest.raises(medveil.Refused, match="score"):
        plan.apply(data, key=key, out=out, require_reviewed=True)
    assert not out.exists()

    for answers, fault in [
        ({"table.x": "keep"}, "no open question"),
        ({"table.score": "?"}, "kind"),
    ]:
        with pytest.raises(medveil.DataError, match=fault):
            plan.review(data, answers=answers)
    proposed = {found["columns"][0]: found["answers"][0]["name"] for found in review.questions}
    review = plan.review(data, answers=proposed)
    assert not review.questions
    release = plan.apply(data, key=key, schema=review.schema, require_reviewed=True)
    assert release.figures["open_questions"] == 0
    with pytest.raises(medveil.Refused, match="draft"):
        plan.apply(data, key=key, schema=review.schema, require_confirmed=True)


def test_the_questions_of_a_later_release_are_answered_with_its_key(key, tmp_path):
    def export(name, closing, **more):
        rows = range(1, 21)
        exits = ["2024-12-31" if n <= closing else f"2024-07-{n * 7 % 29:02}" for n in rows]
        columns = {
            "patient_id": [f"P73{n:03}" for n in rows],
            "entry_date": [f"2023-03-{n:02}" for n in rows],
            "exit_date": exits,
        }
        (tmp_path / name).mkdir()
        pyarrow.table(columns | more).to_pandas().to_csv(tmp_path / name / "t.csv", index=False)
        return tmp_path / name / "t.csv"

    plan, study = medveil.Plan("gbt-37964-enclave"), {"key": key, "study": "heart"}
    plan.apply(export("first", 15), **study)
    later = export("later", 2, pulse=[60 + n * n % 23 for n in range(20)])
    assert not plan.review(later).questions
    assert plan.apply(later, **study).figures["open_questions"] == 1
    review = plan.review(later, answers={"t.pulse": "keep"}, **study)
    release = plan.apply(later, schema=review.schema, require_reviewed=True, **study)
    assert release.figures["open_questions"] == 0
