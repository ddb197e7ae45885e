"""The table of the query cache."""

from . import Data
from .targets import marked, target
from .text import count, table

LAYOUTS = ("plain", "sorted", "cold")

# The figures of each row
ROWS = {
    "Ten panels without a join": ["without a join: ratio"],
    "Ten panels with a join": ["with a join: ratio"],
    "The refresh that fills the cache, without and with a join": [
        "without a join: ratio of the refresh that fills the cache",
        "with a join: ratio of the refresh that fills the cache",
    ],
    "Twenty identical new queries at once, to one query, summed over all panels": [
        "20 identical new queries at once: CPU ratio to one"
    ],
    "Queries that never repeat": ["queries that never repeat: CPU ratio"],
}


def dashboards(data: Data) -> str:
    run = data["dashboards"]
    layouts = [run["tables"][layout] for layout in LAYOUTS]
    rows = []
    for label, names in ROWS.items():
        cells = (", ".join(marked(f[name]) for name in names) for f in layouts)
        rows.append([label, target(layouts[0][names[0]]), *cells])
    first = f"Figure, on {count(run['rows'])} rows"
    return table([first, "Target", *map(str.title, LAYOUTS)], rows)
