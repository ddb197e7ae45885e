"""Maps Ibis's types to SQL, and the columns of a result to Ibis's types."""

from typing import Any

import ibis
import ibis.expr.datatypes as dt
import pyarrow as pa
from ibis.backends.sql.datatypes import PostgresType
from ibis.common.exceptions import UnsupportedBackendType
from sqlglot import exp

_TYPE_NAME = b"ARROW:FLIGHT:SQL:TYPE_NAME"
_WIDER = {
    dt.UInt8: dt.int16,
    dt.UInt16: dt.int32,
    dt.UInt32: dt.int64,
    dt.UInt64: dt.Decimal(20, 0),
    dt.Float16: dt.float32,
}


def quoted(*names: str | None) -> str:
    """Return a qualified name. Missing parts are left out."""
    return ".".join('"' + name.replace('"', '""') + '"' for name in names if name)


class SkeinType(PostgresType):
    """Writes the SQL type that holds the values of an Ibis type."""

    @classmethod
    def from_ibis(cls, dtype: Any) -> Any:
        if (
            dtype.is_map()
            or dtype.is_geospatial()
            or dtype.is_inet()
            or dtype.is_macaddr()
        ):
            raise UnsupportedBackendType(f"Skein has no type for {dtype}")
        if dtype.is_interval():
            return exp.DataType(this=exp.DataType.Type.INTERVAL)
        if dtype.is_null():
            return cls.from_ibis(dt.string)
        if dtype.is_struct():
            fields = exp.Literal.string(cls._fields(dtype)).sql(cls.dialect)
            return exp.DataType(
                this=exp.DataType.Type.USERDEFINED, kind=f"struct({fields})"
            )
        return super().from_ibis(_WIDER.get(type(dtype), dtype))

    @classmethod
    def _fields(cls, struct: Any) -> str:
        return ", ".join(f"{quoted(n)} {cls._field_type(t)}" for n, t in struct.items())

    @classmethod
    def _field_type(cls, dtype: Any) -> str:
        """Format a type as DESCRIBE does. The fields of a struct take no other name."""
        dtype = _WIDER.get(type(dtype), dtype)
        if dtype.is_struct():
            return f"struct<{cls._fields(dtype)}>"
        if dtype.is_array():
            return cls._field_type(dtype.value_type) + "[]"
        if dtype.is_string() or dtype.is_null():
            return "text"
        if dtype.is_timestamp():
            digits = 6 if dtype.scale is None else (dtype.scale + 2) // 3 * 3
            return f"timestamp{'tz' if dtype.timezone else ''}({digits})"
        if dtype.is_decimal():
            kind = dtype.to_pyarrow()
            return f"decimal({kind.precision},{kind.scale})"
        return "integer" if dtype.is_int32() else str(cls.to_string(dtype)).lower()


def schema_of(result: pa.Schema) -> Any:
    """Return the Ibis schema of a result."""
    return ibis.Schema.from_tuples(
        (
            f.name,
            _dtype(f.type, (f.metadata or {}).get(_TYPE_NAME, b"")).copy(
                nullable=f.nullable
            ),
        )
        for f in result
    )


def _dtype(kind: pa.DataType, sql_name: bytes = b"") -> Any:
    kind = getattr(kind, "storage_type", kind)
    if sql_name in (b"json", b"jsonb"):
        return dt.JSON(binary=sql_name == b"jsonb")
    if pa.types.is_list(kind):
        return dt.Array(_dtype(kind.value_type, sql_name.removesuffix(b"[]")))
    if pa.types.is_struct(kind):
        return dt.Struct({field.name: _dtype(field.type) for field in kind})
    if pa.types.is_interval(kind):
        return dt.Interval("us")
    if kind == pa.binary(16):
        return dt.uuid
    return dt.DataType.from_pyarrow(kind)
