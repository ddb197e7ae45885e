"""The suites of make bench-public, with queries and schemas from the user's copies."""

import re
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from decimal import Decimal
from functools import partial
from pathlib import Path
from typing import Any

import pyarrow as pa
import pyarrow.parquet as pq
from events_stores import Peer, Store
from public_bluesky import bluesky
from public_frames import grouped, joined
from public_hits import hits
from public_rows import Window, same_in_utc, summary_difference, summary_query
from public_stores import Flight, MemoryDuckDB, UncachedClickHouse
from rows import Row

Generator = Callable[[int, int], Iterator[pa.Table]]  # from the rows and the seed
Files = dict[str, Path]  # the Parquet file of each table

COUNT, DROP = "SELECT count(*) FROM ans", "DROP TABLE ans"


@dataclass(frozen=True)
class Query:
    """A query in Skein's dialect and in the peer's."""

    ours: str
    theirs: str


@dataclass(frozen=True)
class Targets:
    """Bounds of the ratios to the peer. 0 is no bound."""

    load: float = 0
    warm: float = 0
    mean: float = 0
    worst: float = 0
    cold: float = 0
    little: float = 0


def read(path: Path) -> str:
    """Return a file of a copy."""
    if not path.is_file():
        raise SystemExit(
            f"{path} is missing; name a checkout of the suite's repository"
        )
    return path.read_text()


def paired(ours: Path, theirs: Path) -> list[Query]:
    """Read two files that have the same queries, one on each line."""
    a, b = (re.findall(r"(?m)^(\w.*?);?\s*$", read(path)) for path in (ours, theirs))
    if len(a) != len(b):
        raise SystemExit(f"{ours} has {len(a)} queries, and {theirs} has {len(b)}")
    return list(map(Query, a, b))


def literal(path: Path) -> str:
    """Return a path as a string of SQL."""
    return "'" + str(path).replace("'", "''") + "'"


class Suite(ABC):
    """Tables and queries, and the peer with which Skein is compared."""

    rows: int  # by default
    targets: Targets
    generators: dict[str, Generator]
    queries: list[Query]
    sort_key = ""  # the peer's, if Skein can have it
    peer_is_durable = True

    @abstractmethod
    def peer(self, folder: Path) -> Peer:
        """Return the peer, not yet started."""

    @abstractmethod
    def load_skein(self, files: Files, is_sorted: bool) -> list[str]:
        """Return the statements that create and fill Skein's tables."""

    @abstractmethod
    def load_peer(self, files: Files) -> list[str]:
        """Return the statements that create and fill the peer's tables."""

    @abstractmethod
    def time_peer(self, peer: Store, query: Query) -> float:
        """Run a query on the peer. Return its CPU seconds."""

    @abstractmethod
    def time_skein(
        self, session: Flight, query: Query, peer: Store | None
    ) -> tuple[float, str]:
        """Run a query on Skein. Return its CPU seconds, and how it differs from a peer."""


class ClickHouseSuite(Suite):
    """Queries with small results, against ClickHouse."""

    def __init__(self) -> None:
        self.candidates: dict[Query, pa.Table] = {}

    def peer(self, folder: Path) -> Peer:
        return UncachedClickHouse(folder)

    def time_peer(self, peer: Store, query: Query) -> float:
        return peer.timed(query.theirs)[1]

    def time_skein(
        self, session: Flight, query: Query, peer: Store | None
    ) -> tuple[float, str]:
        rows, seconds = session.timed(query.ours)
        return seconds, self.difference(rows, query, peer) if peer else ""

    def difference(self, rows: list[Row], query: Query, peer: Store) -> str:
        """Describe why some rows are not an answer to a query."""
        window = Window.of(self.exact(query.theirs))
        if query not in self.candidates:
            self.candidates[query] = peer.run(window.candidates)
        return window.difference(rows, self.candidates[query], self.same)

    def exact(self, sql: str) -> str:
        """Return the form of the peer's query whose rows count as right."""
        return sql

    def same(self, ours: Any, theirs: Any) -> bool:
        """Compare a value of Skein with one of the peer."""
        return same_in_utc(ours, theirs)


class ClickBench(ClickHouseSuite):
    """Skein has PostgreSQL's schema and DuckDB's queries.

    Those count bytes with strlen, as ClickHouse does with length.
    """

    rows = 10_000_000
    targets = Targets(load=1.1, warm=0.8, mean=0.6, worst=2, cold=1, little=1)

    def __init__(self, copy: Path) -> None:
        super().__init__()
        self.generators = {"hits": hits}
        self.ours = read(copy / "postgresql/create.sql").strip().rstrip(";")
        self.theirs = read(copy / "clickhouse/create.sql")
        self.queries = paired(
            copy / "duckdb/queries.sql", copy / "clickhouse/queries.sql"
        )
        key = re.search(r"PRIMARY KEY \((.*?)\)", self.theirs)
        if not key:
            raise SystemExit(f"{copy}/clickhouse/create.sql has no PRIMARY KEY")
        self.sort_key = key[1]

    @staticmethod
    def insert(create: str, function: str, file: Path) -> str:
        """Return the statement that fills the columns of a definition from a file."""
        generated = pq.read_schema(file).names
        names = (n for n in re.findall(r"(?m)^\s+(\w+) ", create) if n in generated)
        columns = ", ".join(f'"{name}"' for name in names)
        return f"INSERT INTO hits SELECT {columns} FROM {function}({literal(file)})"

    def load_skein(self, files: Files, is_sorted: bool) -> list[str]:
        options = f" WITH (sort_key = '{self.sort_key}')" if is_sorted else ""
        insert = self.insert(self.ours, "read_parquet", files["hits"])
        return [self.ours + options, insert]

    def load_peer(self, files: Files) -> list[str]:
        return [self.theirs, self.insert(self.theirs, "file", files["hits"])]

    def exact(self, sql: str) -> str:
        # ClickHouse's sum for the mean of 64-bit integers wraps around.
        return re.sub(r"(?i)\bavg\((\w+)\)", r"avg(toInt128(\1))", sql)


class JSONBench(ClickHouseSuite):
    """Skein has one jsonb column without an index, and PostgreSQL's queries."""

    rows = 3_000_000
    targets = Targets(warm=0.7, cold=1.2)

    def __init__(self, copy: Path) -> None:
        super().__init__()
        self.generators = {"bluesky": bluesky}
        self.theirs = read(copy / "clickhouse/ddl.sql")
        self.queries = paired(
            copy / "postgresql/queries.sql", copy / "clickhouse/queries.sql"
        )

    def load_skein(self, files: Files, is_sorted: bool) -> list[str]:
        source = f"read_parquet({literal(files['bluesky'])})"
        return [
            "CREATE TABLE bluesky (data jsonb NOT NULL)",
            f"INSERT INTO bluesky SELECT data::jsonb FROM {source}",
        ]

    def load_peer(self, files: Files) -> list[str]:
        source = f"file({literal(files['bluesky'])})"
        blocks = "min_insert_block_size_rows = 1000000, min_insert_block_size_bytes = 0"
        insert = f"INSERT INTO bluesky SELECT data FROM {source} SETTINGS {blocks}"
        return [self.theirs, insert]

    def same(self, ours: Any, theirs: Any) -> bool:
        if ours is None:  # A declared path of ClickHouse is empty where it is missing.
            return theirs in (None, "")
        if isinstance(ours, Decimal) and isinstance(theirs, int):
            return abs(ours - theirs) < 1  # Its date_diff counts whole units.
        return super().same(ours, theirs)


class DBBenchmark(Suite):
    """Queries whose rows go into the temporary table ans, against DuckDB in memory.

    The statements come from DuckDB's script. Where that has enums, Skein has text.
    """

    rows = 10_000_000
    peer_is_durable = False

    def __init__(self, script: Path) -> None:
        text = read(script)
        found = re.findall(r'"CREATE %s TABLE ans AS (.*?)"', text)
        statements = (f"CREATE TEMP TABLE ans AS {sql}" for sql in dict.fromkeys(found))
        self.queries = [Query(sql, sql) for sql in statements]
        tables = dict(re.findall(r'"CREATE TABLE (\w+)\((.*?)\)"', text))
        if not found or self.generators.keys() - tables.keys():
            raise SystemExit(
                f"{script} lacks the queries or the tables of db-benchmark"
            )
        self.columns = {name: tables[name] for name in self.generators}
        self.summaries: dict[Query, tuple[pa.Schema, pa.Table]] = {}

    def peer(self, folder: Path) -> Peer:
        return MemoryDuckDB(folder)

    def load(self, files: Files, types: dict[str, str]) -> list[str]:
        """Return the statements that load the tables, with some types replaced."""
        statements = []
        for name, columns in self.columns.items():
            for theirs, ours in types.items():
                columns = re.sub(rf"\b{theirs}\b", ours, columns)
            statements += [
                f"CREATE TABLE {name} ({columns})",
                f"INSERT INTO {name} SELECT * FROM read_parquet({literal(files[name])})",
            ]
        return statements

    def load_skein(self, files: Files, is_sorted: bool) -> list[str]:
        floats = {"FLOAT": "real", "DOUBLE": "double precision"}
        return self.load(files, {r"\w+ENUM": "text", "INT64": "bigint", **floats})

    def load_peer(self, files: Files) -> list[str]:
        labels: dict[str, list[str]] = {}
        for name, columns in self.columns.items():
            for column, enum in re.findall(r"(\w+) (\w+ENUM)", columns):
                query = f"SELECT {column} FROM read_parquet({literal(files[name])})"
                labels.setdefault(enum, []).append(query)
        enums = [
            f"CREATE TYPE {enum} AS ENUM ({' UNION ALL '.join(queries)})"
            for enum, queries in labels.items()
        ]
        return enums + self.load(files, {})

    def time_peer(self, peer: Store, query: Query) -> float:
        seconds = peer.timed(query.theirs)[1] + peer.timed(COUNT)[1]
        peer.run(DROP)
        return seconds

    def time_skein(
        self, session: Flight, query: Query, peer: Store | None
    ) -> tuple[float, str]:
        before = session.skein.cpu()
        session.timed(query.ours)
        try:
            session.timed(COUNT)
            seconds = (
                session.skein.settle() - before
            )  # Work that is put off counts too.
            return seconds, self.difference(session, query, peer) if peer else ""
        finally:
            session.timed(DROP)
            session.skein.settle(0.25)

    def difference(self, session: Flight, query: Query, peer: Store) -> str:
        """Describe how Skein's table ans differs from the peer's."""
        if query not in self.summaries:
            peer.run(query.theirs)
            schema = peer.run("SELECT * FROM ans LIMIT 0").schema
            self.summaries[query] = schema, peer.run(summary_query("ans", schema))
            peer.run(DROP)
        schema, want = self.summaries[query]
        first = session.timed("SELECT * FROM ans LIMIT 1")[0]
        if not first or len(first[0]) != len(schema):
            return f"the first row is {first}, not one of {len(schema)} columns"
        return summary_difference(session.summary("ans", schema), want)


class Groups(DBBenchmark):
    """The groupings of db-benchmark."""

    targets = Targets(warm=0.7)

    def __init__(self, copy: Path) -> None:
        self.generators = {"x": grouped}
        super().__init__(copy / "duckdb/groupby-duckdb.py")


class Joins(DBBenchmark):
    """The joins of db-benchmark."""

    targets = Targets(warm=0.8)

    def __init__(self, copy: Path) -> None:
        names = ("x", "small", "medium", "big")
        self.generators = {name: partial(joined, name) for name in names}
        super().__init__(copy / "duckdb/join-duckdb.py")
