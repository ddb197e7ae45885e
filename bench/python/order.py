"""The cost of row order on one node: each query with the rule keep_order on and off, in alternating runs."""

import argparse
import statistics
import tempfile
import time

import skein
from servers import turn_query_cache_off

SOURCES = {
    "table": "t",
    "Parquet": "'{folder}/t.parquet'",
    "4 CSV files": "'{folder}/part*.csv'",
}
QUERIES = {
    "all columns": "SELECT * FROM {source}",
    "x * 2": "SELECT x * 2 FROM {source}",
    "a third of the rows": "SELECT * FROM {source} WHERE i % 3 = 0",
    "1 row in 1,000": "SELECT * FROM {source} WHERE i % 1000 = 0",
    "md5": "SELECT md5(s) FROM {source}",
    "CREATE TABLE AS": "CREATE OR REPLACE TABLE copied AS FROM {source}",
    "aggregate (same plan)": "SELECT k, sum(x) FROM {source} GROUP BY k",
}


def run(connection: skein.Connection, statement: str) -> float:
    """Returns the seconds until the last batch has arrived."""
    began = time.perf_counter()
    with connection.execute(statement) as cursor:
        if statement.startswith("SELECT"):
            for _ in cursor.fetch_record_batch():
                pass
    return time.perf_counter() - began


def compare(connection: skein.Connection, query: str, runs: int) -> tuple[float, float]:
    """Returns the median seconds with and without the order."""
    times: dict[str, list[float]] = {"": [], "keep_order": []}
    run(connection, query)
    for turn in range(runs):
        for disabled in sorted(times, reverse=turn % 2 == 1):
            run(connection, f"SET disabled_rules = '{disabled}'")
            times[disabled].append(run(connection, query))
    return statistics.median(times[""]), statistics.median(times["keep_order"])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rows", type=int, default=4_000_000)
    parser.add_argument("--runs", type=int, default=7)
    parser.add_argument(
        "--only", default="", help="a part of the names of the cases to run"
    )
    args = parser.parse_args()
    turn_query_cache_off()
    with (
        tempfile.TemporaryDirectory() as folder,
        skein.connect(path=f"{folder}/db", autocommit=True) as c,
    ):
        columns = "i, random() AS x, 'kind ' || i % 20 AS k, 'customer ' || i AS s"
        run(c, f"CREATE TABLE t AS SELECT {columns} FROM range({args.rows}) AS r (i)")
        run(c, f"COPY t TO '{folder}/t.parquet'")
        for n in range(4):
            run(c, f"COPY (FROM t WHERE i % 8 = {n}) TO '{folder}/part{n}.csv'")
        print("| Case | In order, ms | Any order, ms | Ratio |\n|---|---|---|---|")
        for kind, source in SOURCES.items():
            for name, query in QUERIES.items():
                if args.only in (case := f"{kind}, {name}"):
                    on, off = compare(
                        c, query.format(source=source.format(folder=folder)), args.runs
                    )
                    print(
                        f"| {case} | {on * 1000:.1f} | {off * 1000:.1f} | {on / off:.2f} |",
                        flush=True,
                    )


if __name__ == "__main__":
    main()
