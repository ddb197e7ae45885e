import datetime as dt
import uuid
from decimal import Decimal

import adbc_driver_flightsql.dbapi as plain
import pyarrow as pa
import pytest

import skein

KEY = uuid.UUID(int=7)
CASES = [
    (pa.int8(), [-128, 127]),
    (pa.uint8(), [0, 255]),
    (pa.uint16(), [65535]),
    (pa.uint32(), [2**32 - 1]),
    (pa.uint64(), [0, 2**64 - 1]),
    (pa.float16(), [1.5, -65504.0, 2.0**-24, float("inf")]),
    (pa.large_string(), ["", "ü"]),
    (pa.large_binary(), [b"\0"]),
    (pa.binary(3), [b"abc"]),
    (pa.binary(16), [b"0123456789abcdef"]),
    (pa.uuid(), [KEY.bytes]),
    (pa.json_(), ['{"a": 1}']),
    (pa.decimal32(5, 2), [Decimal("-999.99")]),
    (pa.decimal64(18, 0), [Decimal(10**18 - 1)]),
    (pa.decimal256(50, 2), [Decimal("-1.25")]),
    (pa.date64(), [dt.date(1, 1, 1)]),
    (pa.time32("s"), [dt.time(23, 59, 59)]),
    (pa.time32("ms"), [dt.time(0, 0, 0, 1000)]),
    (pa.time64("ns"), [dt.time(1, 2, 3, 4)]),
    (pa.timestamp("ns", "America/New_York"), [1]),
    (pa.timestamp("s", "+05:30"), [-1]),
    (pa.duration("s"), [-86401, 9 * 10**9]),
    (pa.duration("ms"), [1]),
    (pa.duration("us"), [-1, 9 * 10**15]),
    (pa.duration("ns"), [2**63 - 1, -(2**63) + 1]),
    (pa.map_(pa.string(), pa.uint8()), [[("a", 1), ("b", None)], []]),
    (pa.map_(pa.uint32(), pa.list_(pa.duration("ms"))), [[(1, [2, None])]]),
    (pa.list_(pa.float32(), 3), [[1, 2, None], None, None, [4, 5, 6]]),
    (pa.list_(pa.list_(pa.uint8(), 2), 1), [[[1, 2]], [None]]),
    (pa.large_list(pa.large_string()), [["a", None], []]),
    (pa.struct({"u": pa.uint64(), "s": pa.string()}), [{"u": 1, "s": None}]),
    (pa.dictionary(pa.int8(), pa.string()), ["b", "a", "b"]),
    (pa.dictionary(pa.uint32(), pa.large_string()), ["b"]),
    (pa.dictionary(pa.int32(), pa.uint16()), [3, 3, 9]),
    (pa.list_(pa.dictionary(pa.int16(), pa.string())), [["a", "a"], []]),
]


@pytest.fixture
def cursor(connection):
    connection.autocommit = True
    with connection.cursor() as cursor:
        yield cursor


@pytest.mark.parametrize(("kind", "values"), CASES, ids=[str(c[0]) for c in CASES])
def test_types_come_back(cursor, kind, values):
    # More rows than a batch has, so that slices are converted too.
    column = pa.array([None, *values] * 3000, kind)
    cursor.adbc_ingest("t", pa.table({"n": range(len(column)), "v": column}))
    for where, want in ("true", column), ("n < 0", column[:0]), ("n = 1", column[1:2]):
        cursor.execute(f"SELECT v FROM t WHERE {where} ORDER BY n")
        got = cursor.fetch_arrow_table()["v"]
        got.validate(full=True)
        assert got.type == kind
        if "dictionary" in str(kind):
            assert got.to_pylist() == want.to_pylist()
        else:
            assert got == pa.chunked_array([want])


def test_all_types_in_one_scan(cursor):
    # Workers encode a plain scan for the client, unless one column needs converting.
    columns = {f"c{i}": pa.array(v[-1:], kind) for i, (kind, v) in enumerate(CASES)}
    table = pa.table({"n": [1], "d": pa.array([1], pa.decimal128(5, 2)), **columns})
    cursor.adbc_ingest("t", table)
    for where, parameters in ("true", None), ("n = ?", (1,)), ("n = ?", (1,)):
        cursor.execute(f"SELECT * FROM t WHERE {where}", parameters)
        got = cursor.fetch_arrow_table()
        assert got.schema.types == table.schema.types
        batches = cursor.execute("TABLE t").fetch_record_batch()
        assert batches.read_all().schema == got.schema
        assert all(
            a.to_string() == b.to_string() for a, b in zip(got, table, strict=True)
        )


def test_large_types_in_each_way(cursor, address, schema):
    text, data = (
        pa.array(["é", None], pa.large_string()),
        pa.array([b"", b"x"], pa.large_binary()),
    )
    table = pa.table({"text": text, "data": data, "plain": ["a", "b"]})
    cursor.adbc_ingest("t", table)
    assert cursor.execute("TABLE t").fetch_arrow_table() == table
    assert cursor.execute("TABLE t").fetch_record_batch().read_all() == table
    with plain.connect(f"grpc://{address}", autocommit=True) as c, c.cursor() as other:
        other.executescript("SET skein.arrow_types = on")
        other.execute(f"TABLE {schema}.t")
        assert other.fetch_arrow_table() == table


def test_only_plain_references_and_only_on_request(cursor, address, schema):
    cursor.adbc_ingest("t", pa.table({"u": pa.array([255], pa.uint8())}))
    cursor.execute("CREATE VIEW v AS SELECT u AS w FROM t")
    for sql, kind in [
        ("SELECT w FROM v LEFT JOIN t ON false", pa.uint8()),
        ("SELECT u FROM t GROUP BY u", pa.uint8()),
        ("INSERT INTO t VALUES (1) RETURNING u", pa.uint8()),
        ("SELECT u + u FROM t", pa.int16()),
        ("SELECT u FROM t UNION ALL SELECT -1::smallint", pa.int16()),
    ]:
        assert cursor.execute(sql).fetch_arrow_table().schema.types == [kind], sql
    with plain.connect(f"grpc://{address}", autocommit=True) as c, c.cursor() as other:
        other.execute(f"SELECT u FROM {schema}.t")
        assert other.fetch_arrow_table().schema.types == [pa.int16()]


@pytest.mark.parametrize(
    ("kind", "value"),
    [
        (pa.uint8(), "256"),
        (pa.uint64(), "-1"),
        (pa.duration("s"), "interval '1 month'"),
        (pa.duration("s"), "interval '1 ms'"),
        (pa.duration("ns"), "interval '200000 days'"),
        (pa.list_(pa.int64(), 2), "ARRAY[1]"),
        (pa.binary(2), "'\\x00'"),
    ],
)
def test_values_that_no_longer_fit(cursor, kind, value):
    cursor.adbc_ingest("t", pa.table({"v": pa.array([None], kind)}))
    cursor.execute(f"UPDATE t SET v = {value}")
    with pytest.raises(skein.DataError, match="RESET"):
        cursor.execute("SELECT v FROM t").fetchall()
    cursor.execute("ALTER TABLE t ALTER COLUMN v RESET (arrow_type)")
    assert cursor.execute("SELECT v FROM t").fetch_arrow_table()["v"].null_count == 0


def test_dictionary_outgrows_its_indexes(cursor):
    kind = pa.dictionary(pa.int8(), pa.string())
    cursor.adbc_ingest("t", pa.table({"v": pa.array(["0"], kind)}))
    cursor.execute("INSERT INTO t SELECT generate_series(1, 999)::text")
    got = cursor.execute("SELECT v FROM t").fetchall()
    assert sorted(int(v) for (v,) in got) == list(range(1000))


def test_altered_columns(cursor):
    cursor.adbc_ingest("t", pa.table({"v": pa.array([1], pa.uint8())}))
    cursor.execute("ALTER TABLE t ALTER COLUMN v TYPE bigint")
    assert cursor.execute("TABLE t").fetch_arrow_table()["v"].type == pa.int64()
    cursor.execute("""ALTER TABLE t ALTER v SET (arrow_type = '{"type": "uint32"}')""")
    assert cursor.execute("TABLE t").fetch_arrow_table()["v"].type == pa.uint32()
    for bad in '{"type": "uint8"}', '{"type": "map"}', '{"index": "float16"}', "uint32":
        with pytest.raises(skein.DataError):
            cursor.execute(f"ALTER TABLE t ALTER v SET (arrow_type = '{bad}')")
