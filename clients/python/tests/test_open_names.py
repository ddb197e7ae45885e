"""The sessions of open() find tables and views in any case."""

import pandas as pd
import pytest

import skein

FOLD, PRESERVE = (f"SET skein.column_names = {v}" for v in ("fold", "preserve"))


def column(db, query):
    return [row[0] for row in db.execute(query).fetchall()]


def test_statements_find_a_table(db):
    db.execute("""CREATE TABLE "Sales" (id int PRIMARY KEY, n int);
        INSERT INTO sales VALUES (1, 1), (2, 2);
        INSERT INTO sales VALUES (1, 1) ON CONFLICT (id) DO UPDATE SET n = sales.n + 1;
        UPDATE "SALES" SET n = Sales.n + 1; DELETE FROM own.sales WHERE sales.id = 2;
        ALTER TABLE sales ADD note text; CREATE INDEX ON sales (n)""")
    assert column(db, "SELECT sales.n, SALES.* FROM sales FOR UPDATE") == [3]
    assert column(db, "SELECT n FROM sales AS OF SYSTEM TIME now()") == [3]
    assert column(db, "DESCRIBE sales") == ["id", "n", "note"]
    assert column(db, 'WITH "Sales" AS (SELECT 9) FROM sales') == [9]
    db.sql("SELECT 4").to_table("MyT")
    assert column(db, 'SELECT "MyT".* FROM "MyT"') == [4]
    db.execute('TRUNCATE sales; DROP TABLE sales, "MyT"')
    assert column(db, "SHOW TABLES") == []


def test_create_means_the_existing_one(db):
    db.execute('CREATE TABLE "T" AS SELECT 1; CREATE VIEW "V" AS SELECT 1 a')
    with pytest.raises(skein.CatalogException, match="already exists"):
        db.execute("CREATE TABLE t (a int)")
    db.execute("""CREATE TABLE IF NOT EXISTS t (a int); CREATE OR REPLACE TABLE t AS
        SELECT 2; CREATE OR REPLACE VIEW v AS SELECT 3 b""")
    assert column(db, "SHOW TABLES") == ["T", "V"]
    assert column(db, 'FROM "T" UNION ALL FROM v') == [2, 3]
    db.execute('BEGIN; DROP TABLE t; CREATE TABLE "Tx" AS SELECT 5')
    assert column(db, "FROM tx") == [5]
    assert column(db.rollback(), "FROM t") == [2]


def test_to_sql(db):
    for i, (name, mode) in enumerate(
        [("Pt", "fail"), ("pt", "replace"), ("PT", "append")]
    ):
        pd.DataFrame({"a": [i]}).to_sql(name, db, if_exists=mode, index=False)
    assert column(db, "SHOW TABLES") == ["Pt"]
    assert column(db, "SELECT Pt.a FROM Pt") == [1, 2]


def test_an_exact_match_comes_first(db):
    db.execute(f'{FOLD}; CREATE TABLE "Ab" AS SELECT 1; CREATE TABLE "AB" AS SELECT 2')
    assert column(db, f'{PRESERVE}; FROM "AB"') == [2]
    for statement in ("FROM ab", "DROP TABLE IF EXISTS ab"):
        with pytest.raises(skein.Error, match="matches both"):
            db.execute(statement)


def test_other_sessions_keep_their_rules(db):
    db.execute("""CREATE TABLE "T" AS SELECT 1 a; CREATE VIEW v AS SELECT t.a FROM t;
        CREATE FUNCTION f() RETURNS int RETURN (SELECT t.a FROM t)""")
    with pytest.raises(skein.CatalogException):
        db.execute(f"{FOLD}; FROM t")
    (definition,) = column(db, "SHOW CREATE VIEW v")
    assert column(db, "SELECT a + f() FROM v") == [2]
    assert column(db, f"DROP VIEW v; {definition}; FROM v") == [1]
