"""Data frames of several libraries come and go."""

import gc
import weakref

import duckdb
import medveil
import pandas
import polars
import pyarrow
import pytest


def test_a_release_is_a_frame_of_the_library_that_gave_the_data(visits, plan, key):
    given = [visits, visits.to_pandas(), polars.from_arrow(visits)]
    for frame in given:
        table = plan.apply(frame, key=key).table
        assert type(table) is type(frame)
        assert list(table["sex"]) == list(frame["sex"])
        assert set(table["patient_id"]).isdisjoint(frame["patient_id"])


def test_any_library_that_speaks_arrow_is_understood(visits, plan, key):
    released = plan.apply(duckdb.from_arrow(visits), key=key).table
    with duckdb.connect() as database:
        database.register("released", released)
        found = database.execute("SELECT count(DISTINCT patient_id) FROM released").fetchall()
    assert found == [(600,)]


def test_tables_of_one_call_share_their_pseudonyms(visits, plan, key):
    patients = visits.select(["patient_id", "sex"]).group_by(["patient_id", "sex"]).aggregate([])
    released = plan.apply({"visits": visits, "patients": patients}, key=key).tables
    assert set(released["visits"]["patient_id"]) == set(released["patients"]["patient_id"])


def test_categories_and_missing_values_are_read_as_what_they_say(visits, plan, key):
    frame = visits.to_pandas()
    frame["sex"] = frame["sex"].astype("category")
    frame.loc[0, "glucose"] = None
    released = plan.apply(frame, key=key).table
    assert list(released["sex"]) == list(frame["sex"])
    assert pandas.isna(released.loc[0, "glucose"])


@pytest.mark.parametrize("of", [polars.Categorical, polars.Enum(["M", "F"])])
def test_categories_of_polars_are_read_as_their_labels(visits, plan, key, of):
    frame = polars.from_arrow(visits).with_columns(polars.col("sex").cast(of))
    assert plan.apply(frame, key=key).table["sex"].to_list() == visits["sex"].to_pylist()


@pytest.mark.parametrize("of", ["date32", "date64", "timestamp[s]", "timestamp[ns]"])
def test_dates_are_shifted_alike_in_every_unit(visits, plan, key, of):
    dates = visits["admission_date"].cast("date32").cast(of)
    released = plan.apply(visits.set_column(4, "admission_date", dates), key=key).table
    days = released["admission_date"].cast("date32").cast("string")
    assert days.to_pylist() == plan.apply(visits, key=key).table["admission_date"].to_pylist()


def test_a_table_without_rows_is_released_without_rows(visits, plan, key):
    assert len(plan.apply(visits.slice(0, 0), key=key).table) == 0


@pytest.mark.parametrize(
    ("change", "fault"),
    [
        (lambda frame: frame.assign(sex=["F", 1] * 600), "`sex`: its values are of several types"),
        (lambda frame: frame[["sex", "sex"]], "`sex`: another column has the same name"),
        (
            lambda frame: frame.assign(patient_id=[1.1e17] * len(frame)),
            "different patients now share a number",
        ),
    ],
)
def test_what_is_ambiguous_is_named_without_a_value(visits, plan, key, change, fault):
    with pytest.raises(medveil.DataError) as raised:
        plan.apply(change(visits.to_pandas()), key=key)
    assert fault in str(raised.value)
    assert raised.value.__context__ is None
    assert "Ashby" not in str(raised.value)


def test_nested_columns_leave_only_by_a_rule(visits, plan, key):
    stays = pyarrow.array([[{"ward": "A"}]] * visits.num_rows)
    released = plan.apply(visits.append_column("stays", stays), key=key).table
    assert "stays" not in released.column_names or released["stays"].null_count == len(released)


def test_a_nested_column_that_a_plan_would_release_is_named(visits, plan, key):
    nested = visits.set_column(2, "sex", pyarrow.array([[{"name": "Ashby"}]] * visits.num_rows))
    with pytest.raises(medveil.DataError, match="column 3 `sex`") as raised:
        plan.apply(nested, key=key)
    assert "Ashby" not in str(raised.value)


def test_two_columns_of_one_name_are_refused_in_a_table_of_arrow(visits, plan, key):
    with pytest.raises(medveil.DataError, match="column 7"):
        plan.apply(visits.append_column("sex", visits["patient_name"]), key=key)


def test_objects_in_a_frame_of_polars_are_refused(visits, plan, key):
    mixed = polars.Series("sex", ["F", 1] * 600, dtype=polars.Object)
    with pytest.raises(medveil.DataError, match="column 3 `sex`: its values are of several types"):
        plan.apply(polars.from_arrow(visits).with_columns(mixed), key=key)


def test_a_union_of_types_is_refused(visits, plan, key):
    mixed = pyarrow.UnionArray.from_sparse(
        pyarrow.array([0, 1] * 600, pyarrow.int8()),
        [visits["sex"].combine_chunks(), visits["age"].combine_chunks()],
    )
    with pytest.raises(medveil.DataError, match="column 7 `mixed`: values of the type"):
        plan.apply(visits.append_column("mixed", mixed), key=key)


def test_the_places_of_rows_in_the_raw_data_do_not_leave(visits):
    frame = visits.to_pandas()[["sex", "age"]].sort_values("age")
    assert list(medveil.anonymize(frame, ["sex", "age"], k=5).table.columns) == ["sex", "age"]


def test_an_index_with_a_name_is_a_column(visits, plan, key):
    frame = visits.to_pandas()
    released = plan.apply(frame.set_index("patient_id"), key=key).table
    assert list(released["patient_id"]) == list(plan.apply(frame, key=key).table["patient_id"])


def test_whole_numbers_stay_exact_beside_missing_ones(visits, plan, key):
    numbers = pandas.array([2**53 + 1, None] * 600, "Int64")
    released = plan.apply(visits.to_pandas().assign(glucose=numbers), key=key).table
    assert released["glucose"].dtype == "Int64"
    assert released["glucose"][0] == 2**53 + 1


def test_a_release_does_not_hold_the_raw_data(visits, plan, key):
    frame = visits.to_pandas()
    release, raw = plan.apply(frame, key=key), weakref.ref(frame)
    del frame
    gc.collect()
    assert raw() is None
    assert isinstance(release.table, pandas.DataFrame)


def test_a_stream_is_taken_batch_by_batch(visits, plan, key):
    held = []

    def batches():
        for _ in range(20):
            held.append(pyarrow.total_allocated_bytes())
            yield from visits.take(list(range(visits.num_rows))).to_batches()

    stream = pyarrow.RecordBatchReader.from_batches(visits.schema, batches())
    assert plan.apply(stream, key=key).table.num_rows == 20 * visits.num_rows
    assert max(held) - held[0] < 3 * visits.nbytes


def test_a_stream_that_breaks_off_releases_nothing(visits, plan, key, tmp_path):
    def batches():
        yield from visits.to_batches()
        raise ValueError("Ashby")

    stream = pyarrow.RecordBatchReader.from_batches(visits.schema, batches())
    with pytest.raises(medveil.DataError, match="no records after row 1200") as raised:
        plan.apply(stream, key=key, out=tmp_path / "release")
    assert "Ashby" not in str(raised.value)
    assert [it.name for it in tmp_path.iterdir()] == ["hospital.key"]


def test_a_stream_that_was_already_read_releases_nothing(visits, plan, key, tmp_path):
    stream = visits.to_reader()
    medveil.scan(stream)
    with pytest.raises(medveil.DataError, match="already read"):
        plan.apply(stream, key=key, out=tmp_path / "release")
    assert not (tmp_path / "release").exists()


def test_queries_of_one_connection_are_released_together_even_if_empty(visits, plan, key):
    query = duckdb.from_arrow(visits)
    released = plan.apply({"a": query, "b": query.limit(7), "c": query.limit(0)}, key=key).tables
    assert [len(pyarrow.table(table)) for table in released.values()] == [1200, 7, 0]


def test_what_is_no_table_is_refused(visits, plan):
    for data, name in [(7, "int"), (visits.to_pandas()["sex"], "Series")]:
        with pytest.raises(medveil.DataError, match=f"{name} is not a table"):
            plan.apply(data)
    with pytest.raises(medveil.DataError, match="has no table"):
        plan.apply({})
