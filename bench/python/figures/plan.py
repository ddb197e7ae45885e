"""The measurements that are published, and the command of each."""

import shlex
from dataclasses import dataclass


@dataclass(frozen=True)
class Measurement:
    """One run of a benchmark. A smoke run has its own sizes."""

    section: str
    name: str
    command: str  # a script of bench/python or a program of bench/bin, with arguments
    sizes: str
    smoke_sizes: str

    def arguments(self, smoke: bool) -> list[str]:
        """Return the command without the flags that name files of this machine."""
        sizes = self.smoke_sizes if smoke else self.sizes
        return shlex.split(f"{self.command} {sizes}")


@dataclass(frozen=True)
class Suite:
    """A suite of suites.py at one scale factor."""

    name: str
    sf: str
    title: str
    size: str = ""
    source: str = ""  # of the statements, in bench

    @property
    def key(self) -> str:
        """The name of its measurement."""
        return f"{self.name}-sf{self.sf}"

    @property
    def label(self) -> str:
        """Its title with its size."""
        return f"{self.title}, {self.size}" if self.size else self.title


TPCH_1 = Suite("tpch", "1", "TPC-H SF 1")
TPCH_10 = Suite("tpch", "10", "TPC-H SF 10")
PARQUET = Suite("parquet", "1", "TPC-H SF 1 over Parquet")
TPCDS = Suite("tpcds", "1", "TPC-DS SF 1")
# Our own queries. headlines.py states the range of these sizes.
OURS = (
    Suite("web", "1", "Web analytics", "10 M page views", "web/queries.sql"),
    Suite(
        "mixed",
        "1",
        "Sensors, logs, graph, ledger",
        "9 M readings",
        "mixed/queries.sql",
    ),
    Suite("shop", "1", "Shop", "3 M orders", "shop/queries.sql"),
    Suite("unsorted", "0.3", "Unsorted shop with text keys", "0.9 M orders"),
    Suite("asof", "1", "ASOF joins", "10 M rows", "asof/queries.sql"),
    Suite(
        "aggregates",
        "1",
        "Aggregates and windows",
        "4 M rows",
        "aggregates/queries.sql",
    ),
)
WRITES = Suite("writes", "0.3", "Writes", "3 M rows", "web/writes.sql")
SUITES = (TPCH_1, TPCH_10, PARQUET, TPCDS, *OURS, WRITES)

# The methods in docs/performance.md and the headlines state these sizes, and the
# benchmarks' defaults.
MEASUREMENTS = (
    *(
        Measurement(
            "public",
            suite,
            f"public.py load warm little cold --suites {suite} --also=",
            "",
            "--rows 20000 --quiet 1 --runs 1 --queries 1,2",
        )
        for suite in ("clickbench", "jsonbench")
    ),
    *(
        Measurement(
            "queries",
            suite.key,
            f"suites.py {suite.name} --no-datafusion --no-clickhouse",
            f"--sf {suite.sf} --runs 2",
            # With fewer rows, a site has only one. Its corr() is NaN in DuckDB, not NULL.
            f"--sf {0.05 if suite.name == 'web' else 0.01} --runs 1",
        )
        for suite in SUITES
    ),
    Measurement(
        "events",
        "events-node",
        "events.py load warm large ingest --no-duckdb",
        "",
        "--rows 10000 --quiet 1 --runs 1 --rounds 1",
    ),
    Measurement(
        "events",
        "events-cluster",
        "events.py load warm --workers 3 --no-duckdb",
        "",
        "--rows 10000 --quiet 1 --runs 1",
    ),
    Measurement(
        "capacity",
        "capacity",
        "capacity.py --workers 1,3,6",
        "",
        "--rounds 1 --seconds 0.3 --calm 2",
    ),
    *(
        Measurement("shares", name, command, "", "--rows 50000 --joins 20 --panels 3")
        for name, command in (
            ("shares-pause", "shares.py --pause 200"),
            ("shares", "shares.py"),
        )
    ),
    Measurement(
        "scaling",
        "scaling",
        "scaling.py ideal --workers 1,8 --calm 4 --flags='--memory-limit 16GiB'",
        "--sf 10 --runs 2",
        "--sf 0.08 --runs 1 --only q03,q06",
    ),
    Measurement(
        "transactions", "pgbench", "postgres --only rates", "", "--turns 1 --seconds 1"
    ),
    Measurement("transactions", "failover", "failover --strict=false", "", "--kills 2"),
    Measurement("files", "files", "files.py", "", "--sf 0.01 --runs 1"),
    Measurement(
        "memory", "store", "store --parts ingest,scan,replicas", "", "--sf 0.01"
    ),
    Measurement(
        "memory",
        "idle",
        "idle --replicas 1 --unused 0 --strict=false",
        "",
        "--tablets 100 --time 1s",
    ),
    Measurement("memory", "embedded", "embedded.py", "", "--runs 1"),
    Measurement(
        "cold",
        "cold",
        "cold --only bytes,queries,move,keyed,ingest",
        "",
        "--rows 40000 --rounds 2 --runs 1 --seconds 2 --rate 8000 --quiet 1s --settle 5s",
    ),
    Measurement(
        "dashboards",
        "dashboards",
        "dashboards",
        "--rows 30000000 --rounds 2",
        "--rows 600000 --rounds 1",
    ),
    Measurement("feeds", "pipeline", "postgres --only pipeline", "", ""),
    Measurement(
        "feeds",
        "consume",
        "consume --only-costs --strict=false",
        "",
        "--rows 200000 --rounds 1",
    ),
    Measurement(
        "statements",
        "statements",
        "statements.py",
        "--skip expressions/64MiB",
        "--mib 1,4 --skip expressions/4MiB",
    ),
)

SECTIONS = tuple(dict.fromkeys(m.section for m in MEASUREMENTS))
