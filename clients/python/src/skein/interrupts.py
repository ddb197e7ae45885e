"""Turns Ctrl-C during a call of the driver into a cancelled statement and KeyboardInterrupt.

The driver replaces Python's handler of SIGINT while it waits, and only cancels the
statement. The program would see an ordinary error, or nothing if the call has succeeded.
"""

import signal
import sys
import threading
from contextlib import suppress
from typing import Any

from adbc_driver_manager import AdbcStatement, Error

_caught = threading.Event()


class Statement:
    """Wraps a statement, and distinguishes Ctrl-C from a program's own call of cancel()."""

    def __init__(self, wrapped: AdbcStatement) -> None:
        self._wrapped = wrapped

    def __getattr__(self, name: str) -> Any:
        return getattr(self._wrapped, name)

    def cancel(self) -> None:
        """Stop the running call, and note a signal for deliver()."""
        if sys._getframe().f_back:  # The handler's thread has no other Python code.
            self._wrapped.cancel()
        elif signal.getsignal(signal.SIGINT) != signal.SIG_IGN:
            defer()
            with suppress(Error):  # The call has just ended.
                self._wrapped.cancel()


def defer() -> None:
    """Keep a KeyboardInterrupt that cannot be raised now for deliver()."""
    _caught.set()


def deliver() -> None:
    """Pass a signal that the driver has caught on to the program's handler."""
    if _caught.is_set() and threading.current_thread() is threading.main_thread():
        _caught.clear()
        try:
            signal.raise_signal(signal.SIGINT)
        except KeyboardInterrupt:
            raise KeyboardInterrupt from None
