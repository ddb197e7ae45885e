"""Time a one-partition query on Delta and Iceberg tables of 1 M files, against DuckDB.

Each run starts a new process for each engine. Skein has a memory limit of 512 MiB, and
DuckDB has its default. The times are medians. The memory is the greatest peak RSS.
"""

import argparse
import random
import re
import shutil
import statistics
import tempfile
from functools import partial
from pathlib import Path

from engines import Client, DuckDB, Engine, Skein
from servers import Servers
from workloads import cached

TABLES = ["delta-sorted", "delta-shuffled", "iceberg-sorted", "iceberg-shuffled"]
STEPS = ["first", "repeated", "other day", "new commit"]
LIMIT_MIB = 512


def start_skein(binary: str, table: Path, scratch: Path) -> Engine:
    """Start one node that may read the table."""
    flags = ["--file-roots", str(table), "--memory-limit", f"{LIMIT_MIB}MiB"]
    skein = Skein(Servers(binary, scratch, 0, flags), 0)
    skein.open()
    return skein


def start_duckdb(scratch: Path) -> Engine:
    """Open a database, and load the extensions from their packages."""
    duck = DuckDB(scratch / "duckdb")
    duck.load_extensions("avro", "delta", "iceberg")
    duck.run("SET unsafe_enable_version_guessing = true")
    return duck


def generate(name: str, files: int, folder: Path) -> None:
    """Write one of TABLES."""
    import lake_tables  # here, so that it adds no memory to DuckDB's process

    ids = list(range(files))
    if name.endswith("shuffled"):
        random.Random(1).shuffle(ids)
    writers = {"delta": lake_tables.write_delta, "iceberg": lake_tables.write_iceberg}
    writers[name.split("-")[0]](folder, ids)


def measure(client: Client, kind: str, table: Path) -> list[float]:
    """Return the seconds of each of STEPS, and then the peak RSS in MiB."""
    from lake_tables import FILES_PER_DAY, LATE_ID, QUERIED, SECOND_COMMIT

    literal = str(table).replace("'", "''")

    def query(day: int, *late: int) -> float:
        sql = f"SELECT id FROM {kind}_scan('{literal}') WHERE day = {day} ORDER BY id"
        rows, seconds = client.call("run", sql)
        want = [*late, *range(day * FILES_PER_DAY, (day + 1) * FILES_PER_DAY)]
        if rows["id"].to_pylist() != want:
            raise SystemExit(f"{sql} returned {rows}")
        return seconds

    commit = table / SECOND_COMMIT[kind]
    commit.unlink(missing_ok=True)
    client.call("run", "SELECT 1")
    times = [query(QUERIED[0]), query(QUERIED[0]), query(QUERIED[1])]
    shutil.copy(table / "pending", commit)
    times.append(query(QUERIED[0], LATE_ID))
    (pid,), _ = client.call("pids")
    (peak,) = re.findall(r"VmHWM:\s+(\d+)", Path(f"/proc/{pid}/status").read_text())
    return [*times, int(peak) / 1024]


def main() -> None:
    """Print the figures of each table, and compare them with the targets."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--skein", default="bin/skein", help="the binary")
    parser.add_argument("--files", type=int, default=1_000_000, help="of each table")
    parser.add_argument("--runs", type=int, default=3)
    parser.add_argument("--tables", nargs="+", choices=TABLES, default=TABLES)
    args = parser.parse_args()
    if args.runs < 1 or args.files < 10_000:
        parser.error("--runs must be at least 1, and --files at least 10000")
    print(" " * 24 + "".join(f"{step:>12}" for step in [*STEPS, "peak MiB"]))
    for name in args.tables:
        table = cached(f"{name}-{args.files}", partial(generate, name, args.files))
        engines = {
            "Skein": partial(start_skein, args.skein, table),
            "DuckDB": partial(start_duckdb),
        }
        runs: dict[str, list[list[float]]] = {engine: [] for engine in engines}
        for engine in list(engines) * args.runs:
            with tempfile.TemporaryDirectory() as scratch:
                client = Client(partial(engines[engine], Path(scratch)))
                try:
                    runs[engine].append(measure(client, name.split("-")[0], table))
                finally:
                    client.close()
        times = {}
        for engine, results in runs.items():
            *steps, peaks = zip(*results, strict=True)
            times[engine] = list(map(statistics.median, steps))
            cells = "".join(f"{seconds:12.3f}" for seconds in times[engine])
            print(f"{name:17}{engine:7}{cells}{max(peaks):12.0f}")
        first, again = (seconds / times["DuckDB"][0] for seconds in times["Skein"][:2])
        print(
            f"  of DuckDB's first time: first {first:.2f} (target 1), "
            f"repeated {again:.3f} (target 0.1)",
            flush=True,
        )


if __name__ == "__main__":
    main()
