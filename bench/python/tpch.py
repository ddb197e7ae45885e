"""Time TPC-H on Skein through ADBC and on DuckDB in process, in turns.

Both engines use default settings and tables without keys.
"""

import math
import tempfile
import time
from pathlib import Path

import adbc_driver_flightsql.dbapi as flightsql
import duckdb
import pyarrow as pa
import pyarrow.parquet as pq
from common import generate, parse_flags, serve

QUERIES = Path(__file__).resolve().parent.parent / "tpch" / "queries"


def same_rows(a: pa.Table, b: pa.Table) -> bool:
    """Compare results in any row order, floats to a relative difference of 1e-9."""
    left, right = (
        sorted(zip(*(c.to_pylist() for c in t.columns), strict=True)) for t in (a, b)
    )
    return a.shape == b.shape and all(
        x == y or (float in (type(x), type(y)) and math.isclose(x, y))
        for row, other in zip(left, right, strict=True)
        for x, y in zip(row, other, strict=True)
    )


def report(name: str, skein: float, duck: float) -> None:
    """Print one row of the result table. Times are in seconds."""
    print(f"{name:6}{skein * 1000:10.0f}{duck * 1000:11.0f}{skein / duck:7.2f}")


def main() -> None:
    """Generate and load the tables, then time the queries."""
    args = parse_flags(__doc__, runs=5)
    with (
        tempfile.TemporaryDirectory() as scratch,
        serve(args.skein, f"{scratch}/skein") as uri,
        flightsql.connect(uri, autocommit=True) as connection,
        connection.cursor() as skein,
        duckdb.connect(f"{scratch}/duck.db") as duck,
    ):
        generate("parquet", args.sf, scratch)
        for path in sorted(Path(scratch).glob("*.parquet")):
            file = pq.ParquetFile(path)
            batches = file.iter_batches(batch_size=32768)
            reader = pa.RecordBatchReader.from_batches(file.schema_arrow, batches)
            skein.adbc_ingest(path.stem, reader)
            duck.read_parquet(str(path)).create(path.stem)

        print(f"SF {args.sf}, DuckDB {duckdb.__version__}")
        print("query   Skein ms  DuckDB ms  ratio")
        skein_total = duck_total = 0.0
        for path in sorted(QUERIES.glob("*.sql")):
            query = path.read_text()
            skein_best = duck_best = math.inf
            for _ in range(args.runs):
                start = time.perf_counter()
                skein.execute(query)
                got = skein.fetch_arrow_table()
                middle = time.perf_counter()
                want = duck.sql(query).to_arrow_table()
                duck_best = min(duck_best, time.perf_counter() - middle)
                skein_best = min(skein_best, middle - start)
                if not same_rows(got, want):
                    raise SystemExit(f"{path.stem}: the rows differ from DuckDB's")
            report(path.stem, skein_best, duck_best)
            skein_total += skein_best
            duck_total += duck_best
        report("total", skein_total, duck_total)


if __name__ == "__main__":
    main()
