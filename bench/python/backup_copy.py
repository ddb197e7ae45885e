"""The backup and the restore of TPC-H's lineitem, in the clear and encrypted.

The ingest streams Arrow batches from memory through ADBC into a table without a
key. A backup or a restore is timed as its whole process. Each run has new servers.
"""

import math
import shutil
import time

import pyarrow as pa
import pyarrow.parquet as pq
from backup_rig import Cluster, Report, Rig
from common import generate
from files import MIB, Figures

TASKS = ("backup", "backup after 1 % more", "restore")
CHECK = "SELECT count(*), sum(l_quantity), sum(length(l_comment)) FROM lineitem"

# The figures by whether the location is encrypted, and by task.
Results = dict[bool, dict[str, Figures]]


def ingest(cluster: Cluster, rows: pa.Table) -> float:
    """Append rows to lineitem and return the seconds."""
    with cluster.cursor() as cursor:
        start = time.perf_counter()
        cursor.adbc_ingest("lineitem", rows.to_reader(32768), mode="create_append")
        return time.perf_counter() - start


def run_once(rig: Rig, rows: pa.Table, results: Results) -> float:
    """Run each task in the order of results. Return the seconds of the ingest."""
    folders = {False: rig.scratch / "clear", True: rig.scratch / "encrypted"}

    def run(task: str, cluster: Cluster, encrypted: bool, key: list[str]) -> None:
        command = rig.command(task.split()[0], folders[encrypted], cluster)
        results[encrypted][task].run_skein(command + key if encrypted else command)

    with rig.cluster() as source:
        seconds = ingest(source, rows)
        for encrypted in results:
            run("backup", source, encrypted, rig.encrypt)
        ingest(source, rows.slice(0, rows.num_rows // 100))
        for encrypted in results:
            run("backup after 1 % more", source, encrypted, rig.encrypt)
        want = source.run(CHECK)
    for encrypted in results:
        with rig.cluster() as target:
            run("restore", target, encrypted, rig.decrypt)
            if target.run(CHECK) != want:
                raise SystemExit("the restored table has other rows")
        shutil.rmtree(folders[encrypted])
    return seconds


def measure_copy(rig: Rig, report: Report) -> None:
    """Generate the rows, then time the tasks."""
    generate("parquet", rig.args.sf, str(rig.scratch), "--tables", "lineitem")
    rows = pq.read_table(rig.scratch / "lineitem.parquet")
    results = {e: {task: Figures() for task in TASKS} for e in (False, True)}
    best = math.inf
    for _ in range(rig.args.runs):
        best = min(best, run_once(rig, rows, results))
        # The second backup finds the server's cache warm, so the two take turns.
        results = dict(reversed(results.items()))
    report.add(f"ingest of {rows.num_rows} rows, s", best)
    for task in TASKS:
        clear, encrypted = results[False][task], results[True][task]
        report.add(f"{task}: s", clear.skein)
        report.add(f"{task}: ratio to the ingest", clear.skein / best, 1.5)
        report.add(f"{task}: client MiB", clear.memory / MIB)
        report.add(f"{task}: encrypted, ratio", encrypted.skein / clear.skein, 1.2)
        report.add(f"{task}: encrypted, client MiB", encrypted.memory / MIB)
