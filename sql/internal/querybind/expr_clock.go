package querybind

import (
	"math"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/planner"
)

// ClockParam is the ordinal of the parameter that stands for the time at which
// a statement is executed.
const ClockParam = 0

// clockFuncs are the functions that return it.
var clockFuncs = map[string]bool{"now": true, "statement_timestamp": true, "transaction_timestamp": true}

// now is the time of the statement, the same wherever it is asked for.
func (b *ExprBinder) now(location int32) planner.Expr {
	b.Clock = true
	return b.At(&planner.Param{Ordinal: ClockParam, DataType: catalog.TimestampTZ}, location)
}

// roundedNow is the time of the statement with so many digits after the seconds.
func (b *ExprBinder) roundedNow(digits, location int32) (planner.Expr, error) {
	nanos := func(n int64) planner.Expr {
		return &planner.Literal{Value: arrow.MonthDayNanoInterval{Nanoseconds: n}, DataType: catalog.Interval}
	}
	step := int64(math.Pow10(9 - int(min(digits, 6))))
	later, err := b.types.Call("+", []planner.Expr{b.now(location), nanos(step / 2)}, location)
	if err != nil {
		return nil, err
	}
	origin := &planner.Literal{Value: int64(0), DataType: catalog.TimestampTZ}
	return b.types.Call("date_bin", []planner.Expr{nanos(step), later, origin}, location)
}

// sqlValue binds CURRENT_DATE and its like, in the session's time zone.
func (b *ExprBinder) sqlValue(f *pgquery.SQLValueFunction, c *ExprContext) (planner.Expr, error) {
	if e, ok := b.info(c).Who(f); ok {
		return e, nil
	}
	now := b.now(f.Location)
	if f.Typmod >= 0 {
		var err error
		if now, err = b.roundedNow(f.Typmod, f.Location); err != nil {
			return nil, err
		}
	}
	switch f.Op {
	case pgquery.SQLValueFunctionOp_SVFOP_CURRENT_TIMESTAMP, pgquery.SQLValueFunctionOp_SVFOP_CURRENT_TIMESTAMP_N:
		return now, nil
	case pgquery.SQLValueFunctionOp_SVFOP_CURRENT_SCHEMA:
		return b.At(&planner.Literal{Value: CurrentSchema(b.session), DataType: catalog.Text}, f.Location), nil
	case pgquery.SQLValueFunctionOp_SVFOP_CURRENT_DATE:
		return b.types.Cast(now, catalog.Date, f.Location), nil
	case pgquery.SQLValueFunctionOp_SVFOP_LOCALTIMESTAMP, pgquery.SQLValueFunctionOp_SVFOP_LOCALTIMESTAMP_N:
		return b.types.Cast(now, catalog.Timestamp, f.Location), nil
	case pgquery.SQLValueFunctionOp_SVFOP_LOCALTIME, pgquery.SQLValueFunctionOp_SVFOP_LOCALTIME_N:
		return b.At(&planner.Cast{Arg: b.types.Cast(now, catalog.Timestamp, f.Location), DataType: catalog.Time}, f.Location), nil
	}
	return nil, b.Unsupported(f.Location, "CURRENT_TIME, whose type is timetz,").WithHint("Use LOCALTIME.")
}

// ClockValue is the current time as the value of the clock parameter.
func ClockValue() *planner.Literal {
	return &planner.Literal{Value: time.Now().UnixMicro(), DataType: catalog.TimestampTZ}
}
