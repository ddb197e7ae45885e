package rollup

import (
	"math"
	"time"

	"skein/catalog"
	"skein/planner"
	"skein/sqlstate"
)

// NoPeriod is the oldest period of no rows.
const NoPeriod = math.MaxInt64

// Oldest runs a query for one TIMESTAMPTZ. It returns its microseconds, or NoPeriod for NULL.
type Oldest func(query planner.Node) (int64, error)

// CheckMove checks a boundary that a user has set in place of another.
func (p *Periods) CheckMove(former catalog.Freeze, now time.Time, oldest Oldest) error {
	reopens := p.view.Freeze().Before.Before(former.Before)
	if !reopens {
		delayedExpiry := !former.Before.IsZero() && !former.Detached
		if err := p.checkEnded(now); err != nil || delayedExpiry {
			return err
		}
	}
	for _, o := range p.origins {
		if err := p.checkUnexpired(o, now); err != nil {
			return err
		}
	}
	return p.checkRowsRemain(former.Before, oldest)
}

func (p *Periods) checkEnded(now time.Time) error {
	settled, err := p.Settled(now)
	if err != nil {
		return err
	}
	if present, err := p.At(settled); err != nil || !p.view.Freeze().Before.After(present) {
		return err
	}
	return sqlstate.New(sqlstate.InvalidParameter, "option frozen_before of %s would freeze a period that has not ended", p.view.QualifiedName()).
		WithHint("Choose the present period, or an earlier one.")
}

// checkUnexpired fails if the present TTL may have removed rows of the open periods.
func (p *Periods) checkUnexpired(o origin, now time.Time) error {
	ttl, zone := o.table.TTL, p.view.View.Refresh.Zone
	if ttl == nil {
		return nil
	}
	if c, ok := o.rowTime().(*planner.Column); !ok || c.Index != o.table.ColumnByID(ttl.Column) {
		return p.incomplete(o).WithDetail("The period does not come from the ttl_column, so rows of any period may have expired.").
			WithHint("RESET the table's ttl, and load the missing rows first.")
	}
	expired := now.Add(-lifetime(ttl, 28))
	_, ahead, err := o.skew(expired, zone)
	if err != nil {
		return err
	}
	last, err := o.periodAt(expired.Add(ahead), zone)
	if err != nil || last.Before(p.view.Freeze().Before) {
		return err
	}
	return p.incomplete(o).WithDetail("The last such period is %s.", last.Format(time.RFC3339))
}

// checkRowsRemain fails if a table does not reach back as far as the stored rows that a refresh would replace. That shows
// what an earlier TTL has removed. A table's oldest period may be partly gone, so it is reopened only if it is the view's oldest too.
func (p *Periods) checkRowsRemain(former time.Time, oldest Oldest) error {
	f := p.view.Freeze()
	stored := origin{table: p.view, period: planner.ColumnOf(Scan(p.view).Schema(), f.Column), unit: p.Unit()}
	first, err := oldest(stored.oldestPeriod())
	if err != nil {
		return err
	}
	stored.filter = stored.compare(">=", f.Before)
	needed, err := oldest(stored.oldestPeriod())
	if err != nil {
		return err
	}
	if wasFrozen := needed < former.UnixMicro(); wasFrozen && first < needed {
		needed--
	}
	for _, o := range p.origins {
		remains, err := oldest(o.oldestPeriod())
		if err != nil {
			return err
		}
		if remains > needed {
			return p.incomplete(o).WithDetail("The table has no row from before those periods.")
		}
	}
	return nil
}

func (o origin) oldestPeriod() planner.Node {
	var rows planner.Node = Scan(o.table)
	if o.filter != nil {
		rows = &planner.Filter{Input: rows, Predicate: o.filter}
	}
	rows = &planner.Project{Input: rows, Exprs: []planner.Expr{asTime(o.period, o.unit)}, Names: []string{"period"}}
	return &planner.Aggregate{Input: rows, Calls: []planner.AggCall{{Func: "min", DataType: catalog.TimestampTZ, Name: "oldest"}}}
}

func (p *Periods) incomplete(o origin) *sqlstate.Error {
	return sqlstate.New(sqlstate.ObjectNotInState, "%s would compute periods again whose rows may have expired from table %s", p.view.QualifiedName(), o.table.QualifiedName()).
		WithHint("Choose a later period. Or RESET the table's ttl, and first load all rows of those periods and of the one before them.")
}
