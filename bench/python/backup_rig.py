"""What the parts of the backup's benchmark share."""

import argparse
import subprocess
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import adbc_driver_flightsql.dbapi as flightsql
from servers import Servers, free_addresses


class Report:
    """Prints figures, and remembers those that miss their targets."""

    def __init__(self) -> None:
        self.missed: list[str] = []

    def add(self, name: str, value: float, most: float | None = None) -> None:
        """Print a figure. most is its target."""
        line = f"  {name:58}{value:10.2f}"
        if most is not None:
            line += f"  at most {most:g}"
            if value > most:
                line += "  MISSED"
                self.missed.append(name)
        print(line, flush=True)


@dataclass
class Cluster:
    """Running servers."""

    uri: str
    postgres: str
    pids: list[int]

    @contextmanager
    def cursor(self) -> Iterator[Any]:
        """Open a session."""
        with flightsql.connect(self.uri, autocommit=True) as c, c.cursor() as cursor:
            yield cursor

    def run(self, *statements: str) -> list[Any]:
        """Run statements, and return the rows of all."""
        rows = []
        with self.cursor() as cursor:
            for statement in statements:
                cursor.execute(statement)
                rows += cursor.fetchall()
        return rows


class Rig:
    """The flags, the scratch folder and the key pair of one part."""

    def __init__(self, args: argparse.Namespace, scratch: Path) -> None:
        self.args, self.scratch = args, scratch
        key = str(scratch / "key")
        public = output([args.skein, "admin", "backup-key", key])
        self.encrypt = ["--encrypt-to", public.strip()]
        self.decrypt = ["--identity", key]

    @contextmanager
    def cluster(self) -> Iterator[Cluster]:
        """Run new servers."""
        with tempfile.TemporaryDirectory(dir=self.scratch) as data:
            servers = Servers(self.args.skein, Path(data), self.args.workers, [])
            (postgres,) = free_addresses(1)
            servers.commands[-1] += ["--postgres", postgres]
            try:
                servers.start()
                pids = [p.pid for p in servers.processes]
                yield Cluster(servers.uri, f"postgresql://{postgres}/skein", pids)
            finally:
                servers.stop()

    def command(self, verb: str, folder: Path, at: Cluster, *flags: str) -> list[str]:
        """Return the command line of a backup or a restore."""
        return [self.args.skein, verb, str(folder), "--addr", at.uri, "-q", *flags]


def output(command: list[str]) -> str:
    """Run a command that must succeed."""
    done = subprocess.run(command, check=False, capture_output=True, text=True)
    if done.returncode:
        raise SystemExit(f"{' '.join(command)} failed:\n{done.stderr}")
    return done.stdout


@contextmanager
def background(command: list[str], log: Path) -> Iterator[subprocess.Popen[bytes]]:
    """Run a command that must not end by itself."""
    with log.open("w") as out, subprocess.Popen(command, stdout=out, stderr=out) as p:
        try:
            yield p
        finally:
            if p.poll() is not None:
                raise SystemExit(f"{' '.join(command)} has ended:\n{log.read_text()}")
            p.terminate()


def cpu_seconds(pids: list[int]) -> float:
    """Sum the CPU clocks of processes."""
    # This is the id that clock_getcpuclockid(3) returns on Linux.
    return sum(time.clock_gettime((~pid << 3) | 2) for pid in pids)
