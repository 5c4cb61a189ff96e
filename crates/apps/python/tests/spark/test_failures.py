"""Lost executors, bad input and damaged releases: a named cause, and no partial release."""

import os
import shutil
import signal
from pathlib import Path

import medveil
import medveil.spark
import pyarrow
import pyarrow.parquet
import pytest
from medveil import _native
from medveil._spark import driver, tables, tasks
from medveil.spark import deidentify as deidentify_unchecked
from pyspark.sql import functions
from releases import assert_same


def before_the_release_pass(monkeypatch, action):
    """Calls `action` once, when all decisions are made and no record is released yet."""
    job, pending = driver._Run._job, [action]

    def interrupted(run, step, source):
        if "write" in step and pending:
            pending.pop()(run)
        return job(run, step, source)

    monkeypatch.setattr(driver._Run, "_job", interrupted)
    return pending


def kill_executors(run):
    """Kills the JVMs of this session's executors, with all that they have stored."""

    def executor(_):
        # A Python worker is forked by a daemon, which the executor starts.
        yield int(Path(f"/proc/{os.getppid()}/stat").read_text().rpartition(")")[2].split()[1])

    both = run.exchange.session.sparkContext.parallelize([], 2).barrier()
    for process in both.mapPartitions(executor).collect():
        os.kill(process, signal.SIGKILL)


def test_lost_executors_change_nothing(spread, shuffled, visits, key, tmp_path, monkeypatch):
    pending = before_the_release_pass(monkeypatch, kill_executors)
    plan, frame = medveil.Plan("gbt-37964-controlled"), spread(visits[:501], visits[501:])
    release = medveil.spark.deidentify(frame, plan, key, out=tmp_path / "out")
    assert not pending
    assert_same(release, plan.apply(visits, key=key))


def test_a_table_that_changes_restarts_the_run(spread, visits, plan, key, tmp_path, monkeypatch):
    def records(batches):
        return (batch.slice(100 * (tmp_path / "changed").exists()) for batch in batches)

    def lose_the_records(run):
        (tmp_path / "changed").touch()
        run.exchange._routes.clear()

    before_the_release_pass(monkeypatch, lose_the_records)
    frame = spread(visits)
    frame = frame.mapInArrow(records, frame.schema)
    release = medveil.spark.deidentify(frame, plan, key, out=tmp_path / "out")
    assert_same(release, plan.apply(visits.slice(100), key=key))


def test_a_worker_that_keeps_dying_leaves_earlier_output(spread, visits, plan, key, tmp_path):
    frame, out = spread(visits), tmp_path / "out"
    receipt = plan.apply(visits, key=key, out=out).receipt
    dying = frame.mapInArrow(lambda _: os._exit(1), frame.schema)
    with pytest.raises(medveil.DataError, match="table: a worker died") as raised:
        medveil.spark.deidentify(dying, plan, key, out=out, overwrite=True)
    assert (raised.value.code, raised.value.__context__) == ("run.cluster", None)
    assert receipt["mac"] in (out / "receipt.json").read_text()
    assert sorted(os.listdir(tmp_path)) == ["hospital.key", "hospital.key.studies", "out"]


def test_missing_and_mismatched_parts_are_named(spread, visits, plan, key, tmp_path):
    frame = spread(visits, visits.set_column(3, "age", visits["sex"]))
    with pytest.raises(medveil.DataError, match="table: the table's files have different column"):
        medveil.spark.deidentify(frame, plan, key, out=tmp_path / "out")
    os.remove(max(frame.inputFiles()).removeprefix("file://"))
    with pytest.raises(medveil.DataError, match="table: a file of the table is missing"):
        medveil.spark.deidentify(frame, plan, key, out=tmp_path / "out")
    assert os.listdir(tmp_path) == ["hospital.key"]


def test_a_hadoop_file_system_is_written_and_verified(spread, store, visits, plan, key, tmp_path):
    frame, uri, folder = spread(visits), "viewfs://store/data/发布 [1]", store / "发布 [1]"
    plan.apply(visits, key=key, out=folder)
    with pytest.raises(medveil.DataError, match="exists and is not empty"):
        medveil.spark.deidentify(frame, plan, key, out=uri)
    (folder / "notes.txt").touch()
    with pytest.raises(medveil.DataError, match=r"viewfs:.* 1 file"):
        medveil.spark.deidentify(frame, plan, key, out=uri, overwrite=True)
    (folder / "notes.txt").unlink()
    release = medveil.spark.deidentify(frame, plan, key, out=uri, overwrite=True, files=2)
    assert os.listdir(store) == [folder.name]
    assert release.table.count() == release.receipt["files"][0]["output"]["records"] == 1200
    checks = medveil.spark.verify(uri, raw=frame, key=key, earlier="unread", worker_key="unread")
    assert checks and checks.values["proved"] >= 4 * 1200
    assert not medveil.spark.verify(uri, raw=spread(visits.slice(1)), key=key)

    copy = tmp_path / "copy"
    first, last = (copy / f"table.parquet/part-00000{at}.parquet" for at in (0, 1))
    release.save(copy)
    (copy / "decisions.sealed").unlink()
    checks = medveil.spark.verify(copy, raw=frame, key=key)
    assert checks.holds is False and "decisions.sealed is missing" in repr(checks)
    shutil.rmtree(copy)

    for damage, cause in [
        (last.unlink, "dropped"),
        (lambda: first.rename(first.with_stem("part-000009")), "was changed"),
        (lambda: shutil.copy(last, last.with_stem("more")), "other than its parts"),
        (lambda: last.write_bytes(last.read_bytes()[:-9]), "truncated"),
        (lambda: pyarrow.parquet.write_table(visits, last), "different columns"),
        (lambda: shutil.rmtree(last.parent), "missing"),
    ]:
        release.save(copy)
        release.save(copy, overwrite=True)
        damage()
        checks = medveil.spark.verify(copy)
        assert not checks and cause in repr(checks)
        assert not medveil.verify(copy)
        shutil.rmtree(copy)


def test_a_false_value_under_a_valid_receipt_is_found(
    spread, visits, plan, key, tmp_path, monkeypatch
):
    write_file = tasks.write_file

    def write_false_file(pieces, topic, schema, task):
        (_, _, sealed), _ = write_file(pieces, topic, schema, task)
        content = _native.unseal(task.secret, sealed)
        table = pyarrow.parquet.read_table(pyarrow.BufferReader(content))
        at, values = table.column_names.index("glucose"), table["glucose"].to_pylist()
        output = pyarrow.BufferOutputStream()
        pyarrow.parquet.write_table(table.set_column(at, "glucose", [[*values[:-1], 1.5]]), output)
        content = bytes(output.getvalue())
        yield task.message(topic, task.number, content)
        yield tables.count_message(task, table.num_rows, [content])

    monkeypatch.setattr(tasks, "write_file", write_false_file)
    frame, out = spread(visits[:501], visits[501:]), tmp_path / "out"
    deidentify_unchecked(frame, plan, key, out=out, files=2)
    assert medveil.spark.verify(out)

    checks = medveil.spark.verify(out, raw=frame, key=key)
    assert checks.holds is False and checks.values["contradicted"] == 2
    assert "record 1200 of the raw data, `glucose`" in repr(checks)


def test_a_worker_without_the_key_of_the_driver_is_named(spread, visits, plan, key, tmp_path):
    frame, other = spread(visits), tmp_path / "other.key"
    with pytest.raises(medveil.DataError, match=r"partition 0 on .*: this worker lacks the key"):
        medveil.spark.deidentify(frame, plan, key, out=tmp_path / "out", worker_key=other)
    medveil.new_key(other)
    with pytest.raises(medveil.DataError, match="this worker's key differs"):
        medveil.spark.deidentify(frame, plan, key, out=tmp_path / "out", worker_key=other)
    assert sorted(os.listdir(tmp_path)) == ["hospital.key", "other.key"]


def test_a_bad_value_is_named_by_its_row_in_the_whole_table(spread, visits, plan, key, tmp_path):
    dates = visits["admission_date"].to_pylist()
    dates[900] = "03/04/2024"
    table = visits.set_column(4, "admission_date", pyarrow.array(dates))
    frame = spread(table.slice(0, 500), table.slice(500))
    with pytest.raises(medveil.DataError, match=r"row 901, column 5 .* `date_order`") as raised:
        medveil.spark.deidentify(frame, plan, key, out=tmp_path / "out")
    assert "03/04" not in str(raised.value)
    assert os.listdir(tmp_path) == ["hospital.key"]


def test_what_cannot_be_done_is_refused_with_a_reason(spread, visits, plan, key, tmp_path):
    frame, out = spread(visits), tmp_path / "out"
    drawn = plan.text.replace('"pseudonymize"', '{ pseudonymize = { codes = "random" } }')
    nested = frame.withColumn("sex", functions.struct("sex"))
    source = os.path.dirname(frame.inputFiles()[0].removeprefix("file://"))
    for data, rules, folder, fault in [
        (frame.select("sex", "sex"), plan, out, "column 2 `sex`: another column has the same name"),
        (nested, plan, out, "column 3 `sex`"),
        (frame, medveil.Plan.from_text(drawn), out, "draws random codes"),
        (frame, plan, "unknown:///release", "no connector"),
        (frame, plan, source, "is read from this folder"),
        (visits, plan, out, "Table is not a Spark data frame"),
        ({}, plan, out, "has no table"),
    ]:
        with pytest.raises(medveil.DataError, match=fault):
            medveil.spark.deidentify(data, rules, key, out=folder, overwrite=True)
    assert os.listdir(tmp_path) == ["hospital.key"]
