"""The table of a panel beside another user's joins."""

import math

from . import Data
from .targets import marked, target
from .text import number, table, whole

CLUSTERS = {
    "Skein, one node": "One node",
    "Skein, 3 workers": "Three workers and two gateways",
}
TIMES = {
    "alone p50 ms": "Alone, p50",
    "alone p95 ms": "Alone, p95",
    "busy p50 ms": "Beside the joins, p50",
    "busy p95 ms": "Beside the joins, p95",
}


def milliseconds(ms: float) -> str:
    """Format a time. It is NaN if no panel began beside most of the joins."""
    return number(ms) if math.isnan(ms) else f"{whole(ms)} ms"


def loss(share: float) -> str:
    """Format a loss of throughput, which is negative if there was a gain."""
    return f"{100 * share:.1f} %" if share > 0 else "None"


def shares(data: Data) -> str:
    rows = []
    for run in data["shares-pause"], data["shares"]:
        pause = milliseconds(run["pause ms"]) if run["pause ms"] else "None"
        for setup, cluster in CLUSTERS.items():
            f = run["setups"][setup]
            times = (milliseconds(f[time]) for time in TIMES)
            judged = marked(f["ratio"]), marked(f["loss"], loss)
            rows.append([cluster, pause, *times, *judged])
    results = ["That p95 ÷ p50 alone", "Loss of throughput"]
    node = data["shares"]["setups"]["Skein, one node"]
    targets = f"{target(node['ratio'])} and {100 * node['loss']['at most']:g} %"
    return (
        f"{table(['Cluster', 'Pause', *TIMES.values(), *results], rows)}\n\n"
        f"The targets of the last two columns are {targets}."
    )
