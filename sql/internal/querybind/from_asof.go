package querybind

import (
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/base/walltime"
	"skein/planner"
	"skein/sql/internal/bindenv"
	"skein/sql/internal/ir"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
	"skein/sqlstate"
)

// HistoryBinder binds historical reads: AS OF SYSTEM TIME and the changes of a table.
type HistoryBinder struct {
	*syntax.Reporter
	// Present is the time from which the statement's relative times count, or nil. It is also the time of execution, so
	// that now() has one value.
	Present *planner.Literal

	session Session
	names   *Resolver
	scalar  *ExprBinder
	types   *typecheck.Checker
}

// Withheld returns the ordinals of the columns that the session may not read in a historical table. The descriptor
// keeps those columns, because its tablets may be keyed by them.
func (b *Resolver) Withheld(t *catalog.Table, location int32) ([]int, error) {
	guard := b.Env.History.Columns
	if guard == nil || t.AsOf == 0 {
		return nil, nil
	}
	ordinals, err := guard.Withheld(t)
	return ordinals, b.WithLocation(err, location)
}

const asOfClause = "AS OF SYSTEM TIME"

// pastRelation binds a FROM entry with AS OF SYSTEM TIME.
func (b *Binder) pastRelation(r *pgquery.RangeVar, at *pgquery.Node) (*Source, error) {
	if r.Catalogname != "" {
		return b.Files.catalogTable(r, at)
	}
	if err := b.CheckTableRef(r, "alias"); err != nil {
		return nil, err
	}
	if b.Scalar.names.view != nil {
		return nil, b.Unsupported(r.Location, asOfClause+" in a %s", b.Scalar.names.view.kind()).WithHint("History is kept only for a limited time. Store the rows with CREATE TABLE AS.")
	}
	if b.CTEs.findCTE(r) != nil {
		return nil, b.ErrorAt(sqlstate.WrongObjectType, r.Location, "%q is a WITH query, which has no history", r.Relname).
			WithHint("Put AS OF SYSTEM TIME after the tables that it reads.")
	}
	t, err := b.History.PastTable(r, at)
	if sqlstate.CodeOf(err) == sqlstate.WrongObjectType {
		return pastView(b, r, at, err)
	} else if err != nil {
		return nil, err
	}
	return b.relationSource(t, r, nil)
}

// PastTable looks a table up at the time of an AS OF SYSTEM TIME.
func (b *HistoryBinder) PastTable(r *pgquery.RangeVar, at *pgquery.Node) (*catalog.Table, error) {
	history := b.names.Env.History.Tables
	if history == nil {
		return nil, b.Unsupported(r.Location, asOfClause+" without a cluster")
	}
	when, err := b.systemTime(history, at, asOfClause)
	if err != nil {
		return nil, b.WithLocation(err, syntax.Location(at))
	}
	t, err := history.TableAt(b.names.Ctx, r.Schemaname, r.Relname, when)
	return t, b.WithLocation(err, r.Location)
}

// clock returns the times of the statement, and fixes them as the times of its execution.
func (b *HistoryBinder) clock(history bindenv.HistoryCatalog) Clock {
	// After a clock was set back, the history's times are ahead of the time of day. Only its clauses then count from there.
	if now := history.Now(); walltime.IsFarAhead(now) {
		return NewClock(time.Time{}, TimeValue(now))
	}
	b.Present = TimeValue(history.Now())
	return NewClock(b.names.Env.Session.TransactionTime, b.Present)
}

// systemTime evaluates a time. It returns the zero time if that depends on a parameter without a value.
func (b *HistoryBinder) systemTime(history bindenv.HistoryCatalog, n *pgquery.Node, clause string) (time.Time, error) {
	e, err := b.scalar.Expr(n, &ExprContext{Scope: &Scope{}, Clause: clause, noColumns: clause})
	if text := n.GetAConst().GetSval(); err == nil && text != nil && b.timestamp(text.Sval) != nil {
		e, err = b.types.Convert(e, catalog.TimestampTZ) // A policy or a barrier view then stores it with its offset.
	} else if err == nil {
		e, err = b.types.DefaultToText(e)
	}
	if err != nil {
		return time.Time{}, err
	}
	switch e.Type().ID() {
	case arrow.STRING, arrow.TIMESTAMP, arrow.DATE32, catalog.Interval.ID():
	default:
		return time.Time{}, sqlstate.New(sqlstate.DatatypeMismatch, "%s takes a timestamp or a negative interval, not %s", clause, catalog.TypeName(e.Type()))
	}
	if planner.IsVolatile(e) || NeedsSession(e) {
		return time.Time{}, sqlstate.New(sqlstate.FeatureNotSupported, "the time of %s must be a constant", clause)
	}
	clock, open := b.clock(history), false
	evaluate := func(e planner.Expr) (*planner.Literal, error) {
		e, err := ir.Substitute(e, func(p *planner.Param) (planner.Expr, error) {
			if IsClock(p) {
				return clock.Value(p), nil
			}
			if value := history.Argument(p.Ordinal); value != nil {
				return typecheck.CastIn(b.session.Zone, value, p.DataType), nil
			}
			open = true
			return p, nil
		})
		if err != nil || open {
			return nil, err
		}
		return ir.EvaluateUntil(b.names.Ctx, e)
	}
	value, err := evaluate(e)
	if err != nil || open {
		return time.Time{}, err
	}
	if value.Value == nil {
		return time.Time{}, sqlstate.New(sqlstate.NullValueNotAllowed, "the time of %s is NULL", clause)
	}
	if e, err = b.instant(value, clock.Now); err == nil {
		value, err = evaluate(e)
	}
	if err != nil {
		return time.Time{}, err
	}
	micros := value.Value.(int64)
	if micros > clock.Statement.Value.(int64) {
		return time.Time{}, sqlstate.New(sqlstate.InvalidParameter, "the time of %s is in the future: it is %s now", clause, catalog.TimeText(history.Now())).
			WithHint("Write a negative interval such as '-10m', or an earlier timestamp. One without an offset is in the session's time zone.")
	}
	return time.UnixMicro(max(micros, 1)), nil
}

// timestamp returns a text as a TIMESTAMPTZ, or nil if it begins with a sign or is no timestamp.
func (b *HistoryBinder) timestamp(text string) planner.Expr {
	stamp, err := b.types.Convert(typecheck.UntypedString(text), catalog.TimestampTZ)
	if err != nil || strings.HasPrefix(strings.TrimSpace(text), "-") {
		return nil
	}
	return stamp
}

// instant converts the value of AS OF SYSTEM TIME to a TIMESTAMPTZ. An interval counts from now.
func (b *HistoryBinder) instant(value, now *planner.Literal) (planner.Expr, error) {
	if text, ok := value.Value.(string); ok {
		if stamp := b.timestamp(text); stamp != nil {
			return stamp, nil
		}
		var err error
		if value, err = ir.Evaluate(typecheck.CastIn(b.session.Zone, value, catalog.Interval)); err != nil {
			return nil, sqlstate.New(sqlstate.InvalidDatetime, "%.100q is neither a timestamp nor an interval", text).
				WithHint("Write a timestamp such as '2026-01-01 10:00', or a negative interval such as '-10m'.")
		}
	}
	if value.DataType.ID() == catalog.Interval.ID() {
		return b.types.Call("+", []planner.Expr{now, value}, -1)
	}
	return typecheck.CastIn(b.session.Zone, value, catalog.TimestampTZ), nil
}
