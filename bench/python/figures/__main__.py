"""Measure the published figures, and write them to the pages and the chart.

Run it through make figures, which builds the programs first. Without sections, it
measures what has no result from this commit and this machine yet.
"""

import argparse
import subprocess
from pathlib import Path

from . import Refusal, copies, origin, session
from .plan import SECTIONS
from .runner import Runner

ROOT = Path(__file__).resolve().parents[3]


def parse_flags() -> argparse.Namespace:
    """Read the command line."""
    parser = argparse.ArgumentParser(prog="figures", description=__doc__)
    flag = parser.add_argument
    flag("sections", nargs="*", help=f"to measure again: {', '.join(SECTIONS)}")
    flag("--smoke", action="store_true", help="tiny sizes, into a copy of the pages")
    flag("--go", default="go", help="Go's command")
    flag("--pg-bin", required=True, help="the folder of PostgreSQL's programs")
    flag("--tpcds-python", required=True, help="the interpreter of TPC-DS's generator")
    flag("--kafka", required=True, help="the absolute path of Kafka's jars")
    for name, copy in copies.COPIES.items():
        flag(f"--{name}", default="", help=f"a copy of {copy.repository}")
    args = parser.parse_args()
    if unknown := set(args.sections) - set(SECTIONS):
        choices = ", ".join(SECTIONS)
        parser.error(f"there is no section {unknown.pop()}; choose {choices}")
    return args


def main() -> None:
    """Run the command."""
    args = parse_flags()
    named = {name: getattr(args, name) for name in copies.COPIES}
    folders = copies.samples() if args.smoke else named
    skein = ROOT / "bin/skein"
    runner = Runner(ROOT, skein, args.pg_bin, args.tpcds_python, args.kafka, folders)
    try:
        describe = [args.go, "version", "-m", str(runner.skein)]
        origin.check_build(subprocess.check_output(describe, text=True))
        for path in session.run(ROOT, args.sections, args.smoke, folders, runner.run):
            print(f"Wrote {path.relative_to(ROOT)}")
    except Refusal as refusal:
        raise SystemExit(f"\nNo page was written. {refusal}") from None
    except KeyboardInterrupt:
        raise SystemExit("\nInterrupted. A run without FIGURES resumes.") from None


if __name__ == "__main__":
    main()
