"""The section of make bench-events that compares whole documents with an older build."""

from contextlib import closing
from dataclasses import replace
from pathlib import Path
from tempfile import TemporaryDirectory

import pyarrow as pa
from events_data import EVENTS
from events_queries import DOCUMENTS
from events_reads import best
from events_rig import Rig
from events_stores import SkeinStore

CACHES = {"warm": 0, "small cache": 8 << 20}
MOST_ROWS = 400_000  # whose text fits into the default cache


def measure(rig: Rig, binary: str) -> dict[str, tuple[pa.Table, float]]:
    """Load unsorted events into one build. Return each query's rows and best time."""
    args, results = rig.args, {}
    rows = min(args.rows, MOST_ROWS)
    with (
        TemporaryDirectory(dir=rig.skein.folder.parent) as folder,
        closing(SkeinStore(Path(folder), binary, args.workers, args.flags)) as skein,
    ):
        skein.start()
        skein.create(replace(EVENTS, sort_key=""))
        for batch in EVENTS.batches(range(0, rows, args.batch), rows, args.seed):
            skein.append(EVENTS.name, batch)
        skein.run("VACUUM events")
        for label, cache in CACHES.items():
            skein.close()
            skein.start(cache)
            skein.settle()
            for name, sql in DOCUMENTS.items():
                found = skein.run(sql)
                found = found.sort_by(found.column_names[0])
                results[f"{name}, {label}"] = found, best(skein, sql, args.runs)
    return results


def documents(rig: Rig) -> None:
    """CPU milliseconds of reading whole documents, against those of --baseline"""
    if not rig.args.baseline:
        print("Left out, because --baseline is not given.")
        return
    old = measure(rig, rig.args.baseline)
    for label, (rows, spent) in measure(rig, rig.args.skein).items():
        old_rows, old_spent = old[label]
        rig.expect(label, "" if rows.equals(old_rows) else "the rows differ")
        rig.against(label, spent, old_spent, 1.5)
