"""Prints what ADBC, asyncpg and psycopg learn about the types and tables of schema.sql."""

import asyncio
import datetime
import enum
import os

import adbc_driver_postgresql.dbapi
import asyncpg
import psycopg
import pyarrow as pa
from psycopg.types import TypeInfo
from psycopg.types.enum import EnumInfo, register_enum

URL = os.environ["SKEIN_POSTGRES_URL"]


def adbc():
    with adbc_driver_postgresql.dbapi.connect(URL) as c, c.cursor() as cursor:
        for name in ("public", "shop"):
            (catalog,) = (
                c.adbc_get_objects(catalog_filter="skein", db_schema_filter=name)
                .read_all()
                .to_pylist()
            )
            for table in sorted(
                catalog["catalog_db_schemas"][0]["db_schema_tables"],
                key=lambda t: t["table_name"],
            ):
                columns = [
                    (x["column_name"], x["ordinal_position"], x["remarks"])
                    for x in table["table_columns"]
                ]
                print(table["table_name"], table["table_type"], columns)
                for constraint in sorted(
                    table["table_constraints"], key=lambda x: x["constraint_name"]
                ):
                    print(" ", constraint)
        print(
            *(f"{f.name} {f.type}" for f in c.adbc_get_table_schema("kinds")), sep="\n"
        )
        print(c.adbc_get_table_schema("Orders", db_schema_filter="shop").names)
        rows = pa.table(
            {
                "n": [1, None],
                "s": ["a", "b"],
                "day": [datetime.date(2020, 1, 2), None],
                "x": [[1.5], []],
            }
        )
        print(
            cursor.adbc_ingest("loaded", rows),
            cursor.adbc_ingest("loaded", rows, mode="append"),
        )
        cursor.execute("SELECT * FROM loaded ORDER BY s")
        print(cursor.fetch_arrow_table().to_pylist())
        cursor.execute("SELECT oid, typname, typtype FROM pg_type WHERE oid = 23")
        print(cursor.fetch_arrow_table().to_pylist())
        c.rollback()


async def with_asyncpg():
    c = await asyncpg.connect(URL)
    statement = await c.prepare(
        "SELECT $1::mood AS one, $2::mood[] AS many, $3::int[] AS numbers"
    )
    print([(t.name, t.kind, t.schema) for t in statement.get_parameters()])
    print([(a.name, a.type.name, a.type.kind) for a in statement.get_attributes()])
    print(await statement.fetchrow("glad", ["sad", None], [1, 2]))
    print(
        await c.fetchrow(
            "SELECT oid, typname, typtype, oid::regtype FROM pg_type WHERE oid = ANY($1)",
            [23],
        )
    )
    print(
        await c.fetchval(
            "SELECT conkey FROM pg_constraint WHERE conrelid = $1::regclass AND contype = 'p'",
            'shop."Orders"',
        )
    )
    await c.set_type_codec("mood", encoder=str.lower, decoder=str.upper)
    print(await c.fetchval("SELECT $1::mood", "SAD"))
    await c.close()


def with_psycopg():
    with psycopg.connect(URL) as c:
        for name in ("integer", "text", "mood", "nothing"):
            info = TypeInfo.fetch(c, name)
            print(
                info and (info.name, info.regtype, info.delimiter, info.array_oid > 0)
            )
        info = EnumInfo.fetch(c, "mood")
        mood = enum.Enum("Mood", info.labels)
        register_enum(info, c, mood)
        for binary in (False, True):
            print(
                c.execute(
                    "SELECT %s::mood, %s::mood[]",
                    [mood.sad, [mood.fine, mood.glad]],
                    binary=binary,
                ).fetchone()
            )
        print(
            c.execute(
                "SELECT indkey FROM pg_index WHERE indexrelid = 'shop.by_customer'::regclass"
            ).fetchone()
        )


adbc()
asyncio.run(with_asyncpg())
with_psycopg()
