"""Tests of the rewriting of regions, and of the real pages' markers."""

import unittest
from pathlib import Path

from . import Refusal, pages
from .regions import rewrite
from .text import count, number, span


def region(name: str, content: str) -> str:
    return f"<!-- figures:{name} -->\n\n{content}\n\n<!-- end -->\n"


class RegionsTest(unittest.TestCase):
    def test_only_the_regions_change(self) -> None:
        def page(a: str, b: str) -> str:
            return f"# Title\n{region('a', a)}Prose, 12.\n{region('b', b)}The end\n"

        contents = {"a": "| x |\n|---|", "b": r"\1 \g<0>"}
        once = rewrite(page("old\n\nlines", "old"), contents)
        self.assertEqual(once, page(*contents.values()))
        self.assertEqual(rewrite(once, contents), once)

    def test_an_empty_region_is_filled(self) -> None:
        page = "<!-- figures:a -->\n<!-- end -->\n"
        self.assertEqual(rewrite(page, {"a": "new"}), region("a", "new"))

    def test_faulty_markers_are_refused(self) -> None:
        a, unended = region("a", "x"), "<!-- figures:a -->\nProse\n"
        for page, reason in {
            "Prose\n": "a occurs 0 times",
            a + a: "a occurs 2 times",
            a + region("b", "x"): "no figures for the region b",
            unended: "needs its own line",
            unended + region("b", "x"): "needs its own line",
            a + "<!-- end -->\n": "needs its own line",
        }.items():
            with self.subTest(page), self.assertRaisesRegex(Refusal, reason):
                rewrite(page, {"a": "new"})

    def test_the_real_pages_have_their_regions(self) -> None:
        pages.check(Path(__file__).resolve().parents[3])

    def test_numbers(self) -> None:
        self.assertEqual(
            [number(x) for x in (0.561, 9.999, 12.04, 99.99, 1234.6, float("nan"))],
            ["0.56", "10.0", "12.0", "100", "1,235", "not measured"],
        )
        self.assertEqual([count(20_000), count(1_500_000)], ["20,000", "1.5 M"])
        self.assertEqual(span([0.3, 0.1, 0.2]), "0.10 to 0.30")
        self.assertEqual(span([0.121, 0.122]), "0.12")
