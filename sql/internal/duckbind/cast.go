package duckbind

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/coltype"
	"skein/internal/base/sqllex"
	"skein/planner"
	"skein/sql/internal/dialect"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/typecheck"
)

// Cast binds an explicit cast.
func (b *Binder) Cast(e planner.Expr, to sqltype.Type) (planner.Expr, error) {
	return b.lower(func() planner.Expr {
		switch from := e.Type(); {
		case sqltype.IsFloat(from) && sqltype.IsText(to.DataType) && to.MaxLength == 0:
			return b.text(e)
		case coltype.IsNested(from) && coltype.IsJSON(to.DataType):
			return b.cast(b.call("to_json", e), to.DataType)
		case from.ID() == arrow.BOOL && sqltype.IsFloat(to.DataType):
			return b.cast(b.cast(e, catalog.Integer), to.DataType)
		case to.ID() == arrow.INTERVAL_MONTH_DAY_NANO && to.IntervalField == "" && typecheck.IsUntyped(e):
			return b.intervalBeforeUnit(e)
		}
		return nil
	})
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
		return b.Cast(e, to)
	}
	return b.lower(func() planner.Expr {
		shared := b.types.Let()
		e := shared.Share(b.typed(e), 2)
		number := b.tryCast(e, catalog.Decimal(catalog.MaxDecimalPrecision, 18))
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
	text = b.call("replace", b.call("lower", text), quoted("infinity"), quoted("inf"))
	return b.call("regexp_replace", text, quoted(`^(-?[0-9]+)$`), quoted(`\1.0`))
}
