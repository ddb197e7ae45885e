"""What statements cost a cluster: CPU time, bytes, streams and each worker's share."""

import json
import re
import time
import urllib.request
from dataclasses import dataclass

import pyarrow as pa
from engines import Skein

# The rows of this scan are an even sample of those that each worker reads.
SAMPLED_SCAN = """SELECT l_orderkey FROM lineitem
    WHERE (l_partkey + length(l_comment)) % 64 = 0"""

ROW_METHODS = re.compile(r'method="(DoGet|DoExchange)"')


@dataclass
class Work:
    """One run of a statement."""

    seconds: float  # elapsed
    workers: list[float]  # CPU seconds of each
    gateway: float
    moved: float  # bytes
    streams: float

    @property
    def cpu(self) -> float:
        """The CPU seconds of all servers."""
        return sum(self.workers) + self.gateway

    @property
    def modelled(self) -> float:
        """The seconds that it would take if each server had a core of its own."""
        return max(self.workers) + self.gateway


def cpu_seconds(skein: Skein) -> list[float]:
    """Read the CPU clock of each server, the gateway last."""
    # This is the id that clock_getcpuclockid(3) returns on Linux.
    return [time.clock_gettime((~pid << 3) | 2) for pid in skein.pids()]


def traffic(skein: Skein) -> tuple[float, float]:
    """Sum the workers' counters of Flight bytes and of opened streams of rows."""
    moved = streams = 0.0
    direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    for http in skein.servers.http[:-1]:
        with direct.open(f"http://{http}/metrics", timeout=60) as reply:
            page = reply.read().decode()
        for name, labels, value in re.findall(
            r"(?m)^skein_flight_(\w+)(\S*) (\S+)$", page
        ):
            if name in ("sent_bytes_total", "received_bytes_total"):
                moved += float(value)
            elif name in ("calls_total", "calls_running") and ROW_METHODS.search(
                labels
            ):
                streams += float(value)
    return moved, streams


def measure(skein: Skein, sql: str, runs: int) -> tuple[pa.Table, Work]:
    """Run a statement once to warm up, and then several times.

    Return its rows, with the CPU times of the cheapest run, the least elapsed time
    and the mean traffic.
    """
    rows = skein.run(sql)
    moved, streams = traffic(skein)
    elapsed, spent = [], []
    for _ in range(runs):
        before, start = cpu_seconds(skein), time.perf_counter()
        rows = skein.run(sql)
        elapsed.append(time.perf_counter() - start)
        spent.append([b - a for a, b in zip(before, cpu_seconds(skein), strict=True)])
    *workers, gateway = min(spent, key=sum)
    after = traffic(skein)
    moved, streams = (after[0] - moved) / runs, (after[1] - streams) / runs
    return rows, Work(min(elapsed), workers, gateway, moved, streams)


def scan_shares(skein: Skein, runs: int) -> list[float]:
    """Return the share of lineitem's rows that each worker scans, over several runs."""
    rows = [0] * (len(skein.pids()) - 1)
    for _ in range(runs):
        explain = f"EXPLAIN (ANALYZE, VERBOSE, TIMING off, FORMAT JSON) {SAMPLED_SCAN}"
        document = skein.run(explain).column(0)[0].as_py()
        for fragment in fragments_in(json.loads(document)):
            if node := fragment.get("node"):
                rows[node - 1] += fragment["rows"]
    return [n / sum(rows) for n in rows]


def fragments_in(value: object) -> list[dict[str, int]]:
    """Collect the measurements of fragments from a part of EXPLAIN's document."""
    if isinstance(value, dict):
        return value.get("by_fragment") or fragments_in(list(value.values()))
    if isinstance(value, list):
        return [fragment for part in value for fragment in fragments_in(part)]
    return []
