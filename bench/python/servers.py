"""Skein's processes, as one node or as a cluster on loopback."""

import os
import random
import secrets
import socket
import subprocess
import sys
import time
from collections.abc import Sequence
from contextlib import suppress
from functools import cache
from pathlib import Path


def free_addresses(count: int) -> list[str]:
    """Return distinct loopback addresses on which nothing listens.

    They lie below the ports of outgoing connections, so they stay free across a restart.
    """
    found: list[str] = []
    for port in random.sample(range(10_000, 32_768), 10 * count + 100):
        with socket.socket() as s, suppress(OSError):
            s.bind(("127.0.0.1", port))
            found.append(f"127.0.0.1:{port}")
        if len(found) == count:
            return found
    raise SystemExit(f"there are no {count} free ports")


@cache
def turn_query_cache_off() -> None:
    """Keep the servers that start from now on from reusing the work of earlier runs.

    An older build ignores the variable, but would refuse a flag.
    """
    os.environ["SKEIN_QUERY_CACHE"] = "0"
    print("Skein runs with its query cache off (query_cache = 0).", file=sys.stderr)


class Servers:
    """`skein dev` if workers is 0, and otherwise workers and a gateway.

    The addresses are kept in data, because the workers store each other's.
    With pin, each worker has one core. With hosts, each worker and then the gateway
    runs at one of these addresses, in the network namespace of that name.
    """

    def __init__(
        self,
        binary: str,
        data: Path,
        workers: int,
        flags: list[str],
        pin: bool = False,
        hosts: Sequence[str] = (),
    ) -> None:
        turn_query_cache_off()
        kept = data / "addresses"
        if workers and not kept.exists():
            data.mkdir(parents=True, exist_ok=True)
            kept.write_text(" ".join(free_addresses(2 + 3 * workers)))
        flight, *self.http = kept.read_text().split() if workers else free_addresses(2)
        peers, self.http = self.http[1 + workers :], self.http[: 1 + workers]
        if hosts:
            flight, self.http = f"{hosts[-1]}:8815", [f"{h}:8816" for h in hosts]
            peers = [f"{h}:{port}" for h in hosts[:-1] for port in (8817, 8818)]
            secret = secrets.token_hex(16)
            flags = [*flags, "--node-plaintext", "--cluster-secret", secret]
        pairs = zip(peers[::2], peers[1::2], strict=True)
        members = ",".join(f"{n}={a}/{b}" for n, (a, b) in enumerate(pairs, 1))
        roles = [
            ["worker", "--node-id", str(n), "--data", str(data / str(n))]
            + ["--members", members, "--init-if-empty"]
            for n in range(1, workers + 1)
        ]
        if workers:
            roles.append(["gateway", "--flight", flight, "--workers", peers[1]])
        else:
            roles.append(["dev", "--flight", flight, "--data", str(data)])
        self.binary, self.uri = binary, f"grpc://{flight}"
        self.commands = [
            [binary, *role, "--http", http, "--log-level", "error", *flags]
            for role, http in zip(roles, self.http, strict=True)
        ]
        if hosts:
            self.commands[-1].append("--insecure")
            for command, host in zip(self.commands, hosts, strict=True):
                command[:0] = ["ip", "netns", "exec", host]
        if pin:
            cores = sorted(os.sched_getaffinity(0))
            if workers > len(cores):
                raise SystemExit(f"{len(cores)} cores are too few to pin {workers}")
            for command, core in zip(self.commands[:workers], cores, strict=False):
                command[:0] = ["taskset", "--cpu-list", str(core)]
        self.processes: list[subprocess.Popen[bytes]] = []

    def start(self) -> None:
        """Start the processes and wait until each is ready."""
        for command in self.commands:
            self.processes.append(subprocess.Popen(command, stdout=subprocess.DEVNULL))
        deadline = time.monotonic() + 300
        for http in self.http:
            health = [self.binary, "health", "--http", http]
            while subprocess.run(health, check=False, capture_output=True).returncode:
                ended = any(p.poll() is not None for p in self.processes)
                if ended or time.monotonic() > deadline:
                    raise SystemExit("Skein did not become ready")
                time.sleep(0.1)

    def stop(self) -> None:
        """Stop the processes, the gateway first."""
        while self.processes:
            process = self.processes.pop()
            process.terminate()
            process.wait()
