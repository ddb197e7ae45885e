"""Spark, Apache Iceberg's REST catalog and three workers, on loopback and one folder."""

import json
import subprocess
from pathlib import Path

import adbc_driver_flightsql.dbapi as flightsql
import pyspark
import pytest
from pyspark.sql import SparkSession
from servers import Servers

from e2e.lake.conftest import BINARY, Lake

HERE = Path(__file__).parent
JARS = HERE.parents[1] / ".cache" / "spark"
RUNTIME = "iceberg-spark-runtime-*.jar"


@pytest.fixture(scope="session")
def root(tmp_path_factory):
    return tmp_path_factory.mktemp("root")


@pytest.fixture(scope="session")
def rest(root, tmp_path_factory):
    jars = [jar for jar in JARS.glob("*.jar") if not jar.match(RUNTIME)]
    for pattern in ("hadoop-client-*", "jcl-over-slf4j-*"):
        jars += (Path(pyspark.__file__).parent / "jars").glob(pattern)
    command = [
        "java",
        "-XX:TieredStopAtLevel=1",
        "-cp",
        ":".join(map(str, jars)),
        HERE / "CatalogServer.java",
    ]
    command += [tmp_path_factory.mktemp("catalog") / "db", f"file:{root}/rest"]
    with subprocess.Popen(
        command, stdin=subprocess.PIPE, stdout=subprocess.PIPE
    ) as server:
        yield f"http://127.0.0.1:{int(server.stdout.readline())}"


@pytest.fixture(scope="session")
def skein(root, rest, tmp_path_factory):
    servers = Servers(
        BINARY, tmp_path_factory.mktemp("data"), 3, ["--file-roots", str(root)]
    )
    try:
        with pytest.MonkeyPatch.context() as patch:
            patch.setenv(
                "SKEIN_ICEBERG_CATALOGS", json.dumps([{"name": "rest", "uri": rest}])
            )
            servers.start()
        with flightsql.connect(servers.uri, autocommit=True) as connection:
            yield Lake(root, servers.uri, connection)
    finally:
        servers.stop()


@pytest.fixture(scope="session")
def session(root, rest):
    """Spark with the catalogs folder and rest."""
    (runtime,) = JARS.glob(RUNTIME)
    settings = {
        "spark.master": "local[1]",
        "spark.driver.host": "127.0.0.1",
        "spark.driver.bindAddress": "127.0.0.1",
        "spark.driver.extraClassPath": runtime,
        "spark.driver.extraJavaOptions": "-XX:TieredStopAtLevel=1",
        "spark.ui.enabled": False,
        "spark.ui.showConsoleProgress": False,
        "spark.sql.shuffle.partitions": 1,
        "spark.sql.session.timeZone": "UTC",
        "spark.sql.warehouse.dir": root / "spark",
        "spark.sql.extensions": "org.apache.iceberg.spark.extensions.IcebergSparkSessionExtensions",
        "spark.sql.catalog.folder.warehouse": root / "folder",
        "spark.sql.catalog.rest.uri": rest,
        "spark.sql.catalog.rest.io-impl": "org.apache.iceberg.hadoop.HadoopFileIO",
    }
    for name, kind in (("folder", "hadoop"), ("rest", "rest")):
        key = f"spark.sql.catalog.{name}"
        settings[key] = "org.apache.iceberg.spark.SparkCatalog"
        settings |= {f"{key}.type": kind, f"{key}.cache-enabled": False}
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("SPARK_LOCAL_IP", "127.0.0.1")
        with SparkSession.builder.config(map=settings).getOrCreate() as started:
            started.sql("CREATE NAMESPACE rest.n")
            yield started


@pytest.fixture(scope="session")
def spark(session):
    """A function that returns the rows of a statement."""
    return lambda sql: [tuple(row) for row in session.sql(sql).collect()]
