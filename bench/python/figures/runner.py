"""Runs a benchmark, and takes its figures from its --json file."""

import json
import os
import shlex
import subprocess
import sys
import tempfile
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from .copies import Folders


@dataclass
class Runner:
    """The programs that the benchmarks need."""

    root: Path
    skein: Path
    pg_bin: str
    tpcds_python: str
    kafka: str  # the folder of its jars
    copies: Folders

    def command(self, arguments: list[str]) -> list[str]:
        """Complete a measurement's arguments with the paths of this machine."""
        program, *rest = arguments
        bench = self.root / "bench"
        start = [str(bench / "bin" / program)]
        if program.endswith(".py"):
            start = [sys.executable, str(bench / "python" / program)]
        if program == "statements.py":  # It starts no server.
            return [*start, *rest, "--tests", str(bench / "bin/sql.test")]
        paths = {
            "public.py": [f"--{name}={path}" for name, path in self.copies.items()],
            "consume": ["--kafka", self.kafka],
            "suites.py": ["--tpcds-python", self.tpcds_python],
            "postgres": ["--pg-bin", self.pg_bin],
            "store": ["--data", str(bench / ".data")],
        }
        return [*start, *rest, "--skein", str(self.skein), *paths.get(program, [])]

    def run(self, arguments: list[str]) -> Any:
        """Return a benchmark's figures, or None if it fails."""
        environment = os.environ | {
            # The generator of TPC-H is installed beside the interpreter.
            "PATH": f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}",
            "PYTHONPATH": str(self.root / "clients/python/src"),
            "PYTHONUNBUFFERED": "1",
            # Without cached bytecode, each restart of a peer compiles its modules again.
            "PYTHONDONTWRITEBYTECODE": "",
            "PYTHONPYCACHEPREFIX": str(self.root / ".cache/bytecode"),
        }
        print(shlex.join(arguments), flush=True)
        os.sync()  # The writes of one benchmark must not slow the next.
        with tempfile.TemporaryDirectory() as scratch:
            output = Path(scratch, "figures.json")
            command = [*self.command(arguments), "--json", str(output)]
            benchmark = subprocess.Popen(command, cwd=self.root, env=environment)
            try:
                status = benchmark.wait()
            except KeyboardInterrupt:
                benchmark.wait()  # It has the signal too, and stops its servers.
                raise
            return None if status else json.loads(output.read_text())
