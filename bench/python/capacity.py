"""What short statements cost on clusters of several sizes, in CPU time.

The gain of a size is the CPU time of the first size's busiest worker over that of its
own: the factor by which its workers could serve more. A wrong answer ends the run.
"""

import argparse
import itertools
import statistics
import tempfile
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from pathlib import Path
from typing import LiteralString

import psycopg
from common import add_json_flag, save_json
from engines import Skein
from meters import cpu_seconds
from scaling import counts, settle
from servers import Servers, free_addresses

ROWS, SMALL_ROWS, PERIOD, BATCH = 2_000_000, 100_000, 5_000, 1_000
SCHEMA = [
    "CREATE TABLE events (id bigint PRIMARY KEY, ref bigint, at bigint, kind int)",
    f"INSERT INTO events SELECT i, 7 * i, i, i % 20 FROM range({ROWS}) r(i)",
    "CREATE INDEX ON events (ref)",
    "CREATE TABLE small (i bigint, shop bigint, day bigint)",
    f"INSERT INTO small SELECT i, i % 50, i % 7 FROM range({SMALL_ROWS}) r(i)",
]

# A statement gets a number that no other execution on its cluster has had.
Statement = Callable[[psycopg.Connection, int], None]


def expect(c: psycopg.Connection, total: int, sql: LiteralString, *args: int) -> None:
    """Run a prepared query, and check the sum of its only column."""
    found = sum(value for (value,) in c.execute(sql, args, prepare=True))
    if found != total:
        raise SystemExit(f"{sql} with {args} gives {found} instead of {total}")


def scattered(n: int) -> int:
    """Return the id of a row that a whole period follows."""
    return n * 104_729 % (ROWS - PERIOD)


def by_key(c: psycopg.Connection, n: int) -> None:
    row = scattered(n)
    expect(c, 7 * row, "SELECT ref FROM events WHERE id = %s::int8", row)


def by_index(c: psycopg.Connection, n: int) -> None:
    row = scattered(n)
    expect(c, row, "SELECT id FROM events WHERE ref = %s::int8", 7 * row)


def period(c: psycopg.Connection, n: int) -> None:
    sql = """SELECT count(*) FROM events WHERE at >= %s::int8 AND at < %s::int8
        GROUP BY kind"""
    expect(c, PERIOD, sql, scattered(n), scattered(n) + PERIOD)


def small_table(c: psycopg.Connection, n: int) -> None:
    sql = "SELECT count(*) FROM small WHERE shop <> %s::int GROUP BY day"
    expect(c, SMALL_ROWS * 49 // 50, sql, n % 50)


def whole_table(c: psycopg.Connection, n: int) -> None:
    sql = "SELECT count(*) FROM events WHERE kind <> %s::int GROUP BY kind"
    expect(c, ROWS * 19 // 20, sql, n % 20)


def write(c: psycopg.Connection, n: int) -> None:
    ids = range(ROWS + n * BATCH, ROWS + (n + 1) * BATCH)
    with c.cursor() as cursor:
        with cursor.copy("COPY events FROM STDIN") as stream:
            stream.write("".join(f"{i}\t{7 * i}\t{i}\t0\n" for i in ids))
        if cursor.rowcount != BATCH:
            raise SystemExit(f"COPY has written {cursor.rowcount} of {BATCH} rows")


# The write comes last, because it changes the answers of the reads.
STATEMENTS = {
    f.__name__: f for f in (by_key, by_index, period, small_table, whole_table, write)
}


class Cluster:
    """A loaded cluster with default tables, and its clients."""

    def __init__(self, stack: ExitStack, args: argparse.Namespace, size: int) -> None:
        data = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        servers = Servers(args.skein, data, size, ["--memory-limit", "2GiB"])
        [address] = free_addresses(1)
        servers.commands[-1] += ["--postgres", address]
        self.skein = stack.enter_context(closing(Skein(servers, 0)))
        self.skein.open()
        for sql in SCHEMA:
            self.skein.run(sql)
        url = f"postgres://postgres@{address}/skein"
        self.clients = [
            stack.enter_context(psycopg.connect(url, autocommit=True))
            for _ in range(args.clients)
        ]
        self.numbers = itertools.count()

    def repeat(self, statement: Statement, seconds: float) -> int:
        """Let all clients repeat a statement, and count the executions."""
        end = time.monotonic() + seconds

        def client(connection: psycopg.Connection) -> int:
            done = 0
            while not done or time.monotonic() < end:
                statement(connection, next(self.numbers))
                done += 1
            return done

        with ThreadPoolExecutor(len(self.clients)) as pool:
            return sum(pool.map(client, self.clients))

    def idle_rates(self, seconds: float) -> list[float]:
        """Return the share of a core that each server takes without statements."""
        before = cpu_seconds(self.skein)
        time.sleep(seconds)
        after = cpu_seconds(self.skein)
        return [(b - a) / seconds for a, b in zip(before, after, strict=True)]

    def cost(
        self, statement: Statement, seconds: float, idle: list[float]
    ) -> tuple[float, float, float]:
        """Return an execution's CPU ms: in all, on the gateway and the busiest worker."""
        self.repeat(statement, seconds / 3)
        before, start = cpu_seconds(self.skein), time.monotonic()
        done = self.repeat(statement, seconds)
        after, elapsed = cpu_seconds(self.skein), time.monotonic() - start
        *workers, gateway = (
            1000 * max(0, b - a - rate * elapsed) / done
            for a, b, rate in zip(before, after, idle, strict=True)
        )
        return sum(workers) + gateway, gateway, max(workers)


def parse_flags() -> argparse.Namespace:
    """Read the command line."""
    parser = argparse.ArgumentParser(description=__doc__)
    flag = parser.add_argument
    flag("statements", nargs="*", default=list(STATEMENTS), help=", ".join(STATEMENTS))
    flag("--skein", default="bin/skein", help="the binary")
    flag("--workers", type=counts, default=[1, 3, 6], help="sizes, such as 1,3,6")
    flag("--clients", type=int, default=8, help="connections to each cluster")
    flag("--rounds", type=int, default=3, help="turns of each size; the median counts")
    flag("--seconds", type=float, default=2, help="of one turn")
    flag("--calm", type=float, default=12, help="seconds that the layout must last")
    add_json_flag(parser)
    args = parser.parse_args()
    if unknown := set(args.statements) - set(STATEMENTS):
        parser.error(f"{unknown.pop()} is unknown; choose {', '.join(STATEMENTS)}")
    if min(args.clients, args.rounds, args.seconds) <= 0:
        parser.error("--clients, --rounds and --seconds must be positive")
    return args


def main() -> None:
    """Measure each statement. The sizes take turns, so that drift affects all."""
    args = parse_flags()
    figures: dict[str, dict[int, dict[str, float]]] = {}
    with ExitStack() as stack:
        clusters = {size: Cluster(stack, args, size) for size in args.workers}
        with ThreadPoolExecutor(len(clusters)) as pool:
            list(pool.map(lambda c: settle(c.skein, args.calm), clusters.values()))
        idle = {size: c.idle_rates(args.seconds) for size, c in clusters.items()}
        print("statement   workers  total ms  gateway  busiest   gain  workers/gateway")
        for name, statement in STATEMENTS.items():
            if name not in args.statements:
                continue
            rounds = [
                {
                    n: c.cost(statement, args.seconds, idle[n])
                    for n, c in clusters.items()
                }
                for _ in range(args.rounds)
            ]
            first = 0.0
            for size in clusters:
                costs = zip(*(r[size] for r in rounds), strict=True)
                total, gateway, busiest = map(statistics.median, costs)
                first = first or busiest
                gain, fed = first / busiest, (total - gateway) / gateway
                figures.setdefault(name, {})[size] = {
                    "total ms": total,
                    "gateway ms": gateway,
                    "gain": gain,
                    "workers/gateway": fed,
                }
                print(
                    f"{name:11} {size:7} {total:9.2f} {gateway:8.2f} {busiest:8.3f}"
                    f" {gain:6.2f} {fed:16.1f}",
                    flush=True,
                )
    save_json(args.json, {"statements": figures})


if __name__ == "__main__":
    main()
