"""The engines of make bench-events, with what their processes spend."""

import os
import time
from abc import ABC, abstractmethod
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Any

import pyarrow as pa
from engines import ClickHouse, Client, DuckDB, Engine, Skein
from events_data import Table
from servers import Servers

IDLE = 0.05  # the share of a core below which a process has no background work


class Store(ABC):
    """An engine whose data is in a folder. It runs in processes of its own."""

    name: str
    folder: Path
    pids: list[int]

    @abstractmethod
    def start(self) -> None:
        """Start the processes."""

    @abstractmethod
    def close(self) -> None:
        """End the processes, if they run."""

    @abstractmethod
    def run(self, sql: str) -> pa.Table:
        """Run a statement and fetch all its rows."""

    @abstractmethod
    def create(self, table: Table) -> None:
        """Create an empty table, or replace one."""

    @abstractmethod
    def append(self, table: str, batch: pa.Table) -> None:
        """Insert rows in one transaction."""

    @abstractmethod
    def stored(self, table: str) -> int:
        """Return the bytes of a table, with its indexes."""

    def timed(self, sql: str) -> tuple[pa.Table, float]:
        """Return a query's rows and its CPU seconds."""
        before = self.cpu()
        return self.run(sql), self.cpu() - before

    def value(self, sql: str) -> Any:
        """Return the first value of a query."""
        return self.run(sql).column(0)[0].as_py()

    def cpu(self) -> float:
        """Return the CPU seconds since the start."""
        # This is the id that clock_getcpuclockid(3) returns on Linux.
        return sum(time.clock_gettime((~pid << 3) | 2) for pid in self.pids)

    def disk(self, counter: str) -> int:
        """Return read_bytes or write_bytes since the start."""
        pages = (Path(f"/proc/{pid}/io").read_text().split() for pid in self.pids)
        return sum(int(words[words.index(f"{counter}:") + 1]) for words in pages)

    def settle(self, seconds: float = 0.5) -> float:
        """Wait until the processes have been idle that long, or for five minutes.

        Return their CPU time without that of the idle end.
        """
        step, deadline = 0.25, time.monotonic() + 300
        time.sleep(step)
        busy, idle = self.cpu(), 0.0
        while idle < seconds:
            if time.monotonic() > deadline:
                print(f"{self.name} is still busy; its remaining work is not counted")
                break
            before = self.cpu()
            time.sleep(step)
            idle += step
            if self.cpu() - before > IDLE * step * len(self.pids):
                busy, idle = self.cpu(), 0
        return busy

    def late_work(self, seconds: float) -> float:
        """Wait that long, and then until idle. Return the CPU time of the busy moments."""
        spent, deadline = 0.0, time.monotonic() + seconds
        while time.monotonic() < deadline:
            before = self.cpu()
            time.sleep(1)
            if self.cpu() - before > IDLE * len(self.pids):
                spent += self.settle() - before
        return spent

    def restart_cold(self) -> None:
        """Restart with none of the folder in the page cache."""
        self.close()
        for path in filter(Path.is_file, self.folder.rglob("*")):
            with path.open("rb") as file:
                os.fsync(file)
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        self.start()
        self.settle()


class SkeinStore(Store):
    """Skein through ADBC. The client's CPU time does not count."""

    name = "Skein"

    def __init__(self, folder: Path, binary: str, workers: int, flags: list[str]):
        self.folder = folder
        self.servers = partial(Servers, binary, folder, workers, flags)
        self.engine = Skein(self.servers(), 0)

    def start(self, cache: int = 0) -> None:
        """Start the processes. cache overrides the bytes of each worker's cache."""
        self.engine = Skein(self.servers(), 0)
        for command in self.engine.servers.commands:
            if cache and command[1] != "gateway":
                command += ["--cache", f"{cache >> 10}KiB"]
        self.engine.open()
        self.pids = self.engine.pids()

    def close(self) -> None:
        self.engine.close()

    def run(self, sql: str) -> pa.Table:
        return self.engine.run(sql)

    def create(self, table: Table) -> None:
        self.run(f"DROP TABLE IF EXISTS {table.name}")
        options = f"WITH (sort_key = '{table.sort_key}')" if table.sort_key else ""
        self.run(f"CREATE TABLE {table.name} ({table.columns}) {options}")
        for index in table.indexes:
            self.run(f"CREATE INDEX ON {table.name} {index}")

    def append(self, table: str, batch: pa.Table) -> None:
        self.engine.cursor.adbc_ingest(table, batch, mode="append")

    def stored(self, table: str) -> int:
        rows = self.value(f"SELECT count(*) FROM {table}")
        listed = f"FROM skein.tables WHERE table_name = '{table}'"
        for _ in range(120):  # The sizes arrive with the workers' heartbeats.
            if self.value(f"SELECT row_count {listed}") == rows:
                size = f"SELECT bytes + pg_indexes_size('{table}') {listed}"
                return int(self.value(size))
            time.sleep(0.5)
        raise SystemExit(f"skein.tables does not show the {rows} rows of {table}")


class SelfTimed(Engine):
    """An embedded engine that times itself, so that the pipe to it does not count."""

    def timed(self, sql: str) -> tuple[pa.Table, float]:
        """Return a query's rows and its CPU seconds."""
        before = time.process_time()
        return self.run(sql), time.process_time() - before


class ArrowClickHouse(ClickHouse, SelfTimed):
    """ClickHouse with its own defaults, which also takes Arrow batches."""

    SETTINGS = ()

    def insert(self, sql: str, batch: pa.Table) -> None:
        """Run a statement, which finds the variable batch by its name."""
        self.session.query(sql)


class ArrowDuckDB(DuckDB, SelfTimed):
    """DuckDB, which also takes Arrow batches."""

    def insert(self, sql: str, batch: pa.Table) -> None:
        """Run a statement, which finds the variable batch by its name."""
        self.connection.execute(sql)


class Peer(Store):
    """An embedded engine."""

    def __init__(self, folder: Path, make: Callable[[], Engine], *settings: str):
        folder.mkdir(parents=True, exist_ok=True)
        self.folder, self.make, self.settings, self.pids = folder, make, settings, []

    def start(self) -> None:
        self.client = Client(self.make)
        self.pids = self.client.call("pids")[0]
        for setting in self.settings:
            self.run(f"SET {setting}")
        self.run("SELECT now()")  # The first result imports modules.

    def close(self) -> None:
        if self.pids:
            self.pids = []
            self.client.close()

    def run(self, sql: str) -> pa.Table:
        return self.client.call("run", sql)[0]

    def timed(self, sql: str) -> tuple[pa.Table, float]:
        rows, seconds = self.client.call("timed", sql)[0]
        return rows, seconds


class ClickHouseStore(Peer):
    """ClickHouse without its cache of filters' results, which would answer repetitions."""

    name = "ClickHouse"

    def __init__(self, folder: Path) -> None:
        super().__init__(
            folder,
            partial(ArrowClickHouse, folder),
            "session_timezone = 'UTC'",
            "use_query_condition_cache = 0",
            "async_insert = 0",
        )

    def create(self, table: Table) -> None:
        self.run(f"DROP TABLE IF EXISTS {table.name} SYNC")
        self.run(
            f"CREATE TABLE {table.name} {table.clickhouse} ENGINE = MergeTree "
            f"ORDER BY ({table.sort_key or table.arrival}) SETTINGS old_parts_lifetime = 1"
        )

    def append(self, table: str, batch: pa.Table) -> None:
        casts = {"id": "reinterpretAsUUID(id)"}  # No query depends on the byte order.
        columns = ", ".join(casts.get(name, name) for name in batch.column_names)
        sql = f"INSERT INTO {table} SELECT {columns} FROM Python(batch)"
        self.client.call("insert", sql, batch)

    def stored(self, table: str) -> int:
        size = f"SELECT total_bytes FROM system.tables WHERE name = '{table}'"
        return int(self.value(f"{size} AND database = currentDatabase()"))


class DuckDBStore(Peer):
    """DuckDB on one file."""

    name = "DuckDB"

    def __init__(self, folder: Path, memory: str) -> None:
        make = partial(ArrowDuckDB, folder / "duck.db")
        super().__init__(folder, make, "TimeZone = 'UTC'", f"memory_limit = '{memory}'")

    def create(self, table: Table) -> None:
        columns = table.columns.replace("jsonb", "json")
        self.run(f"CREATE OR REPLACE TABLE {table.name} ({columns})")

    def append(self, table: str, batch: pa.Table) -> None:
        self.client.call("insert", f"INSERT INTO {table} SELECT * FROM batch", batch)

    def stored(self, table: str) -> int:
        self.run("CHECKPOINT")
        blocks = self.value(
            f"""SELECT count(DISTINCT block) FROM pragma_storage_info('{table}'),
            unnest(list_append(additional_block_ids, block_id)) b(block) WHERE block >= 0"""
        )
        return int(blocks * self.value("SELECT block_size FROM pragma_database_size()"))
