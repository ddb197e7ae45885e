"""What the benchmarks share: flags, the server and the data generator."""

import argparse
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path


def parse_flags(description: str | None, runs: int) -> argparse.Namespace:
    """Read the command line. runs is the default number of runs."""
    parser = argparse.ArgumentParser(description=description)
    parser.add_argument("--skein", default="bin/skein", help="the binary")
    parser.add_argument("--sf", default="1", help="scale factor")
    parser.add_argument("--runs", type=int, default=runs, help="the best run counts")
    args = parser.parse_args()
    if args.runs < 1:
        parser.error("--runs must be at least 1")
    return args


def generate(kind: str, sf: str, folder: str, *flags: str) -> None:
    """Write TPC-H tables to a folder. kind is csv or parquet."""
    generator = Path(sys.executable).with_name("tpchgen-cli")
    command = [str(generator), kind, "--quiet", "-s", sf, "-o", folder, *flags]
    subprocess.run(command, check=True)


@contextmanager
def serve(binary: str, data: str) -> Iterator[str]:
    """Run `skein dev` on free loopback ports and yield its URI."""
    command = [binary, "dev", "--data", data, "--log-level", "warn"]
    command += ["--flight", "127.0.0.1:0", "--http", "127.0.0.1:0"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as server:
        try:
            for line in server.stdout or ():
                if "grpc://" in line:
                    yield line.split()[-1]
                    return
            raise SystemExit("skein dev ended before it was ready")
        finally:
            server.terminate()
