"""Single sign-on: where a provider's token comes from, and the renewal of a login with it."""

import base64
import ipaddress
import json
import os
import re
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from urllib.parse import quote_plus, urlsplit

import pyarrow as pa
from adbc_driver_manager import AdbcConnection, AdbcStatement, Error

from . import binary
from .errors import CONNECTION_FAILURE, error, misuse, translated

Source = Callable[[], str]

_REFUSED = "28000"
_HEADER = "adbc.flight.sql.rpc.call_header.authorization"
_JWT = re.compile(r"eyJ[\w-]+\.([\w-]+)\.[\w-]+", re.ASCII)
# The exit codes of `skein token`.
_UNREACHABLE, _NO_LOGIN = 2, 5


def is_token(text: object) -> bool:
    """Return whether a secret is a JWT, and not a password."""
    return isinstance(text, str) and _JWT.fullmatch(text) is not None


def source_of(token: str | Source) -> Source:
    """Return a function that gets a token and checks its form."""

    def source() -> str:
        text = token() if callable(token) else token
        if not isinstance(text, str) or not re.fullmatch(r"[!-}]+", text.strip()):
            raise misuse(
                "the token is empty or malformed. Pass it as a str, without the word Bearer."
            )
        return text.strip()

    return source


def from_environment() -> Source | None:
    """Return the source that SKEIN_TOKEN or SKEIN_TOKEN_FILE names."""
    names = ("SKEIN_USER", "SKEIN_TOKEN", "SKEIN_TOKEN_FILE")
    _, token, path = values = [os.environ.get(name) for name in names]
    if sum(map(bool, values)) > 1:
        raise misuse(f"set only one of {', '.join(names)}, or pass user or token")
    if path:
        return source_of(Path(path).absolute().read_text)
    return source_of(token) if token else None


def is_private(uri: str) -> bool:
    """Return whether a connection is encrypted or stays on this machine."""
    parts = urlsplit(uri)
    if parts.scheme == "grpc+tls" or parts.hostname == "localhost":
        return True
    try:
        return ipaddress.ip_address(parts.hostname or "").is_loopback
    except ValueError:
        return False


@dataclass(frozen=True)
class Stored:
    """The login of `skein login` for a gateway. Only `skein token` reads its tokens."""

    tls: bool
    tls_ca: str | None

    @staticmethod
    def find(host_port: str) -> "Stored | None":
        """Look in the directory of Go's os.UserConfigDir."""
        if sys.platform == "darwin":
            base = os.path.expanduser("~/Library/Application Support")
        else:
            base = os.environ.get("XDG_CONFIG_HOME") or os.path.expanduser("~/.config")
        path = os.path.join(
            base, "skein/logins", f"{quote_plus(host_port.lower())}.json"
        )
        if not os.path.exists(path):
            return None
        try:
            fields = json.loads(Path(path).read_bytes())
            return Stored(fields["tls"], fields.get("tls_ca"))
        except (OSError, ValueError, LookupError, TypeError):
            pass  # The error would hold the file's text.
        raise _refusal(f"{path} is not a login; run skein login or skein logout")

    @staticmethod
    def source(uri: str, tls_ca: str | os.PathLike[str] | None) -> Source:
        """Return a function that gets a current token, or "" if the gateway takes none."""
        flags = [f"--tls-ca={os.path.abspath(tls_ca)}"] if tls_ca else []
        return partial(_run_token, f"--addr={uri}", *flags)


def _refusal(reason: str) -> Error:
    return error(_REFUSED, f"{reason} (SQLSTATE {_REFUSED})")


def _run_token(*flags: str) -> str:
    try:
        program = binary.find()
    except Error:
        raise _refusal(
            "the login of `skein login` needs the program skein. Put it on the PATH, "
            "set SKEIN_BINARY, or pass user or token"
        ) from None
    done = subprocess.run(
        [program, "token", *flags],
        stdin=subprocess.DEVNULL,
        capture_output=True,
        encoding="utf-8",
        errors="replace",
        check=False,
    )
    if done.returncode in (0, _NO_LOGIN):
        return done.stdout.strip()
    reason = done.stderr.strip().removeprefix("skein: ")
    if done.returncode == _UNREACHABLE:
        raise error(CONNECTION_FAILURE, reason)
    raise _refusal(reason)


def _subject(token: str) -> object:
    """Return the subject of a JWT, without verifying the token."""
    found = _JWT.fullmatch(token)
    try:
        return found and json.loads(base64.urlsafe_b64decode(found[1] + "==")).get(
            "sub"
        )
    except (ValueError, AttributeError):
        return None


class Renewal:
    """Logs a connection in again before the gateway's token expires.

    A renewal that fails leaves the old login, and is repeated after half of its remaining
    time. The session is in a cookie, so it stays.
    """

    def __init__(self, conn: AdbcConnection, source: Source, token: str) -> None:
        self._conn, self._source, self._subject = conn, source, _subject(token)
        self._failure: Exception | None = None  # Of the last renewal.
        with translated(), AdbcStatement(conn) as statement:
            statement.set_sql_query("SHOW skein.token_life")
            stream, _ = statement.execute_query()
            rows = pa.RecordBatchReader._import_from_c(stream.address).read_all()
        self._life = float(rows[0][0].as_py())
        # The monotonic clock stands still while a laptop sleeps.
        self._expires = time.time() + self._life
        self._due = self._expires - self._life / 2

    @contextmanager
    def watched(self) -> Iterator[None]:
        """Wrap a server call, and translate its errors."""
        if time.time() >= self._due:
            self._renew()
        try:
            with translated():
                yield
        except Error as refusal:
            if refusal.sqlstate != _REFUSED:
                raise
            self._due = 0
            if self._failure is None:
                raise
            raise error(
                _REFUSED, f"{refusal} The login could not be renewed: {self._failure}"
            ) from self._failure

    def _renew(self) -> None:
        try:
            self._log_in(self._source())
            self._expires, self._failure = time.time() + self._life, None
        except Exception as failure:  # noqa: BLE001
            # Its frames would hold the token and, in a cycle, the connection.
            self._failure = failure.with_traceback(None)
        now = time.time()
        self._due = now + max((self._expires - now) / 2, 1)

    def _log_in(self, token: str) -> None:
        if not token or _subject(token) != self._subject:
            raise _refusal("there is no new token for the connection's user")
        # This header precedes the driver's own, which the gateway's answer then replaces.
        self._conn.set_options(**{_HEADER: f"Bearer {token}"})
        try:
            with translated():  # The call is no statement of the open transaction.
                stream = self._conn.get_table_types()
                pa.RecordBatchReader._import_from_c(stream.address).read_all()
        finally:
            self._conn.set_options(**{_HEADER: ""})
