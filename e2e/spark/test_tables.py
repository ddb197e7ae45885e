"""Spark and Skein on the same Iceberg tables, in a folder and in a catalog."""

import csv
import shutil
import uuid
from pathlib import Path

import pytest

MERGE_ON_READ = (
    "'write.delete.mode'='merge-on-read', 'write.update.mode'='merge-on-read'"
)


class Table:
    def __init__(self, catalog, skein, spark):
        own = f"t{uuid.uuid4().hex}"
        self.catalog, self.skein, self.spark = catalog, skein, spark
        self.name, self.folder = f"{catalog}.n.{own}", skein.root / catalog / "n" / own
        self.path = f"iceberg://rest/n/{own}" if catalog == "rest" else self.folder
        self.source = f"read_iceberg('{self.path}')"

    def create(self, version=2):
        """Let Spark write the ids below 20, and delete 3 of them."""
        self.spark(
            f"""CREATE TABLE {self.name} USING iceberg PARTITIONED BY (bucket(2, id))
            TBLPROPERTIES ({MERGE_ON_READ}, 'format-version'='{version}') AS SELECT id, id AS k FROM range(20)"""
        )
        self.spark(f"DELETE FROM {self.name} WHERE id % 7 = 0")

    def copy(self, query, options=""):
        self.skein.execute(f"COPY ({query}) TO '{self.path}' (FORMAT iceberg{options})")

    def call(self, procedure, arguments=""):
        return self.spark(
            f"CALL {self.catalog}.system.{procedure}(table => '{self.name}'{arguments})"
        )

    def agree(self, count, ours=None, clause=""):
        rows = self.skein.rows(f"FROM {ours or self.source} ORDER BY 1")
        assert rows == self.spark(f"SELECT * FROM {self.name} {clause} ORDER BY 1")
        assert len(rows) == count

    def check_metadata(self):
        ((files, rows),) = self.spark(
            f"SELECT count(*), sum(record_count) FROM {self.name}.data_files"
        )
        assert self.spark(
            f"SELECT sum(file_count), sum(record_count) FROM {self.name}.partitions"
        ) == [(files, rows)]
        assert len(self.spark(f"SELECT * FROM {self.name}.files")) >= files
        manifests = self.spark(
            f"SELECT added_data_files_count + existing_data_files_count, * FROM {self.name}.manifests"
        )
        assert sum(m[0] for m in manifests) == files
        return files

    def maintain(self):
        """Compact the table, and check that expiry leaves only its live files."""
        self.call("rewrite_manifests")
        self.call("rewrite_data_files", ", options => map('rewrite-all', 'true')")
        self.call("expire_snapshots", ", older_than => TIMESTAMP '2999-01-01'")
        live = {
            Path(f).name
            for (f,) in self.spark(f"SELECT file_path FROM {self.name}.files")
        }
        assert {f.name for f in self.folder.rglob("*.parquet")} == live


@pytest.fixture(params=["folder", "rest"])
def t(request, skein, spark):
    return Table(request.param, skein, spark)


@pytest.fixture
def named(skein, spark):
    return Table("rest", skein, spark)


def test_types(t):
    t.copy(
        """SELECT 1 id, true b, 2::smallint s, 1.5::real r, -2.5::float8 f, -1.25::numeric(5,2) d, 7::numeric(30,4) w,
        'é' x, 'ab'::bytea y, DATE '1500-02-03' dt, TIMESTAMP '1969-12-31 23:59:59.5' ts, [1, NULL] l"""
    )
    t.copy("SELECT 2 id")
    t.agree(2)
    assert t.check_metadata() == 2


@pytest.mark.parametrize(
    ("partition", "column", "value"),
    [
        (
            "days(c)",
            "TIMESTAMPTZ '1970-01-01' + n * INTERVAL '7h'",
            "TIMESTAMP '1969-12-31 17:00:00'",
        ),
        (
            "hours(c)",
            "TIMESTAMP '1970-01-01' + n * INTERVAL '20m'",
            "TIMESTAMP_NTZ '1969-12-31 23:40:00'",
        ),
        ("months(c)", "DATE '1970-01-01' + n * 10", "DATE '1969-12-22'"),
        ("bucket(4, c)", "n", "-1"),
        ("bucket(4, c)", "'é' || n", "'é-1'"),
        ("bucket(4, c)", "n::numeric(9,2)", "-1.00"),
        ("truncate(4, c)", "n", "-1"),
        ("truncate(2, c)", "'é' || n", "'é-1'"),
        ("c", "n::numeric(9,2)", "-1.00"),
    ],
)
def test_spark_prunes_partitions(named, spark, partition, column, value):
    t = named
    t.copy(
        f"SELECT n id, {column} c FROM generate_series(-6, 6) g(n)",
        f", PARTITION_BY {partition}",
    )
    t.copy("SELECT 99 id")
    assert t.check_metadata() > 3
    assert spark(f"SELECT id FROM {t.name} WHERE c IS NULL") == [(99,)]
    ((needed,),) = spark(f"SELECT _file FROM {t.name} WHERE id = -1")
    for file in t.folder.rglob("*.parquet"):
        if file != Path(needed.removeprefix("file:")):
            file.unlink()
    assert spark(f"SELECT id FROM {t.name} WHERE c = {value}") == [(-1,)]


@pytest.mark.parametrize(("options", "rows"), [("", 27), (", OVERWRITE", 10)])
def test_sparks_table_after_a_write(t, spark, options, rows):
    t.create()
    t.copy("SELECT generate_series(20, 29) id", options)
    t.agree(rows)
    t.check_metadata()
    spark(f"UPDATE {t.name} SET k = -1 WHERE id % 5 = 0")
    t.agree(rows)
    t.maintain()
    t.copy("SELECT 30 id")
    t.agree(rows + 1)


def test_the_past(t, skein, spark):
    t.create()
    for change in ("CREATE TAG v1", "CREATE BRANCH audit", "ADD COLUMN note string"):
        spark(f"ALTER TABLE {t.name} {change}")
    spark(f"INSERT INTO {t.name}.branch_audit VALUES (50, 0, 'a'), (51, 0, 'b')")
    t.copy("SELECT 20 id, 'c' note")
    t.call("set_current_snapshot", ", ref => 'v1'")
    t.agree(17, f"read_iceberg('{t.path}', tag => 'v1')", "VERSION AS OF 'v1'")
    t.agree(19, f"read_iceberg('{t.path}', branch => 'audit')", "VERSION AS OF 'audit'")
    for name, columns in {
        "snapshots": "snapshot_id, parent_id, operation, manifest_list",
        "history": "snapshot_id, parent_id, is_current_ancestor",
        "refs": "name, lower(type), snapshot_id",
    }.items():
        ours = skein.rows(f"SELECT {columns} FROM iceberg_{name}('{t.path}')")
        assert sorted(ours) == sorted(spark(f"SELECT {columns} FROM {t.name}.{name}"))
    times = spark(f"SELECT string(made_current_at) FROM {t.name}.history ORDER BY 1")
    for (at,), rows in zip(times, (20, 17, 18, 17), strict=True):
        t.agree(rows, f"{t.source} AS OF SYSTEM TIME '{at}'", f"TIMESTAMP AS OF '{at}'")
    t.call("expire_snapshots", ", older_than => TIMESTAMP '2999-01-01'")
    assert "history is gone" in skein.error(
        f"FROM {t.source} AS OF SYSTEM TIME '{times[2][0]}'"
    )


def test_moved_table(named, skein):
    t, target = named, skein.root / "moved"
    t.create()
    want = skein.rows(f"FROM {t.source} ORDER BY 1")
    ((_, listing, *_),) = t.call(
        "rewrite_table_path",
        f", source_prefix => 'file:{t.folder}', target_prefix => 'file:{target}'",
    )
    for pair in csv.reader(
        Path(listing.removeprefix("file:")).read_text().splitlines()
    ):
        old, new = (Path(p.removeprefix("file:")) for p in pair)
        new.parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(old, new)
    t.spark(f"DROP TABLE {t.name}")
    shutil.rmtree(t.folder)
    assert skein.rows(f"FROM read_iceberg('{target}') ORDER BY 1") == want
    assert len(want) == 17


def test_unused_variant(named, skein, spark):
    t = named
    t.create(version=3)
    spark(f"ALTER TABLE {t.name} ADD COLUMN v variant")
    spark(f"INSERT INTO {t.name} SELECT 20, 1, parse_json('[1]')")
    query = f"SELECT id, k FROM {t.name} ORDER BY 1"
    assert skein.rows(query) == spark(query)
    documents = f"SELECT v::text FROM {t.name} WHERE v IS NOT NULL"
    assert skein.rows(documents) == [("[1]",)]
