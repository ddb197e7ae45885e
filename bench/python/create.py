"""Time the ways to make a table, with its first write, in single-row INSERTs."""

import argparse
import statistics
import tempfile
import time
from collections.abc import Callable
from pathlib import Path

import pyarrow as pa
from adbc_driver_flightsql import dbapi as flightsql
from servers import Servers


def measure(cursor: flightsql.Cursor, tables: int) -> dict[str, float]:
    """Return the median seconds of each kind of work. The kinds take turns."""

    def run(*statements: str) -> None:
        for statement in statements:
            cursor.execute(statement)
            cursor.fetchall()

    def create(kind: str, name: str) -> None:
        run(f"CREATE {kind} {name} (a int, b text)")
        run(f"INSERT INTO {name} VALUES (1, 'x')")

    rows = pa.table({"a": [1, 2, 3], "b": ["x", "y", "z"]})
    kinds: dict[str, Callable[[int], object]] = {
        "INSERT": lambda n: run(f"INSERT INTO base VALUES ({n}, 'x')"),
        "CREATE TABLE, INSERT": lambda n: create("TABLE", f"plain{n}"),
        "CREATE TEMP TABLE, INSERT": lambda n: create("TEMP TABLE", f"temp{n}"),
        "CREATE TABLE AS": lambda n: run(f"CREATE TABLE copy{n} AS SELECT * FROM base"),
        "creating ingest": lambda n: cursor.adbc_ingest(f"load{n}", rows, "create"),
    }
    create("TABLE", "base")
    times: dict[str, list[float]] = {name: [] for name in kinds}
    for n in range(tables):
        kinds["INSERT"](n)  # The first one after a new table shares its processor time.
        for name, work in kinds.items():
            began = time.perf_counter()
            work(n)
            times[name].append(time.perf_counter() - began)
    return {name: statistics.median(seconds) for name, seconds in times.items()}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--skein", default="bin/skein", help="the binary")
    parser.add_argument("--tables", type=int, default=25, help="of each kind")
    args = parser.parse_args()
    if args.tables < 1:
        parser.error("--tables must be at least 1")
    for title, workers in ("one node", 0), ("three workers", 3):
        with tempfile.TemporaryDirectory() as folder:
            servers = Servers(args.skein, Path(folder) / "skein", workers, [])
            try:
                servers.start()
                with (
                    flightsql.connect(servers.uri, autocommit=True) as connection,
                    connection.cursor() as cursor,
                ):
                    medians = measure(cursor, args.tables)
            finally:
                servers.stop()
        print(f"{title:28}{'ms':>8}{'INSERTs':>9}")
        for name, seconds in medians.items():
            print(f"  {name:26}{seconds * 1e3:8.1f}{seconds / medians['INSERT']:9.1f}")


if __name__ == "__main__":
    main()
