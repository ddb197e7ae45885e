"""Starts the private server of a data directory, and holds leases on it.

A lease is a connection to a Unix socket of `skein embedded`. The server runs until its
last lease ends, and the kernel ends a lease if its process dies.
"""

from __future__ import annotations

import atexit
import json
import os
import socket
import stat
import subprocess
import sys
import threading
import time
import weakref
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import Any

from adbc_driver_manager import Error

from . import binary, forks, interrupts
from .errors import CONNECTION_FAILURE, error, misuse, translated
from .offers import Offers, can_serve

MEMORY = ":memory:"
# No address of a gateway begins like this.
PATH_PREFIXES = (MEMORY, ".", "/", "~")

_PROTOCOL = 1
_UNABLE_TO_CONNECT = "08001"
_KILLED = "was killed or has crashed"
# The seconds that a server has to grant or to end a lease.
_TIMEOUT_SECONDS = 60
_RETRY_PAUSE = 0.01
# The seconds by which a dying server's lease may end after its Flight connection.
_LAST_WORDS = 1

_leases: weakref.WeakSet[Lease] = weakref.WeakSet()


def resolve(path: str | os.PathLike[str]) -> str:
    """Return :memory:, or a name of the directory that os.chdir() does not affect."""
    name = os.fsdecode(path)
    if name == MEMORY:
        return name
    if not name or "\0" in name or "://" in name or name.startswith(MEMORY):
        raise misuse(f"path is a local directory or {MEMORY!r}, not {name!r}")
    name = os.path.expanduser(name)
    if name.startswith("~"):
        raise misuse(f"the home directory of {name!r} is unknown")
    if os.path.isabs(name):
        return name
    # abspath() would shorten link/.., which is not the link's own directory.
    return os.path.join(os.getcwd(), name.removeprefix("./"))


class _Link(socket.socket):
    """The connection of a lease."""

    def end(self) -> None:
        """Close the connection, after the server has ended the lease."""
        with self, suppress(OSError):  # It is closed, or the server is gone.
            self.shutdown(socket.SHUT_WR)
            self.settimeout(_TIMEOUT_SECONDS)
            while self.recv(4096):
                pass

    __del__ = end


class Lease:
    """Keeps a server running. The sessions of its Flight socket end with it."""

    def __init__(
        self, path: str, address: str, link: _Link, greeting: dict[str, Any]
    ) -> None:
        self._link = link
        self._address = address
        self._greeting = greeting
        self._reason = ""  # Why the server has stopped.
        self._offers: Offers | None = None
        self.path = path
        self.uri = f"grpc+unix://{greeting['flight']}"
        self.pid = int(greeting["pid"])
        _leases.add(self)
        forks.track(self)

    @classmethod
    def acquire(cls, path: str) -> Lease:
        """Lease the server of a resolved path. The server is started if necessary."""
        deadline = time.monotonic() + _TIMEOUT_SECONDS
        while not (lease := cls._request(path, _start(path))):
            if time.monotonic() > deadline:
                raise _unable(f"the embedded server of {path} accepts no connection")
            time.sleep(_RETRY_PAUSE)  # The server was stopping.
        return lease

    def another(self) -> Lease:
        """Lease the same database again. A directory gets a new server if it needs one."""
        if lease := self._request(self.path, self._address):
            return lease
        if self.path != MEMORY:
            return self.acquire(self.path)
        raise self._stopped(_LAST_WORDS) or error(
            CONNECTION_FAILURE,
            f"this {MEMORY} database has ended with its last connection "
            f"(SQLSTATE {CONNECTION_FAILURE}).",
        )

    @classmethod
    def _request(cls, path: str, address: str) -> Lease | None:
        """Return a lease, or None if the server is stopping or gone."""
        if not _is_private(os.path.dirname(address)):
            return None
        link = _Link(socket.AF_UNIX)
        try:
            link.settimeout(_TIMEOUT_SECONDS)
            line = b""
            with suppress(ConnectionError, FileNotFoundError):
                link.connect(address)
                line = _line(link)
            if not line:
                link.close()
                return None
            greeting = _message(line)
            if greeting.get("protocol") != _PROTOCOL:
                raise _unable(
                    f"the embedded server of {path} is of another release, "
                    f"{greeting.get('version')}",
                    "Close its connections, or install the package of that release.",
                )
            return cls(path, address, link, greeting)
        except OSError as cause:
            link.close()
            raise _unable(
                f"cannot reach the embedded server of {path}: {cause}"
            ) from None
        except BaseException:
            link.close()
            raise

    @property
    def closed(self) -> bool:
        """Whether this process has released the lease."""
        return self._link.fileno() < 0

    def _stopped(self, wait: float) -> Error | None:
        """Return the error of a server that has stopped, or does so within wait seconds."""
        if not self._reason and not self.closed:
            self._link.settimeout(wait)
            try:
                line = _line(self._link)
            except (BlockingIOError, TimeoutError):
                return None
            except OSError:
                line = b""
            if line:
                reason, _, hint = json.loads(line)["error"].partition(" Hint: ")
                reason = f"has stopped: {reason.rstrip('.')}"
                hint = hint or "Connect again."
            elif self.path == MEMORY:
                reason, hint = _KILLED, "Its data is gone. Connect again."
            else:
                reason = _KILLED
                hint = f"Commits are durable. Connect again, and see {self._greeting.get('log')}."
            self._reason = (
                f"the embedded server of {self.path} (process {self.pid}) {reason} "
                f"(SQLSTATE {CONNECTION_FAILURE}). Hint: {hint}"
            )
        return error(CONNECTION_FAILURE, self._reason) if self._reason else None

    def check(self) -> None:
        """Fail if the server has stopped. The driver would connect to whatever has its address."""
        if stopped := self._stopped(0):
            raise stopped

    @contextmanager
    def watched(self) -> Iterator[None]:
        """Wrap a server call: report why the server stopped, and deliver Ctrl-C."""
        if self.closed:
            raise error("08003", "the connection is closed (SQLSTATE 08003).")
        try:
            with translated():
                yield
        except Error as failure:
            lost = failure.sqlstate == CONNECTION_FAILURE
            if stopped := self._stopped(_LAST_WORDS if lost else 0):
                raise stopped from None
            raise
        finally:
            interrupts.deliver()

    @property
    def announces_scans(self) -> bool:
        """Whether the server says what it needs of a lazy frame. One of release 0.6 does not."""
        return bool(self._greeting.get("scans"))

    def offers(self) -> Offers | None:
        """Return the socket from which the server pulls frames, or None if it cannot.

        A server of release 0.5 cannot. Nor can one whose directory a cleaner of temporary
        files has just deleted, or whose client has no threads to answer it.
        """
        path = self._greeting.get("frames")
        if not (path and can_serve() and _is_private(os.path.dirname(path))):
            return None
        if not (self._offers and os.path.exists(path)):
            self._close_offers()
            with suppress(OSError, RuntimeError):  # Python may be exiting.
                self._offers = Offers(path)
        return self._offers

    def _close_offers(self) -> None:
        offers, self._offers = self._offers, None
        if offers:
            offers.close()

    def close(self) -> None:
        """End the lease. After the last one, this waits until the directory is free."""
        try:
            self._link.end()
        finally:
            self._close_offers()  # The server reads no frame any more.

    def _after_fork(self) -> None:
        offers, self._offers = self._offers, None
        if offers:
            offers.abandon()
        self._link.close()


class Database:
    """Keeps one server running between connections, from the first until close().

    Pass it as the path of connect(). All these connections see the same :memory: database.
    """

    def __init__(self, path: str | os.PathLike[str]) -> None:
        self.path = resolve(path)
        self._lock = threading.Lock()
        self._held: Lease | None = None
        forks.track(self)

    def lease(self) -> Lease:
        """Return a new lease. The loss of a :memory: database is reported once."""
        with self._lock:
            held, self._held = self._held, None
            if held is None or (self.path != MEMORY and held._stopped(0)):
                held = Lease.acquire(self.path)
            self._held = held
            try:
                return held.another()
            except Error as failure:
                if failure.sqlstate == CONNECTION_FAILURE:
                    self._held = None
                raise

    def close(self) -> None:
        """Let the server end with the open connections. A later one starts it again."""
        with self._lock:
            held, self._held = self._held, None
        if held:
            held.close()

    def _after_fork(self) -> None:
        self._lock = threading.Lock()
        if self.path != MEMORY:
            self._held = None


class _Process(subprocess.Popen[bytes]):
    """A child that may outlive this process, because others use it as their server."""

    def __del__(self) -> None:
        """Suppress the warning that the child is still running."""


def _start(path: str) -> str:
    """Start a server for the path, and return the address of its leases."""
    if sys.platform == "win32":
        raise error("0A000", "embedded mode needs Linux or macOS (SQLSTATE 0A000).")
    server = binary.find()
    try:
        process = _Process(
            [server, "embedded", f"--data={path}"],
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            start_new_session=True,  # A terminal sends Ctrl-C to the whole group.
        )
    except OSError as cause:
        raise _unable(f"cannot run {server}: {cause.strerror}") from None
    threading.Thread(target=process.wait, name="skein-reaper", daemon=True).start()
    assert process.stdout
    other = b""
    with process.stdout as output:
        for line in output:
            if line.startswith((b'{"lease"', b'{"error"', b'{"sqlstate"')):
                return str(_message(line)["lease"])
            other = (other + line)[:1000]
    said = other.decode(errors="replace").strip() or "it has ended without a message"
    raise _unable(
        f"{server} has not started an embedded server: {said}",
        "Use the server of the same release as this package.",
    )


def _is_private(directory: str) -> bool:
    """Return whether only this user can enter a directory. Anyone can reuse a deleted name."""
    try:
        info = os.lstat(directory)
    except OSError:
        return False
    mode = stat.S_IFMT(info.st_mode) | info.st_mode & 0o777
    return mode == stat.S_IFDIR | 0o700 and info.st_uid == os.geteuid()


def _line(link: socket.socket) -> bytes:
    """Read the server's next line, or nothing if the connection ends before."""
    line = b""
    while not line.endswith(b"\n"):
        # A second line may follow at once, and stays for the next call.
        if not (ahead := link.recv(4096, socket.MSG_PEEK)):
            return b""
        line += link.recv(ahead.find(b"\n") + 1 or len(ahead))
    return line


def _message(line: bytes) -> dict[str, Any]:
    """Decode a line of the server, and raise it if it is an error."""
    message: dict[str, Any] = json.loads(line)
    if "error" in message:
        raise error(message.get("sqlstate") or _UNABLE_TO_CONNECT, message["error"])
    return message


def _unable(what: str, hint: str = "") -> Error:
    return error(
        _UNABLE_TO_CONNECT,
        f"{what} (SQLSTATE {_UNABLE_TO_CONNECT}).{hint and ' Hint: '}{hint}",
    )


@atexit.register
def _close_all() -> None:
    """Release the data directories before exit, so that the next command can open them."""
    for lease in list(_leases):
        lease.close()
