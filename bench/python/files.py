"""Time loading and exporting TPC-H's lineitem in Skein and in DuckDB, in turns.

Both engines use default settings, a new database on disk for each load, and a
table without a key. Skein's time is that of its whole client process.
"""

import math
import re
import select
import subprocess
import tempfile
import time
from dataclasses import asdict, dataclass
from pathlib import Path

import duckdb
from common import generate, parse_flags, save_json
from servers import Servers

MIB = 1 << 20


@dataclass
class Figures:
    """The best times of a task in seconds, and the client's peak memory in bytes."""

    skein: float = math.inf
    duck: float = math.inf
    memory: int = 0

    def run_skein(self, command: list[str]) -> None:
        """Run the client and watch its memory."""
        start = time.perf_counter()
        with subprocess.Popen(command, stdout=subprocess.PIPE, bufsize=0) as client:
            assert client.stdout
            # A child's ru_maxrss starts at its parent's size, which includes DuckDB.
            status = Path(f"/proc/{client.pid}/status")
            while True:
                if peak := re.search(r"VmHWM:\s+(\d+)", status.read_text()):
                    self.memory = max(self.memory, int(peak[1]) << 10)
                readable, _, _ = select.select([client.stdout], [], [], 0.02)
                if readable and not client.stdout.read(MIB):
                    break
        self.skein = min(self.skein, time.perf_counter() - start)
        if client.returncode:
            raise SystemExit(f"{' '.join(command)} failed")

    def run_duck(self, duck: duckdb.DuckDBPyConnection, sql: str, path: Path) -> None:
        """Run a statement whose parameter is a path."""
        start = time.perf_counter()
        duck.execute(sql, [str(path)])
        self.duck = min(self.duck, time.perf_counter() - start)


def checksum(path: Path, like: Path) -> object:
    """Count and hash the rows of a Parquet file, in the column types of another."""
    with duckdb.connect() as duck:
        model = duck.read_parquet(str(like))
        columns = zip(model.columns, model.types, strict=True)
        values = ", ".join(f'"{name}"::{kind}' for name, kind in columns)
        rows = duck.read_parquet(str(path))
        return rows.aggregate(f"count(*), sum(hash({values}))").fetchall()


def measure(
    binary: str, source: Path, load: Figures, export: Figures
) -> tuple[int, int]:
    """Load a file, export the table, and check the rows. Return the exports' sizes."""
    with tempfile.TemporaryDirectory(dir=source.parent) as scratch:
        ours, theirs = Path(scratch, "skein.parquet"), Path(scratch, "duck.parquet")
        servers = Servers(binary, Path(scratch, "skein"), 0, [])
        try:
            servers.start()
            uri = servers.uri
            table = ["--table", "lineitem", "--create"]
            load.run_skein([binary, "load", str(source), *table, "--addr", uri])
            query = ["-c", "SELECT * FROM lineitem", "-o", str(ours)]
            export.run_skein([binary, "sql", *query, "--addr", uri])
        finally:
            servers.stop()
        with duckdb.connect(f"{scratch}/duck.db") as duck:
            function = f"read_{source.suffix[1:]}"
            load.run_duck(duck, f"CREATE TABLE lineitem AS FROM {function}(?)", source)
            export.run_duck(duck, "COPY lineitem TO ? (FORMAT parquet)", theirs)
        original = source.with_suffix(".parquet")
        want = checksum(original, original)
        for path in ours, theirs:
            if checksum(path, original) != want:
                raise SystemExit(f"{path.stem} has other rows than {source.name}")
        return ours.stat().st_size, theirs.stat().st_size


def main() -> None:
    """Generate the files, then time the loads and the export."""
    args = parse_flags(__doc__, runs=3, with_json=True)
    from_csv, from_parquet, export = Figures(), Figures(), Figures()
    with tempfile.TemporaryDirectory() as folder:
        for kind in "csv", "parquet":
            generate(kind, args.sf, folder, "--tables", "lineitem")
        csv, parquet = Path(folder, "lineitem.csv"), Path(folder, "lineitem.parquet")
        for _ in range(args.runs):
            # The engines infer different types from CSV, so that export does not count.
            measure(args.skein, csv, from_csv, Figures())
            ours, theirs = measure(args.skein, parquet, from_parquet, export)
    print(f"SF {args.sf}, DuckDB {duckdb.__version__}")
    print("task            Skein s  DuckDB s  ratio  client MiB")
    tasks = {"load CSV": from_csv, "load Parquet": from_parquet, "export": export}
    for name, f in tasks.items():
        times = f"{f.skein:9.2f}{f.duck:10.2f}{f.skein / f.duck:7.2f}"
        print(f"{name:14}{times}{f.memory / MIB:12.0f}")
    sizes = f"{ours / MIB:9.0f}{theirs / MIB:10.0f}{ours / theirs:7.2f}"
    print(f"{'export, MiB':14}{sizes}")
    figures = {name: asdict(f) for name, f in tasks.items()}
    save_json(args.json, {"peers": {"DuckDB": duckdb.__version__}, "tasks": figures})


if __name__ == "__main__":
    main()
