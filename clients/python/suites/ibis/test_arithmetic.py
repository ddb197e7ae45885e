"""Compares arithmetic with Ibis's DuckDB backend, for each pair of operand types.

Each result stands beside its operands, because Ibis then uses their nodes twice.
"""

import operator
from decimal import Decimal

import ibis
import pyarrow as pa
import pytest

DATA = pa.table(
    {
        "id": [1, 2, 3, 4, 5, 6],
        "g": list("aabbba"),
        "small": pa.array([7, -7, 3, -2, None, 12], pa.int16()),
        "int": pa.array([-3, 2, 1000, -25, 5, None], pa.int32()),
        "big": [3675, -500, None, -7, 25, 3],
        "real": pa.array([1.5, -2.5, 0.25, None, 8, -0.5], pa.float32()),
        "double": [2.5, -0.125, 3.5, -1.5, 123456.789, None],
        "dec": pa.array(
            [None, *map(Decimal, ("1.25", "-2.50", "0.75", "10", "-3.5"))],
            pa.decimal128(9, 2),
        ),
        "ok": [True, None, False, True, True, False],
    }
)
NUMBERS = ["small", "int", "big", "real", "double", "dec"]
CONSTANTS = [1000, -4, 2.5, ibis.literal(Decimal("-1.5"), "decimal(3, 1)")]
OPERATORS = ["add", "sub", "mul", "truediv", "floordiv", "mod"]

UNARY = {
    "square": lambda x: x**2,
    "reciprocal": lambda x: x**-1,
    "root": lambda x: x.abs() ** 0.5,
    "exponent": lambda x: 2 ** (x % 5),
    "negative base": lambda x: (-x) ** 3,
    "round": lambda x: x.round(),
    "round 0": lambda x: x.round(0),
    "round 1": lambda x: x.round(1),
    "round -1": lambda x: x.cast("int64").round(-1),
    "floor of product": lambda x: (x * 1.5) // 2,
    "floor of sign": lambda x: x.sign() // 2,
    "round quotient": lambda x: (x / 8).round(2),
    "round half": lambda x: (x / 2).round(),
    "floor": lambda x: x.floor(),
    "ceil": lambda x: (x / 4).ceil(),
    "sign": lambda x: x.sign() / 2,
    "abs": lambda x: x.abs() / 2,
    "sqrt": lambda x: x.abs().sqrt(),
    "log": lambda x: x.abs().log(2),
    "clip": lambda x: x.clip(-1, 2) / 4,
    "chain": lambda x: x / 2 / 4 * x - x // 2 % 3,
    "nested": lambda x: 100 / (x / (x + 11)),
    "case": lambda x: (x > 0).ifelse(x, 1) / 2,
    "filled": lambda x: x.fill_null(1) / 2,
    "to integer": lambda x: x.cast("int64"),
    "quotient to integer": lambda x: (x / 2).cast("int32"),
    "to float": lambda x: x.cast("float32") / 4,
    "to decimal": lambda x: x.cast("decimal(12, 1)"),
    "quotient to decimal": lambda x: (x / 3).cast("decimal(18, 3)"),
    "share": lambda x: x / x.sum(),
    "centred": lambda x: (x - x.mean()) / x.std(),
    "running": lambda x: x.cumsum(order_by="id") / 2,
    "running mean": lambda x: x.cummean(order_by="id"),
    "change": lambda x: x / x.lag().over(order_by="id"),
}
REDUCTIONS = {
    "mean": lambda x, t: x.mean(),
    "filtered mean": lambda x, t: x.mean(where=t.ok),
    "sum by count": lambda x, t: x.sum() / x.count(),
    "percentage": lambda x, t: 100 * x.sum() / t.big.sum(),
    "floor of sums": lambda x, t: x.sum() // t.int.sum(),
    "remainder of sum": lambda x, t: x.sum() % 4,
    "mean of quotients": lambda x, t: (x / 2).mean(),
    "share of rows": lambda x, t: (x > 0).sum() / t.count(),
    "mean of truths": lambda x, t: (x > 0).mean(),
    "midrange": lambda x, t: (x.max() + x.min()) / 2,
    "distinct": lambda x, t: x.nunique() / 4,
    "median": lambda x, t: (x * 100).median(),
    "quantile": lambda x, t: (x * 100).quantile(0.25),
    "std": lambda x, t: x.std(),
    "var": lambda x, t: x.var(how="pop"),
}


def widened(results):
    """Ibis gives a decimal result the type of an operand, which cannot hold it."""
    return {
        name: x.cast("float64") if x.type().is_decimal() else x
        for name, x in results.items()
    }


@pytest.fixture(scope="module")
def compare(address):
    backends = (
        ibis.skein.connect(address),
        ibis.duckdb.connect(autoinstall_known_extensions=False),
    )
    tables = backends[0].create_table("numbers", DATA, temp=True), ibis.memtable(DATA)

    def compare(build):
        ours, theirs = (
            con.to_pyarrow(build(t)) for con, t in zip(backends, tables, strict=True)
        )
        assert ours.schema.types == theirs.schema.types
        differences = {}
        for name, kind in zip(ours.schema.names, ours.schema.types, strict=True):
            want = theirs[name].to_pylist()
            if pa.types.is_floating(kind):  # DuckDB computes with a REAL in 32 bits.
                error = 1e-5 if "real" in name else 1e-12
                want = [v and pytest.approx(v, rel=error, abs=error) for v in want]
            if (got := ours[name].to_pylist()) != want:
                differences[name] = got, want
        assert not differences, str(differences)

    yield compare
    for con in backends:
        con.disconnect()


@pytest.mark.parametrize("name", OPERATORS)
@pytest.mark.parametrize("left", NUMBERS)
def test_operator(compare, name, left):
    apply = getattr(operator, name)

    def build(t):
        results = {f"{left} {n}": apply(t[left], t[n]) for n in NUMBERS}
        for i, constant in enumerate(CONSTANTS):
            results[f"{left} by constant {i}"] = apply(t[left], constant)
            results[f"constant {i} by {left}"] = apply(constant, t[left])
        return t.mutate(**widened(results)).order_by("id")

    compare(build)


@pytest.mark.parametrize("name", UNARY)
def test_function(compare, name):
    def build(t):
        results = {f"of {n}": UNARY[name](t[n]) for n in NUMBERS}
        return t.mutate(**widened(results)).order_by("id")

    compare(build)


@pytest.mark.parametrize("name", REDUCTIONS)
def test_reduction(compare, name):
    def build(t):
        results = {f"of {n}": REDUCTIONS[name](t[n], t) for n in NUMBERS}
        results |= {f"sum of {n}": t[n].sum() for n in NUMBERS}
        return t.group_by("g").agg(**widened(results)).order_by("g")

    compare(build)


@pytest.mark.parametrize(
    "build",
    [
        lambda t: t.filter(t.big / 1000 > 3, t.big > 0),
        lambda t: t.order_by(t.small / 10, t.id),
        lambda t: t.group_by(k=t.int / 10).agg(n=t.int.sum()).order_by("k"),
        lambda t: t.select("id", a=t.big / 2, b=t.big % 2, c=t.big & 1).order_by("id"),
        lambda t: t.mutate(x=t.ok.cast("int8") / 2, y=t.g.length() / 2).order_by("id"),
    ],
)
def test_clause(compare, build):
    compare(build)


def test_floor_division_of_large_integers_is_exact(address):
    values = [2**62 + 1, -(2**62) - 1, 1_700_000_000_999_999_999]
    con = ibis.skein.connect(address)
    t = ibis.memtable({"n": values})
    result = con.to_pyarrow(t.mutate(a=t.n // 1000, b=t.n // -1000).order_by("n"))
    con.disconnect()
    assert result.to_pylist() == [
        {"n": n, "a": n // 1000, "b": n // -1000} for n in sorted(values)
    ]
