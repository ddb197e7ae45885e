"""What the benchmarks share: flags and the data generator."""

import argparse
import subprocess
import sys
from pathlib import Path


def positive(text: str) -> int:
    """Parse a count."""
    if int(text) < 1:
        raise argparse.ArgumentTypeError("it must be at least 1")
    return int(text)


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
