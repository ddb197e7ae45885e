"""Open a database through skein.connect(path=...), with DuckDB beside it.

Each run opens the database, fetches one result, and closes it. The engines take
turns, and the median counts. The modules are imported before. Memory and idle CPU
are those of Skein's server, and need Linux.
"""

import json
import os
import statistics
import tempfile
import time
from collections import defaultdict
from collections.abc import Callable
from pathlib import Path
from typing import Any

import duckdb
import skein
from common import parse_flags, save_json
from servers import turn_query_cache_off

TABLES, ROWS = 100, 1000
SETTLE_SECONDS, IDLE_SECONDS = 3, 5
MIB = 1 << 20
ENGINES: dict[str, Callable[[str], Any]] = {
    "Skein": lambda path: skein.connect(path=path),
    "DuckDB": duckdb.connect,
}


def fill(connection: Any) -> None:
    """Create the tables."""
    for table in range(TABLES):
        connection.cursor().execute(
            f"CREATE TABLE t{table} AS SELECT n, 'row ' || n AS name"
            f" FROM generate_series(1, {ROWS}) AS g(n)"
        )
        connection.commit()


def visit(engine: str, path: str, query: str, want: int) -> tuple[float, float]:
    """Return the milliseconds to the first result, and those of closing."""
    start = time.perf_counter()
    connection = ENGINES[engine](path)
    cursor = connection.cursor()
    cursor.execute(query)
    (got,) = cursor.fetchone()
    answered = time.perf_counter()
    cursor.close()
    connection.close()
    if got != want:
        raise SystemExit(f"{engine} has returned {got} for {query}")
    return (answered - start) * 1000, (time.perf_counter() - answered) * 1000


def disk(path: Path) -> dict[str, float]:
    """Return the space that a file or a directory takes, and its apparent size."""
    files = [p.stat() for p in [path, *path.rglob("*")]]
    used, size = sum(f.st_blocks * 512 for f in files), sum(f.st_size for f in files)
    return {"disk MiB": used / MIB, "apparent MiB": size / MIB}


def cpu_seconds(process: Path) -> float:
    """Return the CPU time of a process's threads."""
    threads = process.glob("task/*/schedstat")
    return sum(int(t.read_text().split()[0]) for t in threads) / 1e9


def idle(path: Path, query: str) -> dict[str, float]:
    """Measure a server that has answered one query, and then waited."""
    with skein.connect(path=str(path)) as connection, connection.cursor() as cursor:
        cursor.execute(query)
        cursor.fetchall()
        address = json.loads((path / "embedded.lock").read_text())
        process = Path(f"/proc/{address['pid']}")
        time.sleep(SETTLE_SECONDS)
        before = cpu_seconds(process)
        time.sleep(IDLE_SECONDS)
        share = (cpu_seconds(process) - before) / IDLE_SECONDS
        lines = (process / "status").read_text().splitlines()
        status = {line.split()[0]: line.split()[1:] for line in lines}
        rss, anonymous = (int(status[k][0]) / 1024 for k in ("VmRSS:", "RssAnon:"))
        memory = {"resident MiB": rss, "anonymous MiB": anonymous}
        return memory | {"% of a core": 100 * share} | disk(path)


def main() -> None:
    """Print the figures."""
    args = parse_flags(__doc__, runs=9, with_json=True)
    turn_query_cache_off()
    os.environ["SKEIN_BINARY"] = str(Path(args.skein).resolve())
    one = ("SELECT 1", 1)
    total = (f"SELECT sum(n) FROM t{TABLES - 1}", ROWS * (ROWS + 1) // 2)
    with tempfile.TemporaryDirectory() as folder:
        root = Path(folder)
        for engine, connect in ENGINES.items():
            with connect(str(root / f"{engine}-full")) as connection:
                fill(connection)
        times: dict[tuple[str, str], list[tuple[float, float]]] = defaultdict(list)
        for run in range(args.runs):
            for engine in ENGINES:
                for case, path, query in (
                    ("new", str(root / f"{engine}-{run}"), one),
                    (":memory:", ":memory:", one),
                    (f"{TABLES} tables", str(root / f"{engine}-full"), total),
                ):
                    times[case, engine].append(visit(engine, path, *query))
        figures: dict[str, dict[str, dict[str, float]]] = defaultdict(dict)
        for (case, engine), runs in times.items():
            first, close = (statistics.median(ms) for ms in zip(*runs, strict=True))
            figures[case][engine] = {"first result ms": first, "close ms": close}
        for case, name, query in (
            ("new", "0", one),
            (f"{TABLES} tables", "full", total),
        ):
            for engine in ENGINES:
                figures[case][f"{engine}, closed"] = disk(root / f"{engine}-{name}")
            if Path("/proc/self/schedstat").exists():
                figures[case]["Skein, idle"] = idle(root / f"Skein-{name}", query[0])
    for case, subjects in figures.items():
        for subject, values in subjects.items():
            listed = ", ".join(f"{value:.1f} {unit}" for unit, value in values.items())
            print(f"{case:12}{subject:16}{listed}")
    save_json(args.json, {"peers": {"DuckDB": duckdb.__version__}, "cases": figures})


if __name__ == "__main__":
    main()
