"""Backups, the follower, restores to a moment and encryption, against their targets.

bench/README.md has the method of each part.
"""

import argparse
import tempfile
from pathlib import Path

from backup_archive import measure_idle, measure_replay, measure_writers
from backup_copy import measure_copy
from backup_rig import Report, Rig
from common import positive

PARTS = {
    "copy": measure_copy,
    "writers": measure_writers,
    "idle": measure_idle,
    "replay": measure_replay,
}


def parse_flags() -> argparse.Namespace:
    """Read the command line."""
    parser = argparse.ArgumentParser(description=__doc__)
    add = parser.add_argument
    add("--skein", default="bin/skein", help="the binary")
    add("--pg-bin", default="", help="the folder of pgbench")
    add("--only", default=",".join(PARTS), help="some of %(default)s")
    add("--workers", type=int, default=0, help="run a cluster, and not skein dev")
    add("--sf", default="1", help="scale factor of lineitem")
    add("--runs", type=positive, default=3, help="runs of copy; the best counts")
    add("--scale", type=positive, default=10, help="scale of pgbench")
    add("--clients", type=positive, default=8, help="clients of pgbench")
    add("--ingest-rate", type=positive, default=20_000, help="rows a second")
    add("--turns", type=positive, default=4, help="turns with a follower")
    add("--turn-seconds", type=positive, default=12, help="a multiple of 4")
    add("--tables", type=positive, default=1000, help="idle tables")
    add("--idle-minutes", type=positive, default=1)
    add("--replay-seconds", type=positive, default=100, help="the archived time")
    args = parser.parse_args()
    if unknown := set(args.only.split(",")) - set(PARTS):
        parser.error(f"there is no part {min(unknown)!r}")
    return args


def main() -> None:
    """Run the parts, and fail if a target is missed."""
    args, report = parse_flags(), Report()
    for name in args.only.split(","):
        print(f"{name}, on {args.workers or 1} worker(s)", flush=True)
        with tempfile.TemporaryDirectory(prefix="skein-backup-") as scratch:
            PARTS[name](Rig(args, Path(scratch)), report)
    if report.missed:
        raise SystemExit("missed: " + "; ".join(report.missed))


if __name__ == "__main__":
    main()
