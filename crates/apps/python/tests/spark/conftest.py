"""A Spark cluster with two executor processes."""

import os
import shutil
import socket
import sys

import pyarrow.parquet
import pytest

pytest.importorskip("pyspark", reason="the Spark tests need PySpark")
if not (shutil.which("java") or os.environ.get("JAVA_HOME")):
    pytest.skip("the Spark tests need Java 17 or newer", allow_module_level=True)

import medveil.spark
from pyspark.sql import SparkSession

QUICK_START = "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC"


@pytest.fixture(scope="session")
def logs(tmp_path_factory):
    """Spark's event log and scratch files."""
    return tmp_path_factory.mktemp("spark")


@pytest.fixture(scope="session")
def store(tmp_path_factory):
    """The folder behind `viewfs://store/data`, a URI that only Hadoop can resolve."""
    return tmp_path_factory.mktemp("store")


@pytest.fixture(scope="session")
def connect_port():
    with socket.create_server(("127.0.0.1", 0)) as server:
        return server.getsockname()[1]


@pytest.fixture(scope="session")
def spark(logs, store, connect_port):
    os.environ.update(
        PYSPARK_PYTHON=sys.executable, SPARK_LOCAL_IP="127.0.0.1", SPARK_LOCAL_DIRS=str(logs)
    )
    paths = [os.path.dirname(__file__), os.environ.get("PYTHONPATH")]
    settings = {
        "spark.executorEnv.PYTHONPATH": os.pathsep.join(filter(None, paths)),
        "spark.ui.enabled": False,
        "spark.ui.showConsoleProgress": False,
        "spark.driver.extraJavaOptions": QUICK_START,
        "spark.executor.extraJavaOptions": QUICK_START,
        "spark.python.daemon.module": "warm_daemon",
        "spark.plugins": "org.apache.spark.sql.connect.SparkConnectPlugin",
        "spark.connect.grpc.binding.address": "127.0.0.1",
        "spark.connect.grpc.binding.port": connect_port,
        "spark.locality.wait": 0,
        "spark.task.maxFailures": 2,
        "spark.shuffle.io.maxRetries": 0,
        "spark.sql.shuffle.partitions": 2,
        "spark.sql.session.timeZone": "Asia/Shanghai",
        "spark.eventLog.enabled": True,
        "spark.eventLog.compress": False,
        "spark.eventLog.dir": logs.as_uri(),
        "spark.hadoop.fs.viewfs.mounttable.store.link./data": store.as_uri(),
    }
    builder = SparkSession.builder.master("local-cluster[2,1,1024]").config(map=settings)
    with builder.getOrCreate() as session:
        yield session


@pytest.fixture(scope="session")
def connect(spark, connect_port):
    """A Spark Connect session on the same cluster."""
    from pyspark.sql.connect.session import SparkSession as ConnectSession

    session = ConnectSession(f"sc://127.0.0.1:{connect_port}")
    yield session
    session.client.close()


@pytest.fixture(autouse=True)
def verified(monkeypatch):
    """Checks every release against its raw data, as a run on one machine does by itself."""
    deidentify = medveil.spark.deidentify

    def checked(data, plan, key, **options):
        release = deidentify(data, plan, key, **options)
        terms = {name: options[name] for name in ("name", "seed", "known") if name in options}
        terms["hierarchies"] = getattr(plan, "_folder", None)
        checks = medveil.spark.verify(release.uri, raw=data, key=key, **terms)
        assert checks, checks
        return release

    monkeypatch.setattr(medveil.spark, "deidentify", checked)


@pytest.fixture
def spread(spark, tmp_path_factory):
    """Makes a data frame with a partition for each table."""

    def of(*tables):
        folder, frame = tmp_path_factory.mktemp("raw"), None
        for at, table in enumerate(tables):
            pyarrow.parquet.write_table(table, folder / f"{at}.parquet")
            reader = spark.read if frame is None else spark.read.schema(frame.schema)
            more = reader.parquet(str(folder / f"{at}.parquet"))
            frame = more if frame is None else frame.union(more)
        return frame

    return of


@pytest.fixture
def shuffled(monkeypatch):
    """Sends even small messages through Spark's shuffle, as with large tables."""
    monkeypatch.setattr("medveil._spark.exchange.SMALL_TOPIC", 0)
    monkeypatch.setattr("medveil._spark.driver.SMALL_TABLE", 0)
