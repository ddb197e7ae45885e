"""The table of cold rows, and the amounts behind its ratios."""

from . import Data
from .targets import marked, target, value
from .text import count, number, span, table, whole

BUCKET = "bucket against one replica, ratio"
LOCAL = "local bytes as tablets count them, ratio"
FILES = "files of the stores and Raft logs, ratio"
CACHED = "from the disk cache, with a memory cache of only 1MiB: geometric mean"
SCAN = "a scan, uncached: share of the slower rate"
INGEST = "the workers' CPU time beyond that of idling, ratio"

# The label of each figure, and its base
ROWS = {
    BUCKET: ("Bytes in the bucket", "One local replica"),
    LOCAL: ("Local bytes, as tablets count them", "Local rows"),
    FILES: ("Files of the stores and Raft logs, without the disk cache", "Local rows"),
    "bytes moved to replace a worker, ratio": (
        "Bytes moved to replace a worker",
        "Local rows",
    ),
    CACHED: (
        "Wall time of queries from the disk cache, with a memory cache of only 1 MiB",
        "Local rows, with that cache",
    ),
    "one tenant's month, uncached: most requests in sequence": (
        "Requests in sequence for one tenant's month, uncached",
        "",
    ),
    SCAN: ("Rate of an uncached scan", "The slower of the bucket and a local scan"),
}


def ratios(data: Data) -> str:
    """Lay out the ratios of both tables, and that of the ingest."""
    cold, rows = data["cold"], []
    for name, labels in ROWS.items():
        keyless, keyed = cold["keyless"][name], cold["keyed"][name]
        form = number if labels[1] else whole
        cells = marked(keyless, form), marked(keyed, form)
        rows.append([*labels, target(keyless), *cells])
    label = "CPU time of a steady ingest with its cooling, beyond that of idling"
    ingest = cold["ingest"][INGEST]
    rows.append([label, "No cooling", target(ingest), marked(ingest), ""])
    size = f"{count(cold['rows'])} rows"
    tables = size, f"{size} with a `bigint` key"
    return table(["Figure", "Compared with", "Target", *tables], rows)


def amounts(data: Data) -> str:
    """State the sizes and times of the table without a key."""
    f = {name: value(figure) for name, figure in data["cold"]["keyless"].items()}
    skeleton = "local bytes per row of a replica, with it"
    keyed = value(data["cold"]["keyed"][skeleton])
    cached = (r for name, r in f.items() if name.startswith("from the disk cache: "))
    heap = "a worker's heap, MiB"
    cold_scan, local_scan = whole(f["its time, ms"]), whole(f["a local scan's, ms"])
    return (
        "Without a key, a local replica takes"
        f" {f['bytes per row of a replica, without cold_after']:.1f} bytes per row."
        f" A skeleton takes {f[skeleton]:.1f}, and {keyed:.1f} with the key.\n"
        f"From the disk cache, the queries take {span(cached, 1)} of the local time."
        f" The uncached scan takes {cold_scan} ms, and a local one {local_scan} ms.\n"
        f"A worker's heap is {whole(f[f'{heap} with it'])} MiB with cold rows,"
        f" and {whole(f[f'{heap} without cold_after'])} MiB with local ones."
    )


def cold_rows(data: Data) -> str:
    return f"{ratios(data)}\n\n{amounts(data)}"
