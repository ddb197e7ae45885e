import asyncio
import functools
import inspect
import io
import json
from decimal import Decimal

import asyncpg
import pytest
from samples import COLUMNS, ENDLESS, NULLS, ROW, URL

SETTINGS = {"search_path": "asyncpg"}


def connected(test):
    """Runs a coroutine with a connection to an empty schema."""

    async def run():
        conn = await asyncpg.connect(URL, server_settings=SETTINGS)
        try:
            await conn.execute("DROP SCHEMA IF EXISTS asyncpg CASCADE")
            await conn.execute("CREATE SCHEMA asyncpg")
            await conn.execute("CREATE TABLE t (id int PRIMARY KEY, name text)")
            await test(conn)
        finally:
            await conn.close()

    wrapper = functools.wraps(test)(lambda: asyncio.run(run()))
    wrapper.__signature__ = inspect.Signature()
    return wrapper


@connected
async def test_types(conn):
    await conn.execute(f"CREATE TABLE every ({COLUMNS})")
    await conn.executemany(
        f"INSERT INTO every VALUES ({', '.join(f'${i + 1}' for i in range(len(ROW)))})",
        [ROW, NULLS],
    )
    await conn.copy_records_to_table("every", records=[ROW, NULLS])
    assert [
        tuple(row) for row in await conn.fetch("SELECT * FROM every ORDER BY c0")
    ] == [ROW, ROW, NULLS, NULLS]
    for i, value in enumerate(ROW):
        assert (
            await conn.fetchval(f"SELECT count(*) FROM every WHERE c{i} = $1", value)
            == 2
        )


@connected
async def test_types_that_the_driver_looks_up(conn):
    await conn.execute("CREATE TYPE mood AS ENUM ('sad', 'glad')")
    await conn.execute("CREATE TABLE m (one mood, many mood[], doc jsonb)")
    await conn.set_type_codec(
        "jsonb", encoder=json.dumps, decoder=json.loads, schema="pg_catalog"
    )
    row = ("glad", ["sad", "glad"], {"a": [1]})
    assert (
        tuple(
            await conn.fetchrow("INSERT INTO m VALUES ($1, $2, $3) RETURNING *", *row)
        )
        == row
    )


@connected
async def test_prepared(conn):
    assert (
        await conn.execute(
            "INSERT INTO t SELECT i, 'n' || i FROM generate_series(1, $1::int) s(i)", 5
        )
        == "INSERT 0 5"
    )
    statement = await conn.prepare(
        "SELECT id, name FROM t WHERE id = ANY($1) AND name LIKE $2 ORDER BY id LIMIT $3"
    )
    assert [t.name for t in statement.get_parameters()] == ["int4[]", "text", "int8"]
    assert [(a.name, a.type.name) for a in statement.get_attributes()] == [
        ("id", "int4"),
        ("name", "text"),
    ]
    assert [row["id"] for row in await statement.fetch([4, 2, 5], "n%", 2)] == [2, 4]
    assert await conn.fetchval("SELECT $1", "text by default") == "text by default"
    cached = "SELECT * FROM t WHERE id = $1"
    assert tuple(await conn.fetchrow(cached, 1)) == (1, "n1")
    await conn.execute("ALTER TABLE t ADD COLUMN extra int DEFAULT 7")
    assert tuple(await conn.fetchrow(cached, 1)) == (1, "n1", 7)


@connected
async def test_numerics(conn):
    await conn.execute("CREATE TABLE n (k numeric(10,2) PRIMARY KEY, v numeric)")
    values = [19.99, Decimal(100) / 3, Decimal("10.50"), Decimal("NaN"), 2**64 - 1]
    await conn.executemany("INSERT INTO n VALUES ($1, $2)", enumerate(values))
    await conn.copy_records_to_table("n", records=enumerate(values, len(values)))
    stored = await conn.fetch("SELECT v FROM n ORDER BY k")
    assert [str(v) for (v,) in stored] == [str(Decimal(v)) for v in values] * 2
    assert await conn.fetchval("SELECT count(*) FROM n WHERE v = ANY($1)", values) == 10
    product = "SELECT k * $1 FROM n WHERE k = $2"
    assert str(await conn.fetchval(product, Decimal("1.5"), 2)) == "3.000"
    assert await conn.fetchval(product, 1, 2.001) is None


@connected
async def test_transactions(conn):
    with pytest.raises(asyncpg.UniqueViolationError):
        await conn.executemany("INSERT INTO t (id) VALUES ($1)", [(1,), (2,), (1,)])
    async with conn.transaction(isolation="repeatable_read"):
        await conn.execute("INSERT INTO t (id) VALUES ($1)", 3)
        with pytest.raises(asyncpg.NotNullViolationError):
            async with conn.transaction():
                await conn.execute("INSERT INTO t (id) VALUES ($1)", None)
    assert await conn.fetchval("SELECT array_agg(id) FROM t") == [3]


@connected
async def test_cursor(conn):
    text = "SELECT i FROM generate_series(1, $1::int) s(i) ORDER BY i"
    async with conn.transaction():
        cursor = await conn.cursor(text, 100)
        assert await cursor.forward(10) == 10
        assert [row[0] async for row in conn.cursor(text, 3000, prefetch=700)] == list(
            range(1, 3001)
        )
        assert [row[0] for row in await cursor.fetch(2)] == [11, 12]


@connected
async def test_copy(conn):
    assert (
        await conn.copy_to_table("t", source=io.BytesIO(b"1,a\n2,\n"), format="csv")
        == "COPY 2"
    )
    out = io.BytesIO()
    await conn.copy_from_query(
        "SELECT * FROM t WHERE id > $1", 1, output=out, format="csv", header=True
    )
    assert out.getvalue() == b"id,name\n2,\n"


@connected
async def test_timeout(conn):
    with pytest.raises(asyncio.TimeoutError):
        await conn.fetch(ENDLESS, timeout=0.5)
    assert await conn.fetchval("SELECT 1") == 1


@connected
async def test_pool(_):
    async with asyncpg.create_pool(
        URL, min_size=1, max_size=4, server_settings=SETTINGS
    ) as pool:
        await pool.execute(
            "SET search_path = public"
        )  # The pool resets a connection that it gets back.
        await asyncio.gather(
            *(pool.execute("INSERT INTO t (id) VALUES ($1)", i) for i in range(20))
        )
        assert await pool.fetchval("SELECT count(*) FROM t") == 20
