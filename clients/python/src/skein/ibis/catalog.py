"""Lists, creates, fills and drops tables, views and schemas. Ibis calls a schema a database."""

# Without this, Python 3.14 evaluates annotations lazily, and Ibis does not find the field of TableWithEnums.
from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import ibis
import ibis.expr.operations as ops
from ibis import backends
from ibis.backends.sql import SQLBackend
from ibis.common.exceptions import IbisInputError, IbisTypeError, TableNotFound

from .. import Connection, Error
from .datatypes import SkeinType, quoted, schema_of

# A schema, "catalog.schema" or (catalog, schema).
Location = str | tuple[str | None, ...] | None

_CATALOG = "skein"
_NOT_FOUND = ("42P01", "3F000")
_TABLES = """
SELECT DISTINCT relname FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
WHERE relkind IN ('r', 'v', 'm')
    AND (nspname = coalesce($1::text, current_schema()) OR $1::text IS NULL AND relpersistence = 't')"""

_ENUM_COLUMNS = """
SELECT attname FROM pg_attribute JOIN pg_type t ON atttypid IN (t.oid, typarray)
WHERE typtype = 'e' AND attrelid = to_regclass(?) ORDER BY attnum"""


class TableWithEnums(ops.DatabaseTable):
    """A table whose enum columns are read as text, because Ibis takes them for strings."""

    enums: tuple[str, ...] = ()


def _create(temp: bool, overwrite: bool) -> str:
    return "CREATE" + " OR REPLACE" * bool(overwrite) + " TEMPORARY" * bool(temp)


def _as_table(obj: Any) -> Any:
    return obj.as_table() if isinstance(obj, ibis.Expr) else ibis.memtable(obj)


class CatalogBackend(
    SQLBackend,
    backends.CanListCatalog,
    backends.CanCreateDatabase,
    backends.HasCurrentCatalog,
    backends.HasCurrentDatabase,
    backends.PyArrowExampleLoader,
):
    """The part of the backend that works on named objects."""

    con: Connection

    def _run(self, sql: str, *parameters: Any) -> list[Any]:
        """Run a statement, and return its first column."""
        with self.raw_sql(sql, parameters or None) as cursor:
            return [row[0] for row in cursor.fetchall()]

    @contextmanager
    def _atomic(self) -> Iterator[None]:
        transaction = self.con._transaction
        transaction.begin()
        with transaction.atomic():
            yield

    @staticmethod
    def _schema(location: Location) -> str | None:
        if isinstance(location, str):
            return location.removeprefix(f"{_CATALOG}.")
        *catalog, schema = location or (None,)
        if any(catalog) and catalog != [_CATALOG]:
            raise IbisInputError(
                f"the only catalog is {_CATALOG!r}, not {catalog[0]!r}"
            )
        return schema

    def _name(self, location: Location, name: str) -> str:
        return quoted(self._schema(location), name)

    @property
    def current_catalog(self) -> str:
        return _CATALOG

    @property
    def current_database(self) -> Any:
        return self._run("SELECT current_schema()")[0]

    def list_catalogs(self, *, like: str | None = None) -> Any:
        return self._filter_with_like([_CATALOG], like)

    def list_databases(
        self, *, like: str | None = None, catalog: str | None = None
    ) -> Any:
        self._schema((catalog, None))
        return self._filter_with_like(
            self._run("SELECT nspname FROM pg_namespace"), like
        )

    def list_tables(self, *, like: str | None = None, database: Location = None) -> Any:
        return self._filter_with_like(self._run(_TABLES, self._schema(database)), like)

    def table(self, name: str, /, *, database: Location = None) -> Any:
        namespace = ops.Namespace(database=self._schema(database))
        schema = self.get_schema(name, database=namespace.database)
        if enums := self._run(_ENUM_COLUMNS, self._name(database, name)):
            return TableWithEnums(
                name, schema, self, namespace=namespace, enums=enums
            ).to_expr()
        return ops.DatabaseTable(name, schema, self, namespace).to_expr()

    def get_schema(
        self, name: str, *, catalog: str | None = None, database: str | None = None
    ) -> Any:
        """Return the columns of a table or a view."""
        try:
            return self._get_schema_using_query(
                f"TABLE {self._name((catalog, database), name)}"
            )
        except Error as failure:
            if failure.sqlstate in _NOT_FOUND:
                raise TableNotFound(name) from failure
            raise

    def _get_schema_using_query(self, query: str) -> Any:
        with self.con.cursor() as cursor:
            return schema_of(cursor.adbc_execute_schema(query))

    def _get_sql_string_view_schema(self, *, name: str, table: Any, query: str) -> Any:
        self._run_pre_execute_hooks(table)
        return super()._get_sql_string_view_schema(name=name, table=table, query=query)

    def create_database(
        self, name: str, /, *, catalog: str | None = None, force: bool = False
    ) -> None:
        schema = quoted(self._schema((catalog, name)))
        self._run(f"CREATE SCHEMA {'IF NOT EXISTS ' * force}{schema}")

    def drop_database(
        self,
        name: str,
        /,
        *,
        catalog: str | None = None,
        force: bool = False,
        cascade: bool = False,
    ) -> None:
        schema = quoted(self._schema((catalog, name)))
        self._run(f"DROP SCHEMA {'IF EXISTS ' * force}{schema}{' CASCADE' * cascade}")

    def create_table(
        self,
        name: str,
        /,
        obj: Any = None,
        *,
        schema: Any = None,
        database: Location = None,
        temp: bool = False,
        overwrite: bool = False,
    ) -> Any:
        """Create a table from an expression, a frame or a schema. A failure changes nothing."""
        if obj is None and schema is None:
            raise ValueError("Either `obj` or `schema` must be specified")
        source: Any = None if obj is None else _as_table(obj)
        schema = source.schema() if schema is None else ibis.schema(schema)
        if schema.null_fields:
            raise IbisTypeError(
                f"Skein cannot store the NULL typed columns {list(schema.null_fields)}. Cast them to a type."
            )
        if source is None:
            self._define(name, database, schema, temp, overwrite)
        elif isinstance(source.op(), ops.InMemoryTable) and source.schema() == schema:
            with self._atomic():
                self._define(name, database, schema, temp, overwrite)
                self._ingest(name, database, source.op(), temp)
        else:
            self._create_as(
                _create(temp, overwrite), self._name(database, name), source, schema
            )
        namespace = ops.Namespace(database=self._schema(database))
        return ops.DatabaseTable(name, schema, self, namespace).to_expr()

    def _define(
        self, name: str, database: Location, schema: Any, temp: bool, overwrite: bool
    ) -> None:
        columns = ", ".join(
            f"{quoted(column)} {SkeinType.to_string(t)}{'' if t.nullable else ' NOT NULL'}"
            for column, t in schema.items()
        )
        self._run(
            f"{_create(temp, overwrite)} TABLE {self._name(database, name)} ({columns})"
        )

    def _ingest(self, name: str, database: Location, memtable: Any, temp: bool) -> None:
        read = getattr(memtable.data, "to_pyarrow_dataset", memtable.data.to_pyarrow)
        with self.con.cursor() as cursor:
            cursor.adbc_ingest(
                name,
                read(memtable.schema),
                "append",
                db_schema_name=self._schema(database),
                temporary=bool(temp),
            )

    def _create_as(self, create: str, table: str, source: Any, schema: Any) -> None:
        """Create a table by one query, which may read the table that it replaces."""
        names = (
            schema.names if set(schema.names) <= set(source.columns) else source.columns
        )
        if len(names) != len(schema):
            raise IbisInputError(
                f"the columns {names} do not fit the schema {schema.names}"
            )
        columns = ", ".join(
            f"CAST({quoted(old)} AS {SkeinType.to_string(t)}) AS {quoted(new)}"
            for old, (new, t) in zip(names, schema.items(), strict=True)
        )
        sql = f"{create} TABLE {table} AS SELECT {columns} FROM ({self.compile(source)}) AS source"
        required = [
            f"ALTER {quoted(n)} SET NOT NULL"
            for n, t in schema.items()
            if not t.nullable
        ]
        self._run_pre_execute_hooks(source)
        if not required:
            self._run(sql)
            return
        with self._atomic():
            self._run(sql)
            self._run(f"ALTER TABLE {table} {', '.join(required)}")

    def insert(
        self,
        name: str,
        /,
        obj: Any,
        *,
        database: Location = None,
        overwrite: bool = False,
    ) -> None:
        """Add rows to a table, or replace its rows. A failure changes nothing."""
        source, table = _as_table(obj), self._name(database, name)
        columns = self._get_columns_to_insert(
            target=name, source=source, db=self._schema(database)
        )
        insert = f"INSERT INTO {table} ({', '.join(map(quoted, columns))})"
        self._run_pre_execute_hooks(source)
        if not overwrite:
            self._run(f"{insert} {self.compile(source)}")
            return
        rows = quoted(ibis.util.gen_name("rows"))
        with self._atomic():  # The source may read the table.
            self._run(f"CREATE TEMPORARY TABLE {rows} AS {self.compile(source)}")
            self._run(f"DELETE FROM {table}")
            self._run(f"{insert} TABLE {rows}")
            self._run(f"DROP TABLE {rows}")

    def create_view(
        self,
        name: str,
        /,
        obj: Any,
        *,
        database: Location = None,
        overwrite: bool = False,
    ) -> Any:
        if obj.op().find(ops.InMemoryTable):
            raise IbisInputError(
                "a view cannot read an in-memory table, which ends with the session. "
                "Store that table with create_table()."
            )
        self._run(
            f"{_create(False, overwrite)} VIEW {self._name(database, name)} AS {self.compile(obj)}"
        )
        return self.table(name, database=database)

    def rename_table(self, old_name: str, new_name: str) -> None:
        self._run(f"ALTER TABLE {quoted(old_name)} RENAME TO {quoted(new_name)}")

    def drop_table(
        self, name: str, /, *, database: Location = None, force: bool = False
    ) -> None:
        self._run(f"DROP TABLE {'IF EXISTS ' * force}{self._name(database, name)}")

    def drop_view(
        self, name: str, /, *, database: Location = None, force: bool = False
    ) -> None:
        self._run(f"DROP VIEW {'IF EXISTS ' * force}{self._name(database, name)}")
