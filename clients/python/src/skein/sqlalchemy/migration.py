# mypy: allow-untyped-calls
"""Alembic's support for the dialect. Importing this module registers it."""

from typing import Any

from alembic.ddl import base, postgresql
from sqlalchemy import (
    Inspector,
    Table,
    Text,
    cast,
    func,
    literal,
    literal_column,
    select,
)
from sqlalchemy.ext.compiler import compiles


class SkeinImpl(postgresql.PostgresqlImpl):
    __dialect__ = "skein"
    # Most definitions commit by themselves, so each revision must record itself at once.
    transactional_ddl = False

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
