"""Runs the statements of a session on its connection."""

from __future__ import annotations

import json
import threading
import weakref
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager, suppress
from functools import partial
from typing import Any, TypeVar

import pyarrow as pa
from adbc_driver_manager import Error, NotSupportedError, dbapi

from .. import forks, interrupts, notices
from ..connection import Connection, _set_statement
from ..cursor import Cursor, EmbeddedCursor
from ..errors import driver_text, error
from ..registered import _table_of
from . import plain_forms, rivals
from .exceptions import named, refusal
from .progress import Progress
from .query import ROW_WRITES, Query, Text, positional, value_of
from .references import Statement
from .rows import Rows
from .scans import explained
from .stream import Stream
from .tokens import split
from .uploads import Uploads
from .variables import Frame

T = TypeVar("T")

# A smaller result is complete when execute() returns, and holds nothing on the server.
PREFETCH_BYTES = 4 << 20

_HAS_EFFECT = b"skein.has_effect"
_SESSION_ENDED = "57P05"
# The errors that end a statement while it is only examined.
_NOT_OF_THE_PLAN = (None, "57014", _SESSION_ENDED)
_NEVER_WAIT = (
    "set",
    "reset",
    "show",
    "begin",
    "start",
    "commit",
    "end",
    "rollback",
    "abort",
)
# LIKE and FOR UPDATE look for a stored table.
_NO_TABLE = 'table "pg_frame.'


class _RemoteCursor(EmbeddedCursor):
    """A cursor of a cluster that stops at Ctrl-C too."""

    def _follow_directory(self) -> None:
        """Do nothing, because a cluster has its own files."""

    @contextmanager
    def _watched(self) -> Iterator[None]:
        try:
            with super()._watched():
                yield
        finally:
            interrupts.deliver()


class Runner:
    """A connection that finds variables, shows progress and outlasts its server session."""

    def __init__(self, connection: Connection, progress: bool) -> None:
        self.connection = connection
        self.embedded = connection._lease is not None
        self.progress = Progress(connection, progress)
        # Counts the statements that may have changed the columns of a query.
        self.definitions = 0
        self._interrupted = threading.Event()
        self._uploads = Uploads(connection, partial(_check, self._interrupted))
        self._stream: weakref.ref[Stream] | None = None
        self._idle: Cursor | None = None  # See _release().
        self._lock = threading.RLock()
        # The frames of register(), and those that a new server session still lacks.
        self._registered: dict[str, tuple[str, Frame]] = {}
        self._lost: set[str] = set()
        self._objects = plain_forms.RegisteredObjects()
        self._has_state = False  # The server session has more than that.
        forks.track(self)

    def _after_fork(self) -> None:
        self._lock = threading.RLock()

    @contextmanager
    def working(self, sql: str = "") -> Iterator[None]:
        """Wrap the use of the connection. sql is the statement that it waits for."""
        with self._lock:
            if self.connection._closed:
                raise refusal(
                    "08003",
                    "the session is closed, or belongs to the parent process",
                    "Call skein.open() again.",
                )
            try:
                with self.progress.watching(sql):
                    yield
            except Error as failure:
                raise named(failure).with_traceback(None) from None

    def call(self, action: Callable[[], T]) -> T:
        """Make a call. If the server session had ended, repeat it where that is safe."""
        with self.working():
            if self._stream and (unfinished := self._stream()):
                unfinished.detach()
            in_transaction = self.connection.in_transaction
            try:
                self._restore()
                return action()
            except Error as failure:
                if failure.sqlstate != _SESSION_ENDED:
                    raise
                had_state, self._has_state = self._has_state, False
                if in_transaction or had_state:
                    raise refusal(
                        _SESSION_ENDED,
                        "the server has ended the session, with its transaction, "
                        "temporary tables and SET values. The statement has not run",
                        "Call rollback() if a transaction was open, and set these up "
                        "again. Frames are kept.",
                    ) from None
            self._restore()
            return action()

    def _restore(self) -> None:
        transaction = self.connection._transaction
        if transaction._session_ended:
            self._uploads.forget()
            self._lost = set(self._registered)
        if transaction._failure:  # Only a rollback can run.
            return
        transaction.renew()
        for table in list(self._lost):
            if table in self._registered:
                name, frame = self._registered[table]
                self._register(name, frame)
            self._lost.remove(table)

    def register(self, name: str, frame: Frame) -> None:
        """Copy a frame into a temporary table."""
        self._interrupted.clear()
        self.call(partial(self._register, name, frame))
        if not self.embedded:  # An embedded session never expires.
            self._registered[_table_of(name)] = name, frame

    def _register(self, name: str, frame: Frame) -> None:
        self.connection.register(name, self._uploads.registered(frame))
        self._objects.add(name, frame)
        frame.warn()

    def unregister(self, name: str) -> None:
        """Drop the table of register()."""
        self.call(lambda: self.connection.unregister(name))
        self._registered.pop(_table_of(name), None)
        self._objects.discard(name)

    def tidy(self) -> None:
        """Make the connection ready for a call that does not pass through this object."""
        self.call(self._uploads.clear)

    def hand_over(self) -> None:
        """Like tidy(), for a call that may write to any table."""
        self.tidy()
        self._objects.clear()

    def interrupt(self) -> None:
        """Cancel the running statements. Any thread may call this."""
        self._interrupted.set()
        for cursor in list(self.connection._cursors):
            if not cursor._closed:
                with suppress(Error):  # It is not running.
                    cursor.adbc_cancel()

    def _cursor(self) -> Cursor:
        idle, self._idle = self._idle, None
        if idle is not None and not idle._closed:
            return idle
        if self.embedded:
            return self.connection.cursor()
        cursor = _RemoteCursor(self.connection, None)
        self.connection._cursors.add(cursor)
        return cursor

    def _release(self, cursor: Cursor, query: Query) -> None:
        """Keep the cursor of a complete statement for the next one, or close it.

        The driver collects its garbage at each close, which takes milliseconds. A cursor
        cannot be kept with parameters, or in a session that may expire.
        """
        if self.embedded and not query.values and self._idle is None:
            cursor._clear()
            cursor._last_query, self._idle = None, cursor
        else:
            cursor.close()

    def _send(
        self,
        query: Query,
        action: Callable[[Cursor, Text], T],
        runs: bool = True,
        repeats: bool = False,
    ) -> T:
        """Call action with a cursor. After a type error, try the plain forms of objects.

        With repeats, the action also runs the statement with other parameters.
        """
        self._objects.note(query)
        statement = Statement(query, self)
        attempt = partial(self._attempt, statement, action, runs, repeats)
        try:
            return self.call(attempt)
        except Error as failure:
            if not plain_forms.is_type_error(failure):
                raise
            resolved = self._objects.inlined(statement.query)
            for other, names in plain_forms.alternatives(resolved):
                statement.query = other
                try:
                    result = self.call(attempt)
                except Error as again:
                    if again.sqlstate == "57014":
                        raise
                    continue
                notices.warn_of(plain_forms.notice(names, failure))
                return result
            raise

    def _attempt(
        self,
        statement: Statement,
        action: Callable[[Cursor, Text], T],
        runs: bool,
        repeats: bool,
    ) -> T:
        """Call action with a cursor, and again after each variable that was missing."""
        may_wait = statement.query.key(0) not in _NEVER_WAIT
        as_tables = any(token.key == "tablesample" for token in statement.query.tokens)
        cursor = None  # The tries share it.
        self._interrupted.clear()
        try:
            while True:
                if cursor is None or cursor._closed:
                    cursor = self._cursor()
                if not self.embedded:
                    self._narrow_uploads(statement, cursor, runs, as_tables or repeats)
                elif not as_tables:
                    self._probe(statement, cursor)
                query = statement.query = self._with_plain_forms(statement.query)
                text = query.render(self._uploads.provide(query, runs, as_tables))
                _check(self._interrupted)
                for frame in query.frames if runs else ():
                    frame.warn()
                try:
                    with (
                        self.progress.watching(text.sql),
                        rivals.bounded(self.connection, may_wait),
                    ):
                        return action(cursor, text)
                except Error as failure:
                    if not failure.sqlstate:
                        raise
                    code, message = failure.sqlstate, str(failure)
                if message.startswith(_NO_TABLE) and not as_tables:
                    as_tables = True
                elif not (self._uploads.widen() or statement.resolve(text, message)):
                    raise error(code, text.relocated(message))
        except BaseException:
            if cursor is not None:
                cursor.close()
            raise

    def _probe(self, statement: Statement, cursor: Cursor) -> None:
        """Have the server plan a statement, to learn what it needs of its lazy frames."""
        while (planned := explained(statement.query, "ANALYZE false")) and (
            found := self._uploads.probes(statement.query)
        ):
            names, probes = found
            text = planned.render(names)
            try:
                self._plan(text, cursor)
            except Error as failure:
                if failure.sqlstate in _NOT_OF_THE_PLAN:
                    raise
                if not statement.resolve(text, str(failure)):
                    # The statement itself reports the error, unless the probes caused it.
                    self._uploads.needs.update(dict.fromkeys(probes))
            else:
                self._uploads.needs.update(
                    {frame: probe.need() for frame, probe in probes.items()}
                )

    def _narrow_uploads(
        self, statement: Statement, cursor: Cursor, runs: bool, needs_all: bool
    ) -> None:
        """Like _probe(), for a server that gets lazy frames as tables."""
        while frames := self._uploads.narrowable(statement.query):
            planned = None if needs_all else explained(statement.query, "SCANS")
            scans, tables = None, {}
            if planned:
                tables = self._uploads.planned_tables(statement.query, frames, runs)
                text = planned.render(tables)
                try:
                    scans = json.loads(self._plan(text, cursor)[0][0].as_py())
                except Error as failure:
                    if failure.sqlstate in _NOT_OF_THE_PLAN:
                        raise
                    # Release 0.6 lacks the option. The statement reports other errors.
                    if statement.resolve(text, str(failure)):
                        continue
            if not self._uploads.note_scans(frames, tables, scans):
                return

    def _plan(self, text: Text, cursor: Cursor) -> pa.Table:
        """Run an EXPLAIN. Its notices are left to the statement itself."""
        execute = partial(dbapi.Cursor.execute, cursor)
        with self.progress.watching(text.sql), rivals.bounded(self.connection, True):
            cursor._with_parameters(execute, text.sql, text.query.values, text.sql)
            return cursor.fetch_arrow_table()

    def _with_plain_forms(self, query: Query) -> Query:
        """Return a statement that reads the plain form of objects where it wants their text."""
        inlined = self._objects.inlined(query)
        if not plain_forms.may_need_plain(inlined):
            return query
        self._uploads.find_typed(inlined)
        used = plain_forms.for_plain_uses(inlined)
        stored = plain_forms.for_text_columns(used or inlined, self._columns)
        return stored or used or query

    def _columns(self, query: Query) -> list[pa.Field]:
        """Return the columns of a query, or none if it is not valid."""
        try:
            return list(self.describe(query)[1] or ())
        except Error as failure:
            if failure.sqlstate in _NOT_OF_THE_PLAN:
                raise
            return []

    def describe(self, query: Query) -> tuple[Query, pa.Schema | None]:
        """Resolve a query. Return its columns too, if it can be deferred and repeated."""

        def action(cursor: Cursor, text: Text) -> tuple[Query, pa.Schema | None]:
            try:
                schema = cursor.adbc_execute_schema(text.sql)
            except NotSupportedError as failure:
                if failure.sqlstate:
                    raise
                schema = pa.schema([])  # Its parameters decide what it does.
            self._release(cursor, text.query)
            if _HAS_EFFECT in (schema.metadata or ()):
                self._has_state = True
                return text.query, None
            return text.query, schema if len(schema) else None

        return self._send(query, action, runs=False)

    def run(self, query: Query) -> Rows:
        """Run a statement, and receive its first rows."""
        if not query.tokens:
            return Rows.of(pa.table({}))

        def action(cursor: Cursor, text: Text) -> Rows:
            cursor.execute(text.sql, text.query.values)
            self._has_state = self._has_state or self._leaves_state(query)
            release = partial(self._release, cursor, text.query)
            changed = cursor.rowcount
            stream = Stream(cursor, text.query.frames, release)
            self._stream = weakref.ref(stream)
            rows = Rows(stream.schema, stream, partial(self.working, text.sql))
            rows.changed = changed
            rows.load(size=PREFETCH_BYTES)
            self.definitions += query.key(0) in ("create", "alter", "drop")
            if query.key(0) in ("reset", "discard"):
                self._reset("".join(t.name or t.text for t in query.tokens[1:]).lower())
            return (
                Rows.counting(changed) if not rows.schema and _counts(query) else rows
            )

        return self._send(query, action)

    def _reset(self, target: str) -> None:
        """Return to the settings of open(). The server has returned to its own."""
        for name, value in self.connection._settings.items():
            if target in ("all", name.lower()):
                self.connection._send(_set_statement(name, value))

    def _leaves_state(self, query: Query) -> bool:
        first, keys = query.key(0), {token.key for token in query.tokens}
        defines = first == "create" or "into" in keys and first != "insert"
        return (
            first in ("set", "prepare", "declare", "use")
            or any(k == "set_config" or "advisory_lock" in k for k in keys)
            or (defines and bool(keys & {"temp", "temporary", "pg_temp"}))
            or (first not in ("select", "from") and bool(keys & set(self._registered)))
        )

    def run_many(self, sql: str, sets: Any) -> Rows:
        """Run a statement for each set of parameters, all or none."""
        statements = split(_text(sql))
        if len(statements) != 1:
            raise refusal(
                "42601",
                "executemany() takes one statement",
                "Use execute() for a script.",
            )
        sets = [
            s if isinstance(s, Mapping) else positional(s) for s in positional(sets)
        ]
        if not sets:
            return Rows.counting(0)
        query = Query.bind(statements[0], sets[0])
        own = set(query.parameters)
        if isinstance(sets[0], list) and any(
            len(positional(s)) != len(sets[0]) for s in sets
        ):
            raise refusal(
                "42P02",
                "the parameter sets differ in length",
                "Give each set one value for each parameter.",
            )

        def action(cursor: Cursor, text: Text) -> Rows:
            wanted = text.query.parameters
            values = (
                [value_of(p.key, s) if p in own else p.value for p in wanted]
                for s in sets
            )
            given = sets if query.unassigned else values
            with cursor:
                if _reads_files(text.query) and cursor.adbc_prepare(text.sql) is None:
                    return self._run_each(cursor, text.sql, given)
                cursor.executemany(text.sql, given)
                return Rows.counting(cursor.rowcount)

        return self._send(query, action, repeats=True)

    def _run_each(self, cursor: Cursor, sql: str, sets: Iterable[Any]) -> Rows:
        """Run a write whose parameters may name files. A batch's reply has no notices."""
        count = 0
        with self.connection._transaction.atomic():
            for values in sets:
                cursor.execute(sql, values)
                changed = cursor.rowcount
                returned = sum(map(len, cursor.fetch_record_batch()))
                count += max(changed, returned)
        return Rows.counting(count)

    def script(self, sql: str, values: Any, finish: Callable[[Query], T]) -> T:
        """Run the statements of a text, and pass the last one to finish."""
        *earlier, last = split(_text(sql)) or [[]]
        shared = values if isinstance(values, Mapping) else None
        queries = [Query.bind(tokens, shared) for tokens in earlier]
        final = Query.bind(last, values)
        with self.working():
            if not queries:
                return finish(final)
            if values is None:
                self.call(partial(self._check_syntax, sql))
            inherited = self.connection.in_transaction
            try:
                for query in queries:
                    for _ in self.run(query).reader():
                        pass
                    inherited &= self.connection.in_transaction
                return finish(final)
            except BaseException:
                if self.connection.in_transaction and not inherited:
                    with suppress(Error):  # The statement's error says more.
                        self.connection.rollback()
                raise

    def _check_syntax(self, script: str) -> None:
        with self._cursor() as cursor:
            try:
                cursor.adbc_prepare(script)
            except Error as failure:
                # Other errors may be gone when their statement's turn comes.
                if failure.sqlstate in ("42601", _SESSION_ENDED):
                    raise


def _check(interrupted: threading.Event) -> None:
    """Stop a statement that is still reading its frames, so that no cursor runs yet."""
    if interrupted.is_set():
        raise refusal("57014", "the statement was interrupted", "It has not run.")


def _text(sql: str) -> str:
    if not isinstance(sql, str):
        raise TypeError(f"a query is a str, not a {type(sql).__name__}")
    return driver_text(sql)


def _reads_files(query: Query) -> bool:
    """Return whether a statement may load files into a table."""
    keys = {token.key for token in query.tokens}
    if query.key(0) == "copy":
        return "to" not in keys
    return bool(keys & ROW_WRITES) and any(k.startswith("read_") for k in keys)


def _counts(query: Query) -> bool:
    """Return whether the result of a statement is the number of rows that it has written."""
    if query.creates_table:
        depth = 0
        for token in query.tokens:
            depth += (token.text == "(") - (token.text == ")")
            if token.key == "as" and not depth:
                return True
    return query.key(0) in ROW_WRITES | {"copy", "with"}
