"""Compare Skein with ClickHouse and DuckDB as a store of events, logs and metrics.

The exit status is 1 if rows differ, and with --strict also if a target is missed.
"""

import argparse
import shlex
import tempfile
from contextlib import ExitStack, closing
from importlib.metadata import version
from pathlib import Path

from common import add_json_flag, positive, save_json
from events_documents import documents
from events_queries import QUERIES
from events_reads import blocks, cold, dashboard, ingest, large, warm
from events_rig import Rig
from events_stores import ClickHouseStore, DuckDBStore, SkeinStore
from events_writes import KEYS, keys, load, waits

# These sections share the tables of load. ingest is the last, because it adds rows.
COMPARED = (load, warm, blocks, large, dashboard, cold, ingest)
SECTIONS = {
    section.__name__: section for section in (*COMPARED, documents, keys, waits)
}


def parse_flags() -> argparse.Namespace:
    """Read the command line."""
    parser = argparse.ArgumentParser(description=__doc__)
    flag = parser.add_argument
    flag("sections", nargs="*", default=list(SECTIONS), help=", ".join(SECTIONS))
    flag("--skein", default="bin/skein", help="the binary")
    flag("--baseline", help="an older binary, with which documents compares")
    flag("--workers", type=int, default=0, help="run a cluster instead of skein dev")
    flag("--flags", type=shlex.split, default=[], help="for Skein's servers")
    flag("--memory", default="1GiB", help="the limit of each server, and of DuckDB")
    flag("--no-duckdb", action="store_true", help="leave this peer out")
    flag("--only", default="", help="parts of the names of queries or keys: top,uuid")
    flag("--keep", type=Path, help="keep the databases here, and reuse their load")
    flag("--strict", action="store_true", help="fail if a target is missed")
    flag("--seed", type=positive, default=1)
    flag("--rows", type=positive, default=1_000_000, help="of each table")
    flag("--batch", type=positive, default=5000, help="rows of an insert")
    flag("--quiet", type=positive, default=45, help="seconds for merges after a load")
    flag("--runs", type=positive, default=3, help="after the first; the best counts")
    flag("--excess", type=positive, default=10, help="stored bytes for one of cache")
    flag("--rounds", type=positive, default=7, help="of batches and queries in ingest")
    flag("--key-rows", type=positive, default=4_000_000, help="the last size in keys")
    flag("--key-batches", type=positive, default=54, help="measured at each size")
    flag("--wait-rows", type=positive, default=3_000_000, help="of the load in waits")
    add_json_flag(parser)
    args = parser.parse_args()
    if unknown := set(args.sections) - set(SECTIONS):
        parser.error(f"there is no section {unknown.pop()}")
    for word in args.only.split(","):
        if not any(word in name for name in (*QUERIES, *KEYS)):
            parser.error(f"no query and no key has {word} in its name")
    if min(args.rows, args.key_rows) < 10_000:
        parser.error("--rows and --key-rows must be at least 10000")
    args.flags = ["--memory-limit", args.memory, *args.flags]
    return args


def measure(args: argparse.Namespace, folder: Path, stack: ExitStack) -> Rig:
    """Run the chosen sections, and load the tables if one needs them."""
    skein = SkeinStore(folder / "skein", args.skein, args.workers, args.flags)
    rig = Rig(args, skein, [ClickHouseStore(folder / "clickhouse")])
    if not args.no_duckdb:
        rig.peers.append(DuckDBStore(folder / "duckdb", args.memory))
    chosen = {SECTIONS[name] for name in args.sections}
    marker = folder / "loaded"
    content = str((args.rows, args.seed, args.batch, args.workers, args.no_duckdb))
    if chosen.intersection(COMPARED):
        if not marker.exists() or marker.read_text() != content:
            chosen.add(load)
        for store in rig.stores:
            stack.enter_context(closing(store)).start()
    for name, section in SECTIONS.items():
        if section not in chosen:
            continue
        print(f"\n{name}: {section.__doc__}", flush=True)
        if section in (load, ingest):
            marker.unlink(missing_ok=True)
        rig.section = name
        section(rig)
        if section is load:
            marker.write_text(content)
    return rig


def main() -> None:
    """Run the benchmark."""
    args = parse_flags()
    print(", ".join(f"{p} {version(p)}" for p in ("chdb-core", "duckdb")))
    with ExitStack() as stack:
        folder = args.keep or Path(stack.enter_context(tempfile.TemporaryDirectory()))
        rig = measure(args, folder.resolve(), stack)
    print(f"\n{len(rig.wrong)} wrong results, {len(rig.missed)} missed targets")
    figures = {"ratios": rig.ratios, "summaries": rig.summaries}
    save_json(args.json, {"peers": {"ClickHouse": version("chdb-core")}, **figures})
    raise SystemExit(bool(rig.wrong or (args.strict and rig.missed)))


if __name__ == "__main__":
    main()
