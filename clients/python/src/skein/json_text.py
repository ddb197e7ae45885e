"""Writes a parameter as JSON."""

import json
import math
from collections.abc import Mapping
from decimal import Decimal
from typing import Any
from uuid import UUID

from .errors import error


def json_text(value: Any) -> str:
    """Return compact JSON. Numbers keep all their digits."""
    if isinstance(value, Mapping):
        members = (f"{_key(k)}:{json_text(v)}" for k, v in value.items())
        return "{" + ",".join(members) + "}"
    if isinstance(value, (list, tuple)):
        return "[" + ",".join(map(json_text, value)) + "]"
    if isinstance(value, Decimal):
        return str(value) if value.is_finite() else f'"{value}"'
    if isinstance(value, float) and not math.isfinite(value):
        return f'"{json.dumps(value)}"'  # As to_json() writes it.
    if value is None or isinstance(value, (str, int, float)):
        return json.dumps(value, ensure_ascii=False)
    if is_missing(type(value)):
        return "null"
    if hasattr(value, "isoformat"):
        return f'"{value.isoformat()}"'
    if isinstance(value, UUID):
        return f'"{value}"'
    if isinstance(value, (bytes, bytearray, memoryview)):
        return json_text("\\x" + value.hex())
    if hasattr(value, "dtype") and value.dtype.kind not in "mM":  # From NumPy.
        return json_text(value.tolist())
    raise error(
        "42804",
        f"a value of type {type(value).__name__} has no JSON form (SQLSTATE 42804). "
        "Hint: Convert it to text or a number.",
    )


def is_missing(kind: type) -> bool:
    """Return whether a type is that of None, or of one of pandas' missing values."""
    return kind.__name__ in ("NoneType", "NaTType", "NAType")


def _key(key: Any) -> str:
    text = json_text(key)
    return text if text.startswith('"') else json_text(text)
