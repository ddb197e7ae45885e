"""How TPC-H scales with workers, on a machine that has no core for each of them.

The exit status is 1 if a cluster returns other rows than the first of its mode, or if
the mode paths finds that it has lost a fast path without a stated reason.
"""

import argparse
import shlex
import signal
import subprocess
import tempfile
import threading
import time
from collections.abc import Iterator, Sequence
from contextlib import closing, contextmanager
from pathlib import Path

import accounting
import fastpaths
import ideal
import meters
import network
import pyarrow as pa
import workloads
from common import add_json_flag, save_json
from engines import Skein
from memory import Sampler
from meters import Work
from rows import difference
from servers import Servers

MIB = 1 << 20
LONGEST_SETTLING = 1800  # seconds
THROTTLE_PERIOD = 0.022  # seconds
# Linux gives a process that has just woken all cores, and the two other workers share
# them while it is stopped. For this share of the time, it gets a fifth of another's CPU.
THROTTLE_DUTY = 1 / 11


def parse_flags() -> argparse.Namespace:
    """Read the command line."""
    parser = argparse.ArgumentParser(description=__doc__)
    flag = parser.add_argument
    flag("modes", nargs="*", default=["workers", "ideal"], help=", ".join(MODES))
    flag("--skein", default="bin/skein", help="the binary")
    flag("--sf", default="1", help="scale factor")
    flag("--data", type=Path, help="a folder with TPC-H's tables as TABLE.parquet")
    flag("--workers", type=counts, default=[1, 2, 4, 8], help="sizes, such as 1,2,4,8")
    flag("--tablets", type=counts, default=[2, 32], help="of the mode tablets")
    flag(
        "--delay", type=float, default=1, help="one-way milliseconds of the mode delay"
    )
    flag("--replicas", type=int, default=0, help="of each table, if not the default")
    flag("--runs", type=int, default=3, help="runs after the first; the best counts")
    flag("--only", help="queries to run, such as q01,q06")
    flag("--queries", action="store_true", help="also print each query's figures")
    flag("--calm", type=float, default=12, help="seconds that the layout must last")
    flag("--pin", action="store_true", help="give each worker one core")
    flag("--keep", type=Path, help="a folder that keeps loaded clusters for later runs")
    flag("--flags", default="", help="for the servers: --flags='--cache 1GiB'")
    add_json_flag(parser)
    args = parser.parse_args()
    if unknown := set(args.modes) - set(MODES):
        parser.error(f"there is no mode {unknown.pop()}; choose {', '.join(MODES)}")
    if args.runs < 1 or args.delay <= 0 or args.replicas < 0:
        parser.error("--runs, --delay and --replicas must be positive")
    if args.data and not (args.data / "lineitem.parquet").exists():
        parser.error(f"{args.data} has no lineitem.parquet")
    if {"workers", "ideal", "paths"} & set(args.modes) and len(args.workers) < 2:
        parser.error("--workers needs two sizes or more")
    if args.json and "ideal" not in args.modes:
        parser.error("only the mode ideal has figures for --json")
    if args.keep and "delay" in args.modes:
        parser.error("the mode delay cannot use --keep")
    return args


def counts(text: str) -> list[int]:
    """Parse positive numbers that commas separate."""
    numbers = [int(part) for part in text.split(",")]
    if min(numbers) < 1:
        raise ValueError(text)
    return numbers


class Suite:
    """TPC-H on one cluster after another. The rows of the first are the expected ones."""

    def __init__(self, args: argparse.Namespace) -> None:
        self.args = args
        self.work = workloads.tpch(args.sf, args.data)
        self.work.select(args.only)
        self.expected: dict[str, pa.Table] = {}
        self.failed = False

    @contextmanager
    def cluster(
        self, workers: int, tablets: int = 0, hosts: Sequence[str] = ()
    ) -> Iterator[Skein]:
        """Start a loaded cluster, and wait until its layout has settled."""
        args = self.args
        replicas = min(args.replicas, workers)
        with tempfile.TemporaryDirectory() as scratch:
            name = f"sf{args.sf}-workers{workers}-tablets{tablets}-replicas{replicas}"
            data = (args.keep or Path(scratch)) / name
            loaded = data / "loaded"
            if data.exists() and not loaded.exists():
                raise SystemExit(f"the load of {data} did not end: remove that folder")
            flags = shlex.split(args.flags)
            servers = Servers(args.skein, data, workers, flags, args.pin, hosts)
            with closing(Skein(servers, tablets, replicas)) as skein:
                if loaded.exists():
                    skein.open()
                else:
                    skein.load(self.work.tables)
                    loaded.touch()
                settle(skein, args.calm)
                yield skein

    def run(self, skein: Skein) -> dict[str, Work]:
        """Measure each query."""
        return {name: self.measure(skein, name) for name in self.work.statements}

    def account(self, skein: Skein) -> dict[str, accounting.Account]:
        """Account for the CPU time of each query."""
        idle = accounting.idle_rate(skein)
        return {
            name: accounting.account(skein, sql, self.args.runs, idle)
            for name, sql in self.work.statements.items()
        }

    def measure(self, skein: Skein, name: str) -> Work:
        """Measure a query, and compare its rows."""
        rows, work = meters.measure(skein, self.work.statements[name], self.args.runs)
        if found := difference(rows, self.expected.setdefault(name, rows)):
            self.failed = True
            print(f"  {name} DIFFERS: {found}")
        if self.args.queries:
            workers = " ".join(f"{1000 * cpu:.0f}" for cpu in work.workers)
            print(
                f"  {name} {1000 * work.seconds:7.1f} ms, CPU {1000 * work.cpu:7.1f},"
                f" modelled {1000 * work.modelled:7.1f}, {work.moved / MIB:7.1f} MiB,"
                f" {work.streams:4.0f} streams; gateway {1000 * work.gateway:.0f},"
                f" workers {workers}"
            )
        return work


def settle(skein: Skein, calm: float) -> None:
    """Wait until no tablet has split, moved or changed its leader for calm seconds."""
    layout = "SELECT tablet_id, leader_node, replicas FROM skein.tablets ORDER BY 1"
    jobs = "SELECT job_id, state, phase, updated FROM skein.jobs ORDER BY 1"
    last: list[pa.Table] = []
    start = changed = time.monotonic()
    while time.monotonic() - start < LONGEST_SETTLING:
        now = [skein.run(layout), skein.run(jobs)]
        if now != last or "running" in now[1]["state"].to_pylist():
            last, changed = now, time.monotonic()
        elif time.monotonic() - changed >= calm:
            return
        time.sleep(1)
    raise SystemExit(f"the layout still changes after {LONGEST_SETTLING} s")


def by_workers(suite: Suite) -> None:
    """Compare each size with the first. The two take turns, so drift affects both."""
    print(
        "workers   CPU s  ratio  modelled s  speed-up  real speed-up  MiB moved  streams"
        "  peak MiB  busiest scan / mean"
    )
    accounts = {}
    with suite.cluster(suite.args.workers[0]) as first:
        for workers in suite.args.workers[1:]:
            with suite.cluster(workers) as skein:
                with closing(Sampler({"all": skein.pids()})) as memory:
                    turns = [
                        (suite.measure(first, name), suite.measure(skein, name))
                        for name in suite.work.statements
                    ]
                busiest = max(meters.scan_shares(skein, suite.args.runs)) * workers
                accounts[workers] = suite.account(skein)
            base, work = zip(*turns, strict=True)
            cpu, modelled = sum(w.cpu for w in work), sum(w.modelled for w in work)
            real = sum(w.seconds for w in base) / sum(w.seconds for w in work)
            print(
                f"{workers:7} {cpu:7.2f} {cpu / sum(w.cpu for w in base):6.2f}"
                f" {modelled:11.2f} {sum(w.modelled for w in base) / modelled:9.2f}"
                f" {real:14.2f} {sum(w.moved for w in work) / MIB:10.0f}"
                f" {sum(w.streams for w in work):8.0f} {memory.peaks['all'] / MIB:9.0f}"
                f" {busiest:20.2f}",
                flush=True,
            )
        accounts = {suite.args.workers[0]: suite.account(first)} | accounts
    if suite.args.queries:
        for name in suite.work.statements:
            accounting.report(name, {n: a[name] for n, a in accounts.items()})
    totals = {n: accounting.total(a.values()) for n, a in accounts.items()}
    accounting.report("all queries", totals)


def beside_ideal(suite: Suite) -> None:
    """Compare the last size's speed-up with that of nodes that exchange nothing."""
    args, size = suite.args, suite.args.workers[-1]
    part = workloads.tpch(f"{float(args.sf) / size:g}").tables
    with (
        suite.cluster(1) as one,
        suite.cluster(size) as real,
        ideal.cluster(args.skein, shlex.split(args.flags), part, size) as nodes,
    ):
        print(f"modelled ms: 1 worker, {size} workers, ideal nodes, one of those alone")
        times = []
        for name, sql in suite.work.statements.items():
            row = [suite.measure(skein, name).modelled for skein in (one, real)]
            row += [ideal.modelled(some, sql, args.runs) for some in (nodes, nodes[:1])]
            times.append(row)
            print(name, *(f"{1000 * seconds:8.1f}" for seconds in row), flush=True)
    single, workers, together, alone = map(sum, zip(*times, strict=True))
    figures = {
        "speed-up": single / workers,
        "ideal": single / together,
        "alone": single / alone,
        "share of the ideal": together / workers,
    }
    print(", ".join(f"{name} {value:.2f}" for name, value in figures.items()))
    save_json(args.json, figures)


def fast_paths_on(
    suite: Suite, workers: int, least_rows: int = 0
) -> dict[str, list[fastpaths.Paths]]:
    """Load a cluster, and return the fast paths in each run of each query."""
    runs = {}
    with suite.cluster(workers) as skein:
        for name, sql in suite.work.statements.items():
            suite.measure(skein, name)
            runs[name] = [
                fastpaths.taken(skein, sql, least_rows) for _ in range(suite.args.runs)
            ]
    return runs


def by_fast_paths(suite: Suite) -> None:
    """List the fast paths that the first size takes, and another one does not."""
    size, *others = suite.args.workers
    first = fast_paths_on(suite, size, fastpaths.LEAST_ROWS)
    if not any(any(runs[0].values()) for runs in first.values()):
        raise SystemExit("EXPLAIN lists no fast path")
    for workers in others:
        for name, runs in fast_paths_on(suite, workers).items():
            for subject, path in fastpaths.lost(first[name], runs):
                reason = fastpaths.REASONS.get((name, path))
                suite.failed |= reason is None
                print(
                    f"{name} on {workers} workers: the {subject} loses {path!r}:",
                    reason or "NO REASON IS STATED in fastpaths.py",
                )


def by_tablets(suite: Suite) -> None:
    """Compare numbers of tablets on two workers."""
    print("tablets   CPU s  ratio  MiB moved  streams  worst query")
    first: dict[str, Work] = {}
    for tablets in suite.args.tablets:
        with suite.cluster(2, tablets) as skein:
            measured = suite.run(skein)
        first, work = first or measured, measured.values()
        cpu = sum(w.cpu for w in work)
        ratio, worst = max((w.cpu / first[q].cpu, q) for q, w in measured.items())
        print(
            f"{tablets:7} {cpu:7.2f} {cpu / sum(w.cpu for w in first.values()):6.2f}"
            f" {sum(w.moved for w in work) / MIB:10.0f}"
            f" {sum(w.streams for w in work):8.0f}  {worst} {ratio:.2f}",
            flush=True,
        )


@contextmanager
def throttled(process: subprocess.Popen[bytes]) -> Iterator[None]:
    """Stop and continue a process in turns."""
    over = threading.Event()

    def cycle() -> None:
        while not over.wait(THROTTLE_PERIOD * THROTTLE_DUTY):
            process.send_signal(signal.SIGSTOP)
            time.sleep(THROTTLE_PERIOD * (1 - THROTTLE_DUTY))
            process.send_signal(signal.SIGCONT)

    thread = threading.Thread(target=cycle)
    thread.start()
    try:
        yield
    finally:
        over.set()
        thread.join()


def with_slow_worker(suite: Suite) -> None:
    """Divide a scan among three workers, of which one is slow."""

    def report(title: str) -> list[float]:
        shares = meters.scan_shares(skein, suite.args.runs)
        rows, work = meters.measure(skein, meters.SAMPLED_SCAN, suite.args.runs)
        if found := difference(rows, suite.expected.setdefault("scan", rows)):
            suite.failed = True
            print(f"  the scan DIFFERS: {found}")
        percent = " / ".join(f"{100 * share:.0f}" for share in shares)
        print(f"{title}: the workers scan {percent} %, in {1000 * work.seconds:.0f} ms")
        return shares

    with suite.cluster(3) as skein:
        shares = report("equal speeds")
        slow = shares.index(max(shares))
        with throttled(skein.servers.processes[slow]):
            report(f"worker {slow + 1} at a fifth")


def with_delay(suite: Suite) -> None:
    """Compare three workers with and without a delay between the nodes."""
    with closing(network.Network(4)) as net, suite.cluster(3, hosts=net.hosts) as skein:
        near = suite.run(skein)
        net.delay.value = suite.args.delay / 1000
        far = suite.run(skein)
    print(f"query  no delay ms  {suite.args.delay:g} ms delay  round trips")
    times = {name: (near[name].seconds, far[name].seconds) for name in near}
    before, after = zip(*times.values(), strict=True)
    for name, (a, b) in (times | {"all": (sum(before), sum(after))}).items():
        trips = 1000 * (b - a) / (2 * suite.args.delay)
        print(f"{name:5} {1000 * a:12.1f} {1000 * b:11.1f} {trips:12.1f}")


MODES = {
    "workers": by_workers,
    "ideal": beside_ideal,
    "paths": by_fast_paths,
    "tablets": by_tablets,
    "throttle": with_slow_worker,
    "delay": with_delay,
}


def main() -> None:
    """Run the chosen modes."""
    args = parse_flags()
    if "delay" in args.modes:
        network.isolate()
    failed = False
    for mode in args.modes:
        suite = Suite(args)
        MODES[mode](suite)
        failed |= suite.failed
    raise SystemExit(failed)


if __name__ == "__main__":
    main()
