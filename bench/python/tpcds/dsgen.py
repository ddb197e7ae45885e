"""Write the tables and queries of TPC-DS to a folder: dsgen.py SF FOLDER.

The extension works with one version of DuckDB only, so this script has its own
environment.
"""

import sys
from pathlib import Path

import duckdb
from duckdb_extensions import import_extension


def main(sf: float, folder: Path) -> None:
    """Write TABLE.parquet and qNN.sql."""
    with duckdb.connect(config={"extension_directory": str(folder / "ext")}) as duck:
        import_extension("tpcds", con=duck)
        duck.execute("LOAD tpcds; SET enable_progress_bar = false")
        duck.execute("CALL dsdgen(sf = ?)", [sf])
        for (table,) in duck.execute("SHOW TABLES").fetchall():
            duck.table(table).to_parquet(str(folder / f"{table}.parquet"))
        for number, text in duck.execute("FROM tpcds_queries()").fetchall():
            (folder / f"q{number:02}.sql").write_text(text)


if __name__ == "__main__":
    main(float(sys.argv[1]), Path(sys.argv[2]))
