"""The SQLGlot dialect "skein". Importing this module registers it.

Superset and Ibis parse a user's SQL, and send what SQLGlot writes for it. PostgreSQL's
dialect would drop IGNORE NULLS and PIVOT, and replace the functions that PostgreSQL lacks.
"""

from typing import Any, ClassVar

from sqlglot import exp, generator, transforms
from sqlglot.dialects.dialect import rename_func
from sqlglot.dialects.postgres import Postgres
from sqlglot.tokens import TokenType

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
# The clauses of JSON_VALUE, JSON_QUERY and JSON_EXISTS, without their operands.
_JSON_WORDS = """
    ARRAY AS CONDITIONAL DEFAULT EMPTY ERROR FALSE FORMAT JSON KEEP NULL OBJECT OMIT ON PASSING
    QUOTES RETURNING SCALAR STRING TRUE UNCONDITIONAL UNKNOWN WITH WITHOUT WRAPPER , """
# Keys in the meta of a node.
_PHRASE, _BARE = "skein_phrase", "skein_bare"


def _phrase(*parts: Any) -> Any:
    """Return a node of words and operands, which is written back in the same order."""
    phrase = exp.Tuple(
        expressions=[exp.var(p) if isinstance(p, str) else p for p in parts]
    )
    phrase.meta[_PHRASE] = True
    return phrase


def _json_operator(operator: str) -> Any:
    def parse(parser: Any, document: Any, key: Any) -> Any:
        while parser._match(TokenType.DCOLON):  # The cast belongs to the key.
            key = exp.Cast(this=key, to=parser._parse_types())
        return _phrase(document, operator, key)

    return parse


_JSON_PARSERS = {
    TokenType.ARROW: _json_operator("->"),
    TokenType.DARROW: _json_operator("->>"),
    TokenType.HASH_ARROW: _json_operator("#>"),
    TokenType.DHASH_ARROW: _json_operator("#>>"),
    TokenType.PLACEHOLDER: _json_operator("?"),
}


def _json_query(name: str) -> Any:
    def parse(parser: Any) -> Any:
        parts = [parser._parse_bitwise()]
        while parser._curr and parser._curr.token_type != TokenType.R_PAREN:
            previous = parts[-1] if isinstance(parts[-1], str) else None
            if previous == "RETURNING":
                part = parser._parse_types()
            elif previous == "AS":
                part = parser._parse_id_var()
            elif previous in (",", "DEFAULT", "PASSING"):
                part = parser._parse_disjunction()
            else:
                part = parser._match_texts(_JSON_WORDS.split())
                part = part and parser._prev.text.upper()
            if not part:
                parser.raise_error(f"Unexpected token in {name}")
                break
            parts.append(part)
        return exp.Anonymous(this=name, expressions=[_phrase(*parts)])

    return parse


def _as_select(operation: Any) -> Any:
    """Return a PIVOT, UNPIVOT or SUMMARIZE as the select list of a query of its source.

    Superset sets a LIMIT, finds the tables and adds its row filters only in a SELECT.
    """
    source = operation.this.pop()
    if isinstance(source, exp.Table):
        alias = source.args.get("alias") or source
        name = alias.this.copy() if isinstance(alias.this, exp.Identifier) else "source"
        source = exp.select("*").from_(source).subquery(name)
    elif not isinstance(source, exp.Subquery):
        source = exp.Subquery(this=source)
    return exp.Select(expressions=[operation]).from_(source)


def _operation_in_from(select: Any) -> Any:
    """Turn a result of _as_select() into SELECT * FROM (operation)."""
    operation = next(iter(select.expressions), None)
    if isinstance(operation, (exp.Pivot, exp.Summarize)):
        select.set("expressions", [exp.Star()])
        source = select.args["from_"].this
        is_pivot = isinstance(operation, exp.Pivot)
        operation.set("this", source if is_pivot else source.this)
        select.set("from_", exp.From(this=exp.Subquery(this=operation)))
    return select


class Skein(Postgres):
    """PostgreSQL's SQL with Skein's extensions."""

    class Tokenizer(Postgres.Tokenizer):
        KEYWORDS: ClassVar[Any] = {
            **Postgres.Tokenizer.KEYWORDS,
            **dict.fromkeys(("@?", "^@"), TokenType.DAT),
        }

    class Parser(Postgres.Parser):
        ARRAY_CONSTRUCTORS: ClassVar[Any] = {"ARRAY": exp.Array}
        FUNCTIONS: ClassVar[Any] = {"ARRAY": Postgres.Parser.FUNCTIONS["ARRAY"]}
        FUNCTION_PARSERS: ClassVar[Any] = {
            **{n: Postgres.Parser.FUNCTION_PARSERS[n] for n in _SPECIAL_FUNCTIONS},
            **{n: _json_query(n) for n in ("JSON_EXISTS", "JSON_QUERY", "JSON_VALUE")},
        }
        RANGE_PARSERS: ClassVar[Any] = {
            **Postgres.Parser.RANGE_PARSERS,
            TokenType.DAT: lambda self, left: _phrase(
                left, self._prev.text, self._parse_bitwise()
            ),
        }
        # Releases of SQLGlot look the JSON operators up in one of these two.
        JSON_OPERATORS = _JSON_PARSERS
        COLUMN_OPERATORS: ClassVar[Any] = {
            token: _JSON_PARSERS.get(token, parse)
            for token, parse in Postgres.Parser.COLUMN_OPERATORS.items()
        }

        def _parse_simplified_pivot(self, *arguments: Any, **options: Any) -> Any:
            pivot = super()._parse_simplified_pivot(*arguments, **options)
            return self._parse_query_modifiers(_as_select(pivot))

        def _parse_statement(self) -> Any:
            return self._parse_short_query() or super()._parse_statement()

        def _parse_wrapped_select(self, *arguments: Any, **options: Any) -> Any:
            parse = super()._parse_wrapped_select
            return self._parse_short_query() or parse(*arguments, **options)

        def _parse_select(self, *arguments: Any, **options: Any) -> Any:
            operator = (*self.SET_OPERATIONS, TokenType.ALL)
            follows = self._prev and self._prev.token_type in operator
            if follows and self._match(TokenType.TABLE):
                table = exp.select("*").from_(self._parse_table_parts())
                return self._parse_query_modifiers(table)
            return super()._parse_select(*arguments, **options)

        def _parse_short_query(self) -> Any:
            """Parse TABLE t or SUMMARIZE, which SQLGlot takes for a column and its alias."""
            if self._match(TokenType.TABLE):
                query = exp.select("*").from_(self._parse_table_parts())
                return self._parse_set_operations(self._parse_query_modifiers(query))
            is_word = self._match(TokenType.VAR, advance=False)
            if is_word and self._next and self._match_text_seq("SUMMARIZE"):
                source = self._parse_short_query() or self._parse_table()
                return _as_select(exp.Summarize(this=source))
            return None

        def _parse_bracket(self, this: Any = None) -> Any:
            """Distinguish [1, 2], whose subscripts can count from the end, from ARRAY[1, 2]."""
            bare = not this and self._match(TokenType.L_BRACKET, advance=False)
            parsed = super()._parse_bracket(this)
            if bare:
                array = parsed
                while isinstance(array, exp.Bracket):
                    array = array.this
                array.meta[_BARE] = True
            return parsed

        def _parse_interval(self, *arguments: Any, **options: Any) -> Any:
            """Keep the value and its unit apart. '1.5' DAY is not '1.5 DAY'."""
            start = self._index
            if self._match(TokenType.INTERVAL) and (value := self._parse_primary()):
                units = []
                while self._match_texts({"TO", *self.dialect.VALID_INTERVAL_UNITS}):
                    units.append(self._prev.text)
                precision = self._match(TokenType.L_PAREN, advance=False)
                if (units or value.is_string) and not precision:
                    return _phrase("INTERVAL", value, *units)
            self._retreat(start)
            return super()._parse_interval(*arguments, **options)

        def _parse_type(self, *arguments: Any, **options: Any) -> Any:
            """Apply the cast in DATE '2024-01-31'::text to the date."""
            start = self._index
            if self._curr and self._curr.token_type != TokenType.INTERVAL:
                kind = self._parse_types(check_func=True, allow_identifiers=False)
                if kind and self._match_pair(
                    TokenType.STRING, TokenType.DCOLON, advance=False
                ):
                    constant = exp.Cast(this=self._parse_string(), to=kind)
                    return self._parse_column_ops(constant)
            self._retreat(start)
            return super()._parse_type(*arguments, **options)

        def _parse_partition_and_order(self) -> Any:
            """Accept GROUPS wherever ROWS begins a frame. SQLGlot keeps the word."""
            clauses = super()._parse_partition_and_order()
            if self._match_text_seq("GROUPS", advance=False):
                self._curr.token_type = TokenType.ROWS
            return clauses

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
            exp.Select: transforms.preprocess(
                [_operation_in_from, transforms.eliminate_semi_and_anti_joins]
            ),
        }

        ignorenulls_sql = generator.Generator.ignorenulls_sql
        respectnulls_sql = generator.Generator.respectnulls_sql
        star_sql = generator.Generator.star_sql

        def tuple_sql(self, node: Any) -> Any:
            if node.meta.get(_PHRASE):
                return " ".join(map(self.sql, node.expressions))
            return super().tuple_sql(node)

        def array_sql(self, array: Any) -> Any:
            if array.meta.get(_BARE):
                return f"[{self.expressions(array, flat=True)}]"
            if array.expressions and isinstance(array.expressions[0], exp.SetOperation):
                return self.func("ARRAY", array.expressions[0])
            return super().array_sql(array)

        def bracket_sql(self, bracket: Any) -> Any:
            if bracket.this.meta.get(_BARE):
                return generator.Generator.bracket_sql(self, bracket)
            return super().bracket_sql(bracket)

        def struct_sql(self, struct: Any) -> str:
            fields = (
                f"{self.sql(exp.Literal.string(field.name))}: {self.sql(field.expression)}"
                for field in struct.expressions
            )
            return "{" + ", ".join(fields) + "}"
