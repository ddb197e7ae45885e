"""Opens a session on a path or on a cluster."""

import os
import re
from collections.abc import Callable, Mapping
from typing import Any
from urllib.parse import parse_qsl, unquote, urlsplit

from adbc_driver_manager import Error

from ..connection import connect
from ..embedded import MEMORY, resolve
from ..error_text import names_setting
from ..errors import misuse
from .exceptions import named, refusal
from .session import Session
from .zones import machine_zone

SETTINGS = {
    "skein.integer_division": "off",
    "skein.column_names": "preserve",
    "skein.dialect": "duckdb",
}

_READ_ONLY = "skein.read_only"
_SCHEMES = ("skein", "grpc", "grpc+tcp", "grpc+tls")
_ADDRESS = re.compile(r"[^/]+:\d+")
_FLAGS = dict.fromkeys(["true", "on", "yes", "1"], True)
_FLAGS |= dict.fromkeys(["false", "off", "no", "0"], False)
_URI_OPTIONS: dict[str, Callable[[str], Any]] = {
    **dict.fromkeys(["user", "password", "token", "tls_ca"], str),
    **dict.fromkeys(["tls", "insecure"], lambda text: _FLAGS[text.lower()]),
    "connect_timeout": float,
}


def open(
    path: str | os.PathLike[str] = MEMORY,
    read_only: bool = False,
    *,
    settings: Mapping[str, str] | None = None,
    timezone: str | None = None,
    progress: bool = True,
    database: str | os.PathLike[str] | None = None,
    **login: Any,
) -> Session:
    """Open a session that commits each statement, and has an analyst's defaults.

    Args:
        path: A data directory, which is created if it is missing, ":memory:" for a new
            temporary database, or a cluster, as in skein://ann@host:8815?tls=true.
        read_only: Refuses changes of the database. Frames and temporary tables work.
        settings: Session settings, such as {"search_path": "sales"}.
        timezone: The session's time zone, such as "Asia/Tokyo", or "local" for that of
            this machine. The default is UTC.
        progress: Shows the progress of long statements in a terminal and in Jupyter.
        database: DuckDB's name for path.
        login: connect()'s user, password, token, tls, tls_ca, insecure, connect_timeout
            and db_kwargs.
    """
    if login.pop("config", None):
        raise misuse(
            "open() does not take DuckDB's config. Remove it, or pass session settings, "
            'as in settings={"skein.query_memory": "2GB"}.'
        )
    if unknown := sorted(set(login) - {*_URI_OPTIONS, "db_kwargs"}):
        raise TypeError(f"open() got an unexpected keyword argument {unknown[0]!r}")
    if database is not None and path != MEMORY:
        raise misuse("pass a path or a database, not both")
    path = database or path or MEMORY
    if isinstance(path, str) and "://" in path:
        arguments, chosen = _cluster(path)
    else:
        arguments, chosen = {"path": _directory(path, read_only)}, {}
    chosen = {**SETTINGS, **chosen, **(settings or {})}
    if timezone is not None:
        zone = str(timezone)  # A ZoneInfo works too.
        chosen["TimeZone"] = machine_zone() if zone.lower() == "local" else zone
    if read_only:
        chosen[_READ_ONLY] = "on"
    try:
        connection = connect(**arguments | login, autocommit=True, settings=chosen)
    except Error as failure:
        lacks = (names_setting(failure, name) for name in SETTINGS)
        if failure.sqlstate == "42704" and any(lacks):
            raise refusal(
                "0A000",
                "the server lacks the session settings of skein.open()",
                "Upgrade it to Skein 0.5, or use skein.connect(..., autocommit=True).",
            ) from None
        raise named(failure) from None
    return Session(connection, progress)


def _directory(path: str | os.PathLike[str], read_only: bool) -> str:
    resolved = resolve(path)
    if resolved == MEMORY or os.path.exists(resolved):
        return resolved
    if isinstance(path, str) and _ADDRESS.fullmatch(path):
        raise misuse(
            "the path looks like host:port. Begin it with skein:// for a cluster, "
            "or with ./ for a directory."
        )
    if read_only:
        raise refusal(
            "58P01",
            f"the database {resolved} does not exist",
            "Open it without read_only=True to create it.",
        )
    return resolved


def _cluster(uri: str) -> tuple[dict[str, Any], dict[str, str]]:
    """Return the arguments of connect() and the settings. No error shows a password."""
    parts = urlsplit(uri)
    hosts = parts.netloc.rpartition("@")[2].split(",")
    stray = parts.fragment or parts.path not in ("", "/", "/skein")
    options = parse_qsl(parts.query, keep_blank_values=True)
    if (
        parts.scheme not in _SCHEMES
        or not all(hosts)
        or stray
        or any("@" in k for k, _ in options)
    ):
        raise misuse(
            "the URI of a cluster is skein://user:password@host:port?option=value, or "
            "begins with grpc:// or grpc+tls://. Percent-encode the password."
        )
    arguments: dict[str, Any] = {
        "address": [f"{parts.scheme}://{host}" for host in hosts],
        "user": parts.username and unquote(parts.username),
        "password": parts.password and unquote(parts.password),
    }
    settings = {}
    for name, value in options:
        if name not in _URI_OPTIONS:
            settings[name] = value
            continue
        try:
            arguments[name] = _URI_OPTIONS[name](value)
        except (KeyError, ValueError):
            raise misuse(f"the URI's option {name} cannot be {value!r}") from None
    return arguments, settings
