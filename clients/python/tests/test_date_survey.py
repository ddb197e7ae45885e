"""Which rows decide the order of day and month in a cast, and which are not read."""

from datetime import date

import pytest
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


def test_a_lookup_reads_only_the_sample(db):
    fill(db, "03/04/2024", "25/04/2024")
    assert column(db, "SELECT day::date FROM t WHERE id < 1") == [APRIL_3]
    for condition, values in ("id = 0", None), ("id = ?", [0]), ("id IN (0, -1)", None):
        with notices() as told:
            found = column(db, f"SELECT day::date FROM t WHERE {condition}", values)
        assert (found, len(told)) == ([MARCH_4], 1)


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
