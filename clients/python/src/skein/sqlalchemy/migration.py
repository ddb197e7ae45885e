# mypy: allow-untyped-calls
"""Alembic's support for the dialect. Importing this module registers it."""

import re
from typing import Any

from alembic.ddl import base, postgresql
from sqlalchemy import (
    Table,
    Text,
    cast,
    func,
    literal,
    literal_column,
    select,
)
from sqlalchemy.engine.reflection import Inspector
from sqlalchemy.ext.compiler import compiles

_NOT_IN_TRANSACTION = re.compile(
    r"\s*((CREATE|ALTER|DROP|COMMENT\s+ON)\s+(SCHEMA|SEQUENCE|USER|ROLE)|VACUUM|ANALYZE)\b",
    re.IGNORECASE,
)


class SkeinImpl(postgresql.PostgresqlImpl):
    __dialect__ = "skein"
    _in_script_transaction = False

    def __init__(self, *arguments: Any, **options: Any) -> None:
        super().__init__(*arguments, **options)
        if self.as_sql or self.connection is None or self.connection.in_transaction():
            return
        # A revision must see the rows that were written since it read alembic_version.
        own: Any = self.connection.connection.dbapi_connection
        if not own.autocommit and own.isolation_level is None:
            self.connection.execution_options(isolation_level="READ COMMITTED")

    def emit_begin(self) -> None:
        self._in_script_transaction = True
        self.static_output("BEGIN ISOLATION LEVEL READ COMMITTED;")

    def emit_commit(self) -> None:
        self._in_script_transaction = False
        super().emit_commit()

    def static_output(self, text: str) -> None:
        """Put a non-transactional statement between two transactions of an offline script."""
        if self.dialect.paramstyle == "pyformat":  # No driver will undo this escape.
            text = text.replace("%%", "%")
        between = self._in_script_transaction and _NOT_IN_TRANSACTION.match(text)
        if between:
            self.emit_commit()
        super().static_output(text)
        if between:
            self.emit_begin()

    def autogen_column_reflect(
        self, inspector: Inspector, table: Table, column_info: Any
    ) -> None:
        """Leave out the default of a SERIAL column, which no model declares."""
        if not (column_info["autoincrement"] and column_info["default"]):
            return
        assert self.connection is not None
        name = self.dialect.identifier_preparer.format_table(table)
        owned = func.pg_get_serial_sequence(name, column_info["name"])
        if self.connection.scalar(select(owned)):
            column_info["default"] = None

    def compare_server_default(
        self, inspector_column: Any, metadata_column: Any, *rendered: Any
    ) -> Any:
        """Compare a string default as a value. Alembic would not escape its quotes."""
        value, stored = (
            getattr(metadata_column.server_default, "arg", None),
            rendered[1],
        )
        if not isinstance(value, str) or stored is None:
            return super().compare_server_default(
                inspector_column, metadata_column, *rendered
            )
        # The texts are compared, because JSON has no = operator.
        old = cast(cast(literal_column(stored), inspector_column.type), Text)
        new = cast(cast(literal(value), inspector_column.type), Text)
        assert self.connection is not None
        return self.connection.scalar(select(old.is_distinct_from(new)))


# Alembic finds the SQL of these operations by the dialect's name.
compiles(base.RenameTable, "skein")(postgresql.visit_rename_table)
compiles(base.ColumnComment, "skein")(postgresql.visit_column_comment)
compiles(base.IdentityColumnDefault, "skein")(postgresql.visit_identity_column)
compiles(postgresql.PostgresqlColumnType, "skein")(postgresql.visit_column_type)
