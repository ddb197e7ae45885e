"""Runs default drivers through nginx against two gateways, and restarts both.

    python examples/proxy/check.py bin/skein [COMMAND...]

COMMAND is another client to run. It finds the round-robin address in SKEIN_ADDR.
"""

import contextlib
import os
import pathlib
import socket
import subprocess
import sys
import tempfile
import time
import urllib.request
from collections.abc import Iterator
from typing import Any

import adbc_driver_flightsql.dbapi as flightsql
import pyarrow


def free_addresses(count: int) -> list[str]:
    with contextlib.ExitStack() as stack:
        sockets = [
            stack.enter_context(socket.create_server(("127.0.0.1", 0)))
            for _ in range(count)
        ]
        return [f"127.0.0.1:{s.getsockname()[1]}" for s in sockets]


@contextlib.contextmanager
def running(*command: str) -> Iterator[None]:
    with subprocess.Popen(command, stdout=sys.stderr) as process:
        try:
            yield
        finally:
            process.terminate()


def get(address: str, path: str) -> str:
    """Returns an HTTP page as soon as it is served."""
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    deadline = time.monotonic() + 60
    while True:
        try:
            with opener.open(f"http://{address}{path}", timeout=10) as page:
                return str(page.read().decode())
        except OSError:
            if time.monotonic() > deadline:
                raise
            time.sleep(0.05)


def rows(cursor: Any, sql: str, *parameters: object) -> Any:
    cursor.execute(sql, parameters or None)
    return cursor.fetchall()


def check_statements(cursor: Any) -> None:
    cursor.execute("CREATE TABLE t (id BIGINT PRIMARY KEY, n BIGINT)")
    cursor.executemany("INSERT INTO t VALUES (?, ?)", [(i, 0) for i in range(5)])
    cursor.adbc_ingest(
        "t",
        pyarrow.table({"id": range(5, 200_000), "n": range(5, 200_000)}),
        mode="append",
    )
    for i in range(1, 8):
        assert rows(cursor, "UPDATE t SET n = n + 1 WHERE id = ? RETURNING n", 0) == [
            (i,)
        ]
    for i in range(5, 12):
        assert rows(cursor, "SELECT n FROM t WHERE id = ?", i) == [(i,)]


def check_sessions(uri: str) -> None:
    with contextlib.ExitStack() as stack:
        connections = [
            stack.enter_context(flightsql.connect(uri, autocommit=True))
            for _ in range(3)
        ]
        cursors = [stack.enter_context(c.cursor()) for c in connections]
        for i, cursor in enumerate(cursors):
            cursor.execute(f"SET application_name = 'client {i}'")
            cursor.execute(f"CREATE TEMP TABLE mine AS SELECT {i} AS i")
        for i, cursor in enumerate(cursors):
            assert rows(cursor, "SHOW application_name") == [(f"client {i}",)]
            assert rows(cursor, "SELECT i FROM mine") == [(i,)]


def check_session_needs_affinity(uri: str) -> None:
    with (
        flightsql.connect(uri, autocommit=True) as connection,
        connection.cursor() as cursor,
    ):
        try:
            cursor.execute("SET application_name = 'lost'")
            rows(cursor, "SHOW application_name")
        except flightsql.Error as error:
            assert "57P05" in str(error), error
        else:
            raise AssertionError("no gateway reported the missing session")


def main(skein: str, other_client: list[str]) -> None:
    raft, worker, round_robin, sticky, flight1, flight2, http1, http2 = free_addresses(
        8
    )
    config = pathlib.Path(__file__).with_name("nginx.conf").read_text()
    for port, address in {
        8805: round_robin,
        8815: sticky,
        8825: flight1,
        8835: flight2,
    }.items():
        config = config.replace(f"127.0.0.1:{port}", address)

    @contextlib.contextmanager
    def gateways() -> Iterator[None]:
        command = [skein, "gateway", "--workers", worker, "--log-level", "warn"]
        with (
            running(*command, "--flight", flight1, "--http", http1),
            running(*command, "--flight", flight2, "--http", http2),
        ):
            get(http1, "/readyz")
            get(http2, "/readyz")
            yield

    with contextlib.ExitStack() as stack:
        work = stack.enter_context(tempfile.TemporaryDirectory())
        # nginx creates these directories at its start, by default where only root may write.
        kinds = ("client_body", "proxy", "fastcgi", "uwsgi", "scgi")
        config = config.replace(
            "http {", "http {" + "".join(f"{kind}_temp_path {kind};" for kind in kinds)
        )
        pathlib.Path(work, "nginx.conf").write_text(config)
        stack.enter_context(
            running("nginx", "-p", work, "-e", "stderr", "-c", f"{work}/nginx.conf")
        )
        member = [
            "--cluster",
            "proxy",
            "--node-id",
            "1",
            "--members",
            f"1={raft}/{worker}",
            "--init-if-empty",
        ]
        stack.enter_context(
            running(
                skein,
                "worker",
                *member,
                "--data",
                f"{work}/data",
                "--http",
                "",
                "--log-level",
                "warn",
            )
        )
        with gateways():
            connection = stack.enter_context(
                flightsql.connect(f"grpc://{round_robin}", autocommit=True)
            )
            cursor = stack.enter_context(connection.cursor())
            check_statements(cursor)
            assert all('kind="' in get(http, "/metrics") for http in (http1, http2)), (
                "a gateway ran no statement"
            )
        with gateways():
            # The cursor still has the handle of its last statement.
            assert rows(cursor, "SELECT n FROM t WHERE id = ?", 0) == [(7,)]
            cursor.close()
            connection.close()
            print("any gateway serves a statement, also after a restart")
            check_sessions(f"grpc://{sticky}")
            check_session_needs_affinity(f"grpc://{round_robin}")
            print("each client has its own session", flush=True)
            if other_client:
                subprocess.run(
                    other_client,
                    env={**os.environ, "SKEIN_ADDR": round_robin},
                    check=True,
                )


if __name__ == "__main__":
    main(sys.argv[1], sys.argv[2:])
