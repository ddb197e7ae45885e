"""Listings and commits in Apache Iceberg's REST catalog."""

from concurrent.futures import ThreadPoolExecutor


def test_listing(skein, spark):
    spark("CREATE NAMESPACE rest.sales.eu")
    skein.execute("COPY (SELECT 1 id) TO 'iceberg://rest/sales/eu/orders'")
    spark("CREATE TABLE rest.sales.eu.`a b+c` USING iceberg AS SELECT 2 AS k")
    assert spark("SELECT * FROM rest.sales.eu.orders") == [(1,)]
    assert skein.rows('FROM rest."sales.eu"."a b+c"') == [(2,)]
    objects = skein.connection.adbc_get_objects(db_schema_filter="sales%")
    assert sorted(
        (c["catalog_name"], s["db_schema_name"], t["table_name"], f["column_name"])
        for c in objects.read_all().to_pylist()
        for s in c["catalog_db_schemas"]
        for t in s["db_schema_tables"]
        for f in t["table_columns"]
    ) == [("rest", "sales.eu", "a b+c", "k"), ("rest", "sales.eu", "orders", "id")]
    assert "42P01" in skein.error("FROM rest.sales.missing")


def test_concurrent_commits(skein, spark):
    def append(n):
        done = skein.cli(
            "sql", "-c", f"COPY (SELECT {n} id) TO 'iceberg://rest/n/busy'"
        )
        assert done.returncode == 0, done.stderr

    append(0)
    spark("ALTER TABLE rest.n.busy SET TBLPROPERTIES ('commit.retry.num-retries'='50')")
    spark("ALTER TABLE rest.n.busy CREATE BRANCH side")
    other = "INSERT INTO rest.n.busy.branch_side VALUES (-1)"
    spark(other)
    with ThreadPoolExecutor(4) as pool:
        ours = pool.map(append, range(1, 24))
        for n in range(24, 28):
            spark(other)
            spark(f"INSERT INTO rest.n.busy VALUES ({n})")
        list(ours)
    assert spark("SELECT sum(id) FROM rest.n.busy.branch_side") == [(-5,)]
    query = "SELECT id FROM rest.n.busy ORDER BY 1"
    assert skein.rows(query) == spark(query) == [(n,) for n in range(28)]
    assert (
        len(spark("SELECT * FROM rest.n.busy.history WHERE is_current_ancestor")) == 28
    )
