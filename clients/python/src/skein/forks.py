"""Lets a forked child open connections, and keeps it away from those of its parent.

The driver is written in Go, whose threads do not survive a fork. A call of the parent's
driver would hang, so the child loads a copy of its own.
"""

import ctypes
import os
import shutil
import sys
import tempfile
import threading
import weakref
from contextlib import ExitStack
from typing import Protocol

import adbc_driver_flightsql


class Inheritable(Protocol):
    """An object with resources that belong to one process."""

    def _after_fork(self) -> None:
        """Abandon the resources in the child, without affecting the parent."""


_tracked: weakref.WeakSet[Inheritable] = weakref.WeakSet()
_lock = threading.Lock()
_driver: str | None = None  # The library that this process has loaded.
_inherited = False  # An ancestor has loaded the installed library.


def track(owner: Inheritable) -> None:
    """Notify an object of each fork, for as long as the object exists."""
    _tracked.add(owner)


def leak(value: object) -> None:
    """Keep an object of the parent's driver from ever being released."""
    ctypes.pythonapi.Py_IncRef(ctypes.py_object(value))


def driver() -> str:
    """Return the name of a driver library that works in this process."""
    global _driver
    with _lock:
        if _driver is None:
            installed = adbc_driver_flightsql._driver_path()
            _driver = _load_copy(installed) if _inherited else installed
        return _driver


def _load_copy(library: str) -> str:
    """Load a library once more, under a name of its own, and leave no file behind."""
    with ExitStack() as stack:
        if sys.platform == "linux" and hasattr(os, "memfd_create"):
            # The descriptor stays open, so that no later copy gets the same name.
            name = f"/proc/self/fd/{os.memfd_create('adbc_driver_flightsql')}"
        else:
            copy = tempfile.NamedTemporaryFile(suffix=os.path.basename(library))  # noqa: SIM115
            name = stack.enter_context(copy).name
        shutil.copyfile(library, name)
        ctypes.CDLL(name)  # The loader now knows the name, even without the file.
    return name


def _in_child() -> None:
    global _lock, _driver, _inherited
    _lock, _driver, _inherited = threading.Lock(), None, _inherited or bool(_driver)
    for owner in list(_tracked):
        owner._after_fork()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_in_child)
