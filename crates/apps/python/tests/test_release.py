"""Releases, their receipts and their refusals."""

import html
import json
import os
import signal
import subprocess
import threading
import time

import medveil
import pyarrow
import pyarrow.parquet
import pytest


def test_a_saved_release_is_checked_and_a_changed_one_found_out(visits, plan, key, tmp_path):
    release = plan.apply(visits, key=key, study="s")
    release.save(tmp_path / "release")
    checks = medveil.verify(tmp_path / "release")
    assert checks and checks.values is None
    checks = medveil.verify(tmp_path / "release", raw=visits, key=key)
    assert checks and checks.values["proved"] >= 4 * visits.num_rows
    assert checks.values["unproved"] == checks.values["contradicted"] == 0
    changed = release.table.slice(1)
    pyarrow.parquet.write_table(changed, tmp_path / "release" / "table.parquet")
    checks = medveil.verify(tmp_path / "release")
    assert not checks
    assert "1 dropped" in repr(checks)


def test_the_figures_follow_the_recipient_and_the_workload(visits, plan):
    recipient = {"controls": "high", "motive": "low", "prevalence": 1e-5}
    figures = plan.apply(visits, recipient=recipient, workload="associations=sex+age").figures
    assert figures["grading"]["context"]["deliberate"] == 0.05
    assert len(figures["workload"]["table.parquet"]["associations"]) == 1
    with pytest.raises(medveil.DataError, match="trust=high"):
        plan.apply(visits, recipient={"trust": "high"})


@pytest.mark.skipif("MEDVEIL" not in os.environ, reason="the command is not named")
def test_the_command_makes_the_same_release(visits, plan, key, twin_key, tmp_path):
    pyarrow.parquet.write_table(visits, tmp_path / "table.parquet", compression="zstd")
    (tmp_path / "plan.toml").write_text(plan.text)
    command = [os.environ["MEDVEIL"], "deid", tmp_path / "table.parquet", "--key", key]
    more = ["--plan", tmp_path / "plan.toml", "--study", "s", "--out", tmp_path / "by-command"]
    subprocess.run([*command, *more], check=True)
    release = plan.apply(visits, key=twin_key, study="s")
    assert pyarrow.parquet.read_table(tmp_path / "by-command/table.parquet") == release.table
    receipt = json.loads((tmp_path / "by-command/receipt.json").read_text())
    ours = release.receipt
    # These depend on a key that is drawn for each release.
    for it in (receipt, ours):
        for name in ("output_leaf_key", "output_root", "mac"):
            del it[name]
        for side in ("input", "output"):
            del it["files"][0][side]["checkpoints"]["roots"]
        del it["files"][0]["output"]["root"]
    assert ours == receipt
    subprocess.run([os.environ["MEDVEIL"], "verify", release.folder / "receipt.json"], check=True)


def test_files_are_taken_too(visits, plan, key, tmp_path):
    visits.to_pandas().to_csv(tmp_path / "visits.csv", index=False)
    release = plan.apply(tmp_path / "visits.csv", key=key, out=tmp_path / "release")
    assert (tmp_path / "release/visits.csv").exists()
    with pytest.raises(medveil.DataError, match="it is in the folder"):
        _ = release.table


def test_a_refusal_says_why_and_where_the_risk_lies(visits, key):
    strict = medveil.Plan("gbt-37964-public").text
    few = visits.slice(0, 10)
    with pytest.raises(medveil.Refused) as raised:
        medveil.Plan.from_text(strict).apply(few, key=key)
    assert raised.value.reasons
    assert "<html" in raised.value.report


def test_a_signal_stops_a_run_and_leaves_nothing(visits, plan, key, tmp_path):
    class Enough(Exception):
        pass

    def stop(*_):
        raise Enough

    many = pyarrow.concat_tables([visits] * 500)
    before = signal.signal(signal.SIGALRM, stop)
    try:
        signal.setitimer(signal.ITIMER_REAL, 0.05)
        with pytest.raises(Enough):
            plan.apply(many, key=key, out=tmp_path / "release")
    finally:
        signal.setitimer(signal.ITIMER_REAL, 0)
        signal.signal(signal.SIGALRM, before)
    assert sorted(os.listdir(tmp_path)) == ["hospital.key"]


def test_reports_are_shown_in_notebooks(visits, plan, key):
    release = plan.apply(visits, key=key)
    assert release._repr_html_().startswith("<iframe")
    assert "Ashby" not in release.report


def test_a_name_of_a_column_is_never_markup_in_a_notebook(visits, key):
    name = '"><img src=x>'
    table = pyarrow.table({"sex": visits["sex"], name: visits["age"]})
    found = medveil.scan(table)
    assessed = medveil.assess(table, ["sex"], sensitive=[name])
    for shown in (found._repr_html_(), assessed._repr_html_()):
        assert "<img" not in shown
    assert html.escape(name) in found._repr_html_()
    generalised = medveil.anonymize(table, name, k=5, keep=["sex"])
    for result in (found.draft_plan().apply(table, key=key), generalised):
        assert "<img src=x" not in result.report
        assert "&lt;img src=x" in result.report
        # The whole report is one attribute of the frame.
        assert html.unescape(result._repr_html_().split('"')[1]) == result.report


def test_other_threads_work_during_a_run(visits, plan, key, tmp_path):
    many, seen = pyarrow.concat_tables([visits] * 200), set()
    asked = {"key": key, "out": tmp_path / "release"}
    run = threading.Thread(target=plan.apply, args=(many,), kwargs=asked)
    run.start()
    while run.is_alive():
        seen.update(os.listdir(tmp_path))
        time.sleep(0.001)
    # That folder exists only while the engine works.
    assert any(name.endswith(".partial") for name in seen)
    assert medveil.verify(tmp_path / "release")


def test_raw_data_without_the_key_do_not_pass_for_checked(visits, plan, key):
    release = plan.apply(visits, key=key)
    for half in ({"raw": visits.slice(1)}, {"key": key}):
        with pytest.raises(medveil.DataError, match="both `raw` and `key`"):
            medveil.verify(release.folder, **half)
    assert not medveil.verify(release.folder, raw=visits.slice(1), key=key)


def test_a_release_is_checked_with_its_seed_and_without_earlier_releases(visits, plan, key):
    first, seed = plan.apply(visits.slice(0, 600), key=key), "5e" * 32
    release = plan.apply(visits, key=key, seed=seed, earlier=first.folder)
    assert medveil.verify(release.folder, raw=visits, key=key, seed=seed)
    assert medveil.verify(release.folder, raw=visits, key=key, seed=seed, earlier=first.folder)
    assert not medveil.verify(release.folder, raw=visits, key=key, earlier=first.folder)


def test_known_people_are_found_in_free_text(plan, key, tmp_path):
    cleaning = medveil.Plan.from_text(
        plan.text + '[[rule]]\nmatch = { column = "note" }\naction = "clean-text"\n'
    )
    notes = pyarrow.table({"note": ["the bramble dressing is dry"] * 20})
    known = tmp_path / "staff.txt"
    known.write_text("bramble\n")
    assert "bramble" in cleaning.apply(notes, key=key).table["note"][0].as_py()
    release = cleaning.apply(notes, key=key, known=known)
    assert "bramble" not in release.table["note"][0].as_py()
    assert medveil.verify(release.folder, raw=notes, key=key, known=known)


def test_names_that_are_kept_and_idle_rules_are_told(visits, plan, key):
    careless = medveil.Plan.from_text(
        plan.text.replace('"sex"', '"patient_name"').replace('"glucose"', '"glucoes"')
    )
    with pytest.warns(UserWarning, match="patient_name") as told:
        release = careless.apply(visits, key=key)
    assert [str(it.message) for it in told] == release.warnings
    assert release.unused_rules == [4]


def test_saving_replaces_a_release_and_no_other_folder(visits, plan, key, tmp_path):
    release, folder = plan.apply(visits, key=key), tmp_path / "study/release"
    plan.apply(visits.slice(2), key=key).save(folder)
    with pytest.raises(medveil.DataError, match="overwrite=True"):
        release.save(folder)
    release.save(folder, overwrite=True)
    assert medveil.verify(folder, raw=visits, key=key)
    assert os.listdir(folder.parent) == ["release"]
    with pytest.raises(medveil.DataError, match="is no release"):
        release.save(tmp_path, overwrite=True)
    assert key.exists()
