"""DuckDB's names for the errors of open() and sql(). Each keeps its DB-API class."""

import adbc_driver_manager as adbc

from ..error_text import is_about_operator, is_missing_qualifier, is_parameter_count
from ..errors import error


class CatalogException(adbc.ProgrammingError):
    """A table, schema, type or function is missing, or exists already."""


class ParserException(adbc.ProgrammingError):
    """A statement has a syntax error."""


class BinderException(adbc.ProgrammingError):
    """A column is missing, ambiguous, ungrouped or of the wrong type."""


class InvalidInputException(adbc.ProgrammingError):
    """The parameters do not fit the statement, or a read-only session has written."""


class ConstraintException(adbc.IntegrityError):
    """A row violates a constraint."""


class ConversionException(adbc.DataError):
    """A text is not a value of its type."""


class OutOfRangeException(adbc.DataError):
    """A number does not fit its type."""


class TransactionException(adbc.OperationalError):
    """A transaction has met a conflict, or was aborted."""


class IOException(adbc.OperationalError):
    """A file cannot be read or written."""


class ConnectionException(adbc.OperationalError):
    """The session is closed, or its server is gone."""


class OutOfMemoryException(adbc.OperationalError):
    """A statement needs more memory than it may use."""


class InterruptException(adbc.OperationalError):
    """A statement was cancelled."""


_CODES: dict[type[adbc.DatabaseError], str] = {
    CatalogException: "42P01 42P06 42P07 42704 42710 42723 42883 3F000",
    ParserException: "42601",
    BinderException: "42702 42703 42712 42725 42803 42804 42P10 42P20",
    InvalidInputException: "42P02 25006",
    ConstraintException: "23",
    ConversionException: "22P02 22007 22008",
    OutOfRangeException: "22003",
    TransactionException: "40001 40P01 25P02 25P03",
    IOException: "58",
    ConnectionException: "08001 08003 08006 57P05",
    OutOfMemoryException: "53200",
    InterruptException: "57014",
}
_BY_CODE = {code: kind for kind, codes in _CODES.items() for code in codes.split()}


def named(failure: adbc.Error) -> adbc.Error:
    """Return an error in the class that DuckDB has for it, if there is one."""
    code = failure.sqlstate or ""
    kind = _BY_CODE.get(code) or _BY_CODE.get(code[:2])
    # These share their SQLSTATEs with missing tables and functions.
    is_of_binder = is_missing_qualifier(failure) or is_about_operator(failure)
    if kind is CatalogException and is_of_binder:
        kind = BinderException
    if code == "08P01" and is_parameter_count(failure):
        kind = InvalidInputException
    if kind is None or isinstance(failure, kind):
        return failure
    return kind(str(failure), status_code=failure.status_code, sqlstate=code)


def refusal(sqlstate: str, what: str, hint: str) -> adbc.Error:
    """Return an error that reads like the server's."""
    return named(error(sqlstate, f"{what} (SQLSTATE {sqlstate}). Hint: {hint}"))
