"""A plan carries the list of variables that a study needs."""

import medveil
import pytest

pytestmark = pytest.mark.filterwarnings("ignore::UserWarning")


def test_only_listed_variables_leave(visits, key, tmp_path):
    needs = tmp_path / "needs.toml"
    needs.write_text('[variables]\nage = "10 years"\n')
    plan = medveil.Plan("hipaa-limited-data-set").with_needs(needs)
    names = plan.apply(visits, key=key).table.column_names
    assert "age" in names
    assert len(names) < len(visits.column_names)
