"""Turns an engine's URL into the arguments of skein.connect()."""

from collections.abc import Callable
from typing import Any

from sqlalchemy import exc
from sqlalchemy.engine import URL
from sqlalchemy.util import asbool

DATABASE = "skein"
_ARGUMENTS: dict[str, Callable[[str], Any]] = {
    "user": str,
    "password": str,
    "token": str,
    "insecure": asbool,
    "tls": asbool,
    "tls_ca": str,
    "ddl_commits": asbool,
    "connect_timeout": float,
}


def path_of(url: URL) -> str | None:
    """Return the data directory of a URL, or None if it stands for gateways."""
    if url.database in (None, "", DATABASE):
        return None
    if url.host or url.port or "host" in url.query:
        raise exc.ArgumentError(
            f"the only database is 'skein', not {url.database!r}. "
            "Choose a schema with ?search_path=NAME. "
            "The URL of a data directory has no host, as in skein:///data."
        )
    return url.database


def with_hidden_token(url: URL) -> URL:
    """Move the option token to the password's place, which a URL's text hides."""
    if (token := url.query.get("token")) is None:
        return url
    if url.username or url.password or not isinstance(token, str):
        raise exc.ArgumentError("the URL has a token, and a user or a second token")
    return url.difference_update_query(["token"]).set(username="", password=token)


def connect_arguments(url: URL) -> dict[str, Any]:
    """Return the arguments. An option that is none of them is a session setting."""
    options = dict(url.normalized_query)
    gateways = list(options.pop("host", ()))
    if url.host or url.port:
        host = url.host or "127.0.0.1"
        host = f"[{host}]" if ":" in host else host
        gateways.insert(0, f"{host}:{url.port}" if url.port else host)
    arguments: dict[str, Any] = {
        "address": ",".join(gateways) or None,
        "user": url.username,
        "password": url.password and str(url.password),
        "ddl_commits": True,
        "settings": {},
    }
    if path := path_of(url):
        arguments["path"] = path
    for name, (value, *others) in options.items():
        if others:
            raise exc.ArgumentError(f"the URL repeats the option {name!r}")
        if name not in _ARGUMENTS:
            arguments["settings"][name] = value
            continue
        try:
            arguments[name] = _ARGUMENTS[name](value)
        except ValueError as cause:
            raise exc.ArgumentError(f"URL option {name!r}: {cause}") from None
    return arguments
