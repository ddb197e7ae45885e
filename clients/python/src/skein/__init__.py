"""Skein for Python: open() and sql() for analysis, and connect() for DB-API 2.0."""

import typing as _typing

from adbc_driver_manager.dbapi import (
    BINARY,
    DATETIME,
    NUMBER,
    ROWID,
    STRING,
    DatabaseError,
    DataError,
    Date,
    DateFromTicks,
    Error,
    IntegrityError,
    InterfaceError,
    InternalError,
    NotSupportedError,
    OperationalError,
    ProgrammingError,
    Time,
    TimeFromTicks,
    Timestamp,
    TimestampFromTicks,
    Warning,
)

from .connection import Connection, connect
from .cursor import Cursor
from .feed import Changes, follow
from .notebook import advice as _advice

# These are not in __all__, so that `import *` hides neither Python's open() nor a variable.
from .notebook.default import append as append
from .notebook.default import begin as begin
from .notebook.default import close as close
from .notebook.default import commit as commit
from .notebook.default import default_connection as default_connection
from .notebook.default import execute as execute
from .notebook.default import executemany as executemany
from .notebook.default import fetch_df as fetch_df
from .notebook.default import fetchall as fetchall
from .notebook.default import fetchdf as fetchdf
from .notebook.default import fetchmany as fetchmany
from .notebook.default import fetchnumpy as fetchnumpy
from .notebook.default import fetchone as fetchone
from .notebook.default import from_arrow as from_arrow
from .notebook.default import from_csv_auto as from_csv_auto
from .notebook.default import from_df as from_df
from .notebook.default import from_parquet as from_parquet
from .notebook.default import from_query as from_query
from .notebook.default import interrupt as interrupt
from .notebook.default import query as query
from .notebook.default import read_csv as read_csv
from .notebook.default import read_json as read_json
from .notebook.default import read_parquet as read_parquet
from .notebook.default import register as register
from .notebook.default import rollback as rollback
from .notebook.default import set_default_connection as set_default_connection
from .notebook.default import sql as sql
from .notebook.default import table as table
from .notebook.default import to_arrow_reader as to_arrow_reader
from .notebook.default import to_arrow_table as to_arrow_table
from .notebook.default import unregister as unregister
from .notebook.default import view as view
from .notebook.exceptions import BinderException as BinderException
from .notebook.exceptions import CatalogException as CatalogException
from .notebook.exceptions import ConnectionException as ConnectionException
from .notebook.exceptions import ConstraintException as ConstraintException
from .notebook.exceptions import ConversionException as ConversionException
from .notebook.exceptions import InterruptException as InterruptException
from .notebook.exceptions import InvalidInputException as InvalidInputException
from .notebook.exceptions import IOException as IOException
from .notebook.exceptions import OutOfMemoryException as OutOfMemoryException
from .notebook.exceptions import OutOfRangeException as OutOfRangeException
from .notebook.exceptions import ParserException as ParserException
from .notebook.exceptions import TransactionException as TransactionException
from .notebook.opening import open as open
from .notebook.result import Result as Result
from .notebook.session import Session as Session
from .notices import NoticeWarning

apilevel = "2.0"
threadsafety = 1
paramstyle = "qmark"
Binary = bytes
NotImplementedException = NotSupportedError

if not _typing.TYPE_CHECKING:

    def __getattr__(name: str) -> _typing.NoReturn:
        raise _advice.missing("module 'skein'", name)


__all__ = [
    "BINARY",
    "DATETIME",
    "NUMBER",
    "ROWID",
    "STRING",
    "Binary",
    "Changes",
    "Connection",
    "Cursor",
    "DataError",
    "DatabaseError",
    "Date",
    "DateFromTicks",
    "Error",
    "IntegrityError",
    "InterfaceError",
    "InternalError",
    "NotSupportedError",
    "NoticeWarning",
    "OperationalError",
    "ProgrammingError",
    "Time",
    "TimeFromTicks",
    "Timestamp",
    "TimestampFromTicks",
    "Warning",
    "apilevel",
    "connect",
    "follow",
    "paramstyle",
    "threadsafety",
]
