"""Columns, with the type names that dbt packages know from PostgreSQL."""

import re

from dbt.adapters.base import Column

_STANDARD_NAMES = {
    "varchar": "character varying",
    "decimal": "numeric",
    "time": "time without time zone",
    "timestamp": "timestamp without time zone",
    "timestamptz": "timestamp with time zone",
}
_SCALAR = re.compile(r"([a-z ]+)(?:\((\d+)(?:,(\d+))?\))?")
_STRUCT = re.compile(r"struct<(.*)>((?:\[\])*)", re.DOTALL)


class SkeinColumn(Column):
    """A column whose data_type is valid in a cast and in a table's definition."""

    @classmethod
    def from_description(cls, name: str, raw_data_type: str) -> "SkeinColumn":
        """Parse a type as DESCRIBE shows it."""
        scalar = _SCALAR.fullmatch(raw_data_type)
        if not scalar:
            return cls(name, raw_data_type)
        base, size, scale = scalar.groups()
        dtype = _STANDARD_NAMES.get(base, base)
        if scale:
            return cls(name, dtype, None, int(size), int(scale))
        if size and base.startswith("timestamp"):
            return cls(name, dtype, None, None if size == "6" else int(size))
        return cls(name, dtype, int(size) if size else None)

    @property
    def data_type(self) -> str:
        """The type with its length or precision."""
        if self.is_string() and self.char_size is None:
            return "text"
        if self.dtype.startswith("timestamp") and self.numeric_precision is not None:
            return self.dtype.replace(" ", f"({self.numeric_precision}) ", 1)
        if struct := _STRUCT.fullmatch(self.dtype):
            fields = struct[1].replace("'", "''")
            return f"struct('{fields}'){struct[2]}"
        return super().data_type

    def can_expand_to(self, other_column: Column) -> bool:
        """Whether the other column holds longer text. TEXT has no limit."""
        if not (self.is_string() and other_column.is_string() and self.char_size):
            return False
        return other_column.char_size is None or other_column.char_size > self.char_size
