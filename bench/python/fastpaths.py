"""Finds the fast paths that a query takes on one worker, but not on a cluster."""

import json
import re
from typing import Any

from accounting import EXPLAIN, entry_of, operators_in
from engines import Skein

# Why a query may lose a fast path, by query and path.
REASONS: dict[tuple[str, str], str] = {
    ("q14", "runtime filter"): "it varies between loads, and most clusters keep it",
}

# A path of an operator with fewer rows saves no noticeable time.
LEAST_ROWS = 100_000

Paths = dict[str, set[str]]  # by the subject of an operator


def subject_of(operator: dict[str, Any]) -> str | None:
    """Name what an operator works on, alike in all plans of a query."""
    kind, detail = operator["operator"], operator.get("detail", "")
    if kind == "TabletScan":
        return f"scan of {detail.split()[0]}"
    if kind == "HashJoin":
        keys = re.findall(r"(\w+) = (\w+)", detail)
        return f"join on {', '.join(sorted({name for pair in keys for name in pair}))}"
    return "aggregation" if kind.endswith("Aggregate") else None


def taken(skein: Skein, sql: str, least_rows: int) -> Paths:
    """Run a query, and return the fast paths of its operators with so many rows."""
    paths: Paths = {}
    document = skein.run(f"{EXPLAIN} {sql}").column(0)[0].as_py()
    for operator in operators_in(json.loads(document)):
        subject, entry = subject_of(operator), entry_of(operator)
        if subject and entry.rows >= least_rows:
            paths.setdefault(subject, set()).update(entry.paths)
    return paths


def lost(alone: list[Paths], cluster: list[Paths]) -> list[tuple[str, str]]:
    """List subjects with a path that every run on one worker takes, and no other run.

    Some paths depend on the order in which rows arrive, so one run proves nothing.
    A join that the cluster's plan does not have loses nothing.
    """
    return sorted(
        (subject, path)
        for subject in alone[0].keys() & cluster[0].keys()
        for path in alone[0][subject]
        if all(path in run.get(subject, ()) for run in alone)
        and not any(path in run.get(subject, ()) for run in cluster)
    )
