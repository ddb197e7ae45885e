"""Time one user's panel alone, and beside another user's 100 joins.

The joins start together, so each phase has the same work. After a warm-up, they run
once alone, and once while a client repeats the panel. Every result is checked.
"""

import argparse
import itertools
import os
import statistics
import tempfile
import time
from collections.abc import Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path

import psycopg
from common import add_json_flag, save_json, with_target
from psycopg.rows import TupleRow
from servers import Servers, free_addresses

type Connection = psycopg.Connection[TupleRow]
Rows = list[TupleRow]

RATIO_TARGET, LOSS_TARGET = 2.5, 0.05
PASSWORD = "of-the-benchmark"
SETUP = """
CREATE USER admin SUPERUSER PASSWORD '{password}';
CREATE USER board PASSWORD '{password}';
CREATE USER analyst PASSWORD '{password}';
CREATE TABLE events (id bigint, tenant int, visitor bigint, url text, ms int)
    PARTITION BY HASH (id) WITH (tablets = {tablets});
INSERT INTO events
SELECT i, i * 7919 % 200, abs(hashtext(i::text)) % 1000000,
    '/p/' || i * 104729 % 20011, i * i % 2999
FROM range({rows}) r(i);
CREATE TABLE loaded (id bigint, visitor bigint, url text);
VACUUM events"""
PANEL = """
SELECT tenant % 10, count(*), sum(ms), max(md5(url || ms)) FROM events
WHERE ms < 1900 GROUP BY 1 ORDER BY 1"""
JOIN = """
SELECT count(*), max(md5(a.url || b.url))
FROM events a JOIN events b ON a.visitor = b.id WHERE b.tenant < 60"""
LOAD = "INSERT INTO loaded SELECT id, visitor, url FROM events WHERE tenant < 60"


def run(link: Connection, sql: str) -> Rows:
    """Return the rows of a query, or the number of rows that a write has changed."""
    cursor = link.execute(sql.encode())
    return list(cursor.fetchall()) if cursor.description else [(cursor.rowcount,)]


def check(link: Connection, sql: str, expected: Rows) -> float:
    """Run a query, and return its seconds."""
    began = time.monotonic()
    if (rows := run(link, sql)) != expected:
        raise SystemExit(f"{sql} returns {rows} instead of {expected}")
    return time.monotonic() - began


class Cluster:
    """One node, or workers with two gateways, which accept PostgreSQL's protocol."""

    def __init__(self, binary: str, data: Path, workers: int, memory: str) -> None:
        self.servers = Servers(
            binary, data / "skein", workers, ["--memory-limit", memory]
        )
        commands = self.servers.commands
        if workers:
            second = list(commands[-1])
            flight, http = free_addresses(2)
            second[second.index("--flight") + 1] = flight
            second[second.index("--http") + 1] = http
            commands.append(second)
            self.servers.http.append(http)
        self.gateways = commands[workers:]
        self.addresses = free_addresses(len(self.gateways))
        for command, address in zip(self.gateways, self.addresses, strict=True):
            command += ["--postgres", address, "--audit-log", str(data / "audit.log")]

    def connect(self, user: str, n: int = 0) -> Connection:
        """Open the nth connection of a user. They alternate between the gateways."""
        address = self.addresses[n % len(self.addresses)]
        return psycopg.connect(
            f"postgres://{user}:{PASSWORD}@{address}/skein", autocommit=True
        )

    def cpu_seconds(self) -> float:
        """Return the CPU time that all servers have used."""
        # Linux derives the id of a process's CPU clock from its id.
        return sum(time.clock_gettime(~p.pid << 3 | 2) for p in self.servers.processes)

    @contextmanager
    def running(self, setup: str) -> Iterator[None]:
        """Create the users and the table, and then run with authentication."""
        try:
            self.servers.start()
            with self.connect("admin") as admin:
                for statement in setup.split(";"):
                    admin.execute(statement.encode())
            self.servers.stop()
            for command in self.gateways:
                command += ["--auth", "users"]
            self.servers.start()
            yield
        finally:
            self.servers.stop()


@dataclass
class Phase:
    """One run of all joins."""

    seconds: float
    panels: int
    latencies: list[float]  # of the panels that began beside most of the joins


@dataclass
class Clients:
    """The connections of both users, and the rows that they must get."""

    board: Connection
    analysts: list[Connection]
    pause: float
    heavy: str  # the analyst's statement
    panel_rows: Rows
    join_rows: Rows

    def panel(self) -> float:
        """Run the panel, pause, and return the panel's seconds."""
        seconds = check(self.board, PANEL, self.panel_rows)
        time.sleep(self.pause)
        return seconds

    def phase(self, with_panel: bool) -> Phase:
        """Run a join on each connection of the analyst."""
        began, panels, latencies = time.monotonic(), 0, []
        with ThreadPoolExecutor(len(self.analysts)) as pool:
            joins: list[Future[float]] = [
                pool.submit(check, link, self.heavy, self.join_rows)
                for link in self.analysts
            ]
            while with_panel and (running := sum(not j.done() for j in joins)):
                seconds = self.panel()
                panels += 1
                if 2 * running > len(joins):
                    latencies.append(seconds)
            for join in joins:
                join.result()
        return Phase(time.monotonic() - began, panels, latencies)


def percentile(seconds: list[float], n: int) -> float:
    """Return a percentile in milliseconds."""
    return sorted(seconds)[len(seconds) * n // 100] * 1e3


def measure(name: str, cluster: Cluster, args: argparse.Namespace) -> dict[str, object]:
    """Print a row of the table, and return its figures."""
    with ExitStack() as stack:
        board = stack.enter_context(cluster.connect("board"))
        analysts = [
            stack.enter_context(cluster.connect("analyst", n))
            for n in range(args.joins)
        ]
        heavy = LOAD if args.loads else JOIN
        expected = run(board, PANEL), run(analysts[0], heavy)
        clients = Clients(board, analysts, args.pause / 1e3, heavy, *expected)
        cpu = cluster.cpu_seconds()
        alone = [clients.panel() for _ in range(args.panels)]
        panel_cpu = (cluster.cpu_seconds() - cpu) / len(alone)
        clients.phase(with_panel=False)  # grows the heaps, and fills the caches
        joins, mixed = clients.phase(with_panel=False), clients.phase(with_panel=True)
    apart = joins.seconds + mixed.panels * panel_cpu / len(os.sched_getaffinity(0))
    busy = mixed.latencies or [float("nan")]
    times = {
        f"{kind} p{n} ms": percentile(seconds, n)
        for kind, seconds in (("alone", alone), ("busy", busy))
        for n in (50, 95)
    }
    ratio = times["busy p95 ms"] / statistics.median(alone) / 1e3
    loss = 1 - apart / mixed.seconds
    cells = "".join(f"{ms:10.0f}" for ms in times.values())
    print(
        f"{name:22}{cells}{ratio:8.2f}"
        f"{mixed.panels:8}{joins.seconds:14.1f}{mixed.seconds:13.1f}{loss:8.1%}",
        flush=True,
    )
    return {
        **times,
        "ratio": with_target(ratio, RATIO_TARGET),
        "loss": with_target(loss, LOSS_TARGET),
    }


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--skein", default="bin/skein", help="the binary")
    parser.add_argument("--before", help="an older binary, to compare with")
    parser.add_argument("--rows", type=int, default=1_000_000)
    parser.add_argument("--joins", type=int, default=100)
    parser.add_argument("--loads", action="store_true", help="instead of the joins")
    parser.add_argument("--panels", type=int, default=20, help="that run alone")
    parser.add_argument("--pause", type=float, default=0, help="ms after each panel")
    parser.add_argument("--memory-limit", default="2GiB", help="of each process")
    parser.add_argument(
        "--workers", type=int, nargs="+", default=[0, 3], help="0 is skein dev"
    )
    add_json_flag(parser)
    args = parser.parse_args()
    counts = args.rows, args.joins, args.panels
    if min(counts) < 1 or min(args.pause, *args.workers) < 0:
        parser.error("give at least 1 row, join and panel, and nothing negative")
    print(
        f"{'':22}{'alone p50':>10}{'alone p95':>10}{'busy p50':>10}{'busy p95':>10}"
        f"{'ratio':>8}{'panels':>8}{'joins alone s':>14}{'with panels':>13}{'loss':>8}"
    )
    binaries = {"Skein": args.skein} | ({"Before": args.before} if args.before else {})
    setups = {}
    for workers, (name, binary) in itertools.product(args.workers, binaries.items()):
        setup = SETUP.format(password=PASSWORD, rows=args.rows, tablets=workers or 1)
        with tempfile.TemporaryDirectory() as folder:
            cluster = Cluster(binary, Path(folder), workers, args.memory_limit)
            with cluster.running(setup):
                where = f"{workers} workers" if workers else "one node"
                label = f"{name}, {where}"
                setups[label] = measure(label, cluster, args)
    save_json(args.json, {"rows": args.rows, "pause ms": args.pause, "setups": setups})


if __name__ == "__main__":
    main()
