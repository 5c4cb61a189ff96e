"""Spark Connect gives the releases of one machine, through a shared mount."""

import datetime
import os

import medveil
import medveil.spark
import pyarrow
import pyarrow.parquet
import pytest
from releases import assert_same, written


@pytest.fixture
def remote(connect, tmp_path_factory):
    """Makes a data frame of Spark Connect with a partition for each table."""

    def of(*tables):
        folder, frames = tmp_path_factory.mktemp("raw"), []
        for at, table in enumerate(tables):
            pyarrow.parquet.write_table(table, folder / f"{at}.parquet")
            frames.append(connect.read.parquet(str(folder / f"{at}.parquet")))
        return frames[0].union(frames[1]) if frames[1:] else frames[0]

    return of


def test_a_release_equals_that_of_one_machine(remote, visits, key, tmp_path):
    plan, out = medveil.Plan("hipaa-safe-harbor"), tmp_path / "发布 [1]"
    plan.apply(visits, key=key, out=out)
    frame = remote(visits[:501], visits[501:])
    release = medveil.spark.deidentify(frame, plan, key, out=out, files=2, overwrite=True)
    assert_same(release, plan.apply(visits, key=key))
    assert release.table.count() == 1200
    assert medveil.verify(out, raw=visits, key=key)
    assert medveil.spark.verify(out)
    assert sorted(os.listdir(tmp_path)) == ["hospital.key", "hospital.key.studies", out.name]


def test_a_search_reads_times_in_the_zone_of_the_session(connect, remote, tmp_path):
    connect.conf.set("spark.sql.session.timeZone", "GMT+8")
    times = pyarrow.array([datetime.datetime(2023, 12, 31, 20)] * 6, pyarrow.timestamp("us", "UTC"))
    table = pyarrow.table({"sex": ["F", "M"] * 3, "seen": times})
    found = medveil.spark.anonymize(remote(table), ["sex"], k=3, keep=["seen"], out=tmp_path / "k")
    assert found.table.count() == 6
    assert sorted(os.listdir(tmp_path / "k")) == ["_SHA256SUMS", "part-000000.parquet"]
    assert written(tmp_path / "k")["seen"][0].as_py().year == 2024


def test_a_place_that_is_no_mount_is_refused(remote, visits, plan, key, tmp_path):
    with pytest.raises(medveil.DataError, match="Spark Connect needs a folder"):
        medveil.spark.deidentify(remote(visits), plan, key, out="hdfs:///release")
    with pytest.raises(medveil.DataError, match="this worker lacks the key"):
        medveil.spark.deidentify(remote(visits), plan, key, out=tmp_path / "out", worker_key="no")
    assert os.listdir(tmp_path) == ["hospital.key"]
