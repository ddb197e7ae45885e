"""Shows how far a long statement is, in a terminal or in Jupyter."""

import contextvars
import sys
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from typing import Any

from adbc_driver_manager import Error

from ..connection import Connection

# The seconds before the first line, and between two.
DELAY = 2.0
INTERVAL = 0.25

_WIDTH = 30
_PROGRESS = "SELECT progress FROM skein.query_progress WHERE strpos(?, statement) > 0"


class Progress:
    """Watches the calls of one connection."""

    def __init__(self, connection: Connection, enabled: bool) -> None:
        self.enabled = enabled
        self._connection = connection
        self._watch: _Watch | None = None

    @contextmanager
    def watching(self, sql: str) -> Iterator[None]:
        """Wrap a wait for a statement. Nested calls share one line."""
        if self._watch:
            self._watch.sql = sql or self._watch.sql
            yield
        elif self.enabled and (draw := _output()):
            watch = self._watch = _Watch(self._connection, sql, draw)
            try:
                watch.thread.start()
                yield
            finally:
                self._watch = None
                watch.stop()
        else:
            yield


class _Watch:
    """A thread that asks the server, on a connection of its own, and draws the answer."""

    def __init__(
        self, connection: Connection, sql: str, draw: Callable[[str], None]
    ) -> None:
        self.sql = sql
        self._connection, self._draw = connection, draw
        self._stopped, self._drawing = threading.Event(), threading.Lock()
        self._drawn = False
        # The context tells Jupyter which cell the output belongs to.
        context = contextvars.copy_context()
        self.thread = threading.Thread(
            target=context.run, args=(self._run,), name="skein-progress", daemon=True
        )

    def _run(self) -> None:
        started = time.monotonic()
        if self._stopped.wait(DELAY):
            return
        # Without an answer, as at a limit on connections, the line has only the time.
        with suppress(Error), ExitStack() as stack:
            other = None
            with suppress(Error):
                other = stack.enter_context(self._connection.adbc_clone())
            while True:
                fraction = self._ask(other) if other else None
                with self._drawing:
                    if not self._stopped.is_set():
                        self._drawn = True
                        self._draw(_line(fraction, time.monotonic() - started))
                if self._stopped.wait(INTERVAL):
                    return

    def _ask(self, connection: Connection) -> float | None:
        with suppress(Error), connection.cursor() as cursor:
            found = cursor.execute(_PROGRESS, [self.sql]).fetchall()
            if len(found) == 1 and found[0][0] is not None:
                return float(found[0][0])
        return None

    def stop(self) -> None:
        with self._drawing:
            self._stopped.set()
            if self._drawn:
                self._draw("")
        if self.thread.is_alive():
            self.thread.join(1)  # A server that hangs must not delay Ctrl-C.


def _line(fraction: float | None, seconds: float) -> str:
    if fraction is None:
        return f"Running for {seconds:.0f} s"
    return (
        f"{fraction:4.0%} [{'#' * int(fraction * _WIDTH):.<{_WIDTH}}] {seconds:.0f} s"
    )


def _output() -> Callable[[str], None] | None:
    """Return a function that replaces the line, or None if nobody would see it."""
    ipython = sys.modules.get("IPython")
    if ipython and hasattr(ipython.get_ipython(), "kernel"):
        return _Cell().draw
    with suppress(AttributeError, ValueError):  # There is no stream, or it is closed.
        if sys.stderr.isatty():
            return lambda line: print(
                f"\r{line}\x1b[K", end="", file=sys.stderr, flush=True
            )
    return None


class _Cell:
    """A line in the output of a notebook's cell."""

    _handle: Any = None

    def draw(self, line: str) -> None:
        data = {"text/plain": line}
        if self._handle:
            self._handle.update(data, raw=True)
        else:
            display = sys.modules["IPython.display"].display
            self._handle = display(data, raw=True, display_id=True)
