"""A value of each type, as the drivers of Python send and return it."""

import datetime as dt
import os
import uuid
from decimal import Decimal

URL = os.environ["SKEIN_POSTGRES_URL"]

ENDLESS = "SELECT count(*) FROM (SELECT generate_series(1, 1000000000000) AS i) s WHERE i % 7 = 9 - i % 2"

SAMPLES: list[tuple[str, object]] = [
    ("boolean", True),
    ("smallint", -32768),
    ("integer", 2**31 - 1),
    ("bigint", -(2**63)),
    ("real", 1.5),
    ("double precision", 0.1),
    ("numeric(20, 4)", Decimal("-1234567890123456.0120")),
    ("text", 'it\'s \\ "naïve"\n\t🪿'),
    ("varchar(5)", ""),
    ("bytea", b"\x00\xff\\'"),
    ("date", dt.date(1969, 7, 20)),
    ("time", dt.time(23, 59, 59, 999999)),
    ("timestamp", dt.datetime(1999, 12, 31, 23, 59, 59, 1)),
    (
        "timestamptz",
        dt.datetime(2024, 2, 29, 1, 2, 3, tzinfo=dt.timezone(dt.timedelta(hours=-7))),
    ),
    ("interval", dt.timedelta(days=-3, seconds=5, microseconds=7)),
    ("uuid", uuid.UUID("a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11")),
    ("integer[]", [1, None, 3]),
    ("text[]", ["a,b", "", None, "NULL", '{"}']),
]

COLUMNS = ", ".join(f"c{i} {name}" for i, (name, _) in enumerate(SAMPLES))
ROW = tuple(value for _, value in SAMPLES)
NULLS = (None,) * len(SAMPLES)
