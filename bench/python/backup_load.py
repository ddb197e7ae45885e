"""The writers under which the follower is measured: pgbench and a steady ingest."""

import random
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pyarrow as pa
import pyarrow.compute as pc
from backup_rig import Cluster, Rig, background, output

BATCHES_A_SECOND = 4
COLUMNS = {
    "pgbench_accounts": "aid, bid, abalance, filler",
    "pgbench_branches": "bid, bbalance, filler",
    "pgbench_tellers": "tid, bid, tbalance, filler",
    "pgbench_history": "tid, bid, aid, delta, mtime, filler",
    "events": "id, device, reading, note",
}


def checksums(cluster: Cluster, moment: str = "") -> list[Any]:
    """Count and hash the rows of each table."""
    as_of = f"AS OF SYSTEM TIME '{moment}'" if moment else ""
    query = "SELECT count(*), sum(hashtext(concat_ws('|', {}))) FROM {} {}"
    return cluster.run(*(query.format(c, t, as_of) for t, c in COLUMNS.items()))


class Load:
    """Creates the tables, and writes to them."""

    def __init__(self, rig: Rig, cluster: Cluster) -> None:
        self.rig, self.cluster = rig, cluster
        self.pgbench = str(Path(rig.args.pg_bin, "pgbench"))
        self.rows = 0  # ingested so far
        self.busy = 0.0  # seconds in those ingests
        output([self.pgbench, "-i", "-q", f"-s{rig.args.scale}", cluster.postgres])
        cluster.run(
            "CREATE TABLE events (id BIGINT, device BIGINT, reading FLOAT8, note TEXT)"
        )

    def transactions(self) -> int:
        """Count pgbench's commits so far."""
        return int(self.cluster.run("SELECT count(*) FROM pgbench_history")[0][0])

    @contextmanager
    def running(self) -> Iterator[None]:
        """Run both writers. An error of either ends the benchmark."""
        flags = ["-n", "-Mprepared", f"-c{self.rig.args.clients}", "-T86400"]
        command = [self.pgbench, *flags, self.cluster.postgres]
        log, stop = self.rig.scratch / "pgbench.log", threading.Event()
        with background(command, log), ThreadPoolExecutor(1) as pool:
            ingest = pool.submit(self.ingest, stop)
            try:
                yield
            finally:
                stop.set()
            ingest.result()
        if "error" in log.read_text():
            raise SystemExit(log.read_text())

    def ingest(self, stop: threading.Event) -> None:
        """Append batches at a fixed pace. It never makes up for a late batch."""
        size = max(1, self.rig.args.ingest_rate // BATCHES_A_SECOND)
        ids, took = pa.array(range(size)), 0.0
        with self.cluster.cursor() as cursor:
            while not stop.wait(1 / BATCHES_A_SECOND - took):
                start = time.perf_counter()
                # Repeated values would compress to nothing in the archive.
                text = pa.py_buffer(random.randbytes(16 * size).hex().encode())
                notes = pa.Array.from_buffers(pa.binary(32), size, [None, text])
                batch = {
                    "id": pc.add(ids, self.rows),
                    "device": ids,
                    "reading": pc.random(size),
                    "note": notes.cast(pa.string()),
                }
                cursor.adbc_ingest("events", pa.table(batch), mode="append")
                took = time.perf_counter() - start
                self.rows += size
                self.busy += took
