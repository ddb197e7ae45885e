"""The sections of make bench-events that measure writes."""

import time
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory

import adbc_driver_flightsql.dbapi as flightsql
import numpy as np
import pyarrow as pa
from events_data import TABLES, payments
from events_rig import Rig
from events_stores import SkeinStore

BULK = 250_000  # rows of a transaction that grows a table

# Bounds of the ratios to ClickHouse
LOAD_TARGETS = {"events": 0.4}
STORED_TARGETS = {"events": 1.1, "logs": 1.1, "metrics": 1.5}

# The constraint and the columns of each kind of key
KEYS = {
    "uuid": ("PRIMARY KEY", "id"),
    "compound": ("PRIMARY KEY", "tenant, ts, id"),
    "unique": ("UNIQUE", "id"),
}


def load(rig: Rig) -> None:
    """What a row costs if it arrives in batches, with the merges"""
    args = rig.args
    for table in TABLES:
        for store in rig.stores:
            store.create(table)

    def written() -> np.ndarray:
        return np.array([store.disk("write_bytes") for store in rig.stores])

    rig.header()
    counts = [int(args.rows * table.share) for table in TABLES]
    for table, rows in zip(TABLES, counts, strict=True):
        name, before, spent = table.name, written(), []
        for store in rig.stores:
            cpu = store.cpu()
            for batch in table.batches(range(0, rows, args.batch), rows, args.seed):
                store.append(name, batch)
            end = store.settle()
            if store is rig.skein:  # It merges further after 30 s without writes.
                end += store.late_work(args.quiet)
            spent.append((end - cpu) * 1e6 / rows)
        rig.compare(f"{name}, CPU µs", spent, LOAD_TARGETS.get(name, 0))
        rig.compare(f"{name}, bytes written", (written() - before) / rows, 2)
    for table, rows in zip(TABLES, counts, strict=True):
        sizes = [store.stored(table.name) / rows for store in rig.stores]
        target = STORED_TARGETS.get(table.name, 0)
        rig.compare(f"{table.name}, bytes stored", sizes, target)


@contextmanager
def keyed_table(rig: Rig, kind: str) -> Iterator[SkeinStore]:
    """Start other servers, which have only the empty table payments."""
    args, (constraint, key) = rig.args, KEYS[kind]
    with (
        TemporaryDirectory(dir=rig.skein.folder.parent) as folder,
        closing(
            SkeinStore(Path(folder), args.skein, args.workers, args.flags)
        ) as skein,
    ):
        skein.start()
        columns = "tenant int, ts timestamptz, id uuid, amount bigint"
        skein.run(f"CREATE TABLE payments ({columns}, {constraint} ({key}))")
        yield skein


def expect_totals(rig: Rig, skein: SkeinStore, rows: int, amount: int) -> None:
    """Check the rows of payments."""
    totals = skein.run("SELECT count(*), sum(amount) FROM payments")
    got, want = [column[0].as_py() for column in totals.columns], [rows, amount]
    rig.expect("payments", "" if got == want else f"the totals are {got}, not {want}")


class Growth:
    """Writes to payments. Each returns its CPU µs a row, with the background work."""

    def __init__(self, skein: SkeinStore, key: str, seed: int) -> None:
        self.skein, self.key, self.seed = skein, key, seed
        self.rows = self.amount = 0

    def cost(
        self, write: Callable[[pa.Table], object], batches: Iterable[np.ndarray]
    ) -> float:
        """Write the rows with some numbers."""
        before, rows = self.skein.cpu(), 0
        for numbers in batches:
            write(payments(numbers, self.seed))
            rows += len(numbers)
        self.amount += rows
        return (self.skein.settle() - before) * 1e6 / rows

    def insert(self, batches: int, size: int) -> float:
        """Append new keys."""
        first, self.rows = self.rows, self.rows + batches * size
        numbers = (np.arange(at, at + size) for at in range(first, self.rows, size))
        return self.cost(partial(self.skein.append, "payments"), numbers)

    def upsert(self, batches: int, size: int) -> float:
        """Add to the amounts of random rows."""
        sql = f"""INSERT INTO payments VALUES (?, ?, ?, ?) ON CONFLICT ({self.key})
            DO UPDATE SET amount = payments.amount + excluded.amount"""
        random = np.random.default_rng(self.seed + self.rows)
        numbers = (random.choice(self.rows, size, False) for _ in range(batches))
        return self.cost(partial(self.skein.engine.cursor.executemany, sql), numbers)


def keys(rig: Rig) -> None:
    """CPU µs of a row in Skein's grown table, against an empty one, with background work"""
    args = rig.args
    bulk = min(BULK, args.key_rows // 10)
    for kind in filter(rig.selects, KEYS):
        with keyed_table(rig, kind) as skein:
            table = Growth(skein, KEYS[kind][1], args.seed)
            insert = partial(table.insert, args.key_batches, args.batch)
            upsert = partial(table.upsert, 1 + args.key_batches // 10, args.batch)
            inserted, upserted, loaded = insert(), upsert(), table.insert(1, bulk)
            for size in (args.key_rows // 4, args.key_rows):
                grown = table.insert(max((size - table.rows) // bulk, 1), bulk)
                label = f"{kind} at {table.rows / 1e6:.1f} M rows"
                rig.against(f"{label}, growing in bulk", grown, loaded, 2)
                rig.against(f"{label}, batches", insert(), inserted, 2)
                rig.against(f"{label}, upserts", upsert(), upserted)
            expect_totals(rig, skein, table.rows, table.amount)


def waits(rig: Rig) -> None:
    """The slowest single-row INSERT beside a keyed load: seconds, and Skein's CPU seconds"""
    rows = payments(np.arange(rig.args.wait_rows), rig.args.seed)
    rows = pa.Table.from_batches(rows.to_batches(max_chunksize=65536))
    small = "INSERT INTO payments VALUES (7, now(), gen_random_uuid(), 0)"
    for kind in filter(rig.selects, KEYS):
        with (
            keyed_table(rig, kind) as skein,
            flightsql.connect(skein.engine.servers.uri, autocommit=True) as connection,
            connection.cursor() as cursor,
            ThreadPoolExecutor(1) as loader,
        ):
            skein.run(small)
            loading = loader.submit(cursor.adbc_ingest, "payments", rows, "append")
            times: list[tuple[float, float]] = []
            while not times or not loading.done():
                began, cpu = time.perf_counter(), skein.cpu()
                skein.run(small)
                times.append((time.perf_counter() - began, skein.cpu() - cpu))
                time.sleep(0.02)
            loading.result()
            rig.line(f"{kind}, beside a load", max(times), max(times)[0], 0.1)
            expect_totals(rig, skein, len(rows) + 1 + len(times), len(rows))
