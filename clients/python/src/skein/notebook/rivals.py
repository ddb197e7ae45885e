"""Keeps a thread from waiting forever for a transaction that only it could end.

That happens when a cell with open() and begin() is run again, and the notebook's history
still refers to the first session.
"""

import threading
import weakref
from collections.abc import Iterator
from contextlib import contextmanager, suppress

from adbc_driver_manager import Error

from ..connection import Connection
from .exceptions import refusal

TIMEOUT = "5s"

_LOCK_NOT_AVAILABLE = "55P03"
# The thread that has run the last statement of each connection.
_threads: weakref.WeakKeyDictionary[Connection, int] = weakref.WeakKeyDictionary()


def _server(connection: Connection) -> object:
    return connection._lease.pid if connection._lease else connection._target


def _has_rival(connection: Connection) -> bool:
    thread = _threads[connection] = threading.get_ident()
    return any(
        other is not None
        and other is not connection
        and other.in_transaction
        and not other._closed
        and _threads[other] == thread
        and _server(other) == _server(connection)
        for other in (held() for held in _threads.keyrefs())
    )


@contextmanager
def bounded(connection: Connection, may_wait: bool) -> Iterator[None]:
    """Wrap a statement. Its waits are limited if the thread has another transaction."""
    if not (
        _has_rival(connection)
        and may_wait
        and connection.execute("SHOW lock_timeout").fetchall() == [("0",)]
    ):
        yield
        return
    try:
        connection._send(f"SET lock_timeout = '{TIMEOUT}'")
        yield
    except Error as failure:
        if failure.sqlstate != _LOCK_NOT_AVAILABLE:
            raise
        raise refusal(
            _LOCK_NOT_AVAILABLE,
            "a lock is taken, and another session of this thread has an open transaction",
            "Call that session's commit(), rollback() or close(), or restart the kernel. "
            "To wait longer, SET lock_timeout.",
        ) from None
    finally:
        with suppress(Error):  # The statement's outcome matters more.
            connection._send("SET lock_timeout = 0")
