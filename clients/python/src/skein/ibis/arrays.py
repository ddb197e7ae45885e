"""Compiles the operations on arrays.

An array of Ibis is a list, whose elements may be lists. PostgreSQL's functions would run
through all dimensions, so the list functions take their place.
"""

from typing import Any, ClassVar

import ibis.expr.operations as ops
from ibis.backends.sql.compilers.base import NULL
from ibis.backends.sql.compilers.postgres import PostgresCompiler
from sqlglot import exp


def call(name: str) -> Any:
    """Return a visitor that passes the operands to a function, in their order."""
    return lambda self, op, **operands: self.f.anon[name](*operands.values())


class ArrayCompiler(PostgresCompiler):
    """The part of the compiler for arrays."""

    # Ibis applies these again in each subclass, over its methods.
    SIMPLE_OPS: ClassVar[Any] = {}
    UNSUPPORTED_OPS: tuple[Any, ...] = ()

    visit_ArrayLength = call("length")
    visit_ArraySort = call("list_sort")
    visit_ArrayFlatten = call("flatten")
    visit_ArrayContains = call("list_contains")
    visit_ArrayIntersect = call("list_intersect")
    visit_ArrayMin = call("list_min")
    visit_ArrayMax = call("list_max")
    visit_ArraySum = call("list_sum")
    visit_ArrayMean = call("list_avg")
    visit_ArrayAny = call("list_bool_or")
    visit_ArrayAll = call("list_bool_and")

    def visit_Array(self, op: Any, *, exprs: Any) -> Any:
        if not exprs:
            return self.cast("{}", op.dtype)
        return self.f.anon.list_value(
            *(self.cast(e, op.dtype.value_type) for e in exprs)
        )

    def visit_ArrayConcat(self, op: Any, *, arg: Any) -> Any:
        joined = self.f.anon.list_concat(*(self.cast(a, op.dtype) for a in arg))
        return self.if_(exp.or_(*(a.is_(NULL) for a in arg)), NULL, joined)

    def visit_ArrayIndex(self, op: Any, *, arg: Any, index: Any) -> Any:
        return self.f.anon.list_extract(arg, self.if_(index < 0, index, index + 1))

    def visit_ArraySlice(self, op: Any, *, arg: Any, start: Any, stop: Any) -> Any:
        first = 1 if start is None else self.if_(start < 0, start, start + 1)
        last = -1 if stop is None else self.if_(stop < 0, stop - 1, stop)
        return self.f.anon.list_slice(arg, first, last)

    def visit_ArrayPosition(self, op: Any, *, arg: Any, other: Any) -> Any:
        found = self.f.coalesce(self.f.anon.list_position(arg, other), 0)
        return self.if_(arg.is_(NULL), NULL, found)

    def visit_ArrayDistinct(self, op: Any, *, arg: Any) -> Any:
        f = self.f.anon
        distinct = f.list_distinct(arg)
        return self.if_(
            f.list_count(arg) < f.length(arg), f.list_append(distinct, NULL), distinct
        )

    def visit_ArrayUnion(self, op: Any, *, left: Any, right: Any) -> Any:
        return self.visit_ArrayDistinct(op, arg=self.f.anon.list_concat(left, right))

    def visit_ArrayRepeat(self, op: Any, *, arg: Any, times: Any) -> Any:
        copies = exp.select(arg).from_(self.f.anon.generate_series(1, times))
        return self.f.anon.flatten(self.f.array(copies))

    def visit_IntegerRange(self, op: Any, *, start: Any, stop: Any, step: Any) -> Any:
        return self.cast(self.f.anon.range(start, stop, step), op.dtype)

    def visit_TimestampRange(self, op: Any, *, step: Any, **bounds: Any) -> Any:
        zero = self.cast("0 seconds", op.step.dtype)
        values = self.visit_IntegerRange(op, step=self.f.nullif(step, zero), **bounds)
        return self.if_(step.eq(zero), self.cast("{}", op.dtype), values)

    def visit_Unnest(self, op: Any, *, arg: Any) -> Any:
        if op.dtype.is_array():
            return self.f.anon.list_extract(arg, self._positions(arg))
        return self.f.anon.unnest(arg)

    def _positions(self, array: Any) -> Any:
        return self.f.anon.generate_series(1, self.f.anon.length(array))

    def _elements(self, array: Any, dtype: Any, name: Any, position: Any) -> Any:
        """Return a FROM entry with the elements and their positions, counted from 1."""
        alias = exp.TableAlias(
            this=exp.to_identifier(f"_{name.name}", quoted=True),
            columns=[name, position],
        )
        if not dtype.value_type.is_nested():
            return exp.Lateral(
                this=self.f.anon.unnest(array), ordinality=True, alias=alias
            )
        # unnest() would also take the elements apart.
        n = exp.column("_position")
        rows = exp.select(self.f.anon.list_extract(array, n), n).from_(
            self._positions(array).as_(n.name)
        )
        return exp.Lateral(this=rows.subquery(), alias=alias)

    def visit_TableUnnest(
        self,
        op: Any,
        *,
        parent: Any,
        column: Any,
        column_name: str,
        offset: str | None,
        keep_empty: bool,
    ) -> Any:
        name, position = map(exp.to_identifier, ("_ibis_element", "_ibis_position"))
        new = {column_name: exp.column(name), offset: exp.column(position) - 1}
        columns = (
            new.get(c, exp.column(c, parent.alias_or_name, quoted=True)).as_(
                c, quoted=True
            )
            for c in op.schema.names
        )
        elements = self._elements(column, op.column.dtype, name, position)
        join = exp.Join(
            this=elements, on=exp.true(), side="LEFT" if keep_empty else None
        )
        return exp.select(*columns).from_(parent).join(join)

    def visit_ArrayMap(
        self, op: Any, *, arg: Any, body: Any, param: Any, index: Any
    ) -> Any:
        position = index or exp.to_identifier("_ibis_position")
        rows = (
            exp.select(body)
            if isinstance(op, ops.ArrayMap)
            else exp.select(exp.column(param)).where(body)
        )
        rows = rows.from_(self._elements(arg, op.arg.dtype, param, position))
        return self.if_(
            arg.is_(NULL), NULL, self.f.array(rows.order_by(exp.column(position)))
        )

    visit_ArrayFilter = visit_ArrayMap
