"""Which rows decide the order of day and month in a cast, and which are not read."""

import warnings
from datetime import date

import pyarrow as pa
import pytest
from adbc_driver_manager import dbapi
from test_open_dates import APRIL_3, APRIL_25, MARCH_2, MARCH_4, column, notices

import skein

pytestmark = pytest.mark.filterwarnings("ignore::skein.notices.NoticeWarning")


@pytest.fixture(autouse=True)
def in_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def fill(db, first, *last):
    """Create a table whose last texts lie beyond the sample."""
    db.execute(f"""CREATE TABLE t (id int PRIMARY KEY, day text);
        INSERT INTO t SELECT i, '{first}' FROM range(200000) r(i)""")
    db.executemany("INSERT INTO t VALUES (?, ?)", list(enumerate(last, 900_000)))


@pytest.mark.parametrize(
    "query",
    [
        "SELECT ('01/0' || (i % 9 + 1) || '/2024')::date FROM range(1e12::bigint) r(i)",
        (
            "WITH RECURSIVE r (day) AS (SELECT '01/01/2024' UNION ALL FROM r) "
            "SELECT TRY_CAST(day AS date) FROM r"
        ),
    ],
)
def test_a_limit_ends_endless_rows(db, query):
    assert column(db, f"{query} LIMIT 1") == [date(2024, 1, 1)]


def test_a_lookup_has_the_order_of_its_column(db):
    fill(db, "03/04/2024", "25/04/2024")
    for condition, values in ("id < 1", None), ("id = ?", [0]), ("id IN (0, -1)", None):
        query = f"SELECT day::date FROM t WHERE {condition}"
        assert column(db, query, values) == [APRIL_3]


@pytest.mark.parametrize("cast", ["day::date", "TRY_CAST(trim(day) AS date)"])
def test_a_late_date_has_the_order_of_its_column(db, cast):
    fill(db, "2024-03-02", "03/04/2024", "25/04/2024")
    db.execute("COPY (FROM t ORDER BY id) TO 'a.parquet'; COPY t TO 'a.csv'")
    for source in "t", "'a.parquet'", "read_csv('a.csv', all_varchar = true)":
        for rest, count in (
            ("WHERE id::int = 900000", 1),
            ("WHERE id::int <= 900000", 200_001),
            ("ORDER BY id::int LIMIT 200001", 200_001),
        ):
            with notices() as told:
                found = column(db, f"SELECT {cast} FROM {source} {rest}")
            assert (len(found), max(found), len(told)) == (count, APRIL_3, 1), rest


@pytest.mark.parametrize("begin", ["SELECT 1", "BEGIN"])
def test_a_write_that_meets_a_late_date_has_one_effect(db, begin):
    fill(db, "2024-03-02", "03/04/2024", "25/04/2024")
    db.execute(f"CREATE TABLE typed (n serial, day date, runs int DEFAULT 0); {begin}")
    db.execute("INSERT INTO typed (day) SELECT day FROM t WHERE id <= 900000")
    summary = "SELECT count(*), max(n), max(day), max(runs) FROM typed"
    assert db.execute(summary).fetchall() == [(200_001, 200_001, APRIL_3, 0)]
    db.execute("""UPDATE typed SET runs = runs + 1, day = t.day FROM t
        WHERE t.id = n + 699999""")
    assert db.execute(summary).fetchall() == [(200_001, 200_001, APRIL_3, 1)]
    db.execute("CREATE OR REPLACE TABLE t AS SELECT day::date AS day FROM t")
    assert column(db, "SELECT DISTINCT month(day) FROM t ORDER BY 1") == [3, 4]


def test_a_query_with_an_effect_runs_once(db):
    fill(db, "2024-03-02", "03/04/2024", "25/04/2024")
    db.execute("CREATE SEQUENCE s")
    query = "SELECT nextval('s'), day::date FROM t WHERE id = 900000"
    assert db.execute(query).fetchall() == [(1, APRIL_3)]


def test_a_late_date_with_dots_among_american_dates(db):
    fill(db, "03/25/2024", "04.25.2024")
    for rest in "", "WHERE id = 900000", "WHERE id > 0":
        assert column(db, f"SELECT max(day::date) FROM t {rest}") == [APRIL_25]
    db.execute(
        "CREATE TABLE g (raw text, day date GENERATED ALWAYS AS (raw::date) STORED)"
    )
    assert column(db, "INSERT INTO g VALUES ('04.25.2024') RETURNING day") == [APRIL_25]


@pytest.mark.parametrize(
    "write",
    [
        "UPDATE t SET runs = runs + 1 RETURNING TRY_CAST(day AS date)",
        """INSERT INTO t (id) VALUES (0) ON CONFLICT (id) DO UPDATE
            SET runs = t.runs + 1, typed = TRY_CAST(t.day AS date) RETURNING typed""",
    ],
)
def test_casts_after_the_rows_are_chosen(db, write):
    db.execute("CREATE TABLE t (id int PRIMARY KEY, day text, typed date, runs int)")
    for text, wanted, count in ("2024-03-02", MARCH_2, 0), ("03/04/2024", MARCH_4, 1):
        db.execute(f"DELETE FROM t; INSERT INTO t VALUES (0, '{text}', NULL, 0)")
        with notices() as told:
            assert column(db, write) == [wanted]
        assert (len(told), column(db, "SELECT runs FROM t")) == (count, [1])


def test_a_batch_of_updates_gives_the_notice(db):
    fill(db, "2024-03-02", "03/04/2024")
    db.execute("CREATE TABLE typed (day date)")
    insert = "INSERT INTO typed SELECT day FROM t WHERE id = ?"
    with notices() as told:
        db.executemany(insert, [[0], [900_000]])
    assert (column(db, "FROM typed ORDER BY 1"), len(told)) == ([MARCH_2, MARCH_4], 1)


def test_the_next_result_has_the_notice_of_an_ingest(db):
    db.execute("CREATE TABLE typed (day date)")
    with dbapi.Cursor(db._connection) as plain:
        plain.adbc_ingest("typed", pa.table({"day": ["03/04/2024"]}), "append")
        for wanted in True, False:
            plain.execute("SELECT 1")
            metadata = plain.fetch_arrow_table().schema.metadata or {}
            assert (b"date_order" in metadata.get(b"skein.notices", b"")) == wanted


def test_an_invalid_date_fails(db):
    fill(db, "2024-03-02", "soon")
    with pytest.raises(skein.DataError, match="soon"):
        column(db, "SELECT max(day::date) FROM t")


@pytest.mark.parametrize(
    ("other", "count"), [("1.234,5", 1), ("1.234.567", 1), ("17", 0), ("1.5", 0)]
)
def test_a_point_that_separates_thousands(db, other, count):
    db.register("frame", pa.table({"id": [0, 1], "amount": ["1.234", other]}))
    db.execute("CREATE TABLE staged AS FROM frame; CREATE TABLE typed (amount int)")
    for source in "frame", "staged":
        for query, wanted in (
            (f"SELECT TRY_CAST(amount AS double) FROM {source} ORDER BY id", 1.234),
            (f"SELECT TRY_CAST(amount AS int) FROM {source} ORDER BY id", 1),
            (f"SELECT amount::double FROM {source} WHERE id = 0", 1.234),
            (
                f"INSERT INTO typed SELECT amount FROM {source} WHERE id = 0 RETURNING *",
                1,
            ),
        ):
            with warnings.catch_warnings(record=True) as caught:
                warnings.simplefilter("always")
                assert column(db, query)[0] == wanted
            assert sum("thousands" in str(w.message) for w in caught) == count, query


def test_dates_that_follow_iso_dates(db):
    fill(db, "2024-03-02", "03/04/2024")
    with notices() as told:
        assert column(db, "SELECT max(day::date) FROM t") == [MARCH_4]
    assert len(told) == 1
    db.execute("""INSERT INTO t VALUES (999999, '25/04/2024');
        COPY (FROM t ORDER BY id) TO 'a.parquet';
        CREATE TABLE typed (id int, day date); INSERT INTO typed FROM 'a.parquet'""")
    found = column(db, "SELECT DISTINCT day FROM typed ORDER BY 1")
    assert found == [MARCH_2, APRIL_3, APRIL_25]


def test_parameters_do_not_hide_the_column(db):
    texts = ["03/04/2024", "25/04/2024"]
    db.execute("CREATE TABLE t AS SELECT unnest(?::text[]) AS day", [texts])
    for query, value in (
        ("SELECT TRY_CAST(day AS date) FROM unnest(?::text[]) u(day)", texts),
        ("SELECT TRY_CAST(nullif(day, ?) AS date) FROM t", "unknown"),
    ):
        assert sorted(column(db, query, [value])) == [APRIL_3, APRIL_25]
    db.execute("CREATE TABLE typed (day date)")
    sets = [[["02.03.2024"]], [["03/04/2024"]]]
    db.executemany("INSERT INTO typed SELECT unnest(?::text[])::date", sets)
    assert column(db, "FROM typed ORDER BY 1") == [MARCH_2, MARCH_4]


@pytest.mark.parametrize(
    "query", ["SELECT TRY_CAST(? AS date)", "VALUES (trim(?::text)::date)"]
)
def test_a_parameter_without_a_table(db, query):
    for text, wanted, count in ("2024-03-02", MARCH_2, 0), ("03/04/2024", MARCH_4, 1):
        with notices() as told:
            assert column(db, query, [text]) == [wanted]
        assert len(told) == count


def test_one_mistyped_date_leaves_the_others(db):
    db.execute("""CREATE TABLE t (id int, day text);
        INSERT INTO t VALUES (0, '03/04/2024'), (1, '04/25/2024'), (2, '25/04/2024')""")
    with notices() as told:
        found = column(db, "SELECT TRY_CAST(day AS date) FROM t ORDER BY id")
    assert (found, len(told)) == ([MARCH_4, APRIL_25, None], 1)


def test_rows_behind_a_barrier_do_not_count(db):
    db.execute("""CREATE TABLE t (id int, day text);
        INSERT INTO t VALUES (0, '03/04/2024'), (1, '25/04/2024');
        CREATE VIEW v WITH (security_barrier) AS SELECT day, day::date AS typed
            FROM t WHERE id = 0;
        CREATE FUNCTION f() RETURNS date LANGUAGE sql SECURITY DEFINER
            AS 'SELECT day::date FROM t WHERE id = 0'""")
    for query in "SELECT typed FROM v", "SELECT day::date FROM v", "SELECT f()":
        assert column(db, query) == [MARCH_4], query


@pytest.mark.parametrize(
    "hide",
    [
        "DELETE FROM t WHERE id % 2 = 1; CREATE VIEW v AS FROM t",
        "CREATE VIEW v WITH (security_barrier) AS FROM t WHERE id % 2 = 0",
    ],
)
def test_a_dictionary_entry_without_a_row_does_not_count(db, hide):
    db.execute(f"""CREATE TABLE t (id int PRIMARY KEY, day text, n text);
        INSERT INTO t SELECT i, if(i % 2 = 0, '03/04/2024', '04/25/2024'), if(i % 2 = 0, '1.234', '1.5')
            FROM range(100000) r(i);
        INSERT INTO t VALUES (900000, '25/04/2024', '1.234,5');
        {hide}""")
    assert column(db, "SELECT DISTINCT day::date FROM v WHERE id < 90000") == [APRIL_3]
    if "DELETE" in hide:  # Numbers behind a barrier get no notice.
        with pytest.warns(skein.NoticeWarning, match="separate thousands"):
            db.execute("SELECT sum(n::double) FROM v WHERE id < 90000").fetchall()


def test_both_orders_with_dots_in_distant_rows(db):
    fill(db, "2024-01-01", "04.25.2024")
    db.execute(
        "CREATE VIEW v AS SELECT day FROM t UNION ALL VALUES ('25.04.2024'), ('03.04.2024')"
    )
    with pytest.raises(skein.DataError, match="22008"):
        column(db, "SELECT max(day::date) FROM v")


def test_files_of_several_countries(db, tmp_path):
    (tmp_path / "boston.csv").write_text("day\n03/04/2024\n04/25/2024\n")
    (tmp_path / "berlin.csv").write_text("day\n02.03.2024\n")
    (tmp_path / "leeds.csv").write_text("day\n03/04/2024\n")
    query = (
        "SELECT day::date FROM read_csv(['boston.csv', '{}.csv'], all_varchar = true)"
    )
    assert sorted(column(db, query.format("berlin"))) == [MARCH_2, MARCH_4, APRIL_25]
    with notices() as told:
        column(db, query.format("leeds"))
    assert len(told) == 1


def test_the_option_of_a_file_overrides_the_setting(tmp_path):
    (tmp_path / "a.csv").write_text("day\n03/04/2024\n")
    query = "SELECT day::date FROM read_csv('a.csv', all_varchar = true{})"
    with skein.open() as db:
        db.execute("SET skein.date_order = dmy")
        assert column(db, query.format("")) == [APRIL_3]
        assert column(db, query.format(", date_format = 'mdy'")) == [MARCH_4]
