"""The operations that dbt and the macros call on Skein."""

import re
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

import agate
from dbt.adapters.base.impl import ConstraintSupport
from dbt.adapters.base.meta import available
from dbt.adapters.base.relation import BaseRelation
from dbt.adapters.contracts.connection import AdapterResponse
from dbt.adapters.protocol import AdapterConfig
from dbt.adapters.sql.impl import SQLAdapter
from dbt_common.contracts.constraints import ConstraintType
from dbt_common.contracts.metadata import CatalogTable, ColumnMetadata, TableMetadata
from dbt_common.exceptions import DbtDatabaseError

from . import seeds
from .column import SkeinColumn
from .connections import SkeinConnectionManager, logger, sqlstate
from .relation import SkeinRelation

_UNDEFINED_TABLE = "42P01"
_HAS_DEPENDENTS = "2BP01"
_INVALID_DEFINITION = "42P16"


@dataclass
class SkeinConfig(AdapterConfig):
    """The configuration of a model, seed or snapshot that defines its table."""

    primary_key: str | list[str] | None = None
    sort_key: str | list[str] | None = None
    partition_by: str | list[str] | None = None
    partition_method: str | None = None
    partition_kind: str | None = None
    tablets: int | None = None
    buckets: int | None = None
    splits: str | list[Any] | None = None
    replicas: int | str | None = None
    auto_split: bool | None = None
    cold_after: str | None = None
    indexes: list[dict[str, Any]] | None = None
    refresh: str | None = None
    refresh_every: str | None = None
    freeze_after: str | None = None
    freeze_column: str | None = None


class SkeinAdapter(SQLAdapter):
    """The adapter. Its SQL is in the macros of dbt.include.skein."""

    ConnectionManager = SkeinConnectionManager
    Relation = SkeinRelation
    Column = SkeinColumn
    AdapterSpecificConfigs = SkeinConfig
    connections: SkeinConnectionManager

    CONSTRAINT_SUPPORT = dict.fromkeys(ConstraintType, ConstraintSupport.ENFORCED)

    @classmethod
    def date_function(cls) -> str:
        """Return the SQL for the current time."""
        return "now()"

    @classmethod
    def convert_number_type(cls, agate_table: agate.Table, col_idx: int) -> str:
        """Return the type of a seed's column of numbers."""
        return seeds.number_type(agate_table.columns[col_idx])

    @classmethod
    def convert_datetime_type(cls, agate_table: agate.Table, col_idx: int) -> str:
        """Return the type of a seed's column of timestamps."""
        return seeds.datetime_type(agate_table.columns[col_idx])

    def valid_incremental_strategies(self) -> list[str]:
        """Return the values of incremental_strategy."""
        return ["append", "delete+insert", "merge", "microbatch"]

    @available
    def verify_database(self, database: str) -> str:
        """Refuse another database. Macros that were written for PostgreSQL call this."""
        if database.strip('"').lower() != self.config.credentials.database:
            raise DbtDatabaseError(
                f'Skein has one database, "skein", and no {database}.'
            )
        return ""

    @available.parse_list
    def get_columns_in_relation(self, relation: BaseRelation) -> list[SkeinColumn]:
        """Return the columns of a relation, or none if it does not exist."""
        try:
            _, rows = self.execute(f"describe {relation.render()}", fetch=True)
        except DbtDatabaseError as error:
            if sqlstate(error) != _UNDEFINED_TABLE:
                raise
            return []
        return [SkeinColumn.from_description(r["column_name"], r["type"]) for r in rows]

    def get_catalog_for_single_relation(
        self, relation: BaseRelation
    ) -> CatalogTable | None:
        """Return what `dbt docs generate` records of a relation, if it exists."""
        arguments = {"information_schema": None, "schemas": [relation.schema]}
        catalog: Any = self.execute_macro("get_catalog", kwargs=arguments)
        name = (relation.schema, relation.identifier)
        rows = [r for r in catalog if (r["table_schema"], r["table_name"]) == name]
        if not rows:
            return None
        fields = ("type", "schema", "name", "database", "comment", "owner")
        table = TableMetadata(**{f: rows[0][f"table_{f}"] for f in fields})
        parts = ("type", "index", "name", "comment")
        columns = [ColumnMetadata(**{f: r[f"column_{f}"] for f in parts}) for r in rows]
        return CatalogTable(table, {column.name: column for column in columns}, {})

    def expand_column_types(self, goal: BaseRelation, current: BaseRelation) -> None:
        """Lengthen the text columns that are too short for the new rows."""
        wanted = {column.name: column for column in self.get_columns_in_relation(goal)}
        for column in self.get_columns_in_relation(current):
            if (new := wanted.get(column.name)) and column.can_expand_to(new):
                change = f"alter column {column.quoted} type {new.data_type}"
                self.alter_columns(
                    current, [], f"alter table {current.render()} {change}"
                )

    @available.parse_none
    def ingest_seed(
        self, relation: BaseRelation, seed: agate.Table, names: list[str]
    ) -> int:
        """Append a seed's rows to its table with one bulk ingest."""
        quoted = relation.quote_policy
        schema, table = str(relation.schema), str(relation.identifier)
        with self.connections.exception_handler(f"ingest into {relation}"):
            return self.connections.session.ingest(
                schema if quoted.schema else schema.lower(),
                table if quoted.identifier else table.lower(),
                seeds.to_arrow(seed, names),
            )

    @available.parse_none
    def replace_relation(
        self, old: BaseRelation | None, new: BaseRelation, sql: str
    ) -> AdapterResponse:
        """Run a CREATE OR REPLACE in the transaction.

        The views on the old relation stay, unless the new one cannot serve them.
        """
        self.connections.begin()
        with self.connections.exception_handler(sql), self.connections.session.atomic():
            return self._replace(old, new, sql)

    def _replace(
        self, old: BaseRelation | None, new: BaseRelation, sql: str
    ) -> AdapterResponse:
        if old is None:
            return self.connections.execute(sql)[0]
        if old.type == new.type and not new.is_materialized_view:
            try:
                return self.connections.execute(sql)[0]
            except DbtDatabaseError as error:
                refusal = _INVALID_DEFINITION if new.is_view else _HAS_DEPENDENTS
                if sqlstate(error) != refusal:
                    raise
                logger.debug(f"{old} cannot be replaced in place: {error.msg}")
        own = (str(old.schema).lower(), str(old.identifier).lower())
        views = [
            view
            for view in self._drop([old])
            if (str(view.schema).lower(), str(view.identifier).lower()) != own
        ]
        response = self.connections.execute(sql)[0]
        self._forget(views, f"{old} has changed")
        return response

    @available.parse_none
    def may_read(self, sql: str, relation: BaseRelation) -> bool:
        """Return whether a query names a relation, or a view that reads it."""
        names = (
            re.escape(str(read.identifier).replace('"', '""'))
            for read in (relation, *self._views_on(relation))
        )
        return re.search(rf"(?i)(?<!\w)({'|'.join(names)})(?!\w)", sql) is not None

    @available.parse_none
    def alter_columns(
        self, relation: BaseRelation, changed: list[str], sql: str
    ) -> None:
        """Run an ALTER TABLE, after dropping the views that read the changed columns."""
        self.connections.begin()
        for column in changed:
            views = self._drop(list(self._views_on(relation, column)))
            self._forget(views, f"the column {column} of {relation} has changed")
        self.connections.execute(sql)

    def _drop(self, relations: list[BaseRelation]) -> list[BaseRelation]:
        """Drop relations with their dependents, and return the views that are gone.

        The catalog does not list what a materialized view reads.
        """
        if not relations:
            return []
        before = self._all_views()
        for relation in relations:
            if relation.is_materialized_view:
                self.execute_macro("skein_spare_rollup", kwargs={"relation": relation})
            self.drop_relation(relation)  # type: ignore[no-untyped-call]
        gone = sorted(before - self._all_views())
        return [self.Relation.create(relations[0].database, *view) for view in gone]

    def _all_views(self) -> set[tuple[Any, ...]]:
        rows: Any = self.execute_macro("skein_all_views")
        return {tuple(row) for row in rows}

    def _views_on(
        self, relation: BaseRelation, column: str | None = None
    ) -> Iterator[BaseRelation]:
        """Yield the views that read a relation or its column, also through others."""
        arguments = {"relation": relation, "column": column}
        rows: Any = self.execute_macro("skein_views_on", kwargs=arguments)
        for schema, name, kind in rows:
            view = self.Relation.create(relation.database, schema, name, kind)
            yield view
            yield from self._views_on(view)

    def _forget(self, views: list[BaseRelation], reason: str) -> None:
        for view in dict.fromkeys(views):
            self.cache_dropped(view)
            logger.info(f"The view {view} is dropped, because {reason}.")
