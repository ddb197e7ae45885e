"""The table of ClickBench and JSONBench."""

from typing import Any

from . import Data
from .targets import marked
from .text import count, table

# Each suite's title, and what its rows are
PUBLIC = {"clickbench": ("ClickBench", "rows"), "jsonbench": ("JSONBench", "documents")}

# The section and the label of each row's ratio
ROWS = {
    "Warm, total": ("warm", "total"),
    "Warm, geometric mean": ("warm", "geometric mean"),
    "Warm, the worst query that takes ClickHouse over 20 ms": ("warm", "worst"),
    "With a limit of 512 MiB and a cache of a tenth, total": ("little", "total"),
    "After a restart and out of the page cache, total": ("cold", "total"),
    "Load": ("load", "CPU seconds"),
    "Bytes stored": ("load", "MB stored"),
}


def of_public(data: Data, suite: str) -> Any:
    """Return the figures of a public suite."""
    return data[suite][suite]


def public(data: Data) -> str:
    def cell(suite: str, section: str, label: str) -> str:
        ratios = of_public(data, suite)["ratios"][section]
        has_no_slow_query = label == "worst" and label not in ratios
        return "" if has_no_slow_query else marked(ratios[label])

    titles = [
        f"{title}, {count(of_public(data, suite)['rows'])} {unit}"
        for suite, (title, unit) in PUBLIC.items()
    ]
    rows = [[row, *(cell(s, *ratio) for s in PUBLIC)] for row, ratio in ROWS.items()]
    return table(["Ratio to ClickHouse", *titles], rows)
