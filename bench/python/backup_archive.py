"""The follower under load and when idle, and the replay of its archive."""

import json
import math
import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path
from statistics import mean, stdev

from backup_load import Load, checksums
from backup_rig import Cluster, Report, Rig, background, cpu_seconds
from files import MIB, Figures
from memory import Sampler

PACE = 0.05  # seconds between looks at the location
PATIENCE = 600
WARM_UP = 4  # seconds
MOST_AGE = 10


class Follower:
    """A running `skein backup --follow`, and what its location shows."""

    def __init__(self, process: subprocess.Popen[bytes], location: Path) -> None:
        self.process, self.location = process, location
        self.records: set[Path] = set()
        self.up_to = 0.0

    def complete(self) -> float:
        """Return the end of the last record, in seconds since 1970."""
        for path in set(self.location.glob("archive/log/[0-9]*.json")) - self.records:
            header = json.loads(path.read_bytes())["document"]["header"]
            if header.get("gaps"):
                raise SystemExit(f"the archive has gaps: {header['gaps']}")
            self.up_to = max(self.up_to, header["up_to"] / 1e6)
            self.records.add(path)
        return self.up_to

    def wait(self, done: Callable[[], bool]) -> None:
        """Wait for a state."""
        deadline = time.monotonic() + PATIENCE
        while not done():
            if self.process.poll() is not None or time.monotonic() > deadline:
                raise SystemExit("the follower does not catch up")
            time.sleep(PACE)

    def catch_up(self) -> None:
        """Wait until the location covers the present."""
        now = time.time()
        self.wait(lambda: self.complete() >= now)

    def greatest_age(self, seconds: float) -> float:
        """Watch the age of the last complete moment for some time."""
        end, age = time.monotonic() + seconds, 0.0
        while time.monotonic() < end:
            complete = self.complete()
            time.sleep(PACE)
            age = max(age, time.time() - complete)
        return age

    def objects(self) -> set[Path]:
        """List the location."""
        return {path for path in self.location.rglob("*") if path.is_file()}


@contextmanager
def following(rig: Rig, cluster: Cluster) -> Iterator[Follower]:
    """Start or resume a follower that encrypts, and wait for its base backup."""
    location, log = rig.scratch / "location", rig.scratch / "follower.log"
    command = rig.command("backup", location, cluster, "--follow", *rig.encrypt)
    with background(command, log) as process:
        follower = Follower(process, location)
        follower.wait(lambda: "following from" in log.read_text())
        yield follower
    if process.returncode:
        raise SystemExit(f"the follower has failed:\n{log.read_text()}")


@dataclass
class Turn:
    """The rates of one turn, per second, and the greatest age in it."""

    transactions: float
    rows: float
    busy: float
    follower_cpu: float
    age: float = 0


def take_turn(load: Load, follower: Follower | None, seconds: int) -> Turn:
    """Measure writers that are already running."""
    pids = [follower.process.pid] if follower else []

    def totals() -> tuple[float, list[float]]:
        counts = [load.transactions(), load.rows, load.busy, cpu_seconds(pids)]
        return time.perf_counter(), counts

    (start, before), age = totals(), 0.0
    if follower:
        age = follower.greatest_age(seconds)
    else:
        time.sleep(seconds)
    end, after = totals()
    turn = Turn(*((b - a) / (end - start) for a, b in zip(before, after, strict=True)))
    turn.age = age
    return turn


def loss_error(without: list[float], beside: list[float]) -> float:
    """Estimate the standard error of the loss in percent, from pairs of turns."""
    losses = [a - b for a, b in zip(without, beside, strict=False)]
    return 100 * stdev(losses) / math.sqrt(len(losses)) / mean(without)


def measure_writers(rig: Rig, report: Report) -> None:
    """Compare the writers' rates with and without a follower."""
    alone, followed, seconds = [], [], rig.args.turn_seconds
    with rig.cluster() as cluster:
        load = Load(rig, cluster)
        with load.running():
            time.sleep(WARM_UP)
            # Turns without a follower come first and last, which cancels a steady drift.
            alone.append(take_turn(load, None, seconds))
            for _ in range(rig.args.turns):
                with following(rig, cluster) as follower:
                    follower.catch_up()
                    followed.append(take_turn(load, follower, seconds))
                alone.append(take_turn(load, None, seconds))
    for name, field in ("pgbench", "transactions"), ("ingest", "rows"):
        without, beside = ([getattr(t, field) for t in ts] for ts in (alone, followed))
        report.add(f"{name}: {field} a second, alone", mean(without))
        report.add(f"{name}: {field} a second, with a follower", mean(beside))
        report.add(f"{name}: loss, %", 100 - 100 * mean(beside) / mean(without), 10)
        if len(beside) > 1:
            report.add(f"{name}: its standard error", loss_error(without, beside))
    quick, slow = (mean(t.busy / t.rows for t in ts) for ts in (alone, followed))
    report.add("ingest: time of a batch with a follower, ratio", slow / quick)
    report.add("follower: % of a core", 100 * mean(t.follower_cpu for t in followed))
    age = max(t.age for t in followed)
    report.add("greatest age of the last complete moment, s", age, MOST_AGE)


def core_shares(seconds: float, *groups: list[int]) -> list[float]:
    """Wait, and return the percentage of a core that each group of processes took."""
    before = [cpu_seconds(pids) for pids in groups]
    time.sleep(seconds)
    pairs = zip(groups, before, strict=True)
    return [100 * (cpu_seconds(pids) - start) / seconds for pids, start in pairs]


def measure_idle(rig: Rig, report: Report) -> None:
    """Count what a follower of idle tables writes, and what it costs."""
    minutes, settle = rig.args.idle_minutes, 20
    with rig.cluster() as cluster:
        for n in range(rig.args.tables):
            cluster.run(
                f"CREATE TABLE t{n} (id BIGINT PRIMARY KEY, note TEXT)",
                f"INSERT INTO t{n} VALUES ({n}, 'idle')",
            )
        with following(rig, cluster) as follower:
            time.sleep(settle)  # The base backup has woken the tablets.
            before, pid = follower.objects(), follower.process.pid
            servers, own = core_shares(60 * minutes, cluster.pids, [pid])
            added = len(follower.objects() - before)
        (alone,) = core_shares(20 * minutes, cluster.pids)
    report.add(f"{rig.args.tables} tables: new objects a minute", added / minutes, 1)
    report.add("servers alone: % of a core", alone)
    report.add("servers with a follower: % of a core", servers)
    report.add("servers with a follower: ratio", servers / alone)
    report.add("follower: % of a core", own)


def measure_replay(rig: Rig, report: Report) -> None:
    """Restore to the start, the first quarter and the end of an archive."""
    seconds = rig.args.replay_seconds
    with rig.cluster() as source:
        load = Load(rig, source)
        source.run(f"CALL skein.set_setting('history_retention', '{seconds + 3600} s')")
        with following(rig, source) as follower, load.running():
            start = time.time()
            age = follower.greatest_age(seconds)
        moments = {
            length: datetime.fromtimestamp(start + length, UTC).isoformat()
            for length in (0, seconds / 4, seconds)
        }
        want = {length: checksums(source, at) for length, at in moments.items()}
        report.add("archived transactions", load.transactions())
    report.add("archived rows of the ingest", load.rows)
    report.add("location, MiB", sum(p.stat().st_size for p in follower.objects()) / MIB)
    report.add("greatest age of the last complete moment, s", age, MOST_AGE)
    peaks = []
    for length, at in moments.items():
        name, restore = f"base and {length:g} s", Figures()
        with rig.cluster() as target:
            command = rig.command("restore", follower.location, target, *rig.decrypt)
            with closing(Sampler({"servers": target.pids})) as sampler:
                restore.run_skein([*command, "--to", at])
            if (got := checksums(target)) != want[length]:
                raise SystemExit(f"as of {at}: restored {got}, want {want[length]}")
        peaks.append((restore.memory, sampler.peaks["servers"]))
        report.add(f"{name}: restore, s", restore.skein)
        if length:
            most = 0.25 if length == seconds else None
            report.add(f"{name}: ratio to that time", restore.skein / length, most)
        report.add(f"{name}: client MiB", restore.memory / MIB)
        report.add(f"{name}: servers' MiB", sampler.peaks["servers"] / MIB)
    _, short, long = peaks
    report.add("4 times the length: client's memory, ratio", long[0] / short[0], 1.5)
    report.add("4 times the length: servers' memory, ratio", long[1] / short[1])
