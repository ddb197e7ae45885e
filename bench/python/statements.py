"""Run BenchmarkLongStatements of the package sql, and collect its figures.

The benchmark parses and binds statements of several shapes and lengths.
"""

import argparse
import re
import subprocess
from pathlib import Path

from common import add_json_flag, save_json

PACKAGE = Path(__file__).resolve().parents[2] / "sql"
NAME = "BenchmarkLongStatements"
RESULT = re.compile(rf"{NAME}/(\w+)/(\d+)MiB.*\s(\S+) cpu-ns/byte\s+(\S+) peak-MiB")


def parse_flags() -> argparse.Namespace:
    """Read the command line."""
    parser = argparse.ArgumentParser(description=__doc__)
    flag = parser.add_argument
    flag("--tests", type=Path, required=True, help="the output of go test -c ./sql")
    flag("--mib", default="1,4,16,64", help="which of these lengths to run")
    flag("--skip", help="a shape, or a shape and a length: expressions/64MiB")
    add_json_flag(parser)
    return parser.parse_args()


def main() -> None:
    """Run the benchmark."""
    args = parse_flags()
    lengths = args.mib.replace(",", "|")
    command = [args.tests.resolve(), "-test.run=^$", "-test.benchtime=1x"]
    command.append(f"-test.bench=^{NAME}$/./^({lengths})MiB$")
    if args.skip:
        command.append(f"-test.skip=^{NAME}$/{args.skip}")
    run = subprocess.run(
        command, cwd=PACKAGE, stdout=subprocess.PIPE, text=True, check=False
    )
    print(run.stdout, end="")
    shapes: dict[str, dict[str, dict[str, float]]] = {}  # by shape and MiB
    for shape, mib, cpu, peak in RESULT.findall(run.stdout):
        figures = {"CPU ns per byte": float(cpu), "peak MiB": float(peak)}
        shapes.setdefault(shape, {})[mib] = figures
    if run.returncode or not shapes:
        raise SystemExit(f"{NAME} has failed, or has none of these lengths")
    save_json(args.json, {"shapes": shapes})


if __name__ == "__main__":
    main()
