"""Superset's engine spec for URLs that begin with skein://."""

import re
from datetime import datetime
from typing import Any, ClassVar
from uuid import uuid4

from flask import current_app
from sqlalchemy import types
from sqlglot.dialects.dialect import Dialects
from superset.constants import QUERY_CANCEL_KEY
from superset.db_engine_specs.base import BaseEngineSpec
from superset.db_engine_specs.postgres import PostgresEngineSpec
from superset.sql.parse import SQLGLOT_DIALECTS
from superset.utils.core import GenericDataType, create_ssl_cert_file

from .. import Cursor, Error
from ..sqlglot import Skein
from ..values import Row
from .sql import TIME_GRAINS, first_rows, type_name

_NO_SUCH_QUERY = "42704"


class _SkeinInSuperset(Skein):
    """Equals PostgreSQL's name. Only then does Superset see that EXPLAIN ANALYZE can write."""

    def __eq__(self, other: object) -> bool:
        return other is Dialects.POSTGRES or bool(super().__eq__(other))

    __hash__ = Skein.__hash__


SQLGLOT_DIALECTS.setdefault("skein", _SkeinInSuperset())


class SkeinEngineSpec(PostgresEngineSpec):
    """PostgreSQL's spec supplies the connection form and the checks of schema access."""

    engine = "skein"
    engine_name = "Skein"
    engine_aliases: ClassVar[set[str]] = set()
    default_driver = "adbc"
    drivers: ClassVar[Any] = {"adbc": "Arrow Flight SQL"}
    sqlalchemy_uri_placeholder = "skein://user:password@host:8815"
    encryption_parameters: ClassVar[Any] = {"tls": "true"}
    metadata: ClassVar[Any] = {
        "description": "A distributed SQL store that speaks Arrow Flight SQL.",
        "default_port": 8815,
    }
    supports_catalog = supports_dynamic_catalog = False

    _time_grain_expressions = TIME_GRAINS
    # Superset matches the start of a name, and would take INTERVAL for an integer.
    column_type_mappings = (
        (
            re.compile(r".*\[\]$|interval|struct|uuid", re.IGNORECASE),
            types.String(),
            GenericDataType.STRING,
        ),
        *PostgresEngineSpec.column_type_mappings,
    )

    @staticmethod
    def get_extra_params(database: Any, source: Any = None) -> Any:
        extra = BaseEngineSpec.get_extra_params(database, source)
        if database.server_cert:
            arguments = extra.setdefault("engine_params", {}).setdefault(
                "connect_args", {}
            )
            arguments["tls_ca"] = create_ssl_cert_file(database.server_cert)
        return extra

    @staticmethod
    def update_params_from_encrypted_extra(
        database: Any, params: dict[str, Any]
    ) -> None:
        """Forbid embedded servers, like SQLite. No input of a user is applied later."""
        PostgresEngineSpec.update_params_from_encrypted_extra(database, params)
        unsafe = not current_app.config["PREVENT_UNSAFE_DB_CONNECTIONS"]
        params["allow_embedded"] = unsafe

    @classmethod
    def get_default_catalog(cls, database: Any) -> None:
        return None

    @classmethod
    def get_allow_cost_estimate(cls, extra: Any) -> bool:
        return False

    @classmethod
    def get_prequeries(
        cls, database: Any, catalog: str | None = None, schema: str | None = None
    ) -> list[str]:
        return (
            ['SET search_path = "' + schema.replace('"', '""') + '"'] if schema else []
        )

    @classmethod
    def epoch_to_dttm(cls) -> str:
        return "(TO_TIMESTAMP({col}) AT TIME ZONE 'UTC')"

    @classmethod
    def epoch_ms_to_dttm(cls) -> str:
        return "EPOCH_MS(CAST({col} AS BIGINT))"

    @classmethod
    def convert_dttm(
        cls, target_type: str, dttm: datetime, db_extra: Any = None
    ) -> str | None:
        kind = cls.get_sqla_column_type(target_type)
        if isinstance(kind, types.Date):
            return f"DATE '{dttm.date().isoformat()}'"
        if isinstance(kind, types.DateTime):
            return f"TIMESTAMP '{dttm.replace(tzinfo=None).isoformat(' ')}'"
        return None

    @classmethod
    def get_datatype(cls, type_code: Any) -> str | None:
        return type_name(type_code)

    @classmethod
    def column_datatype_to_string(cls, sqla_column_type: Any, dialect: Any) -> str:
        if isinstance(sqla_column_type, types.NullType):
            return "STRUCT"
        return str(super().column_datatype_to_string(sqla_column_type, dialect))

    @classmethod
    def fetch_data(cls, cursor: Cursor, limit: int | None = None) -> list[Row]:
        return first_rows(cursor, limit)

    @classmethod
    def df_to_sql(
        cls, database: Any, table: Any, df: Any, to_sql_kwargs: dict[str, Any]
    ) -> None:
        """Upload a file in one transaction, as parameter sets instead of a long VALUES."""
        options = {**to_sql_kwargs, "schema": table.schema or None, "chunksize": None}
        with (
            cls.get_engine(database, schema=table.schema) as engine,
            engine.begin() as connection,
        ):
            df.to_sql(table.table, connection, **options)

    @classmethod
    def get_cancel_query_id(cls, cursor: Cursor, query: Any) -> str:
        """Return a comment that marks the query's statements in skein.queries."""
        return f"/* superset {uuid4().hex} */ "

    @classmethod
    def execute_with_cursor(cls, cursor: Cursor, sql: str, query: Any) -> None:
        super().execute_with_cursor(
            cursor, query.extra.get(QUERY_CANCEL_KEY, "") + sql, query
        )

    @classmethod
    def cancel_query(cls, cursor: Cursor, query: Any, cancel_query_id: str) -> bool:
        marked = "SELECT query_id FROM skein.queries WHERE starts_with(statement, ?)"
        running = cursor.execute(marked, [cancel_query_id]).fetchall()
        for found in running:
            try:
                cursor.execute("CALL skein.cancel_query(?)", found).fetchall()
            except Error as failure:
                if failure.sqlstate != _NO_SUCH_QUERY:  # It may have ended meanwhile.
                    raise
        return bool(running)
