"""Time the backup and the restore of TPC-H's lineitem against its ingest.

The ingest streams Arrow batches from memory through ADBC into a table without a
key. A backup or a restore is timed as its whole process. Each run has new servers.
"""

import math
import tempfile
import time
from pathlib import Path

import adbc_driver_flightsql.dbapi as flightsql
import pyarrow as pa
import pyarrow.parquet as pq
from common import generate, parse_flags
from files import MIB, Figures
from servers import Servers

TASKS = ("backup", "after 1 % more", "restore")
CHECK = "SELECT count(*), sum(l_quantity), sum(length(l_comment)) FROM lineitem"


def ingest(uri: str, rows: pa.Table) -> float:
    """Append rows to lineitem and return the seconds."""
    with flightsql.connect(uri, autocommit=True) as c, c.cursor() as cursor:
        start = time.perf_counter()
        cursor.adbc_ingest("lineitem", rows.to_reader(32768), mode="create_append")
        return time.perf_counter() - start


def summary(uri: str) -> object:
    """Return sums over lineitem."""
    with flightsql.connect(uri, autocommit=True) as c, c.cursor() as cursor:
        cursor.execute(CHECK)
        return cursor.fetchall()


def measure(binary: str, rows: pa.Table, figures: dict[str, Figures]) -> float:
    """Ingest, back up and restore once. Return the seconds of the ingest."""
    with tempfile.TemporaryDirectory() as scratch:
        folder = f"{scratch}/backup"
        source = Servers(binary, Path(scratch, "source"), 0, [])
        target = Servers(binary, Path(scratch, "target"), 0, [])
        try:
            source.start()
            seconds = ingest(source.uri, rows)
            backup = [binary, "backup", folder, "--addr", source.uri]
            figures["backup"].run_skein(backup)
            ingest(source.uri, rows.slice(0, rows.num_rows // 100))
            figures["after 1 % more"].run_skein(backup)
            want = summary(source.uri)
            source.stop()
            target.start()
            restore = [binary, "restore", folder, "--addr", target.uri]
            figures["restore"].run_skein(restore)
            if summary(target.uri) != want:
                raise SystemExit("the restored table has other rows")
        finally:
            source.stop()
            target.stop()
    return seconds


def main() -> None:
    """Generate the rows, then time the tasks."""
    args = parse_flags(__doc__, runs=3)
    with tempfile.TemporaryDirectory() as folder:
        generate("parquet", args.sf, folder, "--tables", "lineitem")
        rows = pq.read_table(Path(folder, "lineitem.parquet"))
    figures, best = {task: Figures() for task in TASKS}, math.inf
    for _ in range(args.runs):
        best = min(best, measure(args.skein, rows, figures))
    print(f"SF {args.sf}, {rows.num_rows} rows")
    print("task                  s  ratio  client MiB")
    print(f"{'ingest':16}{best:7.2f}")
    for name, f in figures.items():
        print(f"{name:16}{f.skein:7.2f}{f.skein / best:7.2f}{f.memory / MIB:12.0f}")


if __name__ == "__main__":
    main()
