"""Time queries of a frame against DuckDB, and its way into a table and back against ADBC.

skein.open() and DuckDB query the same variable. Hand-tuned ADBC has autocommit, a
raised message limit, and the best of several batch sizes. It takes turns with
skein.connect() on one server, and both begin and end with a pandas or a polars frame.
The best run of each side counts.
"""

import math
import os
import tempfile
import time
from collections import defaultdict
from collections.abc import Callable
from pathlib import Path
from typing import Any

import adbc_driver_flightsql.dbapi as flightsql
import duckdb
import numpy as np
import pandas as pd
import polars as pl
import pyarrow as pa
import pyarrow.csv
import skein
from common import parse_flags
from servers import Servers, turn_query_cache_off

ROWS = 5_000_000
BATCH_ROWS = (16384, 65536, 262144)
ARROW_DTYPES = "pandas, Arrow dtypes"
QUERY = "SELECT * FROM frame"
LARGE = {"adbc.flight.sql.client_option.with_max_msg_size": str(256 << 20)}

SMALL_ROWS = 5000
CSV_BYTES = 150 << 20
# The cost of these should not depend on the length of the frame.
GLANCES = {"head": "FROM frame LIMIT 5", "DESCRIBE": "DESCRIBE frame"}
SCANS = {
    "GROUP BY number": "SELECT site, avg(mass) FROM frame GROUP BY site",
    "GROUP BY text": "SELECT species, avg(mass) FROM frame GROUP BY species",
    "join": "SELECT region, avg(mass) FROM frame JOIN sites USING (site) GROUP BY region",
}
SITES = 1000
# The greatest ratios of the times.
GLANCE_TARGET, SCAN_TARGET, CSV_TARGET = 2, 1.5, 3


def sample(rows: int) -> pd.DataFrame:
    """Return a frame with numbers, times, and texts of few and of many values."""
    random = np.random.default_rng(1)
    seconds = random.integers(1_600_000_000, 1_700_000_000, rows)
    return pd.DataFrame(
        {
            "id": np.arange(rows),
            "mass": random.normal(3, 1, rows),
            "seen": pd.to_datetime(seconds, unit="s").as_unit("us"),
            "species": random.choice(["greylag", "bean", "barnacle"], rows),
            "ring": pd.Series(random.integers(0, 10**9, rows)).astype("str"),
        }
    )


def tuned_write(connection: Any, frame: Any, batch_rows: int) -> None:
    """Ingest a frame in batches of a fixed length."""
    if isinstance(frame, pl.DataFrame):
        table = frame.to_arrow()
    else:
        table = pa.Table.from_pandas(frame, preserve_index=False)
    with connection.cursor() as cursor:
        cursor.adbc_ingest("frame", table.to_reader(batch_rows))


def tuned_read(connection: Any, kind: str) -> Any:
    """Fetch the table as Arrow, and make a frame of it."""
    with connection.cursor() as cursor:
        cursor.execute(QUERY)
        table = cursor.fetch_arrow_table()
    if kind == "polars":
        return pl.DataFrame(table)
    return table.to_pandas(types_mapper=pd.ArrowDtype if kind == ARROW_DTYPES else None)


def plain_write(connection: Any, frame: Any) -> None:
    """Write a frame as its library's manual says."""
    if isinstance(frame, pl.DataFrame):
        frame.write_database("frame", connection, engine="adbc")
    else:
        frame.to_sql("frame", connection, index=False)


def plain_read(connection: Any, kind: str) -> Any:
    """Read a frame as its library's manual says."""
    if kind == "polars":
        frame = pl.read_database(QUERY, connection)
    elif kind == ARROW_DTYPES:
        frame = pd.read_sql(QUERY, connection, dtype_backend="pyarrow")
    else:
        frame = pd.read_sql(QUERY, connection)
    connection.commit()
    return frame


def measure(uri: str, frame: Any, kinds: list[str], runs: int) -> dict[str, float]:
    """Return the least seconds of each way to write and to read."""
    best: dict[str, float] = defaultdict(lambda: math.inf)

    def timed(name: str, task: Callable[..., Any], *arguments: Any) -> None:
        start = time.perf_counter()
        result = task(*arguments)
        best[name] = min(best[name], time.perf_counter() - start)
        if result is not None and result["id"].sum() != frame["id"].sum():
            raise SystemExit(f"{name} has returned other rows")

    with (
        flightsql.connect(uri, db_kwargs=LARGE, autocommit=True) as tuned,
        skein.connect(uri) as plain,
    ):
        for _ in range(runs):
            for batch_rows in BATCH_ROWS:
                tuned.execute("DROP TABLE IF EXISTS frame").close()
                timed(f"tuned write {kinds[0]}", tuned_write, tuned, frame, batch_rows)
                for kind in kinds:
                    timed(f"tuned read {kind}", tuned_read, tuned, kind)
                tuned.execute("DROP TABLE frame").close()
                timed(f"write {kinds[0]}", plain_write, plain, frame)
                for kind in kinds:
                    timed(f"read {kind}", plain_read, plain, kind)
    return best


def query(engine: Any, sql: str, frame: Any = None) -> tuple[float, list[Any]]:
    """Return the seconds and the rows of a query. It finds its frames in this function."""
    sites = pd.DataFrame({"site": range(SITES), "region": np.arange(SITES) % 7})  # noqa: F841
    start = time.perf_counter()
    rows = engine.sql(sql).fetchall()
    return time.perf_counter() - start, rows


def report(task: str, ours: float, other: float, against: str, target: float) -> None:
    """Print two times in milliseconds, and their ratio."""
    ratio = ours / other
    verdict = "" if ratio <= target else "  missed"
    times = f"{1000 * ours:9.1f}{1000 * other:10.1f}  {against:11}"
    print(f"{task:26}{times}{ratio:6.2f}{target:8}{verdict}")


def compare_queries(ours: Any, duck: Any, kind: str, frame: Any, runs: int) -> None:
    """Time the queries of one frame."""
    small = frame[:SMALL_ROWS]
    for task, sql in GLANCES.items():
        pairs = [
            (query(ours, sql, frame)[0], query(ours, sql, small)[0])
            for _ in range(5 * runs)
        ]
        long, short = map(min, zip(*pairs, strict=True))
        report(f"{task}, {kind}", long, short, f"{SMALL_ROWS} rows", GLANCE_TARGET)
    for task, sql in SCANS.items():
        best = [math.inf, math.inf]
        for _ in range(runs):
            found = []
            for i, engine in enumerate((ours, duck)):
                seconds, rows = query(engine, sql, frame)
                best[i] = min(best[i], seconds)
                found.append(dict(rows))
            if found[0].keys() != found[1].keys() or not all(
                math.isclose(mean, found[1][key]) for key, mean in found[0].items()
            ):
                raise SystemExit(f"{task} of {kind} differs from DuckDB's result")
        report(f"{task}, {kind}", best[0], best[1], "DuckDB", SCAN_TARGET)


def compare_csv(ours: Any, duck: Any, table: pa.Table, size: int, runs: int) -> None:
    """Time the first look at a CSV file. Each run has a new name, which no cache knows."""
    best = [math.inf, math.inf]
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder, "rings.csv")
        with (
            path.open("wb") as file,
            pyarrow.csv.CSVWriter(file, table.schema) as writer,
        ):
            while file.tell() < size:
                for batch in table.to_batches(BATCH_ROWS[0]):
                    if file.tell() < size:
                        writer.write_batch(batch)
        for run in range(runs):
            path = path.rename(path.with_name(f"rings{run}.csv"))
            time.sleep(0.1)  # Skein waits for the clock's tick after a file's change.
            for i, engine in enumerate((ours, duck)):
                seconds, rows = query(engine, f"FROM '{path}' LIMIT 5")
                best[i] = min(best[i], seconds)
                if [row[0] for row in rows] != table["id"][:5].to_pylist():
                    raise SystemExit("the head of the CSV file has other rows")
    report(f"head of {size >> 20} MiB of CSV", best[0], best[1], "DuckDB", CSV_TARGET)


def compare_with_duckdb(frame: pd.DataFrame, scale: float, runs: int) -> None:
    """Print the times of queries in an embedded server."""
    frame = frame.assign(site=np.random.default_rng(2).integers(0, SITES, len(frame)))
    table = pa.Table.from_pandas(frame, preserve_index=False)
    frames = {"pandas": frame, "polars": pl.from_pandas(frame), "Arrow": table}
    print(f"{'task':26}open() ms  other ms  other       ratio  target")
    with skein.open(progress=False) as ours, duckdb.connect() as duck:
        for kind, data in frames.items():
            compare_queries(ours, duck, kind, data, runs)
        compare_csv(ours, duck, table, int(CSV_BYTES * scale), runs)


def main() -> None:
    """Print the times and their ratios."""
    args = parse_flags(__doc__, runs=3)
    turn_query_cache_off()
    os.environ["SKEIN_BINARY"] = os.path.abspath(args.skein)
    frame = sample(int(ROWS * float(args.sf)))
    print(f"{len(frame)} rows")
    compare_with_duckdb(frame, float(args.sf), args.runs)
    print(f"\n{'task':27}tuned s  connect() s  rate")
    with tempfile.TemporaryDirectory() as data:
        server = Servers(args.skein, Path(data), 0, [])
        try:
            server.start()
            best = measure(server.uri, frame, ["pandas", ARROW_DTYPES], args.runs)
            best |= measure(server.uri, pl.from_pandas(frame), ["polars"], args.runs)
            for task, ours in best.items():
                if tuned := best.get(f"tuned {task}"):
                    print(f"{task:26}{tuned:8.2f}{ours:13.2f}{tuned / ours:6.2f}")
        finally:
            server.stop()


if __name__ == "__main__":
    main()
