"""Tests of resuming and of the refusals, in a scratch repository without benchmarks."""

import io
import os
import shutil
import subprocess
import tempfile
import unittest
from collections.abc import Callable
from contextlib import ExitStack, redirect_stdout
from pathlib import Path
from typing import Any
from unittest import mock

from . import Refusal, copies, origin, pages, session
from .plan import MEASUREMENTS

PAGE = "<!-- figures:origin -->\n<!-- end -->\n<!-- figures:t -->\n<!-- end -->\n"
FIGURES = {"peers": {"DuckDB": "2.0"}}
ALL = [m.arguments(smoke=False) for m in MEASUREMENTS]


class SessionTest(unittest.TestCase):
    def setUp(self) -> None:
        stack = ExitStack()
        self.addCleanup(stack.close)
        self.root = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        # A hook of git sets variables that name the real repository.
        variables = {k: v for k, v in os.environ.items() if not k.startswith("GIT_")}
        variables["GIT_CONFIG_GLOBAL"] = os.devnull
        stack.enter_context(mock.patch.dict(os.environ, variables, clear=True))
        stack.enter_context(redirect_stdout(io.StringIO()))
        layout = {"README.md": {"t": lambda data: f"{len(data)} results"}}
        stack.enter_context(mock.patch.object(pages, "PAGES", layout))
        stack.enter_context(mock.patch.object(pages, "chart", return_value="<svg/>"))
        self.page = self.root / "README.md"
        self.page.write_text(PAGE)
        (self.root / ".gitignore").write_text("/bench/results/\n/copies/\n")
        self.folders = {
            name: str(self.root / "copies" / name) for name in copies.COPIES
        }
        for name, sample in copies.samples().items():
            shutil.copytree(sample, self.folders[name])
        self.git("init")
        self.commit("main.go")

    def git(self, *arguments: str) -> None:
        user = ["-c", "user.name=Test", "-c", "user.email=test@example.com"]
        command = ["git", "-C", str(self.root), *user, *arguments]
        subprocess.run(command, check=True, capture_output=True)

    def change(self, name: str) -> None:
        with (self.root / name).open("a") as file:
            file.write("A line\n")

    def commit(self, name: str) -> None:
        self.change(name)
        self.git("add", ".")
        self.git("commit", "--message", name)

    def figures(
        self,
        *sections: str,
        smoke: bool = False,
        benchmark: Callable[[list[str]], Any] = lambda _: FIGURES,
    ) -> None:
        """Run the command, and note the benchmarks that it starts."""
        self.ran: list[list[str]] = []

        def measure(arguments: list[str]) -> Any:
            self.ran.append(arguments)
            return benchmark(arguments)

        session.run(self.root, sections, smoke, self.folders, measure)

    def refuses(self, reason: str, *sections: str, **options: Any) -> None:
        """Expect a refusal that writes nothing."""
        chart, before = self.root / pages.CHART, self.page.read_text()
        chart.unlink(missing_ok=True)
        with self.assertRaisesRegex(Refusal, reason):
            self.figures(*sections, **options)
        self.assertEqual(self.page.read_text(), before)
        self.assertFalse(chart.exists())

    def test_a_run_writes_the_figures_with_their_origin(self) -> None:
        self.figures()
        self.assertEqual(self.ran, ALL)
        commit = origin.last_commit(self.root)[:8]
        for part in f"{len(ALL)} results", commit, origin.machine(), "DuckDB 2.0":
            self.assertIn(part, self.page.read_text())
        self.assertEqual((self.root / pages.CHART).read_text(), "<svg/>")

    def test_an_interrupted_run_resumes(self) -> None:
        interrupted = mock.Mock(side_effect=[FIGURES, FIGURES, KeyboardInterrupt])
        with self.assertRaises(KeyboardInterrupt):
            self.figures(benchmark=interrupted)
        self.figures()
        self.assertEqual(self.ran, ALL[2:])

    def test_named_sections_are_measured_again(self) -> None:
        self.figures()
        self.figures("files", "capacity")
        self.assertEqual([a[0] for a in self.ran], ["capacity.py", "files.py"])

    def test_changes_to_pages_keep_the_results(self) -> None:
        self.figures()
        self.commit("README.md")
        self.change("notes.md")
        self.figures()
        self.assertEqual(self.ran, [])

    def test_missing_sections(self) -> None:
        self.refuses("scaling/scaling has not been measured", "files")

    def test_another_commit(self) -> None:
        self.figures()
        self.commit("main.go")
        self.refuses("scaling/scaling is from commit", "files")
        self.figures()
        self.assertEqual(len(self.ran), len(ALL) - 1)

    def test_another_machine(self) -> None:
        with mock.patch.object(origin, "machine", return_value="Z80, 1 cores"):
            self.figures()
        self.refuses("is from another machine: .*Z80", "files")

    def test_uncommitted_changes_stop_the_run_at_once(self) -> None:
        for name in "main.go", "new.go":
            self.change(name)
            self.refuses(f"These files differ .*{name}")
            self.assertEqual(self.ran, [])

    def test_a_change_during_a_benchmark_spoils_its_result(self) -> None:
        def benchmark(_: list[str]) -> Any:
            self.change("main.go")
            return FIGURES

        self.figures()
        self.refuses("These files differ", "files", benchmark=benchmark)
        self.git("checkout", "main.go")
        self.refuses("files/files was measured with uncommitted changes", "scaling")

    def test_a_wrong_result_replaces_a_good_one(self) -> None:
        self.figures()
        self.refuses("files/files .* wrong result", "files", benchmark=lambda _: None)
        self.refuses("files/files .* wrong result", "scaling")

    def test_the_benchmarks_after_a_failure_still_run(self) -> None:
        self.refuses("wrong result", benchmark=lambda a: None if a == ALL[0] else {})
        self.assertEqual(self.ran, ALL)

    def test_two_versions_of_a_peer(self) -> None:
        self.figures()
        newer = {"peers": {"DuckDB": "3.0"}}
        self.refuses("DuckDB 2.0, DuckDB 3.0", "files", benchmark=lambda _: newer)

    def test_a_faulty_page_stops_the_run_at_once(self) -> None:
        self.page.write_text("No regions\n")
        self.refuses("In README.md, the region origin occurs 0 times")
        self.assertEqual(self.ran, [])

    def test_smoke_figures_never_reach_the_real_pages(self) -> None:
        self.figures(smoke=True)
        results = self.root / "bench/results"
        self.assertIn("results", (results / "smoke/pages/README.md").read_text())
        self.assertEqual(self.page.read_text(), PAGE)
        self.assertFalse((self.root / pages.CHART).exists())
        (results / "smoke/scaling").rename(results / "scaling")
        self.refuses("scaling/scaling was measured with other arguments", "files")

    def test_a_missing_copy_stops_the_run_at_once(self) -> None:
        for folder, reason in {
            "": "JSONBENCH is not set. Clone ClickHouse/JSONBench",
            self.folders["clickbench"]: "JSONBENCH .* without clickhouse/ddl.sql",
            copies.samples()["jsonbench"]: "JSONBENCH names our own sample",
        }.items():
            self.folders["jsonbench"] = folder
            self.refuses(reason)
            self.assertEqual(self.ran, [])

    def test_only_the_public_section_needs_the_copies(self) -> None:
        self.figures()
        self.folders = {}
        self.refuses("CLICKBENCH is not set", "public", "files")
        self.figures()
        self.assertEqual(self.ran, [])  # The refusal has kept the results.
        self.figures("files")

    def test_a_smoke_run_takes_the_samples(self) -> None:
        self.folders = dict(copies.samples())
        self.figures(smoke=True)
        self.assertEqual(len(self.ran), len(ALL))

    def test_a_build_for_tests(self) -> None:
        origin.check_build("\tbuild\t-tags=netgo\n\tbuild\tCGO_ENABLED=1\n")
        for setting in "-tags=netgo,assertions", "-race=true", "CGO_ENABLED=0":
            with self.assertRaisesRegex(Refusal, setting):
                origin.check_build(f"\tbuild\t{setting}\n")
