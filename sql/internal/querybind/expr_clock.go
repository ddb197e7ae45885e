package querybind

import (
	"context"
	"time"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/base/walltime"
	"skein/planner"
	"skein/sql/internal/bindenv"
)

// The ordinals of the parameters that stand for times.
const (
	// ClockParam is now(): the time of the transaction, if the environment has one, and otherwise the time of the statement.
	ClockParam = 0
	// StatementClockParam is the time of the statement. A cached plan cannot keep it as a parameter.
	StatementClockParam = -1
)

// clockFuncs are the functions that return them.
var clockFuncs = map[string]int{"now": ClockParam, "transaction_timestamp": ClockParam, "statement_timestamp": StatementClockParam}

// IsClock reports whether a parameter stands for a time.
func IsClock(p *planner.Param) bool { return p.Ordinal <= ClockParam }

// now returns now(), which has the same value everywhere in a statement.
func (b *ExprBinder) now(location int32) planner.Expr { return b.clock(ClockParam, location) }

func (b *ExprBinder) clock(ordinal int, location int32) planner.Expr {
	b.Clock = true
	return b.At(&planner.Param{Ordinal: ordinal, DataType: catalog.TimestampTZ}, location)
}

// Clock has the times of one execution.
type Clock struct{ Now, Statement *planner.Literal }

// NewClock returns the times of an execution. transaction may be zero. A nil statement stands for the current time.
func NewClock(transaction time.Time, statement *planner.Literal) Clock {
	if statement == nil {
		statement = TimeValue(walltime.Now())
	}
	if transaction.IsZero() {
		return Clock{statement, statement}
	}
	now := TimeValue(transaction)
	if now.Value.(int64) > statement.Value.(int64) { // The cluster's clock may be ahead of the gateway's.
		statement = now
	}
	return Clock{now, statement}
}

// ClockIn returns the times that a context has. Without a statement time, it uses the current time.
func ClockIn(ctx context.Context) Clock {
	return NewClock(bindenv.TransactionTime(ctx), StatementTimeIn(ctx)).InRoutine(bindenv.RoutineTime(ctx))
}

// InRoutine returns the times within a routine that the client has called at a time, unless that is zero. All its statements
// have that statement time, even in a later transaction.
func (c Clock) InRoutine(called time.Time) Clock {
	if !called.IsZero() {
		c.Statement = TimeValue(called)
	}
	return c
}

// StatementTimeIn returns the statement time that a context has, or nil.
func StatementTimeIn(ctx context.Context) *planner.Literal {
	if t := bindenv.StatementTime(ctx); !t.IsZero() {
		return TimeValue(t)
	}
	return nil
}

// Value returns the value of a parameter for which IsClock holds.
func (c Clock) Value(p *planner.Param) *planner.Literal {
	if p.Ordinal == StatementClockParam {
		return c.Statement
	}
	return c.Now
}

// TimeValue returns a time as a TIMESTAMPTZ.
func TimeValue(t time.Time) *planner.Literal {
	return &planner.Literal{Value: t.UnixMicro(), DataType: catalog.TimestampTZ}
}

// sqlValue binds the functions that are written without parentheses.
func (b *ExprBinder) sqlValue(f *pgquery.SQLValueFunction, c *ExprContext) (planner.Expr, error) {
	if e, ok := b.info(c).SessionValue(f); ok {
		return e, nil
	}
	if f.Op == pgquery.SQLValueFunctionOp_SVFOP_CURRENT_SCHEMA {
		b.Clock = true // so that the statement is not Timeless
		return b.info(c).CurrentSchema(f.Location), nil
	}
	return b.functions(c).Clock(f)
}
