"""The sections of make bench-public, and their report.

Skein's variants run one after the other, so that each has the machine's memory.
"""

import argparse
import math
import shutil
import statistics
from collections.abc import Callable, Iterable
from contextlib import closing
from dataclasses import dataclass, field

from common import with_target
from events_rig import divide
from events_stores import Peer, Store
from public_stores import REFUSALS, Flight, Postgres, Variant
from public_suites import Files, Query, Suite

SLOW = 20  # the peer's milliseconds above which a query's own ratio counts
STORED_TARGET = 1.1  # of the ratio to the binary of --before

Times = dict[str, float]  # CPU milliseconds by query. A failure is NaN.


@dataclass
class Run:
    """The engines and the findings of one suite."""

    args: argparse.Namespace
    suite: Suite
    files: Files
    queries: dict[str, Query]
    peer: Peer
    variants: list[Variant]  # The targets apply to the first.
    section: str = ""  # the one that is running
    peer_warm: Times = field(default_factory=dict)
    wrong: list[str] = field(default_factory=list)
    missed: list[str] = field(default_factory=list)
    # By section, label and engine
    figures: dict[str, dict[str, dict[str, float]]] = field(default_factory=dict)
    # The first variant's ratios to the peer with their targets, by section and label
    ratios: dict[str, dict[str, dict[str, float]]] = field(default_factory=dict)

    def header(self) -> None:
        """Name the columns of compare."""
        names = [variant.name for variant in self.variants]
        cells = [*names, self.peer.name, *(f"{name}/" for name in names)]
        print(f"{'':22}" + "".join(f"{cell:>11}" for cell in cells))

    def compare(
        self, label: str, ours: list[float], theirs: float, target: float = 0
    ) -> None:
        """Print each variant's figure, the peer's, and their ratios."""
        names = [store.name for store in (*self.variants, self.peer)]
        figures = dict(zip(names, [*ours, theirs], strict=True))
        self.figures.setdefault(self.section, {})[label] = figures
        cells = "".join(f"{figure:11.1f}" for figure in figures.values())
        ratios = [divide(figure, theirs) for figure in ours]
        self.keep(label, ratios[0], target)
        self.line(f"{label:22}{cells}", ratios, target)

    def keep(self, label: str, ratio: float, target: float) -> None:
        """Note a ratio for the file of --json."""
        self.ratios.setdefault(self.section, {})[label] = with_target(ratio, target)

    def line(self, start: str, ratios: list[float], target: float = 0) -> None:
        """Print ratios, and whether the first is within a target that is not 0."""
        verdict = f"  target {target:g}" if target else ""
        if target and not ratios[0] <= target:
            self.missed.append(start)
            verdict += ", NOT MEASURED" if math.isnan(ratios[0]) else ", MISSED"
        cells = "".join(f"{ratio:11.2f}" for ratio in ratios)
        print(f"{start:{33 + 11 * len(self.variants)}}{cells}{verdict}", flush=True)

    def against_before(self, label: str, ours: list[float], target: float = 0) -> None:
        """Print the ratio of the first variant to the binary of --before, the last."""
        if self.args.before:
            self.line(f"{label}, Skein/before", [divide(ours[0], ours[-1])], target)

    def report(
        self,
        ours: list[Times],
        theirs: Times,
        total: float = 0,
        mean: float = 0,
        worst: float = 0,
    ) -> None:
        """Print the times of all queries, and their summary beside its targets."""
        self.header()
        for name, spent in theirs.items():
            self.compare(name, [times[name] for times in ours], spent)
        totals = [sum(times.values()) for times in ours]
        self.compare("total", totals, sum(theirs.values()), total)
        means = [geometric_mean(times.values()) for times in ours]
        self.compare("geometric mean", means, geometric_mean(theirs.values()), mean)
        if slow := [name for name, spent in theirs.items() if spent > SLOW]:
            found = [highest({q: t[q] / theirs[q] for q in slow}) for t in ours]
            names = ", ".join(name for name, _ in found)
            label = f"worst over {SLOW} ms: {names}"
            ratios = [ratio for _, ratio in found]
            self.keep("worst", ratios[0], worst)
            self.line(label, ratios, worst)
        self.against_before("total", totals)

    def timed(self, session: Flight, name: str, check: bool = True) -> float:
        """Run a query on Skein, and compare its rows. Return its CPU milliseconds."""
        peer = self.peer if check and not self.args.no_check else None
        try:
            seconds, why = self.suite.time_skein(session, self.queries[name], peer)
        except REFUSALS as error:
            seconds, why = math.nan, f"it failed: {error}"
        if why:
            self.wrong.append(name)
            print(f"WRONG {name} on {session.skein.name}: {why[:4000]}", flush=True)
        return seconds * 1e3

    def best(self, session: Flight, name: str) -> float:
        """Check a query. Return the least CPU milliseconds of the runs after that."""
        if math.isnan(self.timed(session, name)):
            return math.nan
        return min(self.timed(session, name, False) for _ in range(self.args.runs))

    def warm_peer(self) -> Times:
        """Return the peer's least CPU milliseconds after a first run."""
        if not self.peer_warm:
            for name, query in self.queries.items():
                runs = range(1 + self.args.runs)
                spent = [self.suite.time_peer(self.peer, query) for _ in runs]
                self.peer_warm[name] = min(spent[1:]) * 1e3
        return self.peer_warm

    def stored(self, store: Store) -> int:
        """Return the bytes of the suite's tables. This also waits for their leaders."""
        return sum(store.stored(table) for table in self.files)


def geometric_mean(values: Iterable[float]) -> float:
    """Return the geometric mean, which is NaN if a value is."""
    return math.exp(statistics.fmean(map(math.log, values)))


def highest(ratios: dict[str, float]) -> tuple[str, float]:
    """Return the query with the highest ratio, or one that failed."""
    return max(ratios.items(), key=lambda item: (math.isnan(item[1]), item[1]))


def fill(run: Run, store: Store, statements: list[str]) -> tuple[float, float]:
    """Load a running store. Return the CPU seconds, with the merges, and the MB stored."""
    before = store.cpu()
    for sql in statements:
        store.run(sql)
    seconds = store.settle() - before
    if run.suite.peer_is_durable or store is not run.peer:
        seconds += store.late_work(run.args.quiet)
        (store.folder / "loaded").write_text("\n".join(statements))
    return seconds, run.stored(store) / 1e6


def is_loaded(store: Store, statements: list[str]) -> bool:
    """Tell whether an earlier run has left these tables. The files' names have their size."""
    marker = store.folder / "loaded"
    return marker.exists() and marker.read_text() == "\n".join(statements)


def empty(store: Store) -> None:
    """Delete the data of a store that is not running."""
    if store.folder.exists():
        shutil.rmtree(store.folder)
    store.folder.mkdir(parents=True)


def load_peer(run: Run) -> tuple[float, float]:
    """Load the peer from nothing, and leave it running."""
    empty(run.peer)
    run.peer.start()
    return fill(run, run.peer, run.suite.load_peer(run.files))


def load_skein(run: Run, skein: Variant) -> tuple[float, float]:
    """Load a variant from nothing."""
    empty(skein)
    with skein.running():
        skein.settle()
        return fill(run, skein, run.suite.load_skein(run.files, skein.is_sorted))


def reuse(run: Run) -> None:
    """Load the engines that lack the tables, and start the peer."""
    if is_loaded(run.peer, run.suite.load_peer(run.files)):
        run.peer.start()
    else:
        load_peer(run)
    for skein in run.variants:
        if is_loaded(skein, run.suite.load_skein(run.files, skein.is_sorted)):
            print(f"{skein.name} has the tables of an earlier run")
        else:
            load_skein(run, skein)


def load(run: Run) -> None:
    """The load from Parquet, with the merges that follow it"""
    peer_seconds, peer_size = load_peer(run)
    loads = [load_skein(run, skein) for skein in run.variants]
    seconds, sizes = [s for s, _ in loads], [size for _, size in loads]
    run.header()
    run.compare("CPU seconds", seconds, peer_seconds, run.suite.targets.load)
    run.compare("MB stored", sizes, peer_size)
    run.against_before("CPU seconds", seconds)
    run.against_before("MB stored", sizes, STORED_TARGET)


def each_variant(
    run: Run,
    measure: Callable[[Variant], Times],
    limits: Callable[[Variant], tuple[str, int]] = lambda _: ("", 0),
) -> list[Times]:
    """Start each variant in turn with its limits of memory and cache, and measure it."""
    times = []
    for skein in run.variants:
        with skein.running(*limits(skein)):
            run.stored(skein)
            skein.settle()
            times.append(measure(skein))
    return times


def repeated(run: Run, skein: Variant) -> Times:
    """Return the best time of each query."""
    return {name: run.best(Flight(skein), name) for name in run.queries}


def warm(run: Run) -> None:
    """CPU milliseconds of repeated queries"""
    theirs, targets = run.warm_peer(), run.suite.targets
    ours = each_variant(run, lambda skein: repeated(run, skein))
    run.report(ours, theirs, targets.warm, targets.mean, targets.worst)


def postgres(run: Run) -> None:
    """CPU milliseconds of each query's first run through PostgreSQL's protocol"""

    def measure(skein: Variant) -> Times:
        with closing(Postgres(skein, run.args.timeout)) as session:
            return {name: run.timed(session, name) for name in run.queries}

    theirs = run.warm_peer()
    run.report(each_variant(run, measure), theirs)


def little(run: Run) -> None:
    """CPU milliseconds of repeated queries, with little memory and cache for Skein"""

    def limits(skein: Variant) -> tuple[str, int]:
        with skein.running():
            cache = max(run.stored(skein) // run.args.excess, 1 << 20)
        print(f"{skein.name} has {run.args.memory} and caches {cache >> 20} MiB")
        return run.args.memory, cache

    theirs = run.warm_peer()
    ours = each_variant(run, lambda skein: repeated(run, skein), limits)
    run.report(ours, theirs, run.suite.targets.little)


def cold(run: Run) -> None:
    """CPU milliseconds of each query after a restart, with an empty page cache"""

    def measure(skein: Variant) -> Times:
        times = {}
        for name in run.queries:
            skein.restart_cold()
            times[name] = run.timed(Flight(skein), name)
        return times

    theirs = {}
    for name, query in run.queries.items():
        run.peer.restart_cold()
        theirs[name] = run.suite.time_peer(run.peer, query) * 1e3
    run.report(each_variant(run, measure), theirs, run.suite.targets.cold)
