"""The results of open() have the session's time zone."""

import shutil
import zoneinfo
from datetime import UTC, date, datetime, timedelta
from pathlib import Path

import pandas as pd
import polars as pl
import pyarrow as pa
import pytest

import skein
from skein.notebook import zones

MARCH = "SELECT date_trunc('month', TIMESTAMPTZ '2024-03-15 10:00') AS m"


def each_way(db, sql):
    """Return the first value of a result, from each method that has zones."""
    r = db.sql(sql)
    return [
        r.fetchall()[0][0],
        next(iter(r))[0],
        r.df().iloc[0, 0],
        r.pl()[0, 0],
        pl.DataFrame(r)[0, 0],
        r.to_arrow_table()[0][0].as_py(),
        r.to_arrow_reader(1).read_all()[0][0].as_py(),
        db.execute(sql).fetchone()[0],
        db.execute(sql).fetch_df_chunk().iloc[0, 0],
    ]


@pytest.mark.parametrize(
    ("zone", "offset"),
    [
        ("'asia/tokyo'", "+09:00"),
        ("'America/St_Johns'", "-03:30"),
        ("'UTC+3'", "-03:00"),
        ("'PST'", "-08:00"),
        ("2", "+02:00"),
        ("'UTC'", "+00:00"),
    ],
)
def test_each_fetch_method(db, zone, offset):
    db.execute(f"SET TIME ZONE {zone}")
    shown = f"2024-03-01 00:00:00{offset}"
    assert set(map(str, each_way(db, MARCH))) == {shown}
    assert shown in str(db.sql(MARCH)) and shown in db.sql(MARCH)._repr_html_()


def test_an_offset_that_polars_lacks(db):
    r = db.execute("SET TIME ZONE 5.5").sql(MARCH)
    assert str(r.df().m[0]) == "2024-03-01 00:00:00+05:30"
    assert r.pl().rows() == r.fetchall()


def test_nested_values_and_frames(db):
    times = pd.to_datetime(["2024-02-29 17:00", None]).tz_localize("America/Lima")
    ordered = pd.Categorical(times, ordered=True)
    db.register("f", pd.DataFrame({"t": times, "c": ordered}))
    db.execute("SET TimeZone = 'Asia/Tokyo'")
    r = db.sql("SELECT t, c, [t] AS l, {'t': t} AS s, t::timestamp AS naive FROM f")
    t, c, (element,), struct, naive = r.fetchone()
    values = t, c, element, struct["t"], r.df().t[0], r.df().c[0], r.pl()["l"][0][0]
    assert set(map(str, values)) == {"2024-03-01 07:00:00+09:00"}
    assert str(naive) == "2024-03-01 07:00:00"


def test_the_zone_follows_the_session(db):
    r = db.sql("SELECT TIMESTAMPTZ '2024-01-01 00:00Z' AS t")
    for sql, hour in [
        ("BEGIN; SET LOCAL TimeZone = 'Asia/Tokyo'", 9),
        ("ROLLBACK", 0),
        ("SELECT set_config('TimeZone', 'Europe/Berlin', false)", 1),
        ("RESET ALL", 0),
    ]:
        db.execute(sql)
        assert r.fetchall()[0][0].hour == hour


@pytest.mark.parametrize(
    "sql", ["INSERT INTO t TABLE t RETURNING m", "EXECUTE p", "FETCH 1 FROM c"]
)
def test_other_statements(db, sql):
    db.execute(f"""SET TimeZone = 'Asia/Tokyo'; CREATE TABLE t AS {MARCH};
        PREPARE p AS TABLE t; DECLARE c CURSOR WITH HOLD FOR TABLE t""")
    assert db.sql(sql).df().m.dt.month.tolist() == [3]


@pytest.mark.parametrize("zone", ["Asia/Tokyo", "America/Lima"])
@pytest.mark.parametrize(
    ("text", "value"),
    [
        ("infinity", datetime.max),
        ("-infinity", datetime.min),
        ("9999-12-31 23:00Z", datetime.max.replace(minute=0, second=0, microsecond=0)),
        ("0001-01-01 00:00Z", datetime.min),
    ],
)
def test_the_ends_of_the_calendar(db, zone, text, value):
    db.execute(f"SET TimeZone = '{zone}'")
    r = db.sql(f"SELECT t, [t] AS l FROM (SELECT TIMESTAMPTZ '{text}' AS t)")
    value = value.replace(tzinfo=UTC)
    assert r.fetchall() == [(value, [value])]
    assert r.df().t.tolist() == [value] and str(r.df()) and str(r)


def test_connect_keeps_its_types(connection):
    connection.execute("SET TimeZone = 'Asia/Tokyo'")
    table = connection.execute(MARCH).fetch_arrow_table()
    assert table.schema.types == [pa.timestamp("us", "UTC")]


def test_the_argument_of_open(address, monkeypatch):
    monkeypatch.setenv("TZ", "America/Chicago")
    sql = (
        "SELECT t::date, hour(t), t FROM (SELECT TIMESTAMPTZ '2024-01-02 05:30Z' AS t)"
    )
    for zone in "local", "America/Chicago", zoneinfo.ZoneInfo("America/Chicago"):
        with skein.open(f"skein://{address}", timezone=zone) as db:
            db.execute("SET TimeZone = 'UTC'; RESET TimeZone")
            for session in db, db.cursor():
                day, hour, t = session.execute(sql).fetchone()
                assert (day, hour) == (date(2024, 1, 1), 23)
                assert t.utcoffset() == timedelta(hours=-6)
    with pytest.raises(skein.Error, match="Europe/Berlin"):
        skein.open(f"skein://{address}", timezone="Mars/Olympus")


def test_the_zone_of_the_machine(tmp_path, monkeypatch):
    folder = tmp_path / "zoneinfo"
    (folder / "Asia").mkdir(parents=True)
    (folder / "Asia/Tokyo").write_bytes(b"TZif of Tokyo")
    monkeypatch.setattr(zoneinfo, "TZPATH", (str(folder),))
    monkeypatch.setattr(zoneinfo, "available_timezones", lambda: {"Asia/Tokyo", "UTC"})
    (tmp_path / "link").symlink_to(folder / "Asia/Tokyo")
    shutil.copy(folder / "Asia/Tokyo", tmp_path / "copy")
    monkeypatch.delenv("TZ", raising=False)
    for file, zone in ("link", "Asia/Tokyo"), ("copy", "Asia/Tokyo"), ("none", "UTC"):
        monkeypatch.setattr(zones, "LOCALTIME", str(tmp_path / file))
        assert zones.machine_zone() == zone
    for setting, zone in ("", "UTC"), (f":{tmp_path}/link", "Asia/Tokyo"):
        monkeypatch.setenv("TZ", setting)
        assert zones.machine_zone() == zone
    monkeypatch.setenv("TZ", str(Path(__file__)))
    with pytest.raises(skein.Error, match="timezone="):
        zones.machine_zone()
