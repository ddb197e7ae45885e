"""DB-API transactions, by SQL statements in the connection's session.

The driver's own transactions cannot continue after a failed commit.
"""

import logging
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager, nullcontext, suppress
from typing import TypeVar

from adbc_driver_manager import Error

from .error_text import follows_other_statements, is_late_mode
from .errors import error, translated
from .statements import Control, controls, leaves_writes

T = TypeVar("T")

_log = logging.getLogger("skein")

_NOT_IN_TRANSACTION = "25001"
_NO_TRANSACTION = "25P01"
_SESSION_ENDED = "57P05"


class Transaction:
    """Begins a transaction before the first statement, and ends it on request.

    It also follows the caller's own BEGIN, COMMIT and ROLLBACK.
    """

    def __init__(
        self, send: Callable[[str], None], set_up: Callable[[], None], ddl_commits: bool
    ) -> None:
        self.autocommit = False
        self.open = False
        self.isolation_level: str | None = None
        self.guard: Callable[[], AbstractContextManager[None]] = translated
        self.check: Callable[[], None] = lambda: None  # Fails if the server is gone.
        self._send = send
        self._set_up = set_up  # Gives a new session the connection's settings.
        self._ddl_commits = ddl_commits
        self._used = False  # A statement of the open transaction has succeeded.
        self._written = False  # One of those statements was a write.
        self._failure = (
            ""  # Why the transaction was rolled back, until rollback() is called.
        )
        self._session_ended = False
        self._commit_failed = False  # Nothing has run since a commit failed.
        # The changes of lasting(): those in the open transaction, and those to repeat.
        self._uncommitted: dict[str, Callable[[], None]] = {}
        self._undone: dict[str, Callable[[], None]] = {}

    @contextmanager
    def watched(self) -> Iterator[None]:
        """Wrap a server call: translate its errors, and detect a lost session."""
        try:
            with self.guard():
                yield
        except Error as failure:
            if failure.sqlstate == _SESSION_ENDED:
                if self.open and self._used:
                    self._failure = "its session has ended"
                self.open, self._session_ended = False, True
            raise

    def renew(self) -> None:
        """Set up a new session if the old one ended, and redo the lasting() changes."""
        self.check()
        if self._session_ended:
            self._send("ROLLBACK")  # The session may be in an aborted transaction.
            self._set_up()
            self._session_ended = False
        if not self.open:
            self._ended(committed=False)
        while self._undone:
            key, change = self._undone.popitem()
            try:
                self.lasting(key, change)
            except KeyboardInterrupt:
                self._undone[key] = change
                raise

    def lasting(self, key: str, change: Callable[[], None]) -> None:
        """Make an atomic change that outlasts a rollback. It begins no transaction.

        A change in an open transaction is made again if that one does not commit, unless
        a later change has the same key.
        """
        with self.atomic():
            change()
        if self.open:
            self._uncommitted[key], self._used = change, True

    def _ended(self, committed: bool) -> None:
        if not committed:
            self._undone |= self._uncommitted
        self._uncommitted.clear()

    def prepare(self) -> None:
        """Make the session ready for a statement, or refuse it."""
        if self._failure:
            raise error(
                "25P02",
                f"the transaction was rolled back, because {self._failure} "
                "(SQLSTATE 25P02). Hint: Call rollback(), and run it again.",
            )
        self.renew()

    def begin(self) -> None:
        """Begin a transaction, unless one is open or autocommit is on."""
        self.prepare()
        self._commit_failed = False
        self._written &= self.open
        if not self.open and not self.autocommit:
            level = self.isolation_level
            self._control(f"BEGIN ISOLATION LEVEL {level}" if level else "BEGIN")
            self.open, self._used = True, False

    def _control(self, sql: str) -> None:
        """Send BEGIN, COMMIT or ROLLBACK. Ctrl-C may come before or after its effect."""
        self.check()
        try:
            self._send(sql)
        except KeyboardInterrupt:
            self.open = self._ask_server()
            raise

    def run(self, statement: Callable[[], T], sql: object) -> T:
        """Run a statement in the transaction. sql is its text.

        Non-transactional DDL runs outside the transaction if it is the first statement.
        """
        if found := controls(sql):
            result = self._run_controls(statement, found)
            self._note_writes(sql)
            return result
        self.begin()
        try:
            result = statement()
        except KeyboardInterrupt:
            self._used = True  # Ctrl-C may have come too late to cancel it.
            raise
        except Error as refusal:
            implicit = self.open and not self.autocommit
            alone = implicit and (self._ddl_commits or not self._used)
            if follows_other_statements(refusal):
                self._used = (
                    True  # Its earlier statements have run, and must not run again.
                )
                raise
            late = is_late_mode(refusal)
            if refusal.sqlstate != _NOT_IN_TRANSACTION or not alone or late:
                raise
            if self._used:
                _log.warning(
                    "No transaction can hold the next statement, "
                    "so the open transaction is committed first."
                )
            self.commit()
            return statement()
        self._used = True
        self._note_writes(sql)
        return result

    def _note_writes(self, sql: object) -> None:
        self._written = self.open and leaves_writes(sql, self._written)

    @property
    def has_writes(self) -> bool:
        """Whether a rollback would undo writes."""
        return self.open and self._written

    def warn_of_loss(self) -> None:
        """Log a warning if closing the connection rolls back writes."""
        if self.has_writes:
            _log.warning(
                "A Skein connection has ended without commit(), so its last writes are "
                "rolled back. Call commit() or rollback(), or commit each statement with "
                "skein.open(...) or connect(autocommit=True)."
            )

    def _run_controls(
        self, statement: Callable[[], T], found: list[Control | None]
    ) -> T:
        """Run a text that begins or ends transactions."""
        if found[0] == "rollback":
            self._failure = ""
        elif found[0] == "commit" and (self._failure or self._commit_failed):
            self.commit()  # This reports the loss.
        self.begin()
        try:
            with self._following(found):
                return statement()
        except Error:
            if found == ["commit"] and not self.open:
                self._failure, self._commit_failed = "", True
            raise

    @contextmanager
    def _following(self, found: list[Control | None]) -> Iterator[None]:
        """Wrap a call that runs SQL, and record whether it leaves a transaction open."""
        if not found:
            yield
            return
        try:
            yield
        except BaseException:
            if not self._session_ended:
                self.open = self._used = self._ask_server()
            raise
        self.open = self._used = [c for c in found if c][-1] == "begin"
        if ends := [c for c in found if c in ("commit", "rollback")]:
            self._ended(committed=ends[0] == "commit")

    def _ask_server(self) -> bool:
        """Return whether the session has a transaction. The driver hides that fact."""
        try:
            self._send("SAVEPOINT skein_client; RELEASE skein_client")
        except Error as refusal:
            if refusal.sqlstate in (_NO_TRANSACTION, _SESSION_ENDED):
                return False
            if (refusal.sqlstate or "08").startswith("08"):
                self._failure = "its connection has failed"
        return True

    @contextmanager
    def atomic(self) -> Iterator[None]:
        """Wrap several statements, which a failure rolls back together."""
        if self.open:
            begin, keep = "SAVEPOINT skein_client", "RELEASE skein_client"
            undo = f"ROLLBACK TO skein_client; {keep}"
        else:
            begin, keep, undo = "BEGIN", "COMMIT", "ROLLBACK"
        try:
            self._send(begin)
        except KeyboardInterrupt:
            if not self.open:
                self._send(undo)
            raise
        try:
            yield
            self._send(keep)
        except BaseException:
            with suppress(Error):  # The first error says more.
                self._send(undo)
            raise

    @contextmanager
    def ingest(self, first: str, by_frames: bool) -> Iterator[None]:
        """Wrap an ingest and a statement before it, or "". A failure undoes both.

        Without autocommit it rolls the whole transaction back, because a caller may have
        dropped the old table. Ctrl-C does so only if the caller is pandas or polars.
        """
        self.begin()
        try:
            with self.atomic() if first and self.autocommit else nullcontext():
                if first:
                    self._send(first)
                yield
        except BaseException as failure:
            if isinstance(failure, KeyboardInterrupt) and not (first or by_frames):
                self._used = True
            elif self.open and not self.autocommit:
                lost = self._used
                with suppress(Error):  # The ingest's error says more.
                    self.rollback()
                self._failure = "an ingest has failed" if lost else ""
            raise
        self._used = self._written = True

    def commit(self) -> None:
        """Commit. The transaction is over even if that fails, so a second try fails too."""
        if self._commit_failed:
            raise error(
                "25P02",
                "the transaction has ended with a failed commit (SQLSTATE 25P02). "
                "Hint: Run its statements again, or call rollback().",
            )
        try:
            self._commit()
        except Error:
            self._commit_failed = True
            raise

    @contextmanager
    def script(self, sql: str) -> Iterator[None]:
        """Wrap statements that autocommit, unless BEGIN has preceded them."""
        found = controls(sql)
        if self.autocommit:
            if found[:1] == ["rollback"]:
                self._failure = ""
            self.begin()
        else:
            self._commit_failed = False
            if found[:1] == ["rollback"]:
                self.rollback()
            self.commit()
            self.renew()
        self._written &= self.open
        with self._following(found):
            yield
        self._note_writes(sql)

    def _commit(self) -> None:
        if self._failure:
            try:
                self.begin()
            finally:
                self._failure = ""
        if self.open:
            try:
                self._control("COMMIT")
            except Error:
                with suppress(Error):  # The commit's error says more.
                    self.rollback()
                raise
            self.open = False
            self._ended(committed=True)

    def rollback(self) -> None:
        """Roll back the transaction."""
        try:
            if self.open or self._session_ended:
                self._control("ROLLBACK")
        except Error as lost:
            if lost.sqlstate != _SESSION_ENDED:
                raise
        self.open, self._failure, self._commit_failed = False, "", False
