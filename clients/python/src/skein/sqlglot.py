"""The SQLGlot dialect "skein". Importing this module registers it.

Superset and Ibis parse a user's SQL, and send what SQLGlot writes for it. PostgreSQL's
dialect would drop IGNORE NULLS and PIVOT, and replace the functions that PostgreSQL lacks.
"""

from typing import Any, ClassVar

from sqlglot import exp, generator, transforms
from sqlglot.dialects.dialect import rename_func
from sqlglot.dialects.postgres import Postgres

# Functions whose arguments have a syntax of their own. All others stay as they are written.
_SPECIAL_FUNCTIONS = (
    "CAST",
    "EXTRACT",
    "JSON_OBJECT",
    "JSON_OBJECTAGG",
    "NORMALIZE",
    "OVERLAY",
    "POSITION",
    "SUBSTRING",
    "TRIM",
    "TRY_CAST",
)
_NATIVE = (exp.JSONObjectAgg, exp.Pivot, exp.TryCast)


def _arrow(kind: Any, operator: str) -> Any:
    """Keep -> or ->> before a computed key. json_extract_path() takes only some types."""
    of_path = Postgres.Generator.TRANSFORMS[kind]
    return lambda self, e: (
        of_path(self, e)
        if isinstance(e.expression, exp.JSONPath)
        else self.binary(e, operator)
    )


class Skein(Postgres):
    """PostgreSQL's SQL with Skein's extensions."""

    class Parser(Postgres.Parser):
        FUNCTIONS: ClassVar[Any] = {"ARRAY": Postgres.Parser.FUNCTIONS["ARRAY"]}
        FUNCTION_PARSERS: ClassVar[Any] = {
            name: Postgres.Parser.FUNCTION_PARSERS[name] for name in _SPECIAL_FUNCTIONS
        }

        def _negate_range(self, this: Any = None) -> Any:
            """Keep the meaning of NOT LIKE ALL, whose NOT moves to the front."""
            negated = super()._negate_range(this)
            if isinstance(negated, exp.Not) and isinstance(
                old := this.expression, (exp.All, exp.Any)
            ):
                other = exp.Any if isinstance(old, exp.All) else exp.All
                old.replace(other(this=old.this))
            return negated

        def _parse_is(self, this: Any) -> Any:
            """Keep IS NOT NULL. For a row, it is not the opposite of IS NULL."""
            test = super()._parse_is(this)
            if isinstance(test, exp.Not) and isinstance(test.this.expression, exp.Null):
                return exp.Is(this=this, expression=exp.Not(this=exp.Null()))
            return test

    class Generator(Postgres.Generator):
        MULTI_ARG_DISTINCT = True
        STAR_EXCEPT = "EXCLUDE"
        TRANSFORMS: ClassVar[Any] = {
            **{
                k: v
                for k, v in Postgres.Generator.TRANSFORMS.items()
                if k not in _NATIVE
            },
            # Ibis adds these to PostgreSQL's dialect, but may be imported later.
            exp.DateFromParts: rename_func("make_date"),
            exp.RegexpSplit: rename_func("regexp_split_to_array"),
            exp.JSONExtract: _arrow(exp.JSONExtract, "->"),
            exp.JSONExtractScalar: _arrow(exp.JSONExtractScalar, "->>"),
            exp.Select: transforms.preprocess(
                [transforms.eliminate_semi_and_anti_joins]
            ),
        }

        ignorenulls_sql = generator.Generator.ignorenulls_sql
        respectnulls_sql = generator.Generator.respectnulls_sql
        star_sql = generator.Generator.star_sql

        def struct_sql(self, struct: Any) -> str:
            fields = (
                f"{self.sql(exp.Literal.string(field.name))}: {self.sql(field.expression)}"
                for field in struct.expressions
            )
            return "{" + ", ".join(fields) + "}"
