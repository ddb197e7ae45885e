"""What the benchmarks share: flags, the result file and the data generator."""

import argparse
import json
import subprocess
import sys
from collections.abc import Mapping
from pathlib import Path


def positive(text: str) -> int:
    """Parse a count."""
    if int(text) < 1:
        raise argparse.ArgumentTypeError("it must be at least 1")
    return int(text)


def add_json_flag(parser: argparse.ArgumentParser) -> None:
    """Add the flag that names the file of save_json."""
    parser.add_argument("--json", type=Path, help="also write the figures to this file")


def save_json(path: Path | None, figures: Mapping[str, object]) -> None:
    """Write figures to a file, if there is one. The key "peers" has their versions."""
    if path:
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(json.dumps(figures, indent=1) + "\n")


def with_target(value: float, at_most: float = 0) -> dict[str, float]:
    """Return a figure as the Go benchmarks save it. A target of 0 is none."""
    return {"value": value} | ({"at most": at_most} if at_most else {})


def parse_flags(
    description: str | None, runs: int, with_json: bool = False
) -> argparse.Namespace:
    """Read the command line. runs is the default number of runs."""
    parser = argparse.ArgumentParser(description=description)
    parser.add_argument("--skein", default="bin/skein", help="the binary")
    parser.add_argument("--sf", default="1", help="scale factor")
    parser.add_argument("--runs", type=int, default=runs, help="the best run counts")
    if with_json:
        add_json_flag(parser)
    args = parser.parse_args()
    if args.runs < 1:
        parser.error("--runs must be at least 1")
    return args


def generate(kind: str, sf: str, folder: str, *flags: str) -> None:
    """Write TPC-H tables to a folder. kind is csv or parquet."""
    generator = Path(sys.executable).with_name("tpchgen-cli")
    command = [str(generator), kind, "--quiet", "-s", sf, "-o", folder, *flags]
    subprocess.run(command, check=True)
