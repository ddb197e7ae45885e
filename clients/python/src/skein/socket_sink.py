"""Writes Arrow's buffers to a Unix socket, on Linux without copying them."""

import ctypes
import os
import signal
import socket
from contextlib import suppress
from typing import Any

import pyarrow as pa

# A program may have restored the default action of SIGPIPE, which would end it.
SEND_FLAGS = getattr(socket, "MSG_NOSIGNAL", 0)
# A sink keeps at most so many bytes alive for the kernel. It copies the rest.
MAX_SPLICED_BYTES = 64 << 20

_SMALL_BYTES = 16 << 10
_QUEUE_BYTES = 1 << 20

_vmsplice: Any = None
if hasattr(os, "splice") and (
    _vmsplice := getattr(ctypes.CDLL(None), "vmsplice", None)
):
    _vmsplice.restype = ctypes.c_ssize_t
    _vmsplice.argtypes = ctypes.c_int, ctypes.c_void_p, ctypes.c_size_t, ctypes.c_uint


class SocketSink:
    """A blocking socket as the file that pyarrow writes to. It belongs to one thread.

    The socket's queue refers to the memory of a spliced buffer until the peer has read
    it. So the sink keeps those buffers, and finish() waits until the peer hangs up.
    """

    closed = False

    def __init__(self, link: socket.socket) -> None:
        self._link = link
        self._pending = bytearray()
        self._pipe: tuple[int, int] | None = None
        self._spliced: list[pa.Buffer] = []
        self._room = MAX_SPLICED_BYTES if _vmsplice else 0

    def write(self, data: Any) -> None:
        """Send bytes. A few wait for the next large buffer, or for flush()."""
        if len(data) < _SMALL_BYTES:
            self._pending += data
            return
        self.flush()
        fits = isinstance(data, pa.Buffer) and len(data) <= self._room
        sent = self._splice(data) if fits else 0
        if sent < len(data):
            self._link.sendall(memoryview(data)[sent:], SEND_FLAGS)

    def flush(self) -> None:
        """Send the bytes that are waiting."""
        if self._pending:
            self._link.sendall(self._pending, SEND_FLAGS)
            self._pending.clear()

    def _splice(self, data: pa.Buffer) -> int:
        """Return how many bytes were sent. A sandbox may forbid these system calls."""
        self._spliced.append(data)
        self._room -= len(data)
        sent = 0
        with suppress(OSError):
            out, into = self._pipe or self._open_pipe()
            while sent < len(data):
                vector = (ctypes.c_size_t * 2)(data.address + sent, len(data) - sent)
                if (end := sent + _vmsplice(into, vector, 1, 0)) <= sent:
                    break
                while sent < end:
                    sent += os.splice(out, self._link.fileno(), end - sent)
        if sent < len(data):
            self._room = 0  # The pipe may not be empty.
        return sent

    def _open_pipe(self) -> tuple[int, int]:
        import fcntl  # Windows lacks it.

        signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGPIPE])
        self._pipe = os.pipe()
        with suppress(OSError):  # The default sizes only need more calls.
            self._link.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, _QUEUE_BYTES)
            fcntl.fcntl(self._pipe[1], fcntl.F_SETPIPE_SZ, _QUEUE_BYTES)
        return self._pipe

    def finish(self) -> None:
        """Send the rest, and release the buffers when the peer no longer reads them."""
        try:
            self.flush()
        finally:
            for descriptor in self._pipe or ():
                os.close(descriptor)
            if self._spliced:
                with suppress(OSError):  # The peer has left data unread.
                    self._link.shutdown(socket.SHUT_WR)
                    self._link.recv(1)
            self._pipe, self._spliced = None, []
