"""DuckDB's options of the file functions, and paths as parameters."""

import re
import warnings

import pyarrow as pa
import pyarrow.parquet as pq
import pytest
import servers

import skein

ANALYST = {"skein.column_names": "preserve", "skein.dialect": "duckdb"}
SKIP, PAD = "ignore_errors = true", "null_padding = true"
RAGGED = "a,b,c/1,2,3/4,5/6,7,8,9/x,1,2//7/1,2,3,"
XY = "columns = {'X': 'INT', Y: 'VARCHAR'}"

# A file, the options, the result with its header, and the skipped rows. / ends a line.
AS_DUCKDB = [
    ("Id,Unit Price/1,2", "types = {'id': 'DOUBLE'}", "Id,Unit Price/1.0,2", 0),
    ("a,b/1,2", "dtypes = ['DECIMAL(4,2)']", "a,b/1.00,2", 0),
    ("a,b/1,2", "column_types = ['DOUBLE PRECISION', 'INT']", "a,b/1.0,2", 0),
    ("a,b/1,2", XY, "X,Y/1,2", 0),
    ("1;a/2;b", XY, "X,Y/1,a/2,b", 0),
    ("a/1", "columns = {x: 'TEXT'}, auto_detect = false", "x/a/1", 0),
    ("a,B/1,2", "names = ['X']", "X,B/1,2", 0),
    ("1,2/,/3,4", "header = false", "column0,column1/1,2/,/3,4", 0),
    (",A,a,a_1,/1,2,3,4,", "sep = ','", "column0,A,a_1,a_1_1,column4/1,2,3,4,", 0),
    (
        "Café Au (x),1st,Name/1,2,3",
        "normalize_names = 1",
        "cafe_au_x,_1st,_name/1,2,3",
        0,
    ),
    ("a/1", "filename = 'p', sample_size = 5", "a,p/1,a.csv", 0),
    (
        "d,n/20240131,20240131/,7",
        "dateformat = '%Y%m%d'",
        "d,n/2024-01-31,20240131/,7",
        0,
    ),
    ("d/03-Feb-24", "dateformat = '%d-%b-%y'", "d/2024-02-03", 0),
    ("t/1.2.24 9h", "timestampformat = '%d.%m.%y %Hh'", "t/2024-02-01 09:00:00", 0),
    (RAGGED, PAD, "a,b,c,column3/1,2,3,/4,5,,/6,7,8,9/x,1,2,/7,,,/1,2,3,", 0),
    ("a;b;c/1;x/4;y", f"{PAD}, nullstr = 'y'", "a,b,c/1,x,/4,,", 0),
    ("1/1,2", PAD, "column0,column1/1,/1,2", 0),
    ("a/1", f"{PAD}, names = ['x', 'y']", "x,y/1,", 0),
    (RAGGED, SKIP, "a,b,c/1,2,3/x,1,2/1,2,3", 3),
    (RAGGED, f"{SKIP}, types = ['INT']", "a,b,c/1,2,3/1,2,3", 4),
    ("a,b/1,2,3/4,5,6/1,2", SKIP, "a,b/1,2", 2),
    ("1,a/two,b/3,c", f"{SKIP}, {XY}", "X,Y/1,a/3,c", 1),
    ("31,Ann/three,Bo", f"{SKIP}, {XY}", "X,Y/31,Ann", 1),
    ("1,2,3/4", SKIP, "column0,column1,column2/1,2,3", 1),
    ("a,b/1,x/NA,y/,z", f"{SKIP}, {XY}", "X,Y/1,x/,z", 1),
    ("a,b/1,x/NA,y", f"{SKIP}, {XY}, nullstr = 'NA'", "X,Y/1,x/,y", 0),
]
OWN = [
    ("1/2,3/4,5", SKIP, "column0,column1/2,3/4,5", 1),
    ("Sales report/a,b/1,2/4/5,6", SKIP, "a,b/1,2/5,6", 1),
    ('a,b/1,"x/2,y/3,"z"/4,w', SKIP, "a,b/2,y/3,z/4,w", 1),
    ('a,b/1,"x/2,y/3,z",0/4,w', SKIP, "a,b/2,y/4,w", 2),
    ('"1,x/2,y', f"{SKIP}, header = false", "column0,column1/2,y", 1),
    ("a,b/1,2/1.5,2/x,2", f"{SKIP}, sample_size = 1", "a,b/1.0,2/1.5,2", 1),
    ("X,Y/1/2,b,c", f"{SKIP}, {PAD}, {XY}", "X,Y/1,", 1),
    ("", XY, "X,Y", 0),
]


@pytest.fixture(scope="module")
def root(tmp_path_factory):
    return tmp_path_factory.mktemp("files")


@pytest.fixture(scope="module")
def address(root):
    with servers.dev("--file-roots", str(root)) as address:
        yield address


@pytest.fixture
def cursor(address, schema):
    settings = {"search_path": schema, **ANALYST}
    with (
        skein.connect(address, autocommit=True, settings=settings) as c,
        c.cursor() as cursor,
    ):
        yield cursor


def put(path, text):
    path.write_text(text.replace("/", "\n") + "\n", encoding="utf-8")


def run(cursor, statement, *parameters):
    """Return the result as text, and the number of skipped rows."""
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        cursor.execute(statement, parameters or None)
        names = [d[0] for d in cursor.description or []]
        rows = [names, *cursor.fetchall()] if names else []
    counts = re.findall(r"skipped (\d+) row", " ".join(str(w.message) for w in caught))
    lines = [",".join("" if v is None else str(v) for v in row) for row in rows]
    return "/".join(lines), sum(map(int, counts))


@pytest.mark.parametrize(("text", "options", "want", "skipped"), AS_DUCKDB + OWN)
def test_options(cursor, root, text, options, want, skipped):
    put(root / "a.csv", text)
    source = f"FROM read_csv('a.csv', {options})"
    assert run(cursor, source) == (want, skipped)
    assert run(cursor, f"SELECT count(*) n {source}") == (
        f"n/{want.count('/')}",
        skipped,
    )


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ("types = {z: 'INT'}", "no file has"),
        ("types = ['INT', 'TEXT', 'INT']", "3 types"),
        ("types = ['NUMBR']", "NUMBR"),
        ("columns = ['a']", "takes a struct"),
        (f"columns = {{x: 'INT'}}, {SKIP}", "2 fields"),
        ("auto_detect = false", "needs the option columns"),
        ("store_rejects = true", "--rejects"),
        ("strict_mode = false", "null_padding"),
        (f"types = {{d: 'DATE'}}, {SKIP}", "ambiguous"),
    ],
)
def test_refusals(cursor, root, options, message):
    put(root / "a.csv", "a,d/1,03.04.2024")
    with pytest.raises(skein.Error, match=message):
        run(cursor, f"FROM read_csv('a.csv', {options})")


def test_stray_quotes_that_pair_up_are_reported(cursor, root):
    put(root / "a.csv", 'a,b/1,"x/2,y/3,z"')
    with pytest.warns(skein.NoticeWarning, match="quotes join lines.* line 2"):
        assert len(cursor.execute(f"FROM read_csv('a.csv', {SKIP})").fetchall()) == 1


def test_json(cursor, root):
    put(root / "a.json", '{"X":1,"z":2}/{bad/{"X":"x"}')
    assert run(cursor, f"FROM read_json('a.json', {XY}, {SKIP})") == ("X,Y/1,", 2)


def test_copy(cursor, root):
    run(cursor, "CREATE TABLE t (a int NOT NULL, b int)")
    put(root / "a.csv", "1/2,3/x,4/5,6,7")
    assert run(cursor, "COPY t FROM ? (NULL_PADDING, IGNORE_ERRORS)", "a.csv")[1] == 2
    run(cursor, "COPY (FROM t WHERE a > ? ORDER BY a) TO ? (HEADER)", 0, "out.csv")
    assert (root / "out.csv").read_text() == "a,b\n1,\n2,3\n"
    put(root / "a.csv", "a,b/,1")
    with pytest.raises(skein.IntegrityError):
        run(cursor, "COPY t FROM 'a.csv' (IGNORE_ERRORS)")


def test_names_follow_the_session(cursor, root):
    put(root / "a.csv", ",Id,id/1,2,3")
    put(root / "b.csv", "ID,More/4,5")
    pq.write_table(pa.table({"A": [1], "a": [2]}), root / "a.parquet")
    assert run(cursor, "FROM 'a.parquet'")[0] == "A,a_1/1,2"
    both = "FROM read_csv(['a.csv', 'b.csv'], union_by_name = true) ORDER BY 2"
    assert run(cursor, both)[0] == "column0,Id,id_1,More/1,2,3,/,4,,5"
    run(cursor, "CREATE TABLE t AS FROM 'a.csv'")
    run(cursor, "COPY t FROM 'a.csv'")
    assert run(cursor, "FROM t")[0] == "column0,Id,id_1/1,2,3/1,2,3"
    run(cursor, "SET skein.column_names = fold")
    assert run(cursor, "FROM 'a.csv'")[0] == "index,id,id_2/1,2,3"


@pytest.mark.parametrize("verb", ["DESCRIBE", "SUMMARIZE"])
@pytest.mark.parametrize(
    "source", ["'a.csv'", "TABLE 'a.csv'", "FROM 'a.csv'", "read_csv(?)"]
)
def test_descriptions(cursor, root, verb, source):
    put(root / "a.csv", "Unit Price/1")
    for statement in [f"{verb} {source}", f"FROM ({verb} {source})"]:
        assert (
            "/Unit Price," in run(cursor, statement, *["a.csv"] * source.count("?"))[0]
        )


def test_parameters(cursor, root):
    put(root / "a.csv", "n/1")
    put(root / "b.csv", "n;m/2;3")
    query = "FROM read_csv(?) WHERE n > ? ORDER BY n"
    for path, want in [
        ("a.csv", "n/1"),
        ("b.csv", "n,m/2,3"),
        (["a.csv", "b.csv"], "n,m/1,/2,3"),
    ]:
        assert run(cursor, query, path, 0)[0] == want
        run(cursor, f"CREATE OR REPLACE TABLE t AS {query}", path, 0)
        assert run(cursor, "FROM t ORDER BY n")[0] == want
    options = "SELECT *, ?::int z FROM read_csv(? || '.csv', sep = ?, header = ?, skip = ?, types = ?)"
    assert (
        run(cursor, options, None, "b", ";", True, 0, {"m": "DOUBLE"})[0]
        == "n,m,z/2,3.0,"
    )
    for statement, path, state in [
        ("FROM read_csv(?)", "../a.csv", "42501"),
        ("COPY t TO ?", "../a.csv", "42501"),
        ("FROM read_csv(?)", None, "22004"),
        ("PREPARE p AS FROM read_csv($1)", "a.csv", "0A000"),
    ]:
        with pytest.raises(skein.Error) as refused:
            run(cursor, statement, path)
        assert refused.value.sqlstate == state
    with pytest.raises(skein.NotSupportedError, match="once for each"):
        cursor.executemany(
            "INSERT INTO t SELECT n FROM read_csv(?)", [["a.csv"], ["b.csv"]]
        )
