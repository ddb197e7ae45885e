"""The engines behind one interface. Each has default settings and keyless tables."""

import multiprocessing
import os
import re
import time
import warnings
from collections.abc import Callable
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path
from typing import Any, Protocol

import adbc_driver_flightsql.dbapi as flightsql
import datafusion
import duckdb
import pyarrow as pa
import pyarrow.parquet as pq
from servers import Servers


class Engine(Protocol):
    """A database with tables from Parquet files."""

    def load(self, tables: list[Path]) -> None:
        """Create the tables. Then restart, so that the engine's caches are empty."""

    def run(self, sql: str) -> pa.Table:
        """Run a statement and fetch all its rows."""

    def pids(self) -> list[int]:
        """Return the processes that execute statements."""

    def close(self) -> None:
        """Release the database."""


class Skein:
    """Skein through ADBC. With tablets, a table is hashed on its first column."""

    def __init__(self, servers: Servers, tablets: int) -> None:
        self.servers, self.tablets = servers, tablets
        self.connection: flightsql.Connection | None = None

    def open(self) -> None:
        """Start the servers and connect."""
        self.servers.start()
        self.connection = flightsql.connect(self.servers.uri, autocommit=True)
        self.cursor = self.connection.cursor()

    def load(self, tables: list[Path]) -> None:
        self.open()
        for path in tables:
            if self.tablets:
                model = duckdb.read_parquet(str(path))
                columns = ", ".join(map("{} {}".format, model.columns, model.types))
                self.run(
                    f"CREATE TABLE {path.stem} ({columns}) PARTITION BY HASH "
                    f"({model.columns[0]}) WITH (tablets = {self.tablets})"
                )
            file = pq.ParquetFile(path)
            batches = file.iter_batches(batch_size=32768)
            reader = pa.RecordBatchReader.from_batches(file.schema_arrow, batches)
            self.cursor.adbc_ingest(path.stem, reader, mode="create_append")
        self.close()
        self.open()
        for path in tables:  # The query waits until the table's tablets have leaders.
            self.run(f"SELECT count(*) FROM {path.stem}")

    def run(self, sql: str) -> pa.Table:
        self.cursor.execute(sql)
        return self.cursor.fetch_arrow_table()

    def pids(self) -> list[int]:
        return [process.pid for process in self.servers.processes]

    def close(self) -> None:
        if self.connection:
            self.cursor.close()
            self.connection.close()
            self.connection = None
        self.servers.stop()


class DuckDB:
    """DuckDB inside the calling process, on a database file."""

    def __init__(self, file: Path) -> None:
        # The warning recommends sql(). That is slower here: it binds a query twice.
        warnings.filterwarnings("ignore", "Arrow output on a DB-API result")
        self.file = file
        self.open()

    def open(self) -> None:
        """Open the file."""
        self.connection = duckdb.connect(self.file)
        self.connection.execute("SET enable_progress_bar = false")

    def load(self, tables: list[Path]) -> None:
        for path in tables:
            self.connection.read_parquet(str(path)).create(path.stem)
        self.close()
        self.open()

    def run(self, sql: str) -> pa.Table:
        return self.connection.execute(sql).to_arrow_table()

    def pids(self) -> list[int]:
        return [os.getpid()]

    def close(self) -> None:
        self.connection.close()


class DataFusion:
    """DataFusion inside the calling process. It reads the Parquet files in place."""

    def __init__(self) -> None:
        self.context = datafusion.SessionContext()

    def load(self, tables: list[Path]) -> None:
        for path in tables:
            self.context.register_parquet(path.stem, str(path))

    def run(self, sql: str) -> pa.Table:
        return self.context.sql(sql).to_arrow_table()

    def pids(self) -> list[int]:
        return [os.getpid()]

    def close(self) -> None:
        del self.context


class StatementError(Exception):
    """An engine's error, as text: the drivers' own errors do not cross processes."""


_engine: Engine  # in a client process


def _start(make: Callable[[], Engine]) -> None:
    global _engine
    _engine = make()


def _call(method: str, *arguments: object) -> tuple[Any, float]:
    start = time.perf_counter()
    try:
        result = getattr(_engine, method)(*arguments)
    except Exception as error:  # noqa: BLE001 - the drivers share no other base class
        raise StatementError(str(error)) from None
    return result, time.perf_counter() - start


class Client:
    """An engine in a process of its own, so that its memory can be told apart."""

    def __init__(self, make: Callable[[], Engine]) -> None:
        context = multiprocessing.get_context("spawn")
        self.process = ProcessPoolExecutor(1, context, _start, (make,))

    def call(self, method: str, *arguments: object) -> tuple[Any, float]:
        """Call a method of Engine. Return its result and its time in seconds."""
        return self.process.submit(_call, method, *arguments).result()

    def reset_peak(self) -> None:
        """Forget the peak memory so far."""
        for pid in self.call("pids")[0]:
            Path(f"/proc/{pid}/clear_refs").write_text("5")

    def peak(self) -> int:
        """Return the sum of the processes' peak resident sizes in bytes."""
        texts = (
            Path(f"/proc/{pid}/status").read_text() for pid in self.call("pids")[0]
        )
        return sum(int(re.findall(r"VmHWM:\s+(\d+)", t)[0]) << 10 for t in texts)

    def close(self) -> None:
        """Close the engine and end the process."""
        self.call("close")
        self.process.shutdown()
