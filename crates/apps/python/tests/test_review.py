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
