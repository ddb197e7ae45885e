"""The result of sql()."""

from __future__ import annotations

import os
from collections.abc import Iterator
from contextlib import AbstractContextManager, nullcontext
from typing import TYPE_CHECKING, Any, NoReturn

import pyarrow as pa

from ..frames import called_by_frames
from ..labels import unique
from ..timestamps import polars_zone, with_zones
from ..values import Row
from . import advice, display, files
from .hidden import HiddenTables
from .query import QUERIES, Query
from .references import Source, outlives, with_unique_names
from .rows import Fetching, Rows
from .runner import Runner
from .tokens import Token, generated, sql_name
from .types import describe, to_rows, type_name
from .variables import Frame, spooled

_ROW_GROUP = 1 << 17
# A query with a condition is no preview, whose types would come from a sample of a file.
_ALL_ROWS = "AS result WHERE true"


def select_from(frame: Frame) -> Query:
    """Return the query that reads a frame."""
    return Query([*generated("SELECT * FROM"), Token("frame", "frame", bound=frame)])


class Result(Fetching, Source):
    """A query that runs at each use, or the rows of another statement, which has run."""

    def __init__(self, runner: Runner, query: Query, hidden: HiddenTables) -> None:
        self._runner, self._hidden = runner, hidden
        self._is_plan = query.key(0) == "explain"
        self._stored: pa.Table | None = None
        self._position: Rows | None = None  # Of fetchone() and fetchmany().
        schema = None
        if query.key(0) in QUERIES:
            query, schema = runner.describe(query.with_literal_paths())
        if schema is None:
            self._stored = spooled(runner.run(query).reader())
            query, schema = select_from(Frame(self._stored)), self._stored.schema
        elif query.values or any(t.kind == "parameter" for t in query.tokens):
            # The values may be invalid, and may change the types.
            schema = runner.run(_limited(query, 0)).schema
        self._query = query
        self._seen: tuple[pa.Schema, int] = schema, runner.definitions

    @property
    def _schema(self) -> pa.Schema:
        if self._position:
            return self._position.schema
        if self._stored is None and self._seen[1] != self._runner.definitions:
            self._start(_limited(self._query, 0))
        return self._seen[0]

    def _start(self, query: Query) -> Rows:
        rows = self._runner.run(query)
        self._seen = rows.schema, self._runner.definitions
        return rows

    def _subquery(self, runner: object) -> tuple[Query, list[str]] | None:
        if runner is self._runner and self._stored is None:
            return self._query, self.columns
        return None

    def _copied(self) -> pa.RecordBatchReader:
        if self._stored is not None:
            return self.to_arrow_reader()
        return self._start(self._query.within("SELECT * FROM", _ALL_ROWS)).reader()

    def _run(self) -> Rows:
        if self._stored is not None:
            return Rows.of(self._stored)
        return self._start(self._query)

    def _rows(self, to_end: bool) -> Rows:
        rows = self._position or self._run()
        self._position = None if to_end else rows
        return rows

    def fetchall(self) -> list[Row]:
        """Return the rows that fetchone() and fetchmany() have not returned."""
        with self._uninterrupted():
            return super().fetchall()

    def _uninterrupted(self) -> AbstractContextManager[None]:
        """Keep another thread's statement from ending a fetch."""
        return self._runner.working() if self._stored is None else nullcontext()

    def _table(self) -> pa.Table:
        with self._uninterrupted():
            return self._run().take()

    def to_arrow_reader(self, batch_size: int | None = None) -> pa.RecordBatchReader:
        """Return a stream of Arrow batches, for a result of any size."""
        return self._run().reader(batch_size)

    def __arrow_c_stream__(self, requested_schema: object = None) -> object:
        reader = self.to_arrow_reader()
        if called_by_frames():
            fields = (
                f.with_type(with_zones(f.type, polars_zone)) for f in reader.schema
            )
            if (known := pa.schema(fields)) != reader.schema:
                reader = reader.cast(known)
        return reader.__arrow_c_stream__(requested_schema)

    def iter_rows(self) -> Iterator[Row]:
        """Yield each row."""
        for batch in self.to_arrow_reader():
            yield from to_rows(batch)

    __iter__ = iter_rows

    def to_dicts(self) -> list[dict[str, Any]]:
        """Return each row as a dict."""
        names = unique(self.columns)
        return [dict(zip(names, row, strict=True)) for row in self]

    def close(self) -> None:
        """Discard the rest of a partial fetch. The next one starts at the first row."""
        self._position = None

    @property
    def columns(self) -> list[str]:
        """The names of the columns."""
        return list(self._schema.names)

    @property
    def types(self) -> list[str]:
        """The SQL types of the columns."""
        return list(map(type_name, self._schema))

    dtypes = types

    @property
    def description(self) -> list[Row] | None:
        """The columns as DB-API describes them."""
        return describe(self._schema)

    @property
    def shape(self) -> tuple[int, int]:
        """The numbers of rows and columns. The server counts the rows."""
        return len(self), len(self._schema)

    def __len__(self) -> int:
        if self._stored is not None:
            return len(self._stored)
        count = self._query.within("SELECT count(*) FROM", "AS result")
        return int(self._runner.run(count).tuples()[0][0])

    def __contains__(self, column: str) -> bool:
        return column in self.columns

    def _preview(
        self, max_rows: int = display.MAX_ROWS, null: str = "NULL"
    ) -> display.Preview:
        if self._stored is not None:
            return display.Preview(self._stored, True, max_rows, null)
        limit = max(max_rows, display.COUNTED_ROWS)
        table = self._start(_limited(self._query, limit + 1)).take()
        return display.Preview(
            table.slice(0, limit), len(table) <= limit, max_rows, null
        )

    @property
    def _is_tabular(self) -> bool:
        return bool(self.columns) and not self._is_plan

    def show(
        self,
        *,
        max_rows: int = display.MAX_ROWS,
        max_width: int | None = None,
        max_col_width: int | None = None,
        null_value: str = "NULL",
    ) -> None:
        """Print a table of at most max_rows rows, as wide as the terminal by default."""
        if min(max_rows, max_width or 0, max_col_width or 0) < 0:
            raise ValueError("the limits of show() cannot be negative")
        if self._is_tabular:
            print(self._preview(max_rows, null_value).text(max_width, max_col_width))
        else:
            print(self)

    def __repr__(self) -> str:
        if self._is_tabular:
            return self._preview().text()
        return display.plan_text(self._stored) if self._is_plan else "OK"

    def _repr_html_(self) -> str | None:
        return self._preview().html() if self._is_tabular else None

    def _repr_mimebundle_(self, **_: Any) -> dict[str, str]:
        """Give Jupyter both forms from one execution."""
        if not self._is_tabular:
            return {"text/plain": repr(self)}
        preview = self._preview()
        return {"text/plain": preview.text(), "text/html": preview.html()}

    def explain(self, type: str = "standard") -> str:
        """Return the plan. The type "analyze" runs the query, and adds measurements."""
        verb = {"standard": "EXPLAIN", "analyze": "EXPLAIN ANALYZE"}.get(type.lower())
        if verb is None:
            raise ValueError(f"the type is 'standard' or 'analyze', not {type!r}")
        return display.plan_text(
            self._within(f"{verb} SELECT * FROM", "AS result").take()
        )

    def _within(self, before: str, after: str = "") -> Rows:
        query = with_unique_names(self._query, self.columns)
        return self._runner.run(query.within(before, after))

    def to_table(self, table_name: str) -> None:
        """Store the rows in a new table."""
        self._within(f"CREATE TABLE {sql_name(table_name)} AS")

    def insert_into(self, table_name: str) -> None:
        """Add the rows to a table."""
        insert = f"INSERT INTO {sql_name(table_name)}"
        self._hidden.warn(insert)
        self._within(f"{insert} SELECT * FROM", "AS result")

    def to_view(self, view_name: str, replace: bool = True) -> Result:
        """Store the query as a view. It cannot have frames or parameters."""
        if self._query.frames or self._query.values:
            raise outlives("result")
        self._within(f"CREATE {'OR REPLACE ' * replace}VIEW {sql_name(view_name)} AS")
        return self

    def write_csv(self, file_name: str | os.PathLike[str], **options: Any) -> None:
        """Write CSV to this machine or to S3, with the options of COPY TO."""
        self._write(os.fsdecode(file_name), "csv", files.sql_options(options))

    def write_parquet(self, file_name: str | os.PathLike[str], **options: Any) -> None:
        """Write Parquet to this machine or to S3, with the options of COPY TO."""
        self._write(os.fsdecode(file_name), "parquet", files.sql_options(options))

    def _write(self, path: str, kind: str, options: dict[str, Any]) -> None:
        if self._runner.embedded or "://" in path:
            self._within("COPY", files.copy_target(path, kind, options))
            return
        files.check_local(path, kind, options)
        fields = zip(unique(self.columns), self._schema.types, strict=True)
        columns = ", ".join(files.saved_column(*field, kind) for field in fields)
        with self._runner.working():
            rows = self._within(f"SELECT {columns} FROM", _ALL_ROWS)
            files.save(rows.reader(_ROW_GROUP), path, kind, options)

    create, create_view = to_table, to_view
    to_csv, to_parquet = write_csv, write_parquet

    def __getitem__(self, key: object) -> NoReturn:
        raise TypeError(f"a result has no subscripts. Hint: {advice.in_sql()}.")

    if not TYPE_CHECKING:

        def __getattr__(self, name: str) -> NoReturn:
            raise advice.missing("a result", name, advice.in_sql())


def _limited(query: Query, rows: int) -> Query:
    return query.within("SELECT * FROM", f"AS result LIMIT {rows}")
