"""The types in which the results of open() reach pandas, NumPy and polars."""

from datetime import datetime, timedelta
from uuid import UUID

import pyarrow as pa
import pytest

import skein
from skein.pandas_types import to_numpy, to_pandas, to_polars

BIG = 2**62 + 1
ID = UUID(int=7)


def result(connection, sql):
    return connection.execute(sql).fetch_arrow_table()


@pytest.mark.parametrize(
    ("sql", "dtype", "value"),
    [
        (str(BIG), "Int64", BIG),
        ("true", "boolean", True),
        ("0.35", "float64", 0.35),
        ("DATE '1066-10-14'", "datetime64[us]", datetime.fromisoformat("1066-10-14")),
        ("DATE 'infinity'", "datetime64[us]", datetime.fromisoformat("9999-12-31")),
        ("INTERVAL '14 months 1 day -2 s'", "timedelta64[us]", timedelta(421, -2)),
        (f"'{ID}'::uuid", "object", ID),
        (
            f"{{'n': {BIG}, 'i': [INTERVAL '1 day']}}",
            "object",
            {"n": BIG, "i": [timedelta(1)]},
        ),
    ],
)
def test_types(connection, sql, dtype, value):
    query = f"SELECT CASE WHEN range = 1 THEN {sql} END x FROM range(3) ORDER BY range"
    table = result(connection, query)[1:]
    series = to_pandas(table).x
    assert (series.dtype, series[0]) == (dtype, value)
    assert series.isna().tolist() == [False, True]
    assert to_numpy(table)["x"].tolist() == [value, None]
    assert to_polars(table)["x"].is_null().to_list() == [False, True]
    empty = result(connection, query + " LIMIT 0")
    for convert in to_pandas, to_numpy, to_polars:
        assert len(convert(empty)["x"]) == 0


def test_lists_and_maps():
    kind = pa.map_(pa.string(), pa.month_day_nano_interval())
    maps = pa.array([None, [("a", (0, 1, 0))]], kind)
    frame = to_pandas(pa.table({"l": [None, [BIG, None]], "m": maps}))
    assert frame.l[0] is None and frame.l[1].tolist() == [BIG, None]
    assert frame.m.tolist() == [None, {"a": timedelta(1)}]


def test_names_are_unique_and_values_writable(connection):
    table = result(connection, 'SELECT 1 a, 2 a, 3 "A", 4 a_1')
    frame, arrays = to_pandas(table), to_numpy(table)
    frame.loc[0, "a"] = arrays["a"][0] = 9
    assert list(frame) == list(arrays) == ["a", "a_1", "A_2", "a_1_1"]
    assert to_polars(table).columns == list(frame)
    assert frame.a.dtype == "int32" and table[0].to_pylist() == [1]


def test_an_infinite_interval_is_refused(connection):
    with pytest.raises(skein.DataError, match="isfinite"):
        to_pandas(result(connection, "SELECT INTERVAL 'infinity'"))
