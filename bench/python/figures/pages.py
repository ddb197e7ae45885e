"""Puts the figures into the pages and the chart."""

from collections.abc import Callable, Mapping
from pathlib import Path

from . import Data, Refusal, regions
from .chart import chart
from .headlines import headlines
from .origin import Origin
from .table_cold import cold_rows
from .table_dashboards import dashboards
from .table_feeds import feeds
from .table_public import public
from .table_shares import shares
from .table_statements import long_statements
from .tables import TABLES

CHART = "docs/speed.svg"
# The tables that have a module of their own. Each function is named after its region.
OTHER_TABLES = public, shares, cold_rows, dashboards, feeds, long_statements
# The regions of each page. Each page also has the region "origin".
PAGES: dict[str, dict[str, Callable[[Data], str]]] = {
    "docs/performance.md": TABLES | {f.__name__: f for f in OTHER_TABLES},
    "README.md": {"headlines": headlines},
}


def origin_line(data: Data, origin: Origin) -> str:
    """Name the commit, the machine and the versions of the peers."""
    peers = {peer for f in data.values() for peer in f.get("peers", {}).items()}
    listed = ", ".join(f"{name} {version}" for name, version in sorted(peers))
    if len(dict(peers)) < len(peers):
        raise Refusal(f"A peer was measured in several versions: {listed}.")
    commit = origin.commit[:8]
    return f"Commit `{commit}` was measured on {origin.machine}, against {listed}."


def rewritten(root: Path, page: str, contents: Mapping[str, str]) -> str:
    """Return a page with other contents in its regions."""
    try:
        return regions.rewrite((root / page).read_text("utf-8"), contents)
    except Refusal as refusal:
        raise Refusal(f"In {page}, {refusal}.") from None


def check(root: Path) -> None:
    """Refuse pages whose regions could not be filled."""
    for page, makers in PAGES.items():
        rewritten(root, page, dict.fromkeys(["origin", *makers], ""))


def write(root: Path, to: Path, data: Data, origin: Origin) -> list[Path]:
    """Write the pages of root to another folder or the same. A refusal writes none."""
    line = origin_line(data, origin)
    texts = {to / CHART: chart(data, origin.machine)}
    for page, makers in PAGES.items():
        contents = {name: make(data) for name, make in makers.items()}
        texts[to / page] = rewritten(root, page, contents | {"origin": line})
    for path, text in texts.items():
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text, "utf-8")
    return list(texts)
