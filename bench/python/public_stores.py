"""The engines of make bench-public."""

import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path

import adbc_driver_flightsql.dbapi as flightsql
import duckdb
import psycopg
import pyarrow as pa
from events_stores import (
    ArrowClickHouse,
    ArrowDuckDB,
    ClickHouseStore,
    DuckDBStore,
    SkeinStore,
)
from public_rows import rows_of, summary_query
from rows import Row
from servers import Servers, free_addresses

REFUSALS = (flightsql.Error, psycopg.Error)


class Variant(SkeinStore):
    """One setup of Skein, which also listens for PostgreSQL's protocol."""

    def __init__(
        self,
        name: str,
        folder: Path,
        binary: str,
        flags: list[str],
        workers: int = 0,
        is_sorted: bool = False,
    ) -> None:
        self.name, self.folder, self.is_sorted = name, folder, is_sorted
        self.binary, self.flags, self.workers = binary, flags, workers
        self.postgres = free_addresses(1)[0]
        self.pids = []

    @contextmanager
    def running(self, memory: str = "", cache: int = 0) -> Iterator[None]:
        """Run the servers. memory and cache override the limits of each."""
        flags = [*self.flags, *(["--memory-limit", memory] if memory else [])]
        self.servers = partial(self.with_postgres, flags)
        try:
            self.start(cache)
            yield
        finally:
            self.close()

    def start(self, cache: int = 0) -> None:
        super().start(cache)
        self.run("SELECT now()")  # as the peers do

    def with_postgres(self, flags: list[str]) -> Servers:
        """Return the servers, whose gateway has both protocols."""
        servers = Servers(self.binary, self.folder, self.workers, flags)
        servers.commands[-1] += ["--postgres", self.postgres]
        return servers


class Flight:
    """A session of Skein through Flight SQL."""

    def __init__(self, skein: Variant) -> None:
        self.skein = skein

    def timed(self, sql: str) -> tuple[list[Row], float]:
        """Return a statement's rows, and the servers' CPU seconds."""
        rows, seconds = self.skein.timed(sql)
        return rows_of(rows), seconds

    def summary(self, table: str, schema: pa.Schema) -> pa.Table:
        """Fetch all rows of a table, and summarize them."""
        with duckdb.connect() as duck:
            duck.register("fetched", self.skein.run(f"SELECT * FROM {table}"))
            return duck.sql(summary_query("fetched", schema)).to_arrow_table()


class Postgres(Flight):
    """A session of Skein through PostgreSQL's protocol."""

    def __init__(self, skein: Variant, timeout: int) -> None:
        super().__init__(skein)
        self.connection = psycopg.connect(
            f"postgres://postgres@{skein.postgres}/skein", autocommit=True
        )
        self.connection.execute("SET TimeZone = 'UTC'")
        self.connection.execute(f"SET statement_timeout = '{timeout}s'")

    def timed(self, sql: str) -> tuple[list[Row], float]:
        before = self.skein.cpu()
        cursor = self.connection.execute(sql)
        seconds = self.skein.cpu() - before
        return cursor.fetchall() if cursor.description else [], seconds

    def summary(self, table: str, schema: pa.Schema) -> pa.Table:
        statement = f"COPY {table} TO STDOUT (FORMAT csv, HEADER)"
        with tempfile.NamedTemporaryFile() as file, duckdb.connect() as duck:
            with self.connection.cursor().copy(statement) as lines:
                file.writelines(lines)
            file.flush()
            source = f"read_csv('{file.name}', header = true, all_varchar = true)"
            return duck.sql(summary_query(source, schema)).to_arrow_table()

    def close(self) -> None:
        """End the session."""
        self.connection.close()


class UndecodedClickHouse(ArrowClickHouse):
    """ClickHouse whose time, like Skein's, excludes the client's decoding of the rows."""

    def timed(self, sql: str) -> tuple[pa.Table, float]:
        before = time.process_time()
        self.session.query(sql, "Arrow")
        seconds = time.process_time() - before
        return pa.table({}), seconds


class UncachedClickHouse(ClickHouseStore):
    """ClickHouse without any cache of results. A timed query returns no rows."""

    def __init__(self, folder: Path) -> None:
        super().__init__(folder)
        self.make = partial(UndecodedClickHouse, folder)
        self.settings += ("use_query_cache = 0",)


class MemoryDuckDB(DuckDBStore):
    """DuckDB with its tables in memory and default settings, as db-benchmark runs it."""

    def __init__(self, folder: Path) -> None:
        super().__init__(folder, "")
        self.make, self.settings = partial(ArrowDuckDB, Path(":memory:")), ()

    def stored(self, table: str) -> int:
        return 0
