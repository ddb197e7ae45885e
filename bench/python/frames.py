"""Time a frame's way into Skein and back: skein.connect() against hand-tuned ADBC.

Hand-tuned ADBC has autocommit, a raised message limit, and the best of several
batch sizes. Both sides begin and end with a pandas or a polars frame. They take
turns on one server, and the best run of each counts.
"""

import math
import tempfile
import time
from collections import defaultdict
from collections.abc import Callable
from pathlib import Path
from typing import Any

import adbc_driver_flightsql.dbapi as flightsql
import numpy as np
import pandas as pd
import polars as pl
import pyarrow as pa
import skein
from common import parse_flags
from servers import Servers

ROWS = 5_000_000
BATCH_ROWS = (16384, 65536, 262144)
ARROW_DTYPES = "pandas, Arrow dtypes"
QUERY = "SELECT * FROM frame"
LARGE = {"adbc.flight.sql.client_option.with_max_msg_size": str(256 << 20)}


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


def main() -> None:
    """Print the times and the ratios of the rates."""
    args = parse_flags(__doc__, runs=3)
    frame = sample(int(ROWS * float(args.sf)))
    print(f"{len(frame)} rows\n{'task':27}tuned s  connect() s  rate")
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
