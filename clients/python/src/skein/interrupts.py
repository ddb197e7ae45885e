"""Turns Ctrl-C during a call of the driver into a cancelled statement and KeyboardInterrupt.

The driver replaces Python's handler of SIGINT while it waits, and only cancels the
statement. The program would see an ordinary error, or nothing if the call has succeeded.
"""

import signal
import sys
import threading
from contextlib import suppress

from adbc_driver_manager import AdbcStatement, Error

_caught = threading.Event()


class Statement(AdbcStatement):
    """A statement that distinguishes Ctrl-C from a program's own call of cancel()."""

    def cancel(self) -> None:
        """Stop the running call, and note a signal for deliver()."""
        if sys._getframe().f_back:  # The handler's thread has no other Python code.
            super().cancel()
        elif signal.getsignal(signal.SIGINT) != signal.SIG_IGN:
            defer()
            with suppress(Error):  # The call has just ended.
                super().cancel()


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
