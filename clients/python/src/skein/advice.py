"""Warns where the implicit transaction of connect() surprises an interactive user.

The warnings are log records, so no filter can turn them into exceptions.
"""

import logging
import sys
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from .statements import controls, leaves_writes
from .transaction import Transaction

# A write that takes longer than this is taken to wait for a lock.
WAIT_SECONDS = 2.0
# A snapshot of this age is worth a warning, even if no later commit is known.
STALE_SECONDS = 60.0
_REMEMBERED_QUERIES = 1000

_INSTEAD = "To commit each statement, use skein.open(...) or connect(autocommit=True)."
_UNCOMMITTED = (
    "This Skein connection has uncommitted writes. They hold locks, and are lost when "
    "it closes or Python restarts. Call commit() to keep them."
)
_STALE = (
    "This Skein connection still reads the snapshot of its open transaction, so its "
    "rows may be stale: %s. Call commit() or rollback() to see the current rows."
)
_WAITING = (
    "This statement may be waiting for the locks of an earlier Skein connection in this "
    "process, which has uncommitted writes. Interrupt it, and call commit() or close() "
    "on that connection. A cursor keeps its connection open, as cursor.connection."
)

_log = logging.getLogger("skein")
_advisers: set["Adviser"] = set()  # Of the open connections. Threads iterate on copies.
_cell = 0


def _shell() -> Any:
    find = getattr(sys.modules.get("IPython"), "get_ipython", None)
    return find and find()


def is_interactive() -> bool:
    """Return whether the code runs in IPython, in its kernel, or at Python's prompt."""
    return hasattr(sys, "ps1") or _shell() is not None


def _warn(text: str) -> None:
    _log.warning("%s %s", text, _INSTEAD)


def _after_cell(_result: object = None) -> None:
    global _cell
    _cell += 1
    for adviser in _advisers.copy():
        adviser.warn_of_writes()


class Adviser:
    """Follows the statements of one connection. It makes no calls to the server."""

    def __init__(self, transaction: Transaction, database: str, embedded: bool) -> None:
        self.managed = False  # A library, such as SQLAlchemy, ends the transactions.
        self.chose_isolation = False
        self._transaction = transaction
        self._database, self._embedded = database, embedded
        self._thread = 0  # Of the last statement.
        self._told_of_age = False
        self._begin()
        _advisers.add(self)
        shell = _shell()
        if shell and _after_cell not in shell.events.callbacks["post_run_cell"]:
            shell.events.register("post_run_cell", _after_cell)

    def close(self) -> None:
        """Forget the connection."""
        _advisers.discard(self)

    def _begin(self) -> None:
        self._began, self._first_cell = time.monotonic(), _cell
        self._queries: dict[int, int] = {}  # The first cell of each text, by its hash.
        self._outdated = self._told_of_writes = self._told_of_snapshot = False

    def _others(self) -> list["Adviser"]:
        return [a for a in _advisers - {self} if a._database == self._database]

    def _is_implicit(self) -> bool:
        transaction = self._transaction
        return transaction.open and not (transaction.autocommit or self.managed)

    def _holds_writes(self) -> bool:
        """Return whether this thread has left writes in an implicit transaction."""
        own = self._thread == threading.get_ident()
        return own and self._is_implicit() and self._transaction.has_writes

    @contextmanager
    def statement(self, sql: object, ingest: bool = False) -> Iterator[None]:
        """Wrap a statement. sql is its text, or None if it is not run."""
        self._thread, interactive = threading.get_ident(), is_interactive()
        if not (interactive or self._embedded and len(_advisers) > 1):
            yield
            return
        writes, found = ingest or leaves_writes(sql, False), controls(sql)
        commits = "commit" in found and self._transaction.has_writes
        if not self._transaction.open or found:
            self._begin()
        if interactive and sql and not (writes or found):
            self._before_query(hash(sql))
        timer = None
        if writes and any(other._holds_writes() for other in self._others()):
            timer = threading.Timer(WAIT_SECONDS, _warn, [_WAITING])
            timer.start()
        try:
            yield
        finally:
            if timer:
                timer.cancel()
                timer.join()
        if commits or writes and not self._transaction.open:
            self.committed()
        elif writes and interactive and _shell() is None and _called_at_prompt():
            self.warn_of_writes()

    def committed(self) -> None:
        """Note that the snapshots of the other connections lack this one's writes."""
        if is_interactive():
            for other in self._others():
                other._outdated = True

    def warn_of_writes(self) -> None:
        """Warn of uncommitted writes, once in a transaction."""
        if self._holds_writes() and not self._told_of_writes:
            self._told_of_writes = True
            _warn(_UNCOMMITTED)

    def _before_query(self, query: int) -> None:
        repeated = self._queries.get(query, _cell) < _cell
        if len(self._queries) < _REMEMBERED_QUERIES:
            self._queries.setdefault(query, _cell)
        chosen = self.chose_isolation or self._transaction.isolation_level
        if chosen or self._told_of_snapshot or not self._is_implicit():
            return
        later = self._first_cell < _cell if _shell() else _called_at_prompt()
        old = later and time.monotonic() - self._began > STALE_SECONDS
        if self._outdated:
            reason = "another connection has committed since"
        elif (repeated or old) and not (self._told_of_age or self._told_of_writes):
            self._told_of_age, reason = True, "they lack what others commit meanwhile"
        else:
            return
        self._told_of_snapshot = True
        _warn(_STALE % reason)


def _called_at_prompt() -> bool:
    """Return whether a line at Python's prompt has made the call, and does not commit."""
    frame, own = sys._getframe(), ("skein", "contextlib", "adbc_driver_manager")
    while frame.f_back and frame.f_globals.get("__name__", "").split(".")[0] in own:
        frame = frame.f_back
    code = frame.f_code
    typed = code.co_filename.startswith("<") and code.co_name == "<module>"
    return typed and "commit" not in code.co_names
