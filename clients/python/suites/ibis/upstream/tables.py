"""The tables of Ibis's tests. Its package lacks the larger ones, so they are generated."""

import random
from datetime import datetime, timedelta

import pyarrow as pa
from ibis.backends.conftest import TEST_TABLES
from ibis.backends.tests import data


def _alltypes():
    """Yield ten rows for each day of two years."""
    for number in range(7300):
        days, n = divmod(number, 10)
        day = datetime.fromisoformat("2009-01-01") + timedelta(days)
        milliseconds = 450 * (day.day - 1) + 5 * n * (n - 1)
        moment = day + timedelta(
            minutes=10 * (day.day - 1) + n, milliseconds=milliseconds
        )
        numbers = (n, n, n, 10 * n, 1.1 * n, 10.1 * n)
        texts = (f"{day:%m/%d/%y}", str(n))
        yield number, n % 2 == 0, *numbers, *texts, moment, day.year, day.month


_CHOICES = {
    "playerID": [f"player{n:03}" for n in range(300)],
    "yearID": [*range(1871, 1878), 1980, 1981, 2000, *range(2010, 2016)],
    "lgID": ["AL", "NL", "ML"],
    "stint": [1, 2, 3],
    "RBI": range(12),
    "cut": ["Fair", "Good", "Very Good", "Premium", "Ideal"],
    "color": "DEFGHIJ",
    "tie": ["Y", None],
    "notes": ["C", "OF", None],
}


def _random(schema):
    source = random.Random(len(schema))

    def value(name, dtype):
        if name in _CHOICES:
            return source.choice(_CHOICES[name])
        if dtype.is_string():
            return f"{name}{source.randrange(8)}"
        return (
            source.randrange(200)
            if dtype.is_integer()
            else source.randrange(1, 900) / 100
        )

    return ([value(*column) for column in schema.items()] for _ in range(1200))


def load(con):
    for name, schema in TEST_TABLES.items():
        rows = _alltypes() if name == "functional_alltypes" else _random(schema)
        columns = list(map(list, zip(*rows, strict=True)))
        con.create_table(name, pa.table(columns, schema=schema.to_pyarrow()))
    con.create_table("array_types", data.array_types)
    con.create_table("struct", data.struct_types)
    con.create_table("win", data.win)
    con.create_table("topk", data.topk)
    documents = data.json_types.assign(rowid=range(1, len(data.json_types) + 1))
    con.create_table("json_t", documents, schema={"rowid": "int64", "js": "json"})
