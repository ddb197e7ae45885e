"""Sends an embedded server the parts of frames that its queries ask for.

The server connects to a Unix socket once for each request, and hangs up when it has
enough rows. docs/internals/embedded.md has the protocol.
"""

import json
import os
import selectors
import socket
import threading
import time
import weakref
from contextlib import ExitStack, suppress
from itertools import count
from types import BuiltinFunctionType
from typing import Any, Protocol

import pyarrow as pa

from .error_text import before_sqlstate, hint_of
from .socket_sink import SEND_FLAGS, SocketSink

_END_OF_STREAM = b"\xff\xff\xff\xff\0\0\0\0"
_MAX_REQUEST_BYTES = 1 << 20
_MAX_ERROR_LENGTH = 2000
# The seconds that close() waits for each thread, and the pause after a failed accept().
_JOIN_SECONDS = 5
_ACCEPT_PAUSE = 0.02


class Offer(Protocol):
    """A frame that several threads can read at once."""

    schema: pa.Schema
    rows: int
    is_lazy: bool  # The server announces each scan.

    def admit(self, scan: dict[str, Any]) -> None:
        """Take note of a scan, or raise an error if the frame lacks what it needs."""

    def reader(self, columns: list[int], start: int, stop: int) -> pa.RecordBatchReader:
        """Return a range of rows."""


def can_serve() -> bool:
    """Return whether a new thread can run while another waits in the driver.

    gevent's cannot. Python 3.12 starts none after the main thread has ended.
    """
    is_native = isinstance(threading.get_ident, BuiltinFunctionType)
    return is_native and threading.main_thread().is_alive()


class Offers:
    """A listening socket, and the frames that it serves for as long as they exist."""

    def __init__(self, path: str) -> None:
        self._frames: weakref.WeakValueDictionary[str, Offer]
        self._frames = weakref.WeakValueDictionary()
        self._numbers = count(1)
        self._replies: dict[socket.socket, threading.Thread] = {}
        with ExitStack() as on_failure:
            self._listener = on_failure.enter_context(socket.socket(socket.AF_UNIX))
            self._stop, self._stopped = map(
                on_failure.enter_context, socket.socketpair()
            )
            with suppress(FileNotFoundError):  # Ctrl-C may have ended an earlier try.
                os.unlink(path)
            self._listener.bind(path)
            self._listener.listen(socket.SOMAXCONN)
            self._listener.setblocking(False)
            self._thread = _daemon(self._accept)
            self._thread.start()
            on_failure.pop_all()

    def add(self, frame: Offer) -> str:
        """Return the name under which SQL reads a frame. No name is used twice."""
        name = f"skein_frame_{next(self._numbers)}"
        self._frames[name] = frame
        return f"pg_frame.{name}"

    def _accept(self) -> None:
        with self._listener, self._stopped, selectors.PollSelector() as selector:
            selector.register(self._listener, selectors.EVENT_READ)
            selector.register(self._stopped, selectors.EVENT_READ)
            while all(key.fileobj is self._listener for key, _ in selector.select()):
                try:
                    link, _ = self._listener.accept()
                except OSError:  # The process may lack descriptors for a moment.
                    time.sleep(_ACCEPT_PAUSE)
                    continue
                # A scan may pause for another, so a bounded pool could deadlock.
                thread = self._replies[link] = _daemon(self._reply, link)
                try:
                    thread.start()
                except RuntimeError:  # The server reports that the reply is missing.
                    del self._replies[link]
                    link.close()

    def _reply(self, link: socket.socket) -> None:
        try:
            with link, suppress(OSError):  # The server has hung up.
                link.setblocking(True)
                with link.makefile("rb") as file:
                    request = file.readline(_MAX_REQUEST_BYTES)
                sink = SocketSink(link)
                try:
                    sink.write(json.dumps(self._answer(request, sink)).encode() + b"\n")
                finally:
                    sink.finish()
        finally:
            del self._replies[link]

    def _answer(self, request: bytes, sink: SocketSink) -> dict[str, Any]:
        try:
            return self._send(json.loads(request), sink)
        except Exception as cause:  # noqa: BLE001
            sink.write(_END_OF_STREAM)
            return _failure(cause)

    def _send(self, request: dict[str, Any], sink: SocketSink) -> dict[str, Any]:
        """Write the stream of a request, and return its outcome."""
        name = request["frame"]
        if (frame := self._frames.get(name)) is None:
            missing = f'table "pg_frame.{name}" does not exist'
            sink.write(_END_OF_STREAM)
            return {"error": missing, "sqlstate": "42P01"}
        if "scan" in request:
            frame.admit(request["scan"])
        rows = pa.RecordBatchReader.from_batches(frame.schema, [])
        if columns := request.get("columns"):
            rows = frame.reader(columns, request["start"], request["stop"])
        options = (
            pa.ipc.IpcWriteOptions()
        )  # The environment could choose an old format.
        file = pa.PythonFile(sink, "w")
        writer = pa.ipc.new_stream(file, rows.schema, options=options)
        for batch in rows:
            writer.write_batch(batch)
            sink.flush()
        writer.close()
        return {"rows": frame.rows, "lazy": frame.is_lazy}

    def close(self) -> None:
        """Stop the threads. One that is inside pyarrow when Python exits would abort it."""
        with self._stop, suppress(OSError):
            self._stop.send(b"\0", SEND_FLAGS)
        _join(self._thread)
        for link, thread in self._replies.copy().items():
            with suppress(OSError):  # Its thread has closed it.
                link.shutdown(socket.SHUT_RDWR)
            _join(thread)

    def abandon(self) -> None:
        """Close the sockets in a forked child, which has none of the threads."""
        for link in self._listener, self._stop, self._stopped, *self._replies:
            link.close()


def _failure(cause: Exception) -> dict[str, Any]:
    """Return the outcome of a request that has failed."""
    text = str(cause)[:_MAX_ERROR_LENGTH]
    if sqlstate := getattr(cause, "sqlstate", None):
        message, hint = before_sqlstate(text), hint_of(text)
        return {"error": message, "hint": hint, "sqlstate": sqlstate}
    return {"error": f"cannot read the frame: {type(cause).__name__}: {text}"}


def _daemon(task: Any, *arguments: Any) -> threading.Thread:
    thread = threading.Thread(None, task, "skein-frames", arguments, daemon=True)
    # A debugger pauses other threads at a breakpoint, where its user may run a query.
    vars(thread).update(pydev_do_not_trace=True, is_pydev_daemon_thread=True)
    return thread


def _join(thread: threading.Thread) -> None:
    # The garbage collector can close a connection on any thread.
    if thread.is_alive() and thread is not threading.current_thread():
        thread.join(_JOIN_SECONDS)
