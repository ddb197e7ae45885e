"""The tables and statements of each suite. Tables are generated once and kept."""

import re
import shutil
import subprocess
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

import duckdb
from common import generate

BENCH = Path(__file__).resolve().parent.parent
# At scale factor 1.
ROWS = {
    "web": 10_000_000,
    "mixed": 9_000_000,
    "shop": 3_000_000,
    "asof": 10_000_000,
    "aggregates": 4_000_000,
    "forms": 1_000_000,
}


@dataclass
class Workload:
    """Parquet files, each named after its table, and statements by name."""

    tables: list[Path]
    statements: dict[str, str]

    def select(self, only: str | None) -> None:
        """Keep the statements of a list with commas, if there is one."""
        if only:
            names = only.split(",")
            if unknown := set(names) - set(self.statements):
                raise SystemExit(f"the suite has no statement {unknown.pop()}")
            self.statements = {name: self.statements[name] for name in names}


def cached(name: str, make: Callable[[Path], object]) -> Path:
    """Return a folder that make has filled. An interrupted run leaves none."""
    folder = BENCH / ".data" / name
    if not folder.exists():
        partial = folder.with_name(f"{name}.partial")
        shutil.rmtree(partial, ignore_errors=True)
        partial.mkdir(parents=True)
        make(partial)
        partial.rename(folder)
    return folder


def tables_in(folder: Path) -> list[Path]:
    """List the Parquet files of a folder."""
    return sorted(folder.glob("*.parquet"))


def queries_in(folder: Path) -> dict[str, str]:
    """Read one query from each file of a folder."""
    return {path.stem: path.read_text() for path in sorted(folder.glob("q*.sql"))}


def named_statements(path: Path) -> dict[str, str]:
    """Read a file in which a comment line names each statement."""
    return dict(re.findall(r"(?ms)^-- (\w+)\n(.*?);$", path.read_text()))


def tpch(sf: str, folder: Path | None = None) -> Workload:
    """TPC-H, generated unless a folder has it. The Go benchmarks share the tables."""
    folder = folder or cached(f"sf{sf}", lambda to: generate("parquet", sf, str(to)))
    return Workload(tables_in(folder), queries_in(BENCH / "tpch" / "queries"))


def tpcds(sf: str, python: str) -> Workload:
    """TPC-DS. python is the interpreter of the generator's environment."""
    command = [python, str(BENCH / "python" / "tpcds" / "dsgen.py"), sf]
    folder = cached(f"tpcds{sf}", lambda to: subprocess.run([*command, to], check=True))
    return Workload(tables_in(folder), queries_in(folder))


def generated(name: str, sf: str, statements: str) -> Workload:
    """The views of bench/NAME/generate.sql, with the statements of a file beside it."""

    def make(folder: Path) -> None:
        script = (BENCH / name / "generate.sql").read_text()
        with duckdb.connect() as duck:
            duck.execute("SET enable_progress_bar = false")
            duck.execute(script.replace("$rows", str(int(float(sf) * ROWS[name]))))
            for table in re.findall(r"CREATE VIEW (\w+)", script):
                duck.view(table).to_parquet(str(folder / f"{table}.parquet"))

    tables = tables_in(cached(f"{name}{sf}", make))
    return Workload(tables, named_statements(BENCH / name / statements))


def unsorted(sf: str) -> Workload:
    """The shop, with text for each id and with its rows in no order."""
    shop = generated("shop", sf, "queries.sql")

    def make(folder: Path) -> None:
        for path in shop.tables:
            rows = duckdb.read_parquet(str(path))
            columns = [
                f"'{name[:3]}-' || {name} AS {name}" if name.endswith("_id") else name
                for name in rows.columns
            ]
            shuffled = rows.order(f"hash({', '.join(rows.columns)})")
            shuffled.project(", ".join(columns)).to_parquet(str(folder / path.name))

    statements = {
        name: re.sub(r"\b((\w{3})\w*_id) = (\d+)", r"\1 = '\2-\3'", sql)
        for name, sql in shop.statements.items()
    }
    return Workload(tables_in(cached(f"unsorted{sf}", make)), statements)
