"""Compare Skein with ClickHouse and DuckDB on the queries of three public suites.

The data is generated. The queries and the peers' schemas come from copies of the suites'
repositories. The exit status is 1 if rows differ or a query fails, and with --strict
also if a target is missed.
"""

import argparse
import os
import shlex
import tempfile
from collections.abc import Callable
from contextlib import ExitStack, closing
from importlib.metadata import version
from itertools import chain
from pathlib import Path

import pyarrow.parquet as pq
from common import add_json_flag, positive, save_json
from public_sections import Run, cold, little, load, postgres, reuse, warm
from public_stores import Variant
from public_suites import ClickBench, Files, Groups, Joins, JSONBench, Suite

SECTIONS = {s.__name__: s for s in (load, warm, postgres, little, cold)}
# Each suite, and the flag that names its copy
SUITES: dict[str, tuple[Callable[[Path], Suite], str]] = {
    "clickbench": (ClickBench, "clickbench"),
    "jsonbench": (JSONBench, "jsonbench"),
    "groups": (Groups, "dbbenchmark"),
    "joins": (Joins, "dbbenchmark"),
}
VARIANTS = ["sorted", "cluster"]
WORKERS = 3
ROW_GROUP = 250_000


def words(text: str) -> list[str]:
    """Parse a list with commas."""
    return [word for word in text.split(",") if word]


def numbers(text: str) -> list[int]:
    """Parse a list of positions from 1."""
    return [positive(word) for word in words(text)]


def parse_flags() -> argparse.Namespace:
    """Read the command line."""
    parser = argparse.ArgumentParser(description=__doc__)
    flag = parser.add_argument
    flag("sections", nargs="*", default=list(SECTIONS), help=", ".join(SECTIONS))
    flag("--clickbench", default="", help="a copy of ClickHouse/ClickBench")
    flag("--jsonbench", default="", help="a copy of ClickHouse/JSONBench")
    flag("--dbbenchmark", default="", help="a copy of duckdblabs/db-benchmark")
    flag("--suites", type=words, help=f"of {','.join(SUITES)}; all that have a copy")
    flag("--queries", type=numbers, help="their positions, from 1: 5,18")
    flag("--rows", type=positive, help="of each suite, instead of its own size")
    flag("--also", type=words, default=VARIANTS, help="for ClickBench: sorted,cluster")
    flag("--skein", default="bin/skein", help="the binary")
    flag("--before", help="another binary, with which to compare")
    flag("--flags", type=shlex.split, default=[], help="for Skein's servers")
    flag("--keep", type=Path, help="keep the data here; only load loads it again")
    flag("--no-check", action="store_true", help="do not compare rows")
    flag("--strict", action="store_true", help="fail if a target is missed")
    flag("--seed", type=positive, default=1)
    flag("--runs", type=positive, default=2, help="after the first; the best counts")
    flag("--quiet", type=positive, default=45, help="seconds for merges after a load")
    flag("--memory", default="512MiB", help="the limit of each server in little")
    flag("--excess", type=positive, default=10, help="stored bytes for one of cache")
    flag("--timeout", type=positive, default=300, help="seconds of a query in postgres")
    add_json_flag(parser)
    args = parser.parse_args()
    copied = [name for name, (_, copy) in SUITES.items() if getattr(args, copy)]
    args.suites = args.suites or copied
    for kind, chosen, known in (
        ("section", args.sections, SECTIONS),
        ("suite", args.suites, SUITES),
        ("variant", args.also, VARIANTS),
    ):
        if unknown := set(chosen) - set(known):
            parser.error(f"there is no {kind} {unknown.pop()}")
    if not args.suites or set(args.suites) - set(copied):
        parser.error(
            "name the copy of each suite: "
            "make bench-public CLICKBENCH=DIR JSONBENCH=DIR DBBENCHMARK=DIR"
        )
    if args.rows and args.rows < 10_000:
        parser.error("--rows must be at least 10000")
    return args


def generate(suite: Suite, folder: Path, rows: int, seed: int) -> Files:
    """Write each table to a Parquet file, unless an earlier run has."""
    folder.mkdir(parents=True, exist_ok=True)
    files = {t: folder / f"{t}-{rows}-{seed}.parquet" for t in suite.generators}
    for table, file in files.items():
        if file.exists():
            continue
        batches, unfinished = suite.generators[table](rows, seed), folder / "unfinished"
        first = next(batches)
        with pq.ParquetWriter(unfinished, first.schema) as writer:
            for batch in chain([first], batches):
                writer.write_table(batch, ROW_GROUP)
        unfinished.rename(file)
    return files


def variants(args: argparse.Namespace, suite: Suite, folder: Path) -> list[Variant]:
    """Return the setups of Skein, the plain one first and that of --before last."""
    flags = ["--file-roots", str(folder / "files"), *args.flags]
    found = [Variant("Skein", folder / "skein", args.skein, flags)]
    if suite.sort_key and "sorted" in args.also:
        found.append(Variant("sorted", folder / "sorted", args.skein, flags, 0, True))
    if isinstance(suite, ClickBench) and "cluster" in args.also:
        memory = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")
        shared = ["--memory-total", f"{memory // (WORKERS + 1) >> 20}MiB", *flags]
        found.append(
            Variant("cluster", folder / "cluster", args.skein, shared, WORKERS)
        )
    if args.before:
        found.append(Variant("before", folder / "before", args.before, flags))
    return found


def measure(args: argparse.Namespace, name: str, suite: Suite, folder: Path) -> Run:
    """Run the chosen sections of a suite."""
    rows = args.rows or suite.rows
    print(f"\n== {name}, {rows:,} rows", flush=True)
    positions = args.queries or range(1, len(suite.queries) + 1)
    queries = {f"q{n}": suite.queries[n - 1] for n in positions}
    files = generate(suite, folder / "files", rows, args.seed)
    with closing(suite.peer(folder / "peer")) as peer:
        run = Run(args, suite, files, queries, peer, variants(args, suite, folder))
        if "load" not in args.sections:
            reuse(run)
        for title, section in SECTIONS.items():
            applies = suite.peer_is_durable or section not in (little, cold)
            if title in args.sections and applies:
                print(f"\n{name} {title}: {section.__doc__}", flush=True)
                run.section = title
                section(run)
    return run


def main() -> None:
    """Run the benchmark."""
    args = parse_flags()
    suites = {}
    for name in args.suites:
        make, copy = SUITES[name]
        suites[name] = make(Path(getattr(args, copy)))
        if max(args.queries or [0]) > len(suites[name].queries):
            raise SystemExit(f"{name} has only {len(suites[name].queries)} queries")
    peers = {"ClickHouse": version("chdb-core"), "DuckDB": version("duckdb")}
    print(", ".join(f"{peer} {release}" for peer, release in peers.items()))
    figures: dict[str, object] = {"peers": peers}
    wrong = missed = 0
    with ExitStack() as stack:
        folder = args.keep or Path(stack.enter_context(tempfile.TemporaryDirectory()))
        for name in list(
            suites
        ):  # A suite holds its peer's answers until it is dropped.
            run = measure(args, name, suites.pop(name), folder.resolve() / name)
            wrong, missed = wrong + len(run.wrong), missed + len(run.missed)
            figures[name] = run.figures | {
                "rows": args.rows or run.suite.rows,
                "queries": len(run.queries),
                "ratios": run.ratios,
            }
            save_json(args.json, figures)
    print(f"\n{wrong} wrong results, {missed} missed targets")
    raise SystemExit(bool(wrong or (args.strict and missed)))


if __name__ == "__main__":
    main()
