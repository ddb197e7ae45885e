"""The dialect for SQLAlchemy 1.4, which Superset requires."""

from collections.abc import Callable
from typing import Any

from sqlalchemy import exc, util
from sqlalchemy.dialects import postgresql
from sqlalchemy.engine import Connection, Dialect

from .dialect import SkeinDialect
from .reflection import of_one_table
from .types import COLSPECS, SkeinTypeCompiler


class _Numbers(dict[str, str]):
    """Numbers the names of parameters in the order of their first use."""

    def __missing__(self, name: str) -> str:
        self[name] = f"${len(self) + 1}"
        return self[name]


class _UUID(postgresql.UUID):  # type: ignore[type-arg]
    """Takes the UUID objects that the cursor returns."""

    def result_processor(
        self, dialect: Dialect, coltype: Any
    ) -> Callable[[Any], Any] | None:
        return None if self.as_uuid else lambda v: None if v is None else str(v)


class SkeinDialect14(SkeinDialect):
    """Skein through the dialect interface of SQLAlchemy 1.4."""

    supports_statement_cache = True
    # Version 1.4 cannot number the parameters of IN, so names become numbers at execution.
    default_paramstyle = "pyformat"
    colspecs = COLSPECS | {postgresql.UUID: _UUID}
    dbapi: Any = SkeinDialect.import_dbapi
    type_compiler = SkeinTypeCompiler

    get_columns = of_one_table(SkeinDialect.get_multi_columns)
    _all_indexes = of_one_table(SkeinDialect.get_multi_indexes)
    get_pk_constraint = of_one_table(SkeinDialect.get_multi_pk_constraint)
    get_unique_constraints = of_one_table(SkeinDialect.get_multi_unique_constraints)
    get_check_constraints = of_one_table(SkeinDialect.get_multi_check_constraints)
    get_foreign_keys = of_one_table(SkeinDialect.get_multi_foreign_keys)
    get_table_comment = of_one_table(SkeinDialect.get_multi_table_comment)

    def get_indexes(self, *arguments: Any, **options: Any) -> Any:
        """Leave out the indexes on expressions, which version 1.4 cannot describe."""
        indexes = []
        for index in self._all_indexes(*arguments, **options):
            if "expressions" in index:
                util.warn(f"Skipped the index {index['name']}, which has expressions")
            else:
                indexes.append(index)
        return indexes

    def initialize(self, connection: Connection) -> None:
        super().initialize(connection)  # type: ignore[no-untyped-call]
        self.supports_native_enum = SkeinDialect.supports_native_enum

    def set_isolation_level(self, dbapi_connection: Any, level: str) -> None:
        level = level.replace("_", " ").upper()
        if level not in (levels := self.get_isolation_level_values(dbapi_connection)):
            raise exc.ArgumentError(
                f"{level!r} is not a supported isolation level. "
                f"Use one of {', '.join(levels)}."
            )
        super().set_isolation_level(_unwrapped(dbapi_connection), level)

    def get_isolation_level(self, dbapi_connection: Any) -> Any:
        return super().get_isolation_level(_unwrapped(dbapi_connection))

    def reset_isolation_level(self, dbapi_conn: Any) -> None:
        # The base class would forget an engine's AUTOCOMMIT.
        level = self.isolation_level or self.default_isolation_level
        self.set_isolation_level(dbapi_conn, str(level))

    def do_ping(self, dbapi_connection: Any) -> bool:
        return super().do_ping(_unwrapped(dbapi_connection))

    def _numbered(self, statement: str, sets: Any, context: Any) -> tuple[str, Any]:
        """Turn %(name)s into $1. The text of exec_driver_sql() stays as it is."""
        if (
            self.positional
            or context is None
            or context.is_text
            and not context.compiled
        ):
            return statement, sets
        numbers = _Numbers()
        statement %= numbers
        return statement, [tuple(values[name] for name in numbers) for values in sets]

    def do_execute(
        self, cursor: Any, statement: str, parameters: Any, context: Any = None
    ) -> None:
        statement, (values,) = self._numbered(statement, [parameters], context)
        cursor.execute(statement, values)

    def do_execute_no_params(
        self, cursor: Any, statement: str, context: Any = None
    ) -> None:
        self.do_execute(cursor, statement, {}, context)

    def do_executemany(
        self, cursor: Any, statement: str, parameters: Any, context: Any = None
    ) -> None:
        cursor.executemany(*self._numbered(statement, parameters, context))


def _unwrapped(connection: Any) -> Any:
    """Return the connection behind the pool's proxy, which forwards no assignment."""
    return getattr(connection, "dbapi_connection", connection)
