"""Changes the time zones in Arrow types. The values stay the same instants."""

from collections.abc import Callable

import pyarrow as pa


def with_zones(kind: pa.DataType, choose: Callable[[str], str]) -> pa.DataType:
    """Return a type in which choose has replaced the zone of each timestamp."""

    def part(field: pa.Field) -> pa.Field:
        return field.with_type(with_zones(field.type, choose))

    if pa.types.is_timestamp(kind) and kind.tz:
        return pa.timestamp(kind.unit, choose(kind.tz))
    if pa.types.is_dictionary(kind):
        values = with_zones(kind.value_type, choose)
        return pa.dictionary(kind.index_type, values, kind.ordered)
    if pa.types.is_struct(kind):
        return pa.struct(map(part, kind))
    if pa.types.is_map(kind):
        return pa.map_(part(kind.key_field), part(kind.item_field), kind.keys_sorted)
    if pa.types.is_large_list(kind):
        return pa.large_list(part(kind.value_field))
    if pa.types.is_list(kind) or pa.types.is_fixed_size_list(kind):
        return pa.list_(part(kind.value_field), getattr(kind, "list_size", -1))
    return kind


def polars_zone(zone: str) -> str:
    """Return a zone, or UTC for an offset that polars lacks. It has only whole hours."""
    if not zone.startswith(("+", "-")):
        return zone
    hours, _, minutes = zone.partition(":")
    return zone if minutes == "00" and -12 <= int(hours) <= 14 else "UTC"
