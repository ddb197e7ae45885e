"""DuckDB's forms that depend on files or on the order of rows, with DuckDB as the oracle."""

import random

import duckdb
import pyarrow as pa
import pytest
from comparison import comparable

import skein


@pytest.fixture
def engines(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "a1.csv").write_text("n,s\n3,c\n1,a\n2,b\n")
    (tmp_path / "a2.csv").write_text("n,s\n7,g\n")
    (tmp_path / "gaps.csv").write_text("n,mass\n1,3.5\n2,NA\n3,4\n")
    (tmp_path / "own.csv").write_text("n,filename\n1,mine\n")
    (tmp_path / "days.csv").write_text(
        "n,day\n1,2024-12-03\n2,2024/09/25\n3,01/31/2024\n4,\n5,2024-01-02\n"
    )
    with (
        duckdb.connect(config={"autoinstall_known_extensions": False}) as oracle,
        skein.open() as con,
    ):
        yield oracle, con


def rows(con, query):
    return comparable(con.execute(query).fetchall())


def test_queries_agree_in_rows_and_order(engines):
    oracle, con = engines
    for engine in engines:
        engine.execute("CREATE TABLE t AS FROM range(5) r(k) ORDER BY k DESC")
    # DuckDB has no type for dates in mixed formats, whereas Skein detects them.
    oracle.execute(
        "CREATE TABLE sales AS FROM read_csv('days.csv', types = {'day': 'text'})"
    )
    con.execute("CREATE TABLE sales AS FROM 'days.csv'")
    assert con.sql("SELECT DISTINCT typeof(day) FROM sales").fetchall() == [("DATE",)]
    for query in [
        "SELECT filename, count(*) FROM 'a*.csv' GROUP BY filename ORDER BY 1",
        "SELECT *, filename FROM read_csv('a*.csv') WHERE filename LIKE '%2%'",
        "SELECT f, f.FileName FROM 'a2.csv' f",
        "SELECT COLUMNS(*) FROM 'a2.csv' WHERE filename = 'a2.csv'",
        "SELECT a.filename, o.filename FROM 'a1.csv' a JOIN 'own.csv' o USING (n)",
        "SELECT filename FROM 'own.csv'",
        "SELECT x, y, filename FROM 'a2.csv' f(x, y)",
        "SELECT avg(mass::double) FROM 'gaps.csv' WHERE mass != 'NA'",
        "SELECT n, mass = 'NA', NULLIF(mass, 'NA')::double FROM 'gaps.csv'",
        "FROM 'a1.csv' POSITIONAL JOIN t",
        "FROM t POSITIONAL JOIN 'a1.csv' AS 'b' WHERE k <> 3",
        "FROM t POSITIONAL JOIN range(0) e",
        "FROM range(0) e POSITIONAL JOIN t",
        "FROM (VALUES (8), (6)) v(a) POSITIONAL JOIN t POSITIONAL JOIN 'a1.csv'",
        "FROM t a POSITIONAL JOIN (FROM t ORDER BY k) b JOIN t c ON c.k = b.k + 1 ORDER BY 1",
        "FROM t POSITIONAL JOIN (SELECT max(k) AS m FROM t)",
        "WITH w AS (FROM t WHERE k > 1) SELECT a.k - b.k FROM w a POSITIONAL JOIN w b",
        (
            "SELECT count(*), max(a + b), min(a + b) FROM range(300000) l(a)"
            " POSITIONAL JOIN range(299999, 9, -1) r(b)"
        ),
        (
            "SELECT n, coalesce(try_strptime(day, '%m/%d/%Y'), try_strptime(day, '%Y-%m-%d'),"
            " try_strptime(day, '%Y/%m/%d')) FROM sales"
        ),
        "SELECT strptime(day, ['%m/%d/%Y', '%Y-%m-%d', '%Y/%m/%d']) FROM sales",
    ]:
        assert rows(con, query) == rows(oracle, query), query


def test_implicit_filename_yields_to_other_names(engines):
    _, con = engines
    joined = "SELECT filename FROM 'a1.csv' JOIN 'own.csv' USING (n)"
    assert con.sql(joined).fetchall() == [("mine",)]
    aliased = "SELECT s AS filename FROM 'a1.csv' WHERE filename = 'b'"
    assert con.sql(aliased).fetchall() == [("b",)]
    with pytest.raises(skein.Error, match='"other" does not exist'):
        con.execute("SELECT filename, other FROM 'a1.csv'")


def test_implicit_filename_does_not_reach_a_view(engines):
    _, con = engines
    con.execute("""CREATE TABLE docs AS SELECT 'g' AS filename;
        CREATE VIEW allowed AS
        FROM docs WHERE NOT EXISTS (FROM 'a2.csv' WHERE s = filename)""")
    assert con.sql("SELECT f.filename FROM 'a1.csv' f, allowed").fetchall() == []
    with pytest.raises(skein.Error, match='"filename" does not exist'):
        con.execute("CREATE VIEW names AS SELECT filename FROM 'a1.csv'")


def test_positional_join_of_frames(engines):
    _, con = engines
    con.register("letters", pa.table({"s": ["c", "a", "b"]}))
    con.register("numbers", pa.table({"n": [2, 1]}))
    paired = con.sql("FROM letters POSITIONAL JOIN numbers").fetchall()
    assert paired == [("c", 2), ("a", 1), ("b", None)]


def test_use_follows_create_schema_in_one_script(engines):
    _, con = engines
    con.execute("CREATE SCHEMA s; USE s; CREATE TABLE t AS SELECT 1")
    assert con.sql("FROM s.t").fetchall() == [(1,)]


def test_positional_join_needs_an_order(engines):
    _, con = engines
    con.execute("CREATE TABLE keyed (k int PRIMARY KEY)")
    for statement in [
        "FROM keyed POSITIONAL JOIN range(2)",
        "FROM range(2) POSITIONAL JOIN (SELECT DISTINCT s FROM 'a1.csv')",
        "CREATE VIEW v AS FROM range(2) a(x) POSITIONAL JOIN range(2) b(y)",
    ]:
        with pytest.raises(skein.Error, match="row_number"):
            con.execute(statement)


def test_overwrite_or_ignore_replaces_only_the_written_partitions(engines):
    found = []
    for engine, folder in zip(engines, ("theirs", "ours"), strict=True):
        for values in ("(1, 'a b'), (2, 'c'), (3, NULL)", "(4, 'a b'), (5, 'd')"):
            engine.execute(
                f"COPY (FROM (VALUES {values}) v(n, p)) TO '{folder}' (FORMAT parquet,"
                " PARTITION_BY p, OVERWRITE_OR_IGNORE)"
            )
        found.append(rows(engine, f"SELECT n FROM '{folder}/*/*.parquet' ORDER BY n"))
    assert found[0] == found[1] == comparable([(2,), (3,), (4,), (5,)])
    _, con = engines
    for n in (1, 2):
        for target in ("one.csv", "plain/"):
            con.execute(f"COPY (SELECT {n} AS n) TO '{target}' (OVERWRITE_OR_IGNORE)")
            assert con.sql(f"FROM '{target}'").fetchall() == [(n,)]
    with pytest.raises(skein.Error, match="not empty"):
        con.execute("COPY (SELECT 1) TO 'plain/' (OVERWRITE_OR_IGNORE false)")
    with pytest.raises(skein.Error, match="cannot be combined"):
        con.execute("COPY (SELECT 1) TO 'plain/' (OVERWRITE_OR_IGNORE, APPEND)")
    con.execute("COPY (SELECT 3 AS n) TO 'plain/' (APPEND)")
    with pytest.raises(skein.Error, match="were appended"):
        con.execute("COPY (SELECT 4 AS n) TO 'plain/' (OVERWRITE_OR_IGNORE)")
    assert con.sql("FROM 'plain/' ORDER BY n").fetchall() == [(2,), (3,)]


def test_option_that_only_tunes_a_file_gives_a_notice(engines):
    _, con = engines
    with pytest.warns(skein.NoticeWarning, match="row_group_size has no effect"):
        con.execute("COPY (SELECT 1) TO 'a.parquet' (ROW_GROUP_SIZE 100000)")
    assert con.sql("FROM 'a.parquet'").fetchall() == [(1,)]


def test_random_globs_agree(engines):
    oracle, con = engines
    draw = random.Random(1)

    def word(parts, most):
        return "".join(draw.choices(parts, k=draw.randint(0, most)))

    classes = ["[ab]", "[!a]", "[a-c]", "[]a]", "[!]]", "[a-]", "[é-ü]", "[a", "\\*"]
    patterns = {word([*"ab**?é-]", *classes], 4) for _ in range(300)}
    texts = {word("aabbcé*-]", 4) for _ in range(150)}
    query = (
        "SELECT p, t FROM unnest(?::text[]) a(p), unnest(?::text[]) b(t) WHERE t GLOB p"
    )
    values = [sorted(patterns), sorted(texts)]
    expected = set(oracle.execute(query, values).fetchall())
    assert len(expected) > 1000
    assert set(con.execute(query, values).fetchall()) == expected
