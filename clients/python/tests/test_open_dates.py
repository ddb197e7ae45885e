"""The order of day and month in the texts that the sessions of open() cast to dates."""

import json
import warnings
from contextlib import contextmanager
from datetime import date, datetime

import pandas as pd
import pyarrow as pa
import pyarrow.parquet as pq
import pytest

import skein
from skein.notices import NoticeWarning

MARCH_2, APRIL_3, MARCH_4 = date(2024, 3, 2), date(2024, 4, 3), date(2024, 3, 4)
APRIL_25, MARCH_25 = date(2024, 4, 25), date(2024, 3, 25)

# The texts of a column, and their dates.
COLUMNS = {
    "dots": (["02.03.2024", "03.04.2024"], [MARCH_2, APRIL_3]),
    "dots with spaces": (["2. 3. 2024", " 3.4.2024"], [MARCH_2, APRIL_3]),
    "day shown": (["03/04/2024", "25/04/2024"], [APRIL_3, APRIL_25]),
    "dashes": (["03-04-2024", "25-04-2024"], [APRIL_3, APRIL_25]),
    "month shown": (["03/04/2024", "03/25/2024"], [MARCH_4, MARCH_25]),
    "month shown with dots": (["03.04.2024", "03.25.2024"], [MARCH_4, MARCH_25]),
    "open": (["03/04/2024", "2024-03-02"], [MARCH_4, MARCH_2]),
    "clock": (["03/04/2024 9:30", "25/04/2024 18:00"], [APRIL_3, APRIL_25]),
}

pytestmark = pytest.mark.filterwarnings("ignore::skein.notices.NoticeWarning")


@pytest.fixture(autouse=True)
def in_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@contextmanager
def notices():
    """Collect the notices of casts, which are those that name the setting."""
    texts = []
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always", NoticeWarning)
        yield texts
    texts += [str(w.message) for w in caught if "skein.date_order" in str(w.message)]


def column(db, sql, parameters=None):
    return [row[0] for row in db.execute(sql, parameters).fetchall()]


def frame_of(texts):
    return pd.DataFrame({"id": range(len(texts)), "day": texts})


def sources(db, texts):
    """Store the texts in every kind of source, and return their names in SQL."""
    frame = frame_of(texts)
    db.register("offered", frame)
    frame.to_csv("a.csv", index=False)
    frame.to_parquet("a.parquet", row_group_size=1)
    frame.to_json("a.json", orient="records", lines=True)
    for i in range(len(texts)):
        frame[i : i + 1].to_parquet(f"part{i}.parquet")
    db.execute("CREATE TABLE stored AS FROM offered; CREATE VIEW seen AS FROM stored")
    files = "'a.csv'", "'a.parquet'", "'a.json'", "'part*.parquet'"
    return "offered", "stored", "seen", "read_csv('a.csv', all_varchar = true)", *files


@pytest.mark.parametrize("name", COLUMNS)
def test_a_column_has_one_order(db, name):
    texts, dates = COLUMNS[name]
    db.execute("CREATE TABLE typed (id int PRIMARY KEY, day date)")
    for source in sources(db, texts):
        for cast in "day::date", "TRY_CAST(day AS date)", "day::timestamptz::date":
            assert column(db, f"SELECT {cast} FROM {source} ORDER BY id") == dates
        assert column(db, f"SELECT day::date FROM {source} WHERE id = 0") == dates[:1]
        first = f"SELECT day::date FROM (FROM {source} ORDER BY id LIMIT 1)"
        assert column(db, first) == dates[:1]
        for write in (
            f"INSERT INTO typed FROM {source}",
            f"UPDATE typed SET day = s.day FROM {source} s WHERE s.id = typed.id",
            (
                f"MERGE INTO typed USING {source} s ON s.id = typed.id "
                "WHEN MATCHED THEN UPDATE SET day = s.day"
            ),
        ):
            db.execute(f"UPDATE typed SET day = NULL; {write}")
            assert column(db, "SELECT day FROM typed ORDER BY id") == dates, write
        db.execute("DELETE FROM typed")


@pytest.mark.parametrize("name", COLUMNS)
def test_loads_have_that_order(db, name):
    texts, dates = COLUMNS[name]
    frame = frame_of(texts)
    frame.to_parquet("a.parquet")
    db.execute("CREATE TABLE typed (id int, day date)")
    db.append("typed", frame)
    db.execute("COPY typed FROM 'a.parquet'")
    frame.to_sql("typed", db._connection, if_exists="append", index=False)
    assert column(db, "SELECT day FROM typed ORDER BY id") == [
        d for d in dates for _ in range(3)
    ]
    db.register("offered", frame)
    db.execute("CREATE TABLE altered AS FROM offered")
    db.execute("ALTER TABLE altered ALTER day TYPE date USING trim(day)::date")
    assert column(db, "SELECT day FROM altered ORDER BY id") == dates


@pytest.mark.parametrize(
    "query",
    [
        "SELECT trim(day)::date FROM t",
        "SELECT ([day]::date[])[1] FROM t",
        "SELECT ({'d': day, 'n': '1'}::struct(d date, n int)).d FROM t",
        "SELECT (TRY_CAST([day] AS date[]))[1] FROM t",
        "SELECT (TRY_CAST({'d': day} AS struct(d date))).d FROM t",
        "SELECT (TRY_CAST('{' || day || '}' AS date[]))[1] FROM t",
        "SELECT (to_json([day])::date[])[1] FROM t",
        "SELECT (to_json({'d': day})::struct(d date)).d FROM t",
        "SELECT list_transform([day], lambda x: x::date)[1] FROM t",
        "SELECT date(day) FROM t",
        "SELECT (('[' || day || ']')::date[])[1] FROM t",
        "SELECT (to_json(day))::date FROM t",
        "SELECT d::date FROM (SELECT unnest([day]) AS d FROM t)",
        "SELECT day::date FROM t GROUP BY day::date",
        "SELECT max(day)::date FROM t GROUP BY id",
        "SELECT day::varchar(10)::date FROM t",
        "WITH c AS MATERIALIZED (FROM t) SELECT b.day::date FROM c a JOIN c b USING (id)",
        "SELECT day::date FROM (FROM t WHERE id = 0 UNION ALL FROM t WHERE id = 1)",
        "SELECT (SELECT u.day::date FROM t u WHERE u.id = t.id) FROM t",
        "SELECT d FROM (VALUES (DATE '2024-04-03'), ('2024-04-25')) v(d) JOIN t ON day = d",
        "SELECT coalesce(a.day, b.day)::date FROM t a JOIN t b USING (id)",
        "SELECT first_value(day) OVER (PARTITION BY id)::date FROM t",
        "SELECT as_date(day) FROM t",
        "FROM dated",
    ],
)
def test_the_order_follows_the_values(db, query):
    db.execute("""CREATE TABLE t (id int, day text);
        CREATE VIEW dated AS SELECT day::date FROM t;
        CREATE MACRO as_date(x) AS x::date;
        INSERT INTO t VALUES (0, '03/04/2024'), (1, '25/04/2024')""")
    assert sorted(column(db, query)) == [APRIL_3, APRIL_25]
    db.execute("UPDATE t SET day = replace(day, '/', '.')")
    assert sorted(column(db, query)) == [APRIL_3, APRIL_25]


def test_a_late_row_shows_the_order(db):
    frame = frame_of(["03/04/2024"] * 700_000 + ["25/04/2024"])
    db.execute("CREATE TABLE typed (id int, day date)")
    db.append("typed", frame)
    frame.to_sql("typed", db._connection, if_exists="append", index=False)
    assert column(db, "SELECT DISTINCT month(day) FROM typed") == [4]
    db.register("offered", frame)
    assert column(db, "SELECT day::date FROM offered LIMIT 1") == [APRIL_3]
    late = frame_of(["2024-04-01"] * 300_000 + ["03/04/2024", "25/04/2024"])
    db.register("late", late)
    assert column(db, "SELECT DISTINCT month(TRY_CAST(day AS date)) FROM late") == [4]
    assert column(db, "SELECT max(day::date) FROM late WHERE id >= 0") == [APRIL_25]


def ingest_stream(db, batches):
    stream = pa.RecordBatchReader.from_batches(batches[0].schema, batches)
    with db._connection.cursor() as cursor:
        cursor.adbc_ingest("typed", stream, "append")


@pytest.mark.parametrize("name", COLUMNS)
def test_a_stream_waits_for_the_order(db, name):
    texts, dates = COLUMNS[name]
    db.execute("CREATE TABLE typed (id serial, day date)")
    ingest_stream(db, [pa.record_batch({"day": [text]}) for text in texts])
    assert column(db, "SELECT day FROM typed ORDER BY id") == dates


def test_a_stream_fails_if_it_shows_the_order_too_late(db):
    db.execute("CREATE TABLE typed (day date)")
    padded = pa.record_batch({"day": ["03/04/2024" + " " * 100] * 10_000})
    with pytest.raises(skein.Error, match="skein.date_order = 'dmy'"):
        ingest_stream(db, [padded] * 40 + [pa.record_batch({"day": ["25/04/2024"]})])
    assert column(db, "FROM typed") == []


def test_dots_and_slashes_in_a_stored_column(db):
    frame_of(["03/25/2024", "03/04/2024", "03.04.2024"]).to_parquet("a.parquet")
    db.execute("CREATE TABLE typed (id int, day date); COPY typed FROM 'a.parquet'")
    found = column(db, "SELECT day FROM typed ORDER BY id")
    assert found == [MARCH_25, MARCH_4, APRIL_3]


def test_another_column_shows_the_order(db):
    frame = pd.DataFrame({"ordered": ["25/03/2024"], "sent": ["03/04/2024"]})
    frame.to_csv("a.csv", index=False)
    db.register("offered", frame)
    for source in "offered", "'a.csv'":
        assert column(db, f"SELECT sent::date FROM {source}") == [APRIL_3]


@pytest.mark.parametrize(
    ("texts", "dates"),
    [
        (["03/04/2024", "25/04/2024", "04/25/2024"], [MARCH_4, None, APRIL_25]),
        (["03/04/24", "25/04/24"], [None, None]),
    ],
)
def test_no_single_order(db, texts, dates):
    for source in sources(db, texts):
        with pytest.raises(skein.Error, match="order of day and month"):
            column(db, f"SELECT day::date FROM {source}")
        with notices() as told:
            query = f"SELECT TRY_CAST(day AS date) FROM {source} ORDER BY id"
            assert column(db, query) == dates
        assert len(told) == 1


def test_an_open_order_gives_one_notice(db):
    db.execute("CREATE TABLE typed (id int, day date)")
    frame = frame_of(["03/04/2024", "05/06/2024"])
    actions = [
        lambda s=s: column(db, f"SELECT day::date, day::timestamp FROM {s}")
        for s in sources(db, list(frame.day))
    ]
    actions += [
        lambda: db.execute("INSERT INTO typed FROM 'a.csv'"),
        lambda: db.execute("INSERT INTO typed FROM stored"),
        lambda: db.execute(
            "INSERT INTO typed VALUES (0, '03/04/2024'), (0, '3/4/2024')"
        ),
        lambda: db.execute("INSERT INTO typed VALUES (0, ?)", ["03/04/2024"]),
        lambda: db.executemany(
            "INSERT INTO typed VALUES (?, ?)", frame.values.tolist()
        ),
        lambda: column(db, "FROM typed WHERE day = ?", ["03/04/2024"]),
        lambda: db.append("typed", frame),
        lambda: frame.to_sql("typed", db._connection, if_exists="append", index=False),
    ]
    for order, wanted, count in ("auto", MARCH_4, 1), ("dmy", APRIL_3, 0):
        db.execute(f"DELETE FROM typed; SET skein.date_order = {order}")
        for i, action in enumerate(actions):
            with notices() as told:
                action()
            assert len(told) == count, i
        assert column(db, "SELECT DISTINCT day FROM typed WHERE id = 0") == [wanted]


def test_constants_and_parameters(db):
    db.execute("CREATE TABLE t (day date, at_time timestamp, days date[])")
    row = "02.03.2024", "02.03.2024 09:30", ["02.03.2024"]
    with notices() as told:
        db.execute("INSERT INTO t VALUES ('2.3.2024', '2.3.2024 9:30', '{2.3.2024}')")
        db.execute("INSERT INTO t VALUES (?, ?, ?)", row)
        found = db.execute("FROM t WHERE day = '02.03.2024' AND day IN (?)", row[:1])
        assert (
            found.fetchall() == [(MARCH_2, datetime(2024, 3, 2, 9, 30), [MARCH_2])] * 2
        )
        assert column(db, "SELECT TRY_CAST('02.03.2024'::text AS date)") == [MARCH_2]
    assert told == []
    assert column(db, "SELECT '03.25.2024'::date") == [MARCH_25]
    assert column(db, "SELECT TRY_CAST('25/04/2024' AS date)") == [None]
    with pytest.raises(skein.Error, match="skein.date_order"):
        db.execute("INSERT INTO t (day) VALUES ('03/04/2024'), ('25/04/2024')")
    insert = "INSERT INTO t (day) VALUES ('03.04.2024'), ('03.25.2024') RETURNING day"
    assert column(db, insert) == [MARCH_4, MARCH_25]
    insert = "INSERT INTO t (day) VALUES (?), (?) RETURNING day"
    assert column(db, insert, ["03.04.2024", "03.25.2024"]) == [MARCH_4, MARCH_25]
    db.execute("SET skein.dialect = postgresql; SET skein.date_order = dmy")
    assert column(db, "SELECT '02.03.2024'::date") == [date(2024, 2, 3)]


def test_definitions_ignore_the_setting_and_other_rows(db):
    db.execute("""SET skein.date_order = dmy;
        CREATE TABLE t (raw text, day date GENERATED ALWAYS AS (raw::date) STORED,
            since date DEFAULT '02.03.2024');
        CREATE INDEX ON t ((raw::date));
        INSERT INTO t (raw) VALUES ('03/04/2024'), ('03.04.2024');
        RESET skein.date_order""")
    assert db.execute("SELECT day, since FROM t ORDER BY raw").fetchall() == [
        (APRIL_3, MARCH_2),
        (MARCH_4, MARCH_2),
    ]
    found = "SELECT raw FROM t WHERE raw::date = '2024-04-03'"
    assert column(db, found) == ["03.04.2024"]


def test_statements_that_read_rows_early_or_again(db):
    db.execute("""CREATE TABLE t (id int, day text);
        INSERT INTO t VALUES (0, '03/04/2024'), (1, '25/04/2024');
        CREATE MATERIALIZED VIEW m AS SELECT id, TRY_CAST(day AS date) AS day FROM t""")
    assert column(db, "SELECT day FROM m ORDER BY id") == [APRIL_3, APRIL_25]
    db.execute("SET skein.date_order = mdy; REFRESH MATERIALIZED VIEW m")
    db.execute("RESET skein.date_order")
    assert column(db, "SELECT day FROM m ORDER BY id") == [APRIL_3, APRIL_25]
    pivot = db.sql("PIVOT (SELECT day FROM t WHERE id = 0) ON day::date USING count(*)")
    assert (pivot.columns, pivot.fetchall()) == (["2024-04-03"], [(1,)])
    recursion = """WITH RECURSIVE r (n, day) AS (SELECT 1, '02.03.2024' UNION ALL
        SELECT n + 1, day FROM r WHERE n < month(day::date)) SELECT day::date FROM r"""
    assert column(db, recursion) == [MARCH_2] * 3


def test_options_of_files(db, tmp_path):
    (tmp_path / "dots.csv").write_text("id;day\n0;02.03.2024\n")
    (tmp_path / "open.csv").write_text("day\n03/04/2024\nunknown\n")
    (tmp_path / "open.json").write_text(json.dumps({"id": 0, "day": "02.03.2024"}))
    pq.write_table(pa.table({"id": [0], "day": ["03/04/2024"]}), "open.parquet")
    db.execute("""CREATE TABLE t (id int, day date); COPY t FROM 'dots.csv';
        COPY t FROM 'open.json'; COPY t FROM 'open.parquet' (date_format 'dmy')""")
    assert column(db, "SELECT day FROM t ORDER BY 1") == [MARCH_2, MARCH_2, APRIL_3]
    given = "read_csv('open.csv', date_format => 'dmy')"
    assert column(db, f"SELECT max(TRY_CAST(day AS date)) FROM {given}") == [APRIL_3]


def test_copy_reads_nested_dates(db, tmp_path):
    (tmp_path / "a.json").write_text('{"s": {"d": "02.03.2024"}, "l": ["02.03.2024"]}')
    (tmp_path / "a.csv").write_text("s,l\n(02.03.2024),{02.03.2024}\n")
    (tmp_path / "b.csv").write_text("s,l\n(02/03/2024),{02/03/2024}\n")
    db.execute("""CREATE TABLE t (s struct(d date), l date[]); COPY t FROM 'a.json';
        COPY t FROM 'a.csv'; COPY t FROM 'b.csv' (date_format 'dmy')""")
    assert db.table("t").fetchall() == [({"d": MARCH_2}, [MARCH_2])] * 3


def test_casts_tell_what_the_reader_left_open(db, tmp_path):
    (tmp_path / "sums.csv").write_text("id;amount\n1;1.234\n2;17\n")
    (tmp_path / "zones.csv").write_text("t\n2024-03-02 10:00+02\n2024-03-02 10:00\n")
    db.execute("CREATE TABLE sums (id int, amount int)")
    with pytest.warns(NoticeWarning, match="may separate thousands"):
        db.execute("INSERT INTO sums FROM 'sums.csv'")
    with pytest.warns(NoticeWarning, match="TIMESTAMP ignores it"):
        column(db, "SELECT t::timestamp FROM 'zones.csv'")
    with pytest.warns(NoticeWarning, match="1970 to 2069"):
        assert column(db, "SELECT '02.03.55'::date") == [date(2055, 3, 2)]


@pytest.mark.parametrize("extension", ["csv", "json"])
def test_infinity_is_read_back_with_a_format(db, tmp_path, extension):
    file = f"'{tmp_path}/times.{extension}' (DATEFORMAT '%b %-d, %Y', TIMESTAMPFORMAT '%d.%m.%Y %H:%M')"
    db.execute(f"""CREATE TABLE t (d date, at timestamp, zoned timestamptz);
        INSERT INTO t SELECT x::date, x::timestamp, x::timestamptz
            FROM (VALUES ('infinity'), ('-infinity'), ('2024-03-04 10:00')) v (x);
        COPY t TO {file};
        CREATE TABLE back AS FROM t LIMIT 0;
        COPY back FROM {file}""")
    assert db.execute(
        "SELECT count(*) FROM (FROM t INTERSECT FROM back)"
    ).fetchall() == [(3,)]
