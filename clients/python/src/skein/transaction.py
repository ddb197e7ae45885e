"""DB-API transactions, by SQL statements in the connection's session.

The driver's own transactions cannot go on after a failed commit.
"""

import re
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from typing import TypeVar

from adbc_driver_manager import Error

from .errors import error

T = TypeVar("T")

_NOT_IN_TRANSACTION = "25001"
_IN_SCRIPT = re.compile(r"\(statement \d+ of \d+; ")


class Transaction:
    """Begins a transaction before the first statement, and ends it on request."""

    def __init__(self, send: Callable[[str], None], ddl_commits: bool) -> None:
        self.autocommit = False
        self.open = False
        self._send = send
        self._ddl_commits = ddl_commits
        self._used = False  # A statement of the open transaction has succeeded.
        self._failed = False

    def _begin(self) -> None:
        if self._failed:
            raise error(
                "25P02",
                "the transaction was rolled back after a failed ingest "
                "(SQLSTATE 25P02). Hint: Call rollback(), and run it again.",
            )
        if not self.open and not self.autocommit:
            self._send("BEGIN")
            self.open, self._used = True, False

    def run(self, statement: Callable[[], T]) -> T:
        """Run a statement in the transaction.

        A definition that no transaction can undo runs by itself if it comes first.
        """
        self._begin()
        try:
            result = statement()
        except Error as refusal:
            alone = self.open and (self._ddl_commits or not self._used)
            if _IN_SCRIPT.search(str(refusal)):
                self._used = (
                    True  # Its earlier statements have run, and must not run again.
                )
                raise
            if refusal.sqlstate != _NOT_IN_TRANSACTION or not alone:
                raise
            self.commit()
            return statement()
        self._used = True
        return result

    @contextmanager
    def ingest(self) -> Iterator[None]:
        """Surround an ingest. Its failure rolls the transaction back.

        pandas drops a table before it loads the replacement, and does not roll back.
        The next commit would lose the table.
        """
        self._begin()
        try:
            yield
        except BaseException:
            if self.open:
                lost = self._used
                with suppress(Error):  # The ingest's error says more.
                    self.rollback()
                self._failed = lost
            raise
        self._used = True

    def commit(self) -> None:
        """Commit. The transaction is over even if that fails."""
        if self._failed:
            try:
                self._begin()
            finally:
                self._failed = False
        if self.open:
            try:
                self._send("COMMIT")
            except Error:
                with suppress(Error):  # The commit's error says more.
                    self.rollback()
                raise
            self.open = False

    def rollback(self) -> None:
        """Undo the transaction."""
        self._failed = False
        if not self.open:
            return
        try:
            self._send("ROLLBACK")
        except Error as lost:
            if lost.sqlstate != "57P05":
                raise
            # The session has ended. Its successor begins with an aborted transaction.
            self._send("ROLLBACK")
        self.open = False
