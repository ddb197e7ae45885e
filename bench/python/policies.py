"""Time queries under a row-level policy, against the same queries with its condition written out."""

import argparse
import statistics
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path

from adbc_driver_flightsql import dbapi as flightsql
from servers import Servers

TENANTS = 10
TARGET = 1.1

SETUP = """
CREATE ROLE t3;
CREATE TABLE orders (tenant text, id bigint, item int, amount int, note text,
    PRIMARY KEY (tenant, id)) PARTITION BY HASH (tenant) WITH (tablets = 4);
INSERT INTO orders SELECT 't' || i % {tenants}, i, i % 997, 1 + i % 89, (i % 5000)::text
    FROM generate_series(1, {rows}) i;
CREATE TABLE items AS SELECT i AS item, i % 7 AS kind FROM generate_series(0, 996) i;
ALTER TABLE orders ENABLE ROW LEVEL SECURITY;
CREATE POLICY own ON orders USING (tenant = current_user);
ANALYZE;
SET ROLE t3
"""

JOIN = "SELECT kind, sum(amount) FROM orders JOIN items USING (item)"

# Each query has a place for the condition. The number is how often a round runs it.
QUERIES = {
    "point read, prepared": ("SELECT amount FROM orders WHERE {own} id = $1", 40),
    "point read, new text": ("SELECT amount FROM orders WHERE {own} id = {id}", 40),
    "aggregate": (
        "SELECT item % 10, sum(amount) FROM orders WHERE {own} amount > 5 GROUP BY 1",
        3,
    ),
    "aggregate, not leakproof": (
        "SELECT count(*) FROM orders WHERE {own} note::int / amount > 50",
        3,
    ),
    "join": (JOIN + " WHERE {own} kind < 3 GROUP BY 1", 3),
    "join, not leakproof": (JOIN + " WHERE {own} 1000 / amount > 20 GROUP BY 1", 3),
}


def measure(
    sides: dict[str, flightsql.Cursor], query: str, runs: int, rows: int
) -> list[float]:
    """Return the median seconds of each side, whose key is its condition. The sides take turns."""
    times: dict[str, list[float]] = {own: [] for own in sides}
    for n in range(runs + 1):
        key = 3 + TENANTS * (n * 7919 % (rows // TENANTS))
        results = []
        for own in list(sides)[:: 1 if n % 2 else -1]:
            began = time.perf_counter()
            sides[own].execute(
                query.format(own=own, id=key), (key,) if "$1" in query else None
            )
            results.append(sorted(sides[own].fetchall()))
            times[own].append(time.perf_counter() - began)
        if results[0] != results[1] or not results[0]:
            raise SystemExit(f"{query} has returned {results[0]} and {results[1]}")
    return [statistics.median(seconds[1:]) for seconds in times.values()]


def compare(uri: str, rows: int, rounds: int) -> None:
    """Both sides read one table: a restricted role, and a superuser who names that role."""
    session = {"adbc.flight.sql.rpc.with_cookie_middleware": "true"}
    with ExitStack() as stack:
        sides = {}
        for own in "", "tenant = 't3' AND":
            connection = flightsql.connect(uri, db_kwargs=session, autocommit=True)
            sides[own] = stack.enter_context(stack.enter_context(connection).cursor())
        for statement in SETUP.format(tenants=TENANTS, rows=rows).split(";"):
            sides[""].execute(statement)
            sides[""].fetchall()
        for name, (query, runs) in QUERIES.items():
            policy, written = measure(sides, query, runs * rounds, rows)
            missed = "  missed" if policy > TARGET * written else ""
            print(
                f"  {name:26}{policy * 1e3:11.2f}{written * 1e3:12.2f}"
                f"{policy / written:7.2f}{missed}"
            )


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--skein", default="bin/skein", help="the binary")
    parser.add_argument("--rows", type=int, default=5_000_000, help="of ten tenants")
    parser.add_argument("--rounds", type=int, default=15, help="of each query")
    args = parser.parse_args()
    if args.rows < 1000 or args.rounds < 1:
        parser.error("--rows must be at least 1000, and --rounds at least 1")
    for title, workers in ("one node", 0), ("three workers", 3):
        print(f"{title:28}{'policy, ms':>11}{'written, ms':>12}{'ratio':>7}")
        with tempfile.TemporaryDirectory() as folder:
            servers = Servers(args.skein, Path(folder) / "skein", workers, [])
            try:
                servers.start()
                compare(servers.uri, args.rows, args.rounds)
            finally:
                servers.stop()


if __name__ == "__main__":
    main()
