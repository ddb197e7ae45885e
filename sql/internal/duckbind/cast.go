package duckbind

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/sqllex"
	"skein/internal/exec/scalar/duckfn"
	"skein/internal/semantics"
	"skein/internal/types/coltype"
	"skein/internal/types/pgtypes"
	"skein/planner"
	"skein/sql/internal/dialect"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/typecheck"
)

// Cast binds an explicit cast.
func (b *Binder) Cast(e planner.Expr, to sqltype.Type) (planner.Expr, error) {
	return b.castOrTry(e, to, false)
}

func (b *Binder) castOrTry(e planner.Expr, to sqltype.Type, try bool) (planner.Expr, error) {
	return b.lower(func() planner.Expr {
		switch from := e.Type(); {
		case sqltype.IsFloat(from) && sqltype.IsText(to.DataType) && to.MaxLength == 0:
			return b.text(e)
		case coltype.IsNested(from) && coltype.IsJSON(to.DataType):
			return b.cast(b.toJSON(e), to.DataType)
		case from.ID() == arrow.BOOL && sqltype.IsFloat(to.DataType):
			return b.cast(b.cast(e, catalog.Integer), to.DataType)
		case to.ID() == arrow.INTERVAL_MONTH_DAY_NANO && to.IntervalField == "" && typecheck.IsUntyped(e):
			return b.intervalBeforeUnit(e)
		case coltype.IsJSON(to.DataType) && isPrinted(from) && b.report.FollowsDuckDB():
			return b.cast(b.toJSON(e), to.DataType)
		}
		return b.castAsDuckDB(e, to, try)
	})
}

// castAsDuckDB binds the casts that the dialect of release 0.5 lacks. It returns nil for others.
func (b *Binder) castAsDuckDB(e planner.Expr, to sqltype.Type, try bool) (cast planner.Expr) {
	convert := func(e planner.Expr) planner.Expr {
		return b.step(func() (planner.Expr, error) {
			if try {
				return b.types.TryCast(e, to, b.location)
			}
			return b.types.ExplicitCast(e, to, b.location)
		})
	}
	text := typecheck.WrittenString(e)
	isBracketed := sqltype.IsText(e.Type()) || strings.HasPrefix(strings.TrimSpace(text), "[")
	switch from := e.Type(); {
	case try && b.types.Shapes.Of(e).IsDocument() && coltype.IsNested(to.DataType) && !coltype.HasEnum(to.DataType):
		return b.fromJSON(b.toJSON(e), to.DataType, false)
	case coltype.IsJSON(from) && coltype.IsNested(to.DataType) && !coltype.HasEnum(to.DataType) && b.report.FollowsDuckDB():
		return b.fromJSON(b.cast(e, catalog.JSON), to.DataType, !try)
	case from == catalog.JSON && isPrinted(to.DataType) && b.report.FollowsDuckDB(): // A string may hold the value.
		value := b.call("json_extract_string", e, b.typed(quoted("$")))
		if b.err == nil && try {
			cast, b.err = b.TryCast(value, to)
		} else if b.err == nil {
			cast, b.err = b.Cast(value, to)
		}
		if cast == nil {
			cast = convert(value)
		}
		return cast
	case isBracketed && to.ID() == arrow.LIST && !pgtypes.IsAlias(to.DataType) && !try && b.report.RunsAsDuckDB():
		return convert(b.internal(duckfn.Prefix+"array_text", e))
	case to.ID() == arrow.BINARY && strings.Contains(text[min(len(text), 1):], `\x`) && !strings.Contains(text, `\\`) && b.report.FollowsDuckDB():
		return convert(quoted(hexEscape.ReplaceAllStringFunc(text, toOctalEscape)))
	case try && isText(e):
		return nil
	}
	cast, b.err = b.types.DuckDB.Cast(e, to, b.location)
	return cast
}

// hexEscape is one byte in DuckDB's text of a blob.
var hexEscape = regexp.MustCompile(`\\x[[:xdigit:]]{2}`)

func toOctalEscape(escape string) string {
	value, _ := strconv.ParseUint(escape[2:], 16, 8)
	return fmt.Sprintf(`\%03o`, value)
}

// intervalBeforeUnit binds SELECT INTERVAL '7' DAYS, where the grammar has taken the unit for an alias.
func (b *Binder) intervalBeforeUnit(count planner.Expr) planner.Expr {
	stmt := b.report.Statement()
	lexer := sqllex.New(stmt.Text[stmt.Offset(b.report.LocationOf(count)):])
	lexer.Next()
	length, fractional := dialect.IntervalUnit(lexer.Next().Text)
	if length == "" {
		return nil
	}
	if count = b.cast(count, catalog.Double); !fractional {
		count = b.call("trunc", count)
	}
	return b.call("*", b.cast(quoted(length), catalog.Interval), count)
}

// TryCast binds TRY_CAST, which rounds a text such as '3.0' to an integer.
func (b *Binder) TryCast(e planner.Expr, to sqltype.Type) (planner.Expr, error) {
	if !isText(e) || !sqltype.IsInteger(to.DataType) {
		return b.castOrTry(e, to, true)
	}
	return b.lower(func() planner.Expr {
		shared := b.types.Let()
		e := shared.Share(b.typed(e), 2)
		number := b.tryCast(e, typecheck.TextNumber)
		return shared.Around(b.call("coalesce", b.tryCast(e, to.DataType), b.tryCast(number, to.DataType)))
	})
}

// hasOwnText reports whether text differs from what PostgreSQL's concat writes.
func hasOwnText(e planner.Expr) bool { return sqltype.IsFloat(e.Type()) || e.Type().ID() == arrow.BOOL }

// text converts a value to text. Floats are written as 3.0, inf and nan.
func (b *Binder) text(e planner.Expr) planner.Expr {
	text := b.cast(e, catalog.Text)
	if !sqltype.IsFloat(e.Type()) {
		return text
	}
	defer func(own semantics.Set) { b.report.Semantics = own }(b.report.Semantics)
	b.report.Semantics &^= semantics.DuckDBExpressions // The pattern means the same in all dialects.
	text = b.call("replace", b.call("lower", text), quoted("infinity"), quoted("inf"))
	return b.call("regexp_replace", text, quoted(`^(-?[0-9]+)$`), quoted(`\1.0`))
}
