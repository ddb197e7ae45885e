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


WRITES = Suite("writes", "0.3", "Writes", "3 M rows", "web/writes.sql")
PARQUET = Suite("parquet", "1", "TPC-H SF 1 over Parquet")
SUITES = (
    Suite("tpch", "1", "TPC-H SF 1"),
    Suite("tpch", "10", "TPC-H SF 10"),
    PARQUET,
    Suite("tpcds", "1", "TPC-DS SF 1"),
    Suite("web", "1", "Web analytics", "10 M page views", "web/queries.sql"),
    Suite("mixed", "1", "Sensors, logs, graph, ledger", "", "mixed/queries.sql"),
    Suite("shop", "1", "Shop", "3 M orders", "shop/queries.sql"),
    Suite("unsorted", "0.3", "Unsorted shop with text keys", "0.9 M orders"),
    Suite("asof", "1", "ASOF joins", "10 M rows", "asof/queries.sql"),
    Suite("aggregates", "1", "Aggregates and windows", "", "aggregates/queries.sql"),
    WRITES,
)

# The methods in docs/performance.md state these sizes, and the benchmarks' defaults.
MEASUREMENTS = (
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
)

SECTIONS = tuple(dict.fromkeys(m.section for m in MEASUREMENTS))
