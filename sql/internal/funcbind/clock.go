package funcbind

import (
	"math"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/syntax"
)

// roundedNow returns the time of the statement, rounded to the given number of fractional digits.
func (b *Binder) roundedNow(digits, location int32) (planner.Expr, error) {
	nanos := func(n int64) planner.Expr {
		return &planner.Literal{Value: arrow.MonthDayNanoInterval{Nanoseconds: n}, DataType: catalog.Interval}
	}
	step := int64(math.Pow10(9 - int(min(digits, 6))))
	later, err := b.types.Call("+", []planner.Expr{b.operands.Now(location), nanos(step / 2)}, location)
	if err != nil {
		return nil, err
	}
	origin := &planner.Literal{Value: int64(0), DataType: catalog.TimestampTZ}
	return b.types.Call("date_bin", []planner.Expr{nanos(step), later, origin}, location)
}

// Clock binds CURRENT_DATE and its like, in the session's time zone.
func (b *Binder) Clock(f *pgquery.SQLValueFunction) (planner.Expr, error) {
	now := b.operands.Now(f.Location)
	if f.Typmod >= 0 {
		var err error
		if now, err = b.roundedNow(f.Typmod, f.Location); err != nil {
			return nil, err
		}
	}
	switch f.Op {
	case pgquery.SQLValueFunctionOp_SVFOP_CURRENT_TIMESTAMP, pgquery.SQLValueFunctionOp_SVFOP_CURRENT_TIMESTAMP_N:
		return now, nil
	case pgquery.SQLValueFunctionOp_SVFOP_CURRENT_DATE:
		return b.types.Cast(now, catalog.Date, f.Location), nil
	case pgquery.SQLValueFunctionOp_SVFOP_LOCALTIMESTAMP, pgquery.SQLValueFunctionOp_SVFOP_LOCALTIMESTAMP_N:
		return b.types.Cast(now, catalog.Timestamp, f.Location), nil
	case pgquery.SQLValueFunctionOp_SVFOP_LOCALTIME, pgquery.SQLValueFunctionOp_SVFOP_LOCALTIME_N:
	default:
		if !b.FollowsDuckDB() {
			return b.types.Cast(now, coltype.TimeTZ, f.Location), syntax.RequireGate(b.Reporter, compat.TimesWithZone, f.Location, "CURRENT_TIME")
		}
		if err := syntax.AdmitForm(b.Reporter, f.Location, "CURRENT_TIME"); err != nil {
			return nil, err
		}
	}
	return b.At(&planner.Cast{Arg: b.types.Cast(now, catalog.Timestamp, f.Location), DataType: catalog.Time}, f.Location), nil
}
