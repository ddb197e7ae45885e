"""Time TPC-H over Delta and Iceberg tables in a slow S3 store, against DuckDB.

The store delays each request by 20 ms. For each query, both engines start anew with
empty caches, run it once, and then repeat it. Their rows must agree.
"""

import os
import subprocess
import tempfile
import time
from collections import defaultdict
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path
from urllib.request import urlopen

import pyarrow as pa
import pyarrow.parquet as pq
from common import parse_flags
from deltalake import write_deltalake
from engines import DuckDB, Skein
from pyarrow.fs import FileSystem, LocalFileSystem, SubTreeFileSystem
from pyiceberg.catalog.sql import SqlCatalog
from pyiceberg.io.pyarrow import PyArrowFileIO
from rows import difference
from servers import Servers
from workloads import cached, tpch

FORMATS = ["delta", "iceberg"]
FILE_ROWS = 250_000


class FolderIO(PyArrowFileIO):  # type: ignore[misc]
    """Keeps the objects of s3:// URLs in the store's folder."""

    def _initialize_fs(self, scheme: str, netloc: str | None = None) -> FileSystem:
        return SubTreeFileSystem(self.properties["folder"], LocalFileSystem())


def write_tables(root: Path, sources: list[Path]) -> None:
    """Write each table with deltalake, and add the same files to an Iceberg table."""
    options = {"py-io-impl": "lake_store.FolderIO", "folder": str(root)}
    catalog = SqlCatalog("bench", uri=f"sqlite:///{root}/catalog.db", **options)
    catalog.create_namespace("tpch")
    for source in sources:
        delta, iceberg = (root / "lake" / kind / source.stem for kind in FORMATS)
        for batch in pq.ParquetFile(source).iter_batches(FILE_ROWS):
            # With the generator's field ids, DuckDB's filters find no rows.
            schema = pa.schema(field.remove_metadata() for field in batch.schema)
            write_deltalake(delta, pa.table(batch.columns, None, schema), mode="append")
        paths = sorted(delta.glob("*.parquet"), key=os.path.getmtime)
        (iceberg / "metadata").mkdir(parents=True)
        table = catalog.create_table(
            f"tpch.{source.stem}",
            pq.read_schema(paths[0]),
            location=f"s3://{iceberg.relative_to(root)}",
        )
        table.add_files([f"s3://{path.relative_to(root)}" for path in paths])
        version = Path(table.metadata_location).name.removesuffix(".metadata.json")
        (iceberg / "metadata" / "version-hint.text").write_text(version)


@contextmanager
def slow_store(binary: Path, root: Path) -> Iterator[str]:
    """Run the store, and yield its address."""
    with subprocess.Popen([binary, root], stdout=subprocess.PIPE, text=True) as store:
        try:
            assert store.stdout
            yield store.stdout.readline().strip()
        finally:
            store.terminate()


def requests(address: str) -> list[int]:
    """Count all requests since the last call, and those for data files."""
    with urlopen(f"http://{address}/?counts") as answer:
        return list(map(int, answer.read().split()))


def start(engine: str, binary: str, data: Path, address: str) -> Skein | DuckDB:
    """Start an engine that reads the store."""
    if engine == "Skein":
        flags = ["--file-roots", "s3://lake", "--s3-endpoint", f"http://{address}"]
        keys = {"SKEIN_S3_ACCESS_KEY_ID": "id", "SKEIN_S3_SECRET_ACCESS_KEY": "key"}
        os.environ.update(keys)
        skein = Skein(Servers(binary, data / "skein", 0, flags), 0)
        skein.open()
        return skein
    duck = DuckDB(data / "duck.db")
    duck.load_extensions("httpfs", "avro", *FORMATS)
    duck.run(
        "CREATE SECRET (TYPE s3, KEY_ID 'id', SECRET 'key', REGION 'us-east-1', "
        f"ENDPOINT '{address}', URL_STYLE 'path', USE_SSL false)"
    )
    return duck


def compare(binary: str, address: str, kind: str, sf: str, runs: int) -> None:
    """Print the seconds and requests of each query over the tables of a format."""
    workload, engines = tpch(sf), ["Skein", "DuckDB"]
    totals: dict[tuple[str, str], list[float]] = defaultdict(lambda: [0, 0, 0])
    with tempfile.TemporaryDirectory() as data:
        for name in engines:
            with closing(start(name, binary, Path(data), address)) as engine:
                for table in (path.stem for path in workload.tables):
                    scan = f"{kind}_scan('s3://lake/{kind}/{table}')"
                    engine.run(f"CREATE VIEW {table} AS SELECT * FROM {scan}")
        print(f"{kind}: seconds (requests); Skein first and repeated, then DuckDB")
        for query, sql in workload.statements.items():
            line, want = f"{query:5}", None
            for name in engines:
                costs = []
                with closing(start(name, binary, Path(data), address)) as engine:
                    for _ in range(1 + runs):
                        requests(address)
                        began = time.perf_counter()
                        got = engine.run(sql)
                        costs.append([time.perf_counter() - began, *requests(address)])
                        want = got if want is None else want
                        if problem := difference(got, want):
                            raise SystemExit(f"{query} in {name}: {problem}")
                for run, cost in ("first", costs[0]), ("repeated", min(costs[1:])):
                    line += f"{cost[0]:9.3f} ({cost[1]:4})"
                    for i, value in enumerate(cost):
                        totals[name, run][i] += value
            print(line, flush=True)
    for (name, run), (seconds, sent, for_data) in totals.items():
        ratio = seconds / totals["DuckDB", run][0]
        print(
            f"{kind}, {name}, {run}: {seconds:.2f} s, {ratio:.2f} of DuckDB's time; "
            f"{sent} requests, {for_data} of them for data files"
        )


def main() -> None:
    """Compare the engines for each format."""
    args = parse_flags(__doc__, runs=2)
    os.environ["AWS_EC2_METADATA_DISABLED"] = "true"
    sources = tpch(args.sf).tables
    root = cached(f"store{args.sf}", lambda folder: write_tables(folder, sources))
    with slow_store(Path(args.skein).with_name("slowstore"), root) as address:
        for kind in FORMATS:
            compare(args.skein, address, kind, args.sf, args.runs)


if __name__ == "__main__":
    main()
