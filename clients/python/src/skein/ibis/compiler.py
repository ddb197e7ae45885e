"""The differences from Ibis's PostgreSQL compiler."""

from typing import Any

import ibis.expr.datatypes as dt
import ibis.expr.operations as ops
from ibis.backends.sql.compilers.base import ALL_OPERATIONS, NULL, SQLGlotCompiler
from ibis.backends.sql.compilers.postgres import PostgresCompiler
from ibis.common.exceptions import UnsupportedOperationError
from sqlglot import exp

from ..sqlglot import Skein
from .arrays import ArrayCompiler, call
from .datatypes import SkeinType


def _present(value: Any, where: Any) -> Any:
    """Return an aggregate's filter that also skips NULLs."""
    return exp.and_(exp.paren(value).is_(NULL).not_(), where)


class SkeinCompiler(ArrayCompiler):
    """Writes Skein's SQL."""

    dialect = Skein
    type_mapper = SkeinType

    UNSUPPORTED_OPS = tuple(
        op for op in ALL_OPERATIONS if op.__name__.startswith(("Geo", "Map"))
    )

    def __init__(self) -> None:
        super().__init__()
        # Inherited methods need SQLGlot to translate their functions. Those of f.anon stay.
        self.f = PostgresCompiler().f

    def to_sqlglot(self, expr: Any, **options: Any) -> Any:
        # PostgreSQL's compiler converts JSON to text here, which Arrow results have already.
        tree = SQLGlotCompiler.to_sqlglot(self, expr, **options)
        # Ibis puts one node in several places. SQLGlot rewrites nodes in place, and would
        # change the wrong one of them. In a copy, each place has its own node.
        return tree.copy()

    def _aggregate(self, name: str, *args: Any, where: Any, order_by: Any = ()) -> Any:
        if order_by:
            args = (*args[:-1], exp.Order(this=args[-1], expressions=list(order_by)))
        call = self.f.anon[name](*args)
        return (
            call
            if where is None
            else exp.Filter(this=call, expression=exp.Where(this=where))
        )

    def visit_SQLQueryResult(
        self, op: Any, *, query: str, schema: Any, source: Any
    ) -> Any:
        # The text stays as it is written. It may end with a comment.
        text = exp.Subquery(this=exp.Var(this=query.rstrip("; \t\r\n") + "\n"))
        return exp.select("*").from_(text).subquery()

    def visit_TableWithEnums(self, op: Any, *, enums: Any, **table: Any) -> Any:
        columns = {name: exp.column(name, quoted=True) for name in op.schema}
        for name in enums:
            columns[name] = self.cast(columns[name], op.schema[name]).as_(
                name, quoted=True
            )
        return exp.select(*columns.values()).from_(
            self.visit_DatabaseTable(op, **table)
        )

    def visit_Sample(self, op: Any, *, parent: Any, **options: Any) -> Any:
        parent = parent.copy()  # Only a table takes TABLESAMPLE, also below its casts.
        super().visit_Sample(op, parent=parent.find(exp.Table), **options)
        return exp.select("*").from_(parent)

    def visit_JoinLink(self, op: Any, *, how: str, table: Any, predicates: Any) -> Any:
        if how == "positional":
            raise UnsupportedOperationError("Skein has no positional join")
        if how == "asof":
            return exp.Join(
                this=table, method="ASOF", side="LEFT", on=exp.and_(*predicates)
            )
        return super().visit_JoinLink(op, how=how, table=table, predicates=predicates)

    def visit_NonNullLiteral(self, op: Any, *, value: Any, dtype: Any) -> Any:
        if dtype.is_binary():
            return self.cast("\\x" + value.hex(), dtype)
        if dtype.is_floating():  # A bare constant would be a decimal.
            return self.cast(repr(float(value)), dtype)
        if dtype.is_json() or dtype.is_map():
            return self.cast(str(value), dtype)
        if dtype.is_struct():
            fields = (
                self.visit_Literal(ops.Literal(value[n], t), value=value[n], dtype=t)
                for n, t in dtype.items()
            )
            return self.cast(self.f.anon.row(*fields), dtype)
        if dtype.is_array():
            array = self.visit_DefaultLiteral(op, value=value, dtype=dtype)
            return self.visit_Array(op, exprs=array.expressions)
        return super().visit_NonNullLiteral(op, value=value, dtype=dtype)

    def visit_Cast(self, op: Any, *, arg: Any, to: Any) -> Any:
        source = op.arg.dtype
        if source.is_boolean() and to.is_numeric():
            return self.cast(self.cast(arg, dt.int32), to)
        if source.is_numeric() and to.is_boolean():
            return exp.paren(exp.paren(arg).neq(0))
        if source.is_timestamp() and to.is_integer():
            return self.visit_ExtractEpochSeconds(op, arg=arg)
        if source.is_numeric() and to.is_timestamp():
            return self.cast(self.f.anon.to_timestamp(arg), to)
        if source.is_string() and to.is_binary():
            return self.f.anon.convert_to(arg, "UTF8")
        if source.is_binary() and to.is_string():
            return self.f.anon.convert_from(arg, "UTF8")
        return super().visit_Cast(op, arg=arg, to=to)

    def visit_TryCast(self, op: Any, *, arg: Any, to: Any) -> Any:
        cast = self.visit_Cast(op, arg=arg, to=to)
        return (
            exp.TryCast(this=cast.this, to=cast.to)
            if isinstance(cast, exp.Cast)
            else cast
        )

    # Numbers. PostgreSQL's compiler goes through NUMERIC, which has 9 places in Skein.

    visit_Log2 = call("log2")
    visit_Log10 = call("log10")

    def visit_Log(self, op: Any, *, arg: Any, base: Any) -> Any:
        return self.f.anon.ln(arg) if base is None else self.f.anon.log(base, arg)

    def visit_Round(self, op: Any, *, arg: Any, digits: Any) -> Any:
        if op.arg.dtype.is_integer():
            arg = self.cast(arg, dt.Decimal(38, 0))
        return self.cast(self.f.anon.round(arg, self.cast(digits, dt.int32)), op.dtype)

    def visit_Divide(self, op: Any, *, left: Any, right: Any) -> Any:
        return self.binop(exp.Div, self.cast(left, dt.float64), right)

    def visit_FloorDivide(self, op: Any, *, left: Any, right: Any) -> Any:
        kinds = op.left.dtype, op.right.dtype
        if any(kind.is_floating() or kind.is_decimal() for kind in kinds):
            quotient = self.binop(exp.Div, left, right)
            quotient.set("typed", True)  # SQLGlot then leaves a decimal exact.
            return self.cast(self.f.floor(quotient), op.dtype)
        # A float has too few digits for integers. div rounds towards zero.
        left, right = (self.cast(x, dt.Decimal(38, 0)) for x in (left, right))
        remainder = self.f.sign(self.binop(exp.Mod, left, right))
        too_high = self.if_(remainder.eq(-self.f.sign(right)), 1, 0)
        return self.cast(self.f.anon.div(left, right) - too_high, op.dtype)

    def visit_Modulus(self, op: Any, *, left: Any, right: Any) -> Any:
        return self.binop(exp.Mod, left, right)

    # Aggregates

    def visit_First(
        self, op: Any, *, arg: Any, where: Any, order_by: Any, include_null: bool
    ) -> Any:
        where = where if include_null else _present(arg, where)
        return self._aggregate(type(op).__name__, arg, where=where, order_by=order_by)

    visit_Last = visit_First

    def visit_Arbitrary(self, op: Any, *, arg: Any, where: Any) -> Any:
        return self._aggregate("any_value", arg, where=where)

    def _argminmax(self, op: Any, *, arg: Any, key: Any, where: Any, desc: bool) -> Any:
        order = [exp.Ordered(this=key, desc=desc)]
        return self._aggregate("first", arg, where=_present(key, where), order_by=order)

    def visit_Correlation(self, op: Any, *, how: str, **operands: Any) -> Any:
        # The coefficient of a sample equals that of a population.
        return super().visit_Correlation(op, how="pop", **operands)

    def visit_ApproxCountDistinct(self, op: Any, *, arg: Any, where: Any) -> Any:
        return self._aggregate("approx_count_distinct", arg, where=where)

    # Text

    visit_RegexExtract = call("regexp_extract")
    visit_Hash = call("skein_hash")

    def visit_StringSplit(self, op: Any, *, arg: Any, delimiter: Any) -> Any:
        pieces = self.f.anon.string_to_array(arg, delimiter)  # An empty text has none.
        return self.if_(self.f.anon.length(arg).eq(0), self.f.array(""), pieces)

    def visit_HexDigest(self, op: Any, *, arg: Any, how: str) -> Any:
        if how == "md5":
            return self.f.anon.md5(arg)
        return self.f.anon.encode(self.visit_HashBytes(op, arg=arg, how=how), "hex")

    def visit_HashBytes(self, op: Any, *, arg: Any, how: str) -> Any:
        if how == "md5":
            return self.f.anon.decode(self.f.anon.md5(arg), "hex")
        if op.arg.dtype.is_string():
            arg = self.f.anon.convert_to(arg, "UTF8")
        return self.f.anon[how](arg)

    # Dates and times

    visit_Strftime = call("strftime")

    def visit_StringToTimestamp(self, op: Any, *, arg: Any, format_str: Any) -> Any:
        return self.cast(self.f.anon.strptime(arg, format_str), op.dtype)

    visit_StringToDate = visit_StringToTime = visit_StringToTimestamp

    def visit_TimestampDelta(self, op: Any, *, part: Any, left: Any, right: Any) -> Any:
        return self.f.anon.date_diff(part, right, left)

    visit_DateDelta = visit_TimeDelta = visit_TimestampDelta

    def visit_DateDiff(self, op: Any, *, left: Any, right: Any) -> Any:
        return self.f.anon.to_days(self.binop(exp.Sub, left, right))

    def visit_DateAdd(self, op: Any, *, left: Any, right: Any) -> Any:
        return self.cast(self.binop(exp.Add, left, right), op.dtype)

    def visit_DateSub(self, op: Any, *, left: Any, right: Any) -> Any:
        return self.cast(self.binop(exp.Sub, left, right), op.dtype)

    def visit_DateTruncate(self, op: Any, *, arg: Any, unit: Any) -> Any:
        return self.cast(self.visit_TimestampTruncate(op, arg=arg, unit=unit), op.dtype)

    def visit_ExtractEpochSeconds(self, op: Any, *, arg: Any) -> Any:
        return self.cast(self.f.floor(self.f.extract("epoch", arg)), dt.int64)

    def visit_TimestampFromUNIX(self, op: Any, *, arg: Any, unit: Any) -> Any:
        if unit.short == "s":
            return self.f.anon.timezone("UTC", self.f.anon.to_timestamp(arg))
        if unit.short == "ns":
            raise UnsupportedOperationError("Skein makes no timestamp of nanoseconds")
        return self.f.anon["epoch_ms" if unit.short == "ms" else "make_timestamp"](arg)

    def visit_TimestampBucket(
        self, op: Any, *, arg: Any, interval: Any, offset: Any
    ) -> Any:
        origin = self.cast("1970-01-01", op.arg.dtype)
        return self.f.anon.time_bucket(
            interval, arg, origin if offset is None else origin + offset
        )

    def _make_interval(self, arg: Any, unit: Any) -> Any:
        one = {"Q": "3 months"}.get(unit.short, f"1 {unit.singular}")
        return exp.paren(exp.paren(arg) * self.cast(one, dt.Interval(unit)))

    # Structs and JSON

    def visit_StructColumn(self, op: Any, *, names: Any, values: Any) -> Any:
        return self.cast(self.f.anon.row(*values), op.dtype)

    def visit_StructField(self, op: Any, *, arg: Any, field: str) -> Any:
        return exp.Dot(
            this=exp.paren(arg), expression=exp.to_identifier(field, quoted=True)
        )

    def visit_JSONGetItem(self, op: Any, *, arg: Any, index: Any) -> Any:
        name = "jsonb_extract_path" if op.arg.dtype.binary else "json_extract_path"
        return self.cast(self.f.anon[name](arg, self.cast(index, dt.string)), op.dtype)

    def json_extract_path_text(self, op: Any, arg: Any) -> Any:
        return self.f.anon.json_extract_string(arg, "$")

    def visit_UnwrapJSONInt64(self, op: Any, *, arg: Any) -> Any:
        text = self.cast(arg, dt.string)
        return exp.TryCast(this=text, to=self.type_mapper.from_ibis(op.dtype))
