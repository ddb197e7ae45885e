"""One node returns the rows of frames and files in their order."""

import numpy as np
import pyarrow as pa
import pyarrow.parquet as pq
import pytest

import skein

ROWS = 420_000
ALL = np.arange(ROWS)
FRAME = pa.table(
    {
        "i": ALL,
        "x": pa.array(ALL / 2, mask=ALL % 5 == 0),
        "s": pa.array(ALL).cast(pa.string()),
        "k": pa.array(ALL % 7).cast(pa.string()),
        "l": pa.ListArray.from_arrays(np.arange(ROWS + 1), ALL),
    }
)


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    folder = tmp_path_factory.mktemp("order")
    pq.write_table(FRAME, folder / "groups.parquet", row_group_size=9000)
    return folder


@pytest.fixture(scope="module")
def db(folder):
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("GOMAXPROCS", "6")
        with skein.connect(path=folder / "db", autocommit=True) as c:
            c.register("frame", FRAME)
            c.execute(f"CREATE VIEW file AS FROM '{folder}/groups.parquet'").close()
            yield c


def fetch(c, query):
    with c.execute(query) as cursor:
        return cursor.fetch_arrow_table()


def expect(c, query, want):
    np.testing.assert_array_equal(fetch(c, query)[0].to_numpy(), want, err_msg=query)


QUERIES = {
    "SELECT i, x * 2 FROM {t}": ALL,
    "SELECT i FROM {t} WHERE i % 3 = 0": ALL[::3],
    "SELECT s::int FROM {t} WHERE i % 9973 = 0 OR i > 400000": ALL[
        (ALL % 9973 == 0) | (ALL > 400000)
    ],
    "SELECT i FROM {t} LIMIT 7": ALL[:7],
    "SELECT i FROM {t} WHERE k = '0' LIMIT 30000 OFFSET 20000": ALL[::7][20000:50000],
    "SELECT max(i) FROM (FROM {t} LIMIT 200000)": [199999],
    "SELECT i FROM {t} WHERE 1 / (i - 150000) < 5 LIMIT 100000": ALL[:100000],
    "WITH c AS MATERIALIZED (SELECT i + 1 AS j FROM {t}) SELECT j - (SELECT min(j) FROM c) FROM c": ALL,
    "SELECT count(*) FROM (SELECT i, row_number() OVER () AS n FROM {t}) WHERE n <> i + 1": [
        0
    ],
    "SELECT i FROM {t} QUALIFY row_number() OVER () <= 9": ALL[:9],
    "SELECT i, x / sum(x) OVER () FROM {t}": ALL,
    "SELECT unnest([2 * i, 2 * i + 1]) FROM {t}": np.arange(2 * ROWS),
    "SELECT i + 1 FROM (SELECT i FROM {t} ORDER BY i DESC) WHERE i % 2 = 1": ALL[::-2]
    + 1,
    "SELECT i, (SELECT s FROM {t} WHERE i = 5) FROM {t} WHERE i > (SELECT min(i) FROM {t})": ALL[
        1:
    ],
    "SELECT i FROM {t} WHERE k = (SELECT min(k) FROM {t})": ALL[::7],
    "SELECT i FROM {t} WHERE k = (SELECT k FROM {t} WHERE i = 7)": ALL[::7],
    "SELECT i FROM {t} WHERE i < (SELECT min(i) + 5 FROM {t}) OR i > (SELECT max(i) - 300000 FROM {t})": np.r_[
        :5, 120000:ROWS
    ],
    "SELECT i FROM {t} WHERE k IN (SELECT k FROM {t} WHERE i = 0)": ALL[::7],
    "SELECT -i FROM (SELECT i FROM {t} UNION ALL SELECT 5 UNION ALL SELECT i FROM frame)": -np.r_[
        ALL, 5, ALL
    ],
    "SELECT i FROM {t} WHERE i < 2 UNION ALL SELECT count(*) FROM {t} UNION ALL VALUES (9), (8)": [
        0,
        1,
        ROWS,
        9,
        8,
    ],
    "SELECT i FROM {t} UNION ALL SELECT i FROM {t} LIMIT 4 OFFSET 419998": [
        419998,
        419999,
        0,
        1,
    ],
}


@pytest.mark.parametrize("source", ["frame", "file"])
@pytest.mark.parametrize("query", QUERIES)
def test_queries(db, source, query):
    expect(db, query.format(t=source), QUERIES[query])


@pytest.mark.parametrize("source", ["frame", "file"])
@pytest.mark.parametrize("step", [1, 2, 100])
def test_buffered_values(db, source, step):
    got = fetch(db, f"FROM {source} WHERE i % {step} = 0")
    assert got.cast(FRAME.schema).equals(FRAME.take(ALL[::step]))


def test_frame_in_a_transaction(db, folder):
    with skein.connect(path=folder / "db") as c:
        c.execute("CREATE TABLE pending (i int)").close()
        c.register("own", FRAME)
        expect(c, "SELECT i FROM own", ALL)
        c.rollback()


@pytest.mark.parametrize("kind", ["csv", "csv.gz", "json", "parquet", "arrow", "xlsx"])
def test_written_files(db, folder, kind):
    step = 20 if kind == "xlsx" else 1
    cuts = [0, 300_000, 300_020, ROWS]
    for n in range(3):
        rows = f"SELECT i, k FROM frame WHERE i >= {cuts[n]} AND i < {cuts[n + 1]} AND i % {step} = 0"
        db.execute(f"COPY ({rows}) TO '{folder}/part{n}.{kind}'").close()
    expect(db, f"SELECT i FROM '{folder}/part*.{kind}'", ALL[::step])
    if kind in ("csv", "parquet"):
        listed = f"read_{kind}(['{folder}/part2.{kind}', '{folder}/part0.{kind}'])"
        expect(db, f"SELECT i FROM {listed}", np.r_[300_020:ROWS, :300_000])


@pytest.fixture(scope="module")
def analyst(db, folder):
    with skein.open(folder / "db") as session:
        yield session.register("frame", FRAME)


@pytest.mark.parametrize(
    "source",
    [
        "frame",
        "file",
        "(FROM file WHERE i < 99999 UNION ALL FROM frame WHERE i >= 99999)",
        "(WITH c AS MATERIALIZED (FROM file) FROM c WHERE i >= (SELECT min(i) FROM c))",
        "(FROM (FROM file ORDER BY s) ORDER BY i)",
        f"(SELECT i, i::text s, (i % 7)::text k FROM range({ROWS}) r(i))",
    ],
)
def test_aggregates_follow_the_source(analyst, source):
    def of(part):
        even, values = part[part % 2 == 0], part.tolist()
        return part[0], part[-1], even[-1], values, ",".join(map(str, values))

    query = f"""SELECT first(i), last(i), last(i) FILTER (i % 2 = 0), list(i),
        string_agg(s) FROM {source}"""
    groups = [of(ALL[k::7]) for k in range(7)]
    for clause, want in {
        "": [of(ALL)],
        "GROUP BY k ORDER BY k": groups,
        "GROUP BY ROLLUP (k) ORDER BY k": [*groups, of(ALL)],
    }.items():
        same = analyst.execute(f"{query} {clause}").fetchall() == want
        assert same, clause
    pivot = f"PIVOT (SELECT k, i FROM {source}) ON k USING last(i)"
    assert analyst.execute(pivot).fetchone() == tuple(ALL[-7:])


def test_other_aggregates_number_no_rows(db, analyst):
    def numbers(c, query):
        return "row_number" in str(c.execute(f"EXPLAIN SELECT {query}").fetchall())

    assert numbers(analyst, "last(i) FROM file")
    assert not numbers(db, "last(i) FROM file")
    assert not numbers(analyst, "sum(x), any_value(s), last(i ORDER BY s) FROM file")
    assert not numbers(analyst, "last(i) FROM file JOIN frame USING (i)")
    analyst.execute("CREATE VIEW latest AS SELECT last(i) FROM file")
    assert numbers(db, "* FROM latest")
