"""Finds the fast paths that a query takes on one worker, but not on a cluster."""

import json
import re
from typing import Any

from accounting import EXPLAIN, operators_in
from engines import Skein

# Why a query may lose a fast path, by query and path.
REASONS: dict[tuple[str, str], str] = {}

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


def taken(skein: Skein, sql: str) -> Paths:
    """Run a query, and return its fast paths."""
    paths: Paths = {}
    document = skein.run(f"{EXPLAIN} {sql}").column(0)[0].as_py()
    for operator in operators_in(json.loads(document)):
        if subject := subject_of(operator):
            names = operator["actual"].get("fast_paths", [])
            paths.setdefault(subject, set()).update(names)
    return paths


def lost(alone: list[Paths], cluster: list[Paths]) -> list[tuple[str, str]]:
    """List subjects with a path that every run on one worker takes, and no other run.

    Some paths depend on which thread gets which rows, so one run proves nothing.
    A join that the cluster's plan does not have loses nothing.
    """
    return sorted(
        (subject, path)
        for subject in alone[0].keys() & cluster[0].keys()
        for path in alone[0][subject]
        if all(path in run.get(subject, ()) for run in alone)
        and not any(path in run.get(subject, ()) for run in cluster)
    )
