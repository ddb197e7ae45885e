"""Makes pandas' to_sql all or nothing, in a transaction that pandas begins itself.

pandas commits that transaction even after an error.
"""

import sys
from typing import Any

from sqlalchemy.dialects.postgresql.base import PGDialect

from ..to_sql import pandas_call

_KEY = "skein.to_sql"


class _Load:
    """The transaction of one call of to_sql."""

    def __init__(self) -> None:
        # The caller of to_sql may be in an except block.
        self._handled = sys.exc_info()[1]

    def has_failed(self) -> bool:
        return sys.exc_info()[1] is not self._handled


class ToSQLDialect(PGDialect):
    """Rolls a failed to_sql back."""

    def do_begin(self, dbapi_connection: Any) -> None:
        dbapi_connection.info.pop(_KEY, None)
        if pandas_call("SQLDatabase", "__init__"):
            dbapi_connection.info[_KEY] = _Load()

    def do_commit(self, dbapi_connection: Any) -> None:
        load: _Load | None = dbapi_connection.info.pop(_KEY, None)
        if load and load.has_failed():
            dbapi_connection.rollback()
            return
        dbapi_connection.commit()
