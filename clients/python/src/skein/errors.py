"""Gives the driver's errors the DB-API class and the SQLSTATE that the server means."""

import re
from collections.abc import Iterator
from contextlib import contextmanager
from typing import TypeVar, cast

import adbc_driver_manager as adbc
import pyarrow as pa

T = TypeVar("T")

CONNECTION_FAILURE = "08006"
# The classes of errors at login that another gateway, or a later attempt, may not have.
GATEWAY_CLASSES = ("08", "53", "57")

_BY_CLASS: dict[str, type[adbc.DatabaseError]] = {
    "0A": adbc.NotSupportedError,
    "23": adbc.IntegrityError,
    "XX": adbc.InternalError,
    **dict.fromkeys(["21", "22"], adbc.DataError),
    **dict.fromkeys(
        ["0L", "25", "26", "2B", "3B", "3D", "3F", "42"], adbc.ProgrammingError
    ),
}
_IN_TEXT = re.compile(r"\(SQLSTATE ([0-9A-Z]{5})[,)]")
_DRIVER_PREFIX = re.compile(
    r"^(?:(?:[A-Z_]+: )?\[FlightSQL\] )?(?:rpc error: code = \w+ desc = )?"
)
_DRIVER_SUFFIX = re.compile(r" \(\w+; [^()]*(?:\([^()]*\)[^()]*)*\)$")
# The server's ErrorDetail message begins with field 1, the five characters of the SQLSTATE.
_IN_DETAIL = re.compile(rb"ErrorDetail\x12[\x80-\xff]*[\x00-\x7f]\x0a\x05([0-9A-Z]{5})")


def error(sqlstate: str, message: str) -> adbc.DatabaseError:
    """Return the error of a SQLSTATE."""
    return _error(sqlstate, message, adbc.AdbcStatusCode.INVALID_STATE)


def misuse(message: str) -> adbc.InterfaceError:
    """Return the error of arguments that connect() cannot take."""
    return adbc.InterfaceError(
        message, status_code=adbc.AdbcStatusCode.INVALID_ARGUMENT
    )


def driver_text(text: T) -> T:
    """Return SQL or a name as a plain str, because the driver refuses subclasses.

    A NUL, at which the driver would cut the text off, raises 22021. Other values pass.
    """
    if not isinstance(text, str):
        return text
    plain = str.__str__(text)  # str() of a string enumeration is its name.
    if (at := plain.find("\0")) >= 0:
        raise error(
            "22021",
            f"the text that begins with {plain[:40]!r} has a NUL character "
            f"(SQLSTATE 22021, at character {at + 1}). Hint: Remove it.",
        )
    return cast(T, plain)


def _error(sqlstate: str, message: str, status: int) -> adbc.DatabaseError:
    kind = _BY_CLASS.get(sqlstate[:2], adbc.OperationalError)
    if sqlstate in ("25P02", "25P03"):  # The program is not at fault.
        kind = adbc.OperationalError
    if kind is adbc.NotSupportedError:
        return adbc.NotSupportedError(message, sqlstate=sqlstate)
    return kind(message, status_code=adbc.AdbcStatusCode(status), sqlstate=sqlstate)


def _sqlstate(cause: Exception) -> str | None:
    # The text can quote a user's value, so the structured detail comes first.
    for _, value in getattr(cause, "details", None) or ():
        if found := _IN_DETAIL.search(value):
            return found[1].decode()
    if in_text := _IN_TEXT.search(str(cause)):
        return in_text[1]
    if re.search(r"\(Unavailable; |code = Unavailable", str(cause)):
        return CONNECTION_FAILURE
    if re.search(r"\(Canceled; |\(DeadlineExceeded; |context canceled", str(cause)):
        return "57014"
    return None


def sent_by_server(failure: adbc.Error) -> bool:
    """Distinguish server errors from the driver's lost connections and timeouts."""
    return _IN_TEXT.search(str(failure)) is not None


@contextmanager
def translated() -> Iterator[None]:
    """Raise the server's errors by their SQLSTATE. Others pass unchanged."""
    try:
        yield
    except (adbc.Error, pa.ArrowException, OSError) as cause:
        sqlstate = _sqlstate(cause)
        if sqlstate is None or getattr(cause, "sqlstate", None) == sqlstate:
            raise
        message = _DRIVER_SUFFIX.sub("", _DRIVER_PREFIX.sub("", str(cause)))
        status = getattr(cause, "status_code", adbc.AdbcStatusCode.IO)
        raise _error(sqlstate, message, status) from None
