"""Tests of the tables that mark missed targets, and of the headlines."""

import math
import unittest
from collections import defaultdict
from typing import Any

from . import Data, table_cold
from .headlines import headlines
from .plan import SUITES
from .table_dashboards import dashboards
from .table_feeds import feeds
from .table_public import public
from .table_shares import TIMES, shares
from .table_statements import SHAPES, long_statements
from .targets import Figure, marked, target


def at_most(value: float | None, bound: float) -> Figure:
    return {"value": value, "at most": bound}


def ones(others: dict[str, Figure] | None = None) -> dict[str, Figure]:
    """Return some figures. Any further one is 1, and has no target."""
    return defaultdict(lambda: {"value": 1}, others or {})


def public_data() -> Data:
    def suite(rows: int, queries: int, warm: dict[str, Figure]) -> Any:
        ratios = {
            "load": ones(),
            "warm": ones(warm),
            "little": {"total": at_most(1.25, 1)},
            "cold": {"total": {"value": 1.5}},
        }
        return {"rows": rows, "queries": queries, "ratios": ratios}

    warm = {"total": at_most(0.5, 0.8), "worst": at_most(3, 2)}
    return {
        "clickbench": {"clickbench": suite(10_000_000, 43, warm)},
        "jsonbench": {"jsonbench": suite(3_000_000, 5, {})},
    }


def cold_data() -> Data:
    amounts = (
        "bytes per row of a replica, without cold_after",
        "local bytes per row of a replica, with it",
        "from the disk cache: a scan, ratio",
        "its time, ms",
        "a local scan's, ms",
        "a worker's heap, MiB with it",
        "a worker's heap, MiB without cold_after",
    )
    keyless = ones({name: {"value": n} for n, name in enumerate(amounts, 2)})
    keyless[table_cold.SCAN] = {"value": 0.5, "at least": 0.7}
    return {
        "cold": {"rows": 3e6, "keyless": keyless, "keyed": ones(), "ingest": ones()}
    }


class TablesTest(unittest.TestCase):
    def has(self, text: str, *parts: str) -> None:
        for part in parts:
            self.assertIn(part, text)

    def test_only_a_missed_target_is_bold(self) -> None:
        cases: list[tuple[Figure, str, str]] = [
            ({"value": 9}, "9.00", ""),
            (at_most(2, 2), "2.00", "2"),
            (at_most(2.5, 2), "**2.50**", "2"),
            (at_most(None, 2), "not measured", "2"),
            ({"value": 0.7, "at least": 0.7}, "0.70", "At least 0.7"),
            ({"value": 0.6, "at least": 0.7}, "**0.60**", "At least 0.7"),
        ]
        for figure, cell, bound in cases:
            self.assertEqual((marked(figure), target(figure)), (cell, bound))

    def test_public(self) -> None:
        self.has(
            public(public_data()),
            "| ClickBench, 10 M rows | JSONBench, 3 M documents |",
            "| Warm, total | 0.50 | 1.00 |",
            "over 20 ms | **3.00** |  |",
            "of a tenth, total | **1.25** | **1.25** |",
        )

    def test_shares(self) -> None:
        def run(pause: float, ms: float, ratio: float, loss: float) -> Any:
            judged = {"ratio": at_most(ratio, 2.5), "loss": at_most(loss, 0.05)}
            setup = dict.fromkeys(TIMES, ms) | judged
            return {"pause ms": pause, "setups": defaultdict(lambda: setup)}

        paused = run(200, math.nan, 1, -0.01)
        self.has(
            shares({"shares-pause": paused, "shares": run(0, 80, 3, 0.08)}),
            "| One node | 200 ms | not measured |",
            "| 1.00 | None |",
            "gateways | None | 80 ms | 80 ms | 80 ms | 80 ms | **3.00** | **8.0 %** |",
            "are 2.5 and 5 %.",
        )

    def test_cold_rows(self) -> None:
        self.has(
            table_cold.cold_rows(cold_data()),
            "| 3 M rows | 3 M rows with a `bigint` key |",
            "| At least 0.7 | **0.50** | 1.00 |",
            "2.0 bytes per row. A skeleton takes 3.0, and 1.0 with the key.",
            "take 4.0 of the local time",
            "takes 5 ms, and a local one 6 ms",
            "7 MiB with cold rows, and 8 MiB with local ones",
        )

    def test_dashboards(self) -> None:
        tables = {
            layout: ones({"with a join: ratio": at_most(ratio, 0.1)})
            for layout, ratio in {"cold": 0.03, "plain": 0.01, "sorted": 0.2}.items()
        }
        self.has(
            dashboards({"dashboards": {"rows": 30_000_000, "tables": tables}}),
            "on 30 M rows | Target | Plain | Sorted | Cold |",
            "| Ten panels with a join | 0.1 | 0.01 | **0.20** | 0.03 |",
        )

    def test_feeds(self) -> None:
        pipeline = ones({"INSERT": at_most(2, 4), "Upsert": at_most(5, 4)})
        data = {"pipeline": {"pipeline": pipeline}, "consume": {"figures": ones()}}
        self.has(feeds(data), "with those rows | 4 | 2.00, **5.00** |")

    def test_long_statements(self) -> None:
        cell = {"CPU ns per byte": 1200.4, "peak MiB": 90}
        shapes = {shape: {"16": cell, "4": cell} for shape in SHAPES}
        del shapes["string"]["16"]
        self.has(
            long_statements({"statements": {"shapes": shapes}}),
            "| Statement | 4 MiB | 16 MiB |",
            "| One string | 1,200, 90 | Not measured |",
        )

    def test_headlines_lead_with_public_suites_and_state_conditions(self) -> None:
        engines = {"Skein": {"peak": 1}, "DuckDB": {"peak": 2}}
        figures = {"engines": engines, "warm": 0.5, "first": 0.75, "worst": None}
        data = public_data() | cold_data()
        data["cold"]["keyless"][table_cold.FILES] = at_most(0.75, 0.1)
        data |= {suite.key: {"suites": {suite.name: figures}} for suite in SUITES}
        data["files"] = {"tasks": defaultdict(lambda: {"skein": 1, "duck": 2})}
        data["events-node"] = {
            "ratios": {"load": {"logs, CPU µs": 1, "logs, bytes stored": 1}},
            "summaries": {"warm": {"mean": 1}},
        }
        rates: Any = defaultdict(lambda: {"ratio": 1})
        data["pgbench"] = {"rates": {"Transaction": rates}}
        items = headlines(data).split("\n- ")
        order = "ClickBench", "JSONBench", "TPC-H and", "A load", "Cold rows", "Our own"
        for item, title in zip(items, order, strict=False):
            self.assertIn(f"**{title}", item)
        self.has(
            items[0],
            "10 M generated rows",
            "0.50 times",
            "alone, it is 1.25",
            "cache, it is 1.50",
        )
        self.has(items[4], "keeps 1.00", "only to 0.75", "scan takes 0.83 times")
        for item in items:
            for condition in (
                r"\d M generated|scale factor",
                "CPU time|wall time|a second",
                "one node|three workers",
                "one client|8 clients",
            ):
                self.assertRegex(item, condition)
