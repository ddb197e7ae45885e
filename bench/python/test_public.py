"""Tests that make bench-public notices wrong rows, and that its data has the real shape."""

import unittest

import duckdb
import pyarrow as pa
from public_frames import joined
from public_hits import hits
from public_rows import Window, same_in_utc, summary_difference, summary_query
from rows import Row

# The rows of a query, each followed by its sort key
CANDIDATES = pa.table(
    {"name": ["a", "b", "c", "d"], "n": [9, 5, 5, 5], "key": [9, 5, 5, 5]}
)


class WindowTest(unittest.TestCase):
    def accepts(self, clauses: str, *rows: Row) -> bool:
        window = Window.of(f"SELECT name, n FROM t {clauses}")
        candidates = CANDIDATES.select(range(2 + window.keys))
        return not window.difference(list(rows), candidates, same_in_utc)

    def test_candidates(self) -> None:
        select = "SELECT extract(hour FROM at), ' FROM '"
        rest = " FROM t ORDER BY f(a, ',') DESC, b"
        keys = ", f(a, ',') AS order_key_0, b AS order_key_1"
        self.assertEqual(
            Window.of(f"{select}{rest} LIMIT 2 OFFSET 3"),
            Window(f"{select}{keys}{rest} LIMIT 5 WITH TIES", 2, 3, 5),
        )

    def test_ties_under_limit(self) -> None:
        top = "ORDER BY n DESC LIMIT 3"
        self.assertTrue(self.accepts(top, ("a", 9), ("d", 5), ("b", 5)))
        for wrong in (
            [("b", 5), ("c", 5), ("d", 5)],  # without the first
            [("b", 5), ("a", 9), ("c", 5)],  # out of order
            [("a", 9), ("b", 5), ("b", 5)],  # repeated
            [("a", 9), ("b", 5), ("e", 5)],  # invented
            [("a", 9), ("b", 5)],
        ):
            self.assertFalse(self.accepts(top, *wrong), wrong)

    def test_offset(self) -> None:
        second = "ORDER BY n DESC LIMIT 1 OFFSET 1"
        self.assertTrue(self.accepts(second, ("d", 5)))
        self.assertFalse(self.accepts(second, ("a", 9)))

    def test_limit_without_order(self) -> None:
        self.assertTrue(self.accepts("LIMIT 2", ("d", 5), ("a", 9)))
        self.assertFalse(self.accepts("LIMIT 2", ("d", 9), ("a", 5)))

    def test_no_rows_prove_nothing(self) -> None:
        self.assertFalse(self.accepts("ORDER BY n DESC LIMIT 1 OFFSET 4"))


class SummaryTest(unittest.TestCase):
    def differs(self, values: str) -> bool:
        schema = pa.schema({"key": pa.string(), "value": pa.float64()})
        got, want = (
            duckdb.sql(summary_query(f"(VALUES {rows})", schema)).to_arrow_table()
            for rows in (values, "('a', 1), ('b', 2), ('c', NULL)")
        )
        return bool(summary_difference(got, want))

    def test_order_and_rounding(self) -> None:
        self.assertFalse(self.differs("('c', NULL), ('b', 2.00000001), ('a', 1)"))

    def test_wrong_rows(self) -> None:
        for wrong in (
            "('a', 2), ('b', 1), ('c', NULL)",
            "('a', 1), ('b', 2.001), ('c', NULL)",
            "('a', 1), ('b', 2), ('c', 0)",
            "('a', 1), ('b', 2), ('d', NULL)",
            "('a', 1), ('b', 2)",
        ):
            self.assertTrue(self.differs(wrong), wrong)


class DataTest(unittest.TestCase):
    def test_hits(self) -> None:
        rows = 300_000
        table = pa.concat_tables(hits(rows, 1))
        self.assertEqual(table.shape, (rows, 105))
        real = {
            "count(DISTINCT WatchID)": 1,
            "count(DISTINCT UserID)": 0.176,
            "count(DISTINCT SearchPhrase)": 0.06,
            "count(DISTINCT URL)": 0.183,
            "count(DISTINCT Title)": 0.094,
            "count(DISTINCT Referer)": 0.197,
            "count(DISTINCT ClientIP)": 0.097,
            "count(*) FILTER (SearchPhrase <> '')": 0.13,
            "count(*) FILTER (AdvEngineID <> 0)": 0.0063,
            "sum(strlen(URL))": 90,
        }
        found = duckdb.from_arrow(table).aggregate(", ".join(real)).fetchall()[0]
        for (measure, share), got in zip(real.items(), found, strict=True):
            self.assertAlmostEqual(got / rows / share, 1, delta=0.2, msg=measure)

    def test_a_tenth_of_the_keys_has_no_partner(self) -> None:
        x, big = (next(joined(name, 10_000, 1))["id3"] for name in ("x", "big"))
        self.assertEqual(len(set(x.to_pylist()) & set(big.to_pylist())), 9000)
