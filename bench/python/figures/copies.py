"""The user's copies of the public suites, from which their queries come."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from pathlib import Path

from . import Refusal
from .plan import Measurement

# The folder of each copy, by the name of its measurement. "" is none.
Folders = Mapping[str, str]


@dataclass(frozen=True)
class Copy:
    """A repository, and the files that public_suites.py reads from it."""

    repository: str
    sample: str  # the folder in SAMPLES that has the same files, with our own queries
    files: tuple[str, ...]


SAMPLES = Path(__file__).resolve().parents[2] / "testdata/public"
COPIES = {
    "clickbench": Copy(
        "ClickHouse/ClickBench",
        "hits",
        (
            "clickhouse/create.sql",
            "clickhouse/queries.sql",
            "duckdb/queries.sql",
            "postgresql/create.sql",
        ),
    ),
    "jsonbench": Copy(
        "ClickHouse/JSONBench",
        "documents",
        ("clickhouse/ddl.sql", "clickhouse/queries.sql", "postgresql/queries.sql"),
    ),
}


def samples() -> Folders:
    """Return the folders of a smoke run."""
    return {name: str(SAMPLES / copy.sample) for name, copy in COPIES.items()}


def objection(name: str, folder: str, smoke: bool) -> str:
    """Say why a folder is no copy of a suite. Return "" if it is one."""
    if not folder:
        return "is not set"
    if not smoke and Path(folder).resolve().is_relative_to(SAMPLES):
        return "names our own sample"
    for file in COPIES[name].files:
        if not Path(folder, file).is_file():
            return f"names a folder without {file}"
    return ""


def require(due: Iterable[Measurement], folders: Folders, smoke: bool) -> None:
    """Refuse a run in which a measurement would lack its copy."""
    objections = [
        f"  {m.name.upper()} {why}. Clone {COPIES[m.name].repository} from GitHub."
        for m in due
        if m.name in COPIES
        and (why := objection(m.name, folders.get(m.name, ""), smoke))
    ]
    if objections:
        advice = "The public suites need make figures CLICKBENCH=DIR JSONBENCH=DIR:"
        raise Refusal("\n".join([advice, *objections]))
