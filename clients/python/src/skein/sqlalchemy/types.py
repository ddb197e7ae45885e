"""SQLAlchemy's types as Skein spells, returns and reflects them."""

from __future__ import annotations

import re
from collections.abc import Callable
from datetime import time
from decimal import Decimal
from typing import Any

import pyarrow as pa
from sqlalchemy import types, util
from sqlalchemy.dialects import postgresql
from sqlalchemy.dialects.postgresql.base import PGDialect, PGTypeCompiler
from sqlalchemy.dialects.postgresql.json import JSONPathType
from sqlalchemy.engine import Dialect


class _Numeric(types.Numeric):  # type: ignore[type-arg]  # Not generic in 1.4.
    """Returns the Python type that the column asks for, whichever the server computed."""

    def result_processor(
        self, dialect: Dialect, coltype: Any
    ) -> Callable[[Any], Any] | None:
        if not self.asdecimal:
            return lambda value: None if value is None else float(value)
        if pa.types.is_floating(coltype):
            digits = self._effective_decimal_return_scale
            return lambda v: None if v is None else Decimal(f"{v:.{digits}f}")
        return None


class _Time(postgresql.TIME):
    """Parses a time with a zone, which Arrow carries as text."""

    def result_processor(
        self, dialect: Dialect, coltype: Any
    ) -> Callable[[Any], Any] | None:
        return lambda v: time.fromisoformat(v) if isinstance(v, str) else v


class _JSONPath(JSONPathType):
    """Sends a path as an array, so that a key may contain commas and quotes."""

    __visit_name__ = "JSONPATH"

    def bind_processor(self, dialect: Dialect) -> Callable[[Any], Any]:
        return lambda path: path if isinstance(path, str) else list(map(str, path))


COLSPECS: dict[Any, Any] = {
    **PGDialect.colspecs,
    types.Enum: types.Enum,
    types.Numeric: _Numeric,
    types.Float: types.Float,
    types.Time: _Time,
    types.JSON.JSONPathType: _JSONPath,
}


class SkeinTypeCompiler(PGTypeCompiler):
    """Writes the type that Skein stores, so that a model equals its reflection."""

    def visit_VARCHAR(self, type_: Any, **kw: Any) -> str:
        if type_.length is None:
            return self.visit_TEXT(type_, **kw)
        return super().visit_VARCHAR(type_, **kw)

    def visit_CHAR(self, type_: Any, **kw: Any) -> str:
        return self.visit_VARCHAR(type_.adapt(types.VARCHAR, length=type_.length or 1))

    def visit_TEXT(self, type_: Any, **kw: Any) -> str:
        return super().visit_TEXT(types.TEXT(collation=type_.collation), **kw)

    def visit_FLOAT(self, type_: Any, **kw: Any) -> str:
        return "REAL" if 0 < (type_.precision or 0) <= 24 else "DOUBLE PRECISION"

    def visit_BLOB(self, type_: Any, **kw: Any) -> str:
        return "BYTEA"

    def visit_DATETIME(self, type_: Any, **kw: Any) -> str:
        return self.process(types.TIMESTAMP(timezone=type_.timezone), **kw)

    def visit_DECIMAL(self, type_: Any, **kw: Any) -> str:
        return self.visit_NUMERIC(type_, **kw)

    visit_NVARCHAR = visit_VARCHAR
    visit_NCHAR = visit_CHAR
    visit_CLOB = visit_TEXT
    visit_BINARY = visit_VARBINARY = visit_BLOB


_FORMATTED = re.compile(r"([a-z ]+)(?:\(([\d,]+)\))?([a-z ]*)(?:\[\])?")


def element_type(formatted: str, column: str) -> types.TypeEngine[Any]:
    """Return the type that the server's format_type() names, without its dimensions."""
    parts = _FORMATTED.fullmatch(formatted)
    kind: Any = parts and PGDialect.ischema_names.get(parts[1] + parts[3])
    if not parts or not kind:
        util.warn(f"SQLAlchemy has no type for {formatted} of column {column!r}")
        return types.NullType()
    numbers = [int(n) for n in parts[2].split(",")] if parts[2] else []
    if kind in (postgresql.TIME, postgresql.TIMESTAMP):
        numbers.insert(0, formatted.count("with time zone") > 0)
    element: types.TypeEngine[Any] = kind(*numbers)
    return element
