"""Shows the timestamps of results in the session's time zone, and finds the machine's."""

import filecmp
import os
import zoneinfo
from contextlib import suppress
from pathlib import Path

import pyarrow as pa

from ..timestamps import with_zones
from .exceptions import refusal

LOCALTIME = "/etc/localtime"

# The server names the session's zone in this metadata of a field, unless it is UTC.
_ZONE = b"skein.time_zone"


def localized(schema: pa.Schema) -> pa.Schema:
    """Return a result's schema with the session's zone in the types of its timestamps."""
    return pa.schema(map(_localized, schema), schema.metadata)


def _localized(field: pa.Field) -> pa.Field:
    metadata = field.metadata or {}
    if zone := metadata.pop(_ZONE, None):
        kind = with_zones(field.type, lambda _: zone.decode())
        return field.with_type(kind).with_metadata(metadata)
    return field


def machine_zone() -> str:
    """Return the name of this machine's time zone, where the C library would find it."""
    setting = os.environ.get("TZ", LOCALTIME).removeprefix(":")
    if not os.path.isabs(setting):
        return setting or "UTC"
    if os.name == "posix" and not os.path.exists(setting):
        return "UTC"
    _, is_named, name = os.path.realpath(setting).rpartition("/zoneinfo/")
    if is_named:
        return name.removeprefix("posix/")
    # A container often has a copy of the zone's file in place of a link.
    for name in sorted(zoneinfo.available_timezones() - {"localtime"}):
        for folder in zoneinfo.TZPATH:
            with suppress(OSError):
                if filecmp.cmp(setting, Path(folder, name), shallow=False):
                    return name
    raise refusal(
        "22023",
        "the time zone of this machine has no name",
        'Pass one, as in timezone="Europe/Berlin".',
    )
