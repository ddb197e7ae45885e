import json
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime

import pytest
import superset_server
from requests import HTTPError

import skein
from skein.superset.sql import TIME_GRAINS

SHOP = """
CREATE SCHEMA shop;
CREATE TABLE shop.orders (
    id int PRIMARY KEY, placed timestamp, day date, zoned timestamptz, amount numeric(9, 2),
    note text, tags int[], took interval, token uuid, doc jsonb, place struct('x integer'));
INSERT INTO shop.orders
SELECT id, t::timestamp, t::date, t::timestamptz, amount, note, ARRAY[id], '26 hours',
    '00000000-0000-0000-0000-000000000007', '{"a": 1}', ROW(id)
FROM (VALUES (1, '2024-01-05 10:00', 1.5, 'it''s 5%(a)s \\'), (2, '2024-01-31 23:59', 2, NULL),
    (3, '2024-03-01 00:00', 4, 'b'), (4, '2025-01-01 00:00', 8, 'b')) AS v (id, t, amount, note);
CREATE VIEW shop.recent AS SELECT id FROM shop.orders;
CREATE MATERIALIZED VIEW shop.total AS SELECT sum(amount) FROM shop.orders
"""
SUM = {
    "expressionType": "SIMPLE",
    "aggregate": "SUM",
    "column": {"column_name": "amount"},
    "label": "total",
}


@pytest.fixture(scope="module")
def direct(address):
    with skein.connect(address, autocommit=True) as c, c.cursor() as cursor:
        cursor.executescript(SHOP)
        yield lambda sql: cursor.execute(sql).fetchall()


@pytest.fixture(scope="module")
def api(tmp_path_factory):
    with superset_server.running(tmp_path_factory.mktemp("superset")) as client:
        yield client


@pytest.fixture(scope="module")
def database(api, address, direct):
    return api.post(
        "database/", database_name="Skein", sqlalchemy_uri=f"skein://{address}"
    )["id"]


@pytest.fixture(scope="module")
def writable(api, address, direct):
    """A database that was added through the connection form."""
    host, port = address.split(":")
    return api.post(
        "database/",
        database_name="Writable",
        engine="skein",
        driver="adbc",
        configuration_method="dynamic_form",
        parameters={
            "host": host,
            "port": int(port),
            "username": "ann",
            "database": "skein",
        },
        allow_dml=True,
        allow_ctas=True,
        allow_file_upload=True,
    )["id"]


@pytest.fixture(scope="module")
def orders(api, database):
    return api.post("dataset/", database=database, schema="shop", table_name="orders")[
        "id"
    ]


def sql_lab(api, database, sql, **options):
    return api.post(
        "sqllab/execute/", database_id=database, schema="shop", sql=sql, **options
    )


def chart(dataset, column, grain="P1M", *filters, by=(), **query):
    axis = {
        "columnType": "BASE_AXIS",
        "expressionType": "SQL",
        "sqlExpression": column,
        "label": column,
        "timeGrain": grain,
    }
    year = {"col": column, "op": "TEMPORAL_RANGE", "val": "2024-01-01 : 2025-01-01"}
    query |= {"columns": [axis, *by], "metrics": [SUM], "filters": [year, *filters]}
    return {"datasource": {"id": dataset, "type": "table"}, "queries": [query]}


def points(reply):
    rows = (row.values() for row in reply["result"][0]["data"])
    return sorted(
        (f"{datetime.fromtimestamp(t / 1000, UTC):%F}", *rest) for t, *rest in rows
    )


BY_MONTH = [("2024-01-01", 3.5), ("2024-03-01", 4)]


def test_connection(api, address):
    (offered,) = (
        d for d in api.get("database/available/")["databases"] if d["engine"] == "skein"
    )
    assert (offered["name"], offered["available_drivers"]) == ("Skein", ["adbc"])
    assert api.post(
        "database/test_connection/", sqlalchemy_uri=f"skein://{address}"
    ) == {"message": "OK"}
    with pytest.raises(HTTPError, match="sslmode"):
        api.post(
            "database/test_connection/", sqlalchemy_uri=f"skein://{address}?sslmode=on"
        )


def test_tables(api, database):
    assert "shop" in api.get(f"database/{database}/schemas/")["result"]
    tables = api.get(f"database/{database}/tables/", q="(schema_name:shop)")["result"]
    assert {t["value"]: t["type"] for t in tables} == {
        "orders": "table",
        "recent": "view",
        "total": "view",
    }
    table = api.get(
        f"database/{database}/table_metadata/", name="orders", schema="shop"
    )
    assert [c["type"] for c in table["columns"]][-3:-1] == ["UUID", "JSONB"]
    assert len(sql_lab(api, database, table["selectStar"])["data"]) == 4


def test_column_types(api, orders):
    columns = api.get(f"dataset/{orders}")["result"]["columns"]
    assert {c["column_name"] for c in columns if c["is_dttm"]} == {
        "placed",
        "day",
        "zoned",
    }
    assert {c["column_name"] for c in columns if c["type_generic"] == 0} == {
        "id",
        "amount",
    }


def test_sql_lab(api, database):
    reply = sql_lab(api, database, "SELECT * FROM orders ORDER BY id", queryLimit=1)
    assert reply["data"] == [
        {
            "id": 1,
            "placed": "2024-01-05T10:00:00",
            "day": "2024-01-05",
            "zoned": "2024-01-05T10:00:00+00:00",
            "amount": 1.5,
            "note": "it's 5%(a)s \\",
            "tags": "[1]",
            "took": "1 days 02:00:00",
            "token": "00000000-0000-0000-0000-000000000007",
            "doc": '{"a": 1}',
            "place": "{'x': 1}",
        }
    ]
    with pytest.raises(HTTPError, match="42703"):
        sql_lab(api, database, "SELECT nothing FROM orders")


def test_sql_lab_keeps_the_extensions(api, database):
    query = """SELECT try_cast(note AS int) AS n, lag(nullif(id, 2)) IGNORE NULLS OVER (ORDER BY id) AS before
        FROM orders QUALIFY id = 3"""
    assert sql_lab(api, database, query)["data"] == [{"n": None, "before": 1}]


@pytest.mark.parametrize(
    "sql", ["DELETE FROM orders", "EXPLAIN ANALYZE DELETE FROM orders"]
)
def test_writes_need_permission(api, database, sql):
    with pytest.raises(HTTPError, match="DML_NOT_ALLOWED"):
        sql_lab(api, database, sql)


def test_writes(api, writable, direct):
    sql_lab(
        api,
        writable,
        "SELECT id FROM orders",
        select_as_cta=True,
        ctas_method="TABLE",
        tmp_table_name="ids",
    )
    sql_lab(api, writable, "DELETE FROM ids WHERE id > 1; INSERT INTO ids VALUES (9)")
    with pytest.raises(HTTPError, match="22012"):
        sql_lab(api, writable, "DELETE FROM ids; SELECT 1 / 0")
    assert direct("TABLE shop.ids ORDER BY id") == [(1,), (9,)]
    direct("DROP TABLE shop.ids")


def test_upload(api, writable, direct):
    text = "n,share %\n" + "".join(f"{n},0.5\n" for n in range(3000))
    form = {
        "type": "csv",
        "table_name": "uploaded",
        "schema": "public",
        "already_exists": "replace",
    }
    for _ in range(2):
        api.call(
            "POST",
            f"database/{writable}/upload/",
            data=form,
            files={"file": ("a.csv", text)},
        )
    assert direct('SELECT max(n), sum("share %") FROM uploaded') == [(2999, 1500)]


def test_stop(api, database, direct):
    endless = "SELECT max(n % 7) FROM generate_series(1, 1000000000000) AS n"
    marked = "SELECT 1 FROM skein.queries WHERE starts_with(statement, '/* superset')"
    with ThreadPoolExecutor() as pool:
        reply = pool.submit(
            sql_lab,
            api,
            database,
            f"SET statement_timeout = '60s'; {endless}",
            client_id="endless",
        )
        while not direct(marked + " AND statement LIKE '%1000000000000%'"):
            assert not reply.done(), reply.result()
        assert api.post("query/stop", client_id="endless") == {"result": "OK"}
        assert "timeout" not in str(reply.exception())
    assert direct(marked) == []


@pytest.mark.parametrize("column", ["placed", "day", "zoned"])
def test_saved_chart_by_month(api, orders, column):
    saved = api.post(
        "chart/",
        slice_name=column,
        viz_type="echarts_timeseries_bar",
        datasource_id=orders,
        datasource_type="table",
        query_context=json.dumps(chart(orders, column)),
    )
    assert points(api.get(f"chart/{saved['id']}/data/")) == BY_MONTH


def test_every_time_grain(api, orders):
    offered = api.get(f"dataset/{orders}")["result"]["time_grain_sqla"]
    assert {grain for grain, _ in offered} == set(TIME_GRAINS) - {None}
    for grain, _ in offered:
        reply = api.post("chart/data", **chart(orders, "placed", grain))
        assert sum(total for _, total in points(reply)) == 7.5


def test_filters_and_a_series_limit(api, orders):
    note = "it's 5%(a)s \\"
    chosen = {"col": "note", "op": "IN", "val": [note]}
    assert points(api.post("chart/data", **chart(orders, "day", "P1Y", chosen))) == [
        ("2024-01-01", 1.5)
    ]
    top = chart(orders, "day", by=["note"], series_columns=["note"], series_limit=1)
    assert points(api.post("chart/data", **top)) == [("2024-03-01", "b", 4)]


@pytest.mark.parametrize(
    ("value", "unit"),
    [
        ("placed", None),
        ("epoch(placed)::bigint", "epoch_s"),
        ("epoch_ms(placed)", "epoch_ms"),
    ],
)
def test_virtual_dataset(api, database, value, unit):
    sql = f"SELECT {value} AS t, amount FROM orders WHERE id % 10 > 0"
    dataset = api.post(
        "dataset/", database=database, schema="shop", table_name=f"by_{unit}", sql=sql
    )["id"]
    if unit:
        found = api.get(f"dataset/{dataset}")["result"]["columns"]
        columns = {
            c["column_name"]: {"id": c["id"], "column_name": c["column_name"]}
            for c in found
        }
        columns["t"] |= {"is_dttm": True, "python_date_format": unit}
        api.call("PUT", f"dataset/{dataset}", json={"columns": list(columns.values())})
    assert points(api.post("chart/data", **chart(dataset, "t"))) == BY_MONTH


@pytest.mark.parametrize("place", ["url", "extra", "masked_encrypted_extra"])
def test_a_data_directory_is_refused(api, tmp_path, place):
    engine = {"connect_args": {"path": str(tmp_path)}, "allow_embedded": True}
    fields = {
        "url": {"sqlalchemy_uri": f"skein:///{tmp_path}"},
        "extra": {"extra": json.dumps({"engine_params": engine})},
        "masked_encrypted_extra": {"masked_encrypted_extra": json.dumps(engine)},
    }
    with pytest.raises(HTTPError, match="cannot be opened here"):
        api.post(
            "database/test_connection/",
            **{"sqlalchemy_uri": "skein://", **fields[place]},
        )
    assert not any(tmp_path.iterdir())
