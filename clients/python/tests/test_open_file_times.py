"""The times of day of a text file still serve as the texts that release 0.5 made of them."""

import random
import warnings
from datetime import time

import pytest

import skein
from skein.notices import NoticeWarning

BUS = "line,day,t\n1,2024-03-01,9:30\n2,2024-03-01,10:30\n3,2024-03-02,\n"

EXPRESSIONS = r"""
substr(t, 1, 2); t LIKE '9%'; t ~ '^9'; split_part(t, ':', 1); length(t); t[1:2]; t.upper(); lpad(t, 5, '0')
t || 'x'; t || t; t::text; t::varchar(2); concat(t, 'x'); concat_ws('-', day, t); format('{}', t); printf('%s', t)
t <> ''; nullif(t, ''); t IN ('9:30', 'none'); coalesce(t, 'none'); coalesce(t, line::text); [t, 'none']
CASE WHEN line = 1 THEN t ELSE 'none' END; CASE t WHEN '' THEN 1 ELSE 2 END; try_cast(t AS int)
(t || ':00')::time; strptime(day || ' ' || t, '%Y-%m-%d %H:%M'); strptime(t::text, '%H:%M')
left(coalesce(t, '0:00'), 2); left(lag(t) OVER (ORDER BY line), 2); lag(t, 1, 'none') OVER (ORDER BY line)
[left(x, 2) FOR x IN [t]]; left((SELECT t), 2); t IN (SELECT t FROM stops); t NOT IN (SELECT t FROM stops)
t IS DISTINCT FROM 'none'; t IS DISTINCT FROM line::text; try_cast(t AS text); array_to_string([t], ',')
[t]::text[]; [t]::text
"""

QUERIES = [
    *(
        f"SELECT {e} AS x FROM {{bus}} ORDER BY line"
        for line in EXPRESSIONS.strip().splitlines()
        for e in line.split("; ")
    ),
    "SELECT string_agg(t, ',' ORDER BY line) FROM {bus}",
    "SELECT string_agg(DISTINCT t, ',' ORDER BY t) FROM {bus} WHERE line = 1",
    "SELECT split_part(t, ':', 1) AS h, count(*) FROM {bus} GROUP BY h ORDER BY h",
    "SELECT left(t, 1) FROM {bus} GROUP BY t ORDER BY 1",
    "SELECT left(x, 2) FROM (SELECT max(t) AS x FROM {bus} WHERE line = 1)",
    "SELECT line FROM {bus} b JOIN stops s ON b.t = s.t",
    "SELECT line, t::text FROM {bus} JOIN stops USING (t)",
    "SELECT line FROM {bus} b, stops s WHERE b.t <> s.t ORDER BY 1",
    "SELECT t FROM stops WHERE t IN (SELECT t FROM {bus})",
    "SELECT t FROM {bus} UNION SELECT t FROM stops ORDER BY 1",
    "SELECT t FROM stops EXCEPT SELECT t FROM {bus}",
    "SELECT t FROM {bus} UNION ALL SELECT 'total' ORDER BY 1",
    "SELECT left(t, 2) FROM (FROM {bus} UNION ALL BY NAME SELECT 4 AS line) ORDER BY line",
]


@pytest.fixture(autouse=True)
def tables(db, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "bus.csv").write_text(BUS)
    db.execute("""
        CREATE TABLE bus AS FROM 'bus.csv';
        CREATE TABLE texts AS FROM read_csv('bus.csv', types = {'t': 'VARCHAR'});
        CREATE TABLE stops AS FROM (VALUES ('9:30'), ('none')) v(t)
    """)


def column(db, query, parameters=None):
    return [row[0] for row in db.execute(query, parameters).fetchall()]


@pytest.mark.parametrize("query", QUERIES)
def test_a_use_as_text_gets_the_text(db, query):
    want = db.sql(query.replace("{bus}", "texts")).fetchall()
    db.execute(f"CREATE VIEW stored AS {query.replace('{bus}', 'bus')}")
    assert db.table("stored").fetchall() == want
    for source in "bus", "'bus.csv'":
        assert db.sql(query.replace("{bus}", source)).fetchall() == want


@pytest.mark.parametrize("source", ["bus", "'bus.csv'"])
def test_other_uses_in_the_statement_see_times(db, source):
    with warnings.catch_warnings():
        warnings.simplefilter("error", NoticeWarning)
        for query, want in [
            ("SELECT t FROM {} WHERE t LIKE '%30' ORDER BY t", [time(9, 30), time(10, 30)]),
            ("SELECT left(max(t), 2) FROM {}", ["10"]),
            ("SELECT string_agg(t, ',' ORDER BY t) FROM {}", ["9:30,10:30"]),
            ("SELECT lag(t, 1, '-') OVER (ORDER BY t) FROM {} ORDER BY line", ["-", "9:30", "10:30"]),
            ("SELECT t::time::text FROM {} WHERE line = 1", ["09:30:00"]),
            ("SELECT line FROM {} b JOIN stops s ON b.t > s.t", [2]),
        ]:  # fmt: skip
            assert column(db, query.format(source)) == want, query


def test_an_order_of_texts_gets_a_notice(db):
    with pytest.warns(NoticeWarning, match="compared as text"):
        assert column(db, "SELECT line FROM bus WHERE t > '8'") == [1]


@pytest.mark.parametrize(
    ("condition", "value", "lines"),
    [
        ("t = ?", "9:30", [1]),
        ("t = ?", time(9, 30), [1]),
        ("t <> ?", "", [1, 2]),
        ("t > ?", "9:45", [2]),
        ("t > ?", time(9, 45), [2]),
        ("t IN (?, '10:30')", "none", [2]),
        ("t LIKE ?", "9%", [1]),
    ],
)
def test_parameter(db, condition, value, lines):
    query = f"SELECT line FROM bus WHERE {condition} ORDER BY 1"
    assert column(db, query, [value]) == lines


def test_writes_and_copies_keep_the_format(db):
    db.execute("""
        INSERT INTO bus (line, t) SELECT 4, t FROM stops WHERE t <> 'none';
        INSERT INTO bus (line, t) VALUES (5, '0:05:07');
        UPDATE bus SET t = replace(t, '10:', '8:') WHERE t LIKE '10%';
        DELETE FROM stops; INSERT INTO stops SELECT t FROM bus;
        CREATE TABLE copied AS FROM bus;
        CREATE MATERIALIZED VIEW seen AS FROM bus; REFRESH MATERIALIZED VIEW seen;
        SET skein.dialect = postgresql;
        CREATE TABLE plain AS FROM bus;
        CREATE TABLE altered AS FROM bus; ALTER TABLE altered ALTER t TYPE text
    """)
    for table in "stops", "copied", "seen", "plain", "altered":
        texts = column(db, f"SELECT trim(t) FROM {table} ORDER BY 1")
        assert texts == ["0:05:07", "8:30", "9:30", "9:30", None], table


def test_a_declared_time_is_no_text(db):
    db.execute("CREATE TABLE own (t time)")
    for source in "own", "read_csv('bus.csv', types = {'t': 'TIME'})":
        with pytest.raises(skein.Error, match="22008"):
            db.execute(f"SELECT coalesce(t, '9:75') FROM {source}")


@pytest.mark.parametrize("hour", ["{}", "{:02}"])
@pytest.mark.parametrize("places", [-1, 0, 1, 3, 6, 9])
def test_each_format_is_kept(db, tmp_path, hour, places):
    choose = random.Random(1).choice
    texts = []
    for h in [*range(24)] * 3:
        text = f"{hour.format(h)}:{choose(['00', '07', '50'])}"
        text += f":{choose(['00', '07', '50'])}" * (places >= 0)
        fraction = choose(["", "5", "000001", "120"]).ljust(places, "0")[:places]
        texts.append(text + f".{fraction}" * (places > 0))
    (tmp_path / "a.csv").write_text("n,t\n" + "".join(f"1,{t}\n" for t in texts))
    (tmp_path / "a.json").write_text("".join(f'{{"t": "{t}"}}\n' for t in texts))
    for name in "a.csv", "a.json":
        db.execute(f"CREATE OR REPLACE TABLE a AS SELECT t FROM '{name}'")
        assert db.table("a").types == ["TIME"]
        assert column(db, "SELECT trim(t) FROM a ORDER BY 1") == sorted(texts)


def test_a_file_with_several_formats_gives_its_own_text(db, tmp_path):
    (tmp_path / "a.csv").write_text("n,t\n1,9:30\n2,09:45:00\n3,10:15:20\n")
    with pytest.warns(NoticeWarning, match="stay text"):
        texts = column(db, "SELECT t || '' FROM 'a.csv'")
    assert texts == ["9:30", "09:45:00", "10:15:20"]
    db.execute("CREATE TABLE a AS FROM 'a.csv'")
    texts = column(db, "SELECT trim(t) FROM a ORDER BY t")
    assert texts == ["09:30", "09:45", "10:15:20"]
