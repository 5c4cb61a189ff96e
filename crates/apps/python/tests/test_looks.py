"""Scanning, measuring and generalising."""

import medveil
import numpy
import pyarrow.parquet
import pytest


def test_a_scan_names_the_kind_of_each_column_and_no_value(visits):
    found = medveil.scan(visits)
    assert found.columns["patient_name"] == "person-name"
    assert found.columns["admission_date"] == "event-date"
    assert "Ashby" not in found._repr_html_() + repr(found)


def test_a_drafted_plan_can_be_applied(visits, key):
    plan = medveil.scan(visits).draft_plan()
    names = plan.apply(visits, key=key).table["patient_name"]
    assert names.null_count == len(names)


def test_the_risk_is_that_of_persons(visits):
    alone = medveil.assess(visits, ["sex", "age"]).figures
    assert alone["subject"] == "patient_id"
    assert alone["figures"]["persons"] == 600


def test_every_class_has_k_persons(visits):
    found = medveil.anonymize(visits, ["sex", "age"], k=20, drop=["patient_id", "patient_name"])
    classes = found.table.group_by(["sex", "age"]).aggregate([([], "count_all")])
    # Each person has two records.
    assert min(classes["count_all"].to_pylist()) >= 40
    assert found.figures["min_class"] >= 20


def test_demographics_without_a_role_are_not_released(visits):
    with pytest.raises(medveil.DataError, match="know people by `age`"):
        medveil.anonymize(visits, ["sex"], k=5, drop=["patient_id", "patient_name"])


def test_unrecognised_columns_without_a_role_are_named():
    table = pyarrow.table({"sex": ["F", "M"] * 20, "q17": ["aa"] * 20 + ["bb"] * 20})
    assert medveil.anonymize(table, ["sex"], k=5).unnamed == ["q17"]


def test_a_name_is_not_released_unless_it_is_said(visits):
    with pytest.raises(medveil.DataError, match=r"leave .* out with `drop`"):
        medveil.anonymize(visits, ["sex", "age"], k=5)


def test_more_persons_than_there_are_cannot_be_asked_for(visits):
    with pytest.raises(medveil.DataError, match="601"):
        medveil.anonymize(visits, ["sex", "age"], k=601, drop=["patient_id", "patient_name"])


def test_an_unknown_plan_is_named_with_those_that_exist():
    with pytest.raises(medveil.DataError, match="hipaa-safe-harbor"):
        medveil.Plan("no-such-plan")


def test_a_name_of_a_column_needs_no_list_and_numbers_may_be_of_numpy(visits):
    found = medveil.anonymize(visits.select(["age"]), "age", k=numpy.int64(50))
    assert found.figures["min_class"] >= 50


def test_values_in_the_place_of_names_are_not_quoted(visits):
    frame = visits.to_pandas()
    with pytest.raises(medveil.DataError, match="names of columns") as raised:
        medveil.assess(frame, frame["patient_name"])
    assert "Jo" not in str(raised.value)


def test_a_table_is_not_anonymized_without_a_condition(visits):
    with pytest.raises(medveil.DataError, match="a condition is needed"):
        medveil.anonymize(visits.select(["age"]), ["age"])


@pytest.mark.parametrize("deadline", [-1, 1e300])
def test_a_deadline_that_is_no_time_is_refused(visits, deadline):
    with pytest.raises(medveil.DataError, match="deadline"):
        medveil.anonymize(visits.select(["age"]), ["age"], k=5, deadline=deadline)


def test_an_anonymized_frame_is_saved_as_parquet_and_a_file_in_its_format(visits, tmp_path):
    found = medveil.anonymize(visits.select(["age"]), ["age"], k=50)
    with pytest.raises(medveil.DataError, match="written as Parquet"):
        found.save(tmp_path / "ages.csv")
    found.save(tmp_path / "ages.parquet")
    assert pyarrow.parquet.read_table(tmp_path / "ages.parquet") == found.table

    visits.to_pandas()[["sex", "age"]].to_csv(tmp_path / "raw.csv", index=False)
    found = medveil.anonymize(tmp_path / "raw.csv", ["age"], k=50, keep=["sex"])
    with pytest.raises(medveil.DataError, match="`save` writes it"):
        _ = found.table
    found.save(tmp_path / "ages.csv")
    assert (tmp_path / "ages.csv").read_text().startswith("sex,age")


def test_two_hyphens_in_a_name_stay_in_a_message(visits):
    with pytest.raises(medveil.DataError, match="no--such"):
        medveil.assess(visits, ["no--such"])


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16", "gb18030"])
def test_a_plan_file_is_read_as_an_editor_wrote_it(plan, tmp_path, encoding):
    (tmp_path / "plan.toml").write_text(plan.text.replace('"sex"', '"性别"'), encoding)
    assert '"性别"' in medveil.Plan(tmp_path / "plan.toml").text
