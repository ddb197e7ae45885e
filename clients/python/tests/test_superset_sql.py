"""The parts of the engine spec that run without Superset."""

from datetime import datetime

import pytest

from skein.superset.sql import TIME_GRAINS, first_rows, type_name

SUNDAY = "2024-08-18 23:59:58.7"
STARTS = {
    None: "08-18 23:59:58.700",
    "PT1S": "08-18 23:59:58",
    "PT5S": "08-18 23:59:55",
    "PT30S": "08-18 23:59:30",
    "PT1M": "08-18 23:59",
    "PT5M": "08-18 23:55",
    "PT10M": "08-18 23:50",
    "PT15M": "08-18 23:45",
    "PT30M": "08-18 23:30",
    "PT1H": "08-18 23:00",
    "PT6H": "08-18 18:00",
    "P1D": "08-18",
    "P1W": "08-12",
    "P1M": "08-01",
    "P3M": "07-01",
    "P1Y": "01-01",
    "1969-12-28T00:00:00Z/P1W": "08-18",
    "1969-12-29T00:00:00Z/P1W": "08-12",
    "P1W/1970-01-03T00:00:00Z": "08-24",
    "P1W/1970-01-04T00:00:00Z": "08-18",
}


@pytest.mark.parametrize("kind", ["date", "timestamp", "timestamp(9)", "timestamptz"])
def test_time_grains(connection, kind):
    grains = ", ".join(
        f"({sql.format(col='t')})::timestamp" for sql in TIME_GRAINS.values()
    )
    with connection.execute("SET TimeZone = 'Asia/Kathmandu'") as cursor:
        cursor.execute(f"SELECT {grains} FROM unnest(ARRAY['{SUNDAY}'::{kind}]) AS t")
        assert dict(zip(TIME_GRAINS, cursor.fetchone(), strict=True)) == {
            grain: datetime.fromisoformat(
                "2024-" + (start[:5] if kind == "date" else start)
            )
            for grain, start in STARTS.items()
        }


def test_type_names(connection):
    names = [
        "BIGINT",
        "NUMERIC(9, 2)",
        "DATE",
        "TIME",
        "TIMESTAMP WITH TIME ZONE",
        "UUID",
        "INTERVAL",
    ]
    with connection.execute("SET skein.arrow_types = off") as cursor:
        cursor.execute("SELECT " + ", ".join(f"NULL::{name}" for name in names))
        assert [type_name(column[1]) for column in cursor.description] == names


def test_the_row_limit_holds_without_a_limit_clause(connection):
    assert len(first_rows(connection.execute("SHOW ALL"), 2)) == 2
    assert len(first_rows(connection.execute("FROM range(5)"), None)) == 5
