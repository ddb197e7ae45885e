"""Compares expressions with Ibis's DuckDB backend, on NULLs, negative and tiny values."""

from datetime import date, datetime
from decimal import Decimal

import ibis
import pyarrow as pa
import pytest
from ibis import _

MOMENTS = [
    "2024-02-29 23:59:58.765432",
    "1969-12-28 01:02:03",
    "2021-01-03",
    "2024-12-30 12:30",
]
DATA = pa.table(
    {
        "id": [1, 2, 3, 4, 5],
        "g": ["a", "a", "b", "b", "a"],
        "n": [None, -7, 25, 0, 3],
        "f": [2.5, -0.125, 1.23456789e-11, None, 123456.789],
        "m": pa.array(
            [Decimal(v) for v in ("1.25", "-2.50", "0.05", "10")] + [None],
            pa.decimal128(9, 2),
        ),
        "ok": [True, None, False, True, False],
        "s": ["Grey goose", " it's 5%_\\ ", "", None, "-12"],
        "t": [*map(datetime.fromisoformat, MOMENTS), None],
        "d": [
            date(2024, 1, 31),
            None,
            date(2020, 2, 29),
            date(1960, 7, 4),
            date(2023, 12, 31),
        ],
        "a": [[3, 1, 2], [], None, [5, None, 5], [7]],
        "aa": [[[1, 2], [3]], [], None, [[4], [], [5, 6]], [[7]]],
        "r": [
            {"X": 1, "y": "a"},
            None,
            {"X": None, "y": "b"},
            {"X": 4, "y": None},
            {"X": 5, "y": ""},
        ],
        "j": ['{"k": -3}', '{"k": "x"}', '{"k": [1.5, true]}', '{"k": null}', None],
    }
)
W = ibis.window(group_by="g", order_by="id")
K = _.j.cast("json")["k"]

COLUMNS = [
    _.n / 2,
    _.n // 2,
    _.n % 4,
    _.n**2,
    (-_.n).negate(),
    _.n - -1,
    _.n * 0.1,
    _.n & 6,
    _.n ^ 6,
    _.n.round(-1),
    _.n.clip(0, 5),
    _.n.sign(),
    _.f % 2,
    _.f // 2,
    _.f.round(),
    _.f.round(2),
    _.f.round(13),
    _.f.ceil(),
    _.f.abs().log2(),
    _.f.abs().log10(),
    _.f.abs().log(3),
    _.f.abs().ln(),
    _.f.abs().sqrt(),
    _.f.isnan(),
    _.f.cot(),
    _.m + _.m,
    _.m / 3,
    _.m.round(1),
    _.m.cast("float64"),
    _.m * _.f,
    _.ok.cast("int64"),
    _.n.cast("bool"),
    _.n.cast("string"),
    _.s.try_cast("int64"),
    _.g.cast("binary"),
    (_.g + "b").cast("binary") == b"ab",
    _.ok ^ (_.n > 0),
    _.ok.ifelse(1, 2),
    _.n.isin([3, 0]),
    _.n.notin([3]),
    _.n.isin(_.id),
    _.n.between(0, 3),
    _.n.identical_to(None),
    _.n.fill_null(9),
    _.n.notnull() == _.ok,
    (_.ok | (_.n > 0)).isnull(),
    ibis.greatest(_.n, _.id),
    _.n.bucket([-10, 0, 10]),
    _.g.substitute({"a": "x"}),
    _.s.length(),
    _.s.capitalize(),
    _.s.strip(),
    _.s.lstrip(),
    _.s[1:4],
    _.s.right(2),
    _.s.find("o"),
    _.s.find("e", 4),
    _.s.contains("%"),
    _.s.startswith("G"),
    _.s.endswith("\\ "),
    _.s.ilike("g%"),
    _.s.lpad(5, "*"),
    _.s.repeat(2),
    _.s + _.g,
    _.s.split(" "),
    _.s.translate("eo", "30"),
    _.s.re_search(r"\d"),
    _.s.re_extract(r"(\w+) (\w+)", 2),
    _.s.re_replace("[eo]", "_"),
    _.s.re_split("o+"),
    _.s.hexdigest(),
    _.s.levenshtein("goose"),
    _.t.year(),
    _.t.quarter(),
    _.t.second(),
    _.t.millisecond(),
    _.t.microsecond(),
    _.t.week_of_year(),
    _.t.iso_year(),
    _.t.day_of_year(),
    _.t.day_of_week.index(),
    _.t.day_of_week.full_name(),
    _.t.date(),
    _.t.time(),
    _.t.truncate("W"),
    _.t.truncate("Q"),
    _.t.strftime("%a %d %B, day %j"),
    _.t.bucket(minutes=7),
    _.t.bucket(months=2),
    _.t.bucket(weeks=1),
    _.t.hour() / 5,
    _.t + _.n.as_interval("h"),
    _.t.delta(_.d.cast("timestamp"), unit="month"),
    _.d + ibis.interval(months=1),
    _.d - ibis.interval(quarters=1),
    _.d + _.n.as_interval("Q"),
    _.d.truncate("M"),
    _.d.epoch_seconds(),
    _.d.delta(date(2024, 1, 1), unit="day"),
    _.d.cast("string").as_date("%Y-%m-%d"),
    _.n.as_timestamp("ms"),
    _.a.length(),
    _.a[0],
    _.a[-1],
    _.a[_.id - 1],
    _.a[1:],
    _.a[:-1],
    _.a.contains(5),
    _.a.index(2),
    _.a.sort(),
    _.a.sums(),
    _.a.maxs(),
    _.a.map(lambda x: x + 1),
    _.a.filter(lambda x: x > 1),
    _.a.repeat(2),
    _.a.remove(5),
    _.a.union([1]).sort(),
    _.aa.length(),
    _.aa[-1],
    _.aa[1:],
    _.aa.flatten(),
    _.aa.map(lambda x: x.length()),
    _.r["X"],
    _.r.isnull(),
    ibis.struct({"p": _.n, "q": _.s}),
    K.int,
    K.str,
    K[0].float,
    K[1].bool,
    _.n.lag().over(W),
    _.n.lead(1, 0).over(W),
    _.n.cumsum(order_by="id"),
    _.g.rank(),
    _.g.percent_rank(),
    _.id.ntile(2),
    _.n - _.n.mean(),
    _.n.first().over(W),
    _.f.last().over(W),
    _.n.nth(1).over(W),
    _.f.mean().over(rows=(-1, 1), order_by="id"),
]
AGGREGATES = [
    _.n.sum(where=_.ok),
    _.ok.sum(),
    _.ok.mean(),
    _.ok.max(),
    _.n.sum() / _.count(),
    _.m.sum(),
    _.f.std(),
    _.n.var(how="pop"),
    _.n.median(),
    _.f.quantile(0.3),
    _.n.nunique(),
    _.s.approx_nunique(),
    _.n.first(order_by="id"),
    _.n.first(order_by="id", include_null=True),
    _.t.last(order_by="id"),
    _.s.argmax(_.n),
    _.n.collect(order_by="id"),
    _.s.group_concat("|", order_by="id"),
    _.n.cov(_.id),
    _.ok.all(),
    _.n.bit_or(),
]
TABLES = {
    "order": lambda t: t.order_by(_.n.desc()).limit(2, offset=1),
    "anti": lambda t: t.anti_join(u := t.view(), t.id == u.n),
    "outer": lambda t: t.outer_join(t.select(id=_.n, other=_.s), "id"),
    "asof": lambda t: t.drop_null("n").asof_join(t.select("g", n=_.id), "n", "g"),
    "difference": lambda t: t.select("id").difference(t.select(id=_.n)),
    "qualify": lambda t: t.filter(ibis.row_number().over(W) == 1),
    "unnest": lambda t: t.unnest("a", offset="i", keep_empty=True),
    "unnest nested": lambda t: t.select("id", _.aa.unnest()),
    "table unnest nested": lambda t: t.unnest("aa", offset="i"),
    "unpack": lambda t: t.unpack("r"),
    "longer": lambda t: t.select("g", "id", "n").pivot_longer(["id", "n"]),
    "wider": lambda t: t.pivot_wider(
        id_cols="ok",
        names_from="g",
        names=["a", "b"],
        values_from="n",
        values_agg="sum",
    ),
    "info": lambda t: t.select("n", "s").info(),
    "describe": lambda t: t.select("n", "g").describe(),
}


@pytest.fixture(scope="module")
def compare(address):
    backends = (
        ibis.skein.connect(address),
        ibis.duckdb.connect(autoinstall_known_extensions=False),
    )
    source = ibis.memtable(DATA)

    def compare(build):
        ours, theirs = (con.to_pyarrow(build(source)) for con in backends)
        assert ours.schema == theirs.schema
        assert rows(ours) == rows(theirs)

    yield compare
    for con in backends:
        con.disconnect()


def rows(table):
    return sorted(
        [f"{v + 0:.12g}" if isinstance(v, float) else repr(v) for v in row.values()]
        for row in table.to_pylist()
    )


@pytest.mark.parametrize("column", COLUMNS, ids=repr)
def test_column(compare, column):
    compare(lambda t: t.select("id", v=column))


@pytest.mark.parametrize("aggregate", AGGREGATES, ids=repr)
def test_aggregate(compare, aggregate):
    compare(lambda t: t.group_by("g").agg(v=aggregate))


@pytest.mark.parametrize("name", TABLES)
def test_table(compare, name):
    compare(TABLES[name])
