# mypy: allow-untyped-calls
"""The differences from PostgreSQL's compilers."""

from typing import Any

from sqlalchemy import Computed, Float, Integer, Table, sql
from sqlalchemy.dialects.postgresql.base import (
    PGCompiler,
    PGDDLCompiler,
    PGIdentifierPreparer,
)

from .version import IS_1_4

# Each is an argument of Table, with the prefix skein_.
TABLE_OPTIONS = (
    "tablets",
    "buckets",
    "splits",
    "partition_kind",
    "replicas",
    "auto_split",
    "sort_key",
    "history_retention",
    "cold_after",
)
# A quotient of decimals has at least so many places.
QUOTIENT_PLACES = 16


def _hide_placeholders(quoted: str) -> str:
    """Escape a quoted name or string in which SQLAlchemy would see %(parameter)s."""
    # Version 1.4 doubles the percent sign itself.
    if IS_1_4 or "%(" not in quoted or quoted[0] not in "'\"":
        return quoted
    return "U&" + quoted.replace("\\", "\\\\").replace("%(", "\\0025(")


class SkeinIdentifierPreparer(PGIdentifierPreparer):
    def quote_identifier(self, value: str) -> str:
        return _hide_placeholders(super().quote_identifier(value))


class SkeinCompiler(PGCompiler):
    def render_literal_value(self, value: Any, type_: Any) -> str:
        return _hide_placeholders(super().render_literal_value(value, type_))

    def visit_truediv_binary(self, binary: Any, operator: Any, **kw: Any) -> str:
        if isinstance(binary.right.type, (Integer, Float)):
            return str(super().visit_truediv_binary(binary, operator, **kw))
        # SQLAlchemy casts any other divisor to a NUMERIC, which would round it.
        left, right = (self.process(x, **kw) for x in (binary.left, binary.right))
        # A factor without places makes an integer a decimal, and cannot overflow.
        # The factor 1.0 gives the quotient of a divisor with many places one more.
        places = getattr(binary.right.type, "scale", None) or 0
        one = "1.0" if places >= QUOTIENT_PLACES else "CAST(1 AS NUMERIC(1, 0))"
        return f"{left} / ({right} * {one})"


class SkeinDDLCompiler(PGDDLCompiler):
    def visit_computed_column(self, generated: Any, **kw: Any) -> str:
        if generated.persisted is None:  # All generated columns are stored.
            generated = Computed(generated.sqltext, persisted=True)
        return str(super().visit_computed_column(generated, **kw))

    def post_create_table(self, table: Table) -> str:
        given = table.dialect_options["skein"]
        clauses = ""
        if given["partition_by"]:
            clauses += f"\n PARTITION BY {given['partition_by']}"
        literal = self.sql_compiler.process
        options = [
            f"{name} = {literal(sql.literal(given[name]), literal_binds=True)}"
            for name in TABLE_OPTIONS
            if given[name] is not None
        ]
        if options:
            clauses += f"\n WITH ({', '.join(options)})"
        return clauses + str(super().post_create_table(table))
