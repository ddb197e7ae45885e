"""Prints what SQLAlchemy's PostgreSQL dialect reflects of schema.sql."""

import os

import sqlalchemy as sa
from sqlalchemy.engine.reflection import ObjectKind


def report(driver):
    engine = sa.create_engine(
        os.environ["SKEIN_POSTGRES_URL"].replace("postgresql:", f"postgresql+{driver}:")
    )
    found = sa.inspect(engine)
    yield "schemas", [name for name in found.get_schema_names() if name != "skein"]
    yield "enums", found.get_enums("*")
    yield "domains", found.get_domains("public")
    yield (
        "has",
        [
            found.has_table("kinds"),
            found.has_table("nothing"),
            found.has_sequence("tickets"),
            found.has_type("mood"),
        ],
    )
    yield "view", " ".join(found.get_view_definition("names").split())
    for schema in (None, "shop"):
        for kind in ("table", "view", "materialized_view", "sequence", "foreign_table"):
            yield kind, sorted(getattr(found, f"get_{kind}_names")(schema))
        for part in (
            "columns",
            "pk_constraint",
            "foreign_keys",
            "indexes",
            "unique_constraints",
            "check_constraints",
            "table_comment",
            "table_options",
        ):
            for (_, table), items in sorted(
                getattr(found, f"get_multi_{part}")(schema, kind=ObjectKind.ANY).items()
            ):
                for item in items if isinstance(items, list) else [items]:
                    yield f"{part} {table}", item
    tables = sa.MetaData()
    tables.reflect(engine, schema="shop")
    yield "reflected", [table.name for table in tables.sorted_tables]
    engine.dispose()


lines = [f"{title}: {value}" for title, value in report("psycopg")]
assert lines == [f"{title}: {value}" for title, value in report("psycopg2")]
print(*lines, sep="\n")
