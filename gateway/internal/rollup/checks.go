package rollup

import (
	"fmt"
	"slices"
	"time"

	"skein/catalog"
	"skein/sqlstate"
)

// lifetime returns the length of a TTL whose months have so many days. It is capped far above any freeze_after.
func lifetime(ttl *catalog.TTL, daysPerMonth int) time.Duration {
	const day, maxDays = 24 * time.Hour, 36_500
	return time.Duration(min(int(ttl.Months)*daysPerMonth+int(ttl.Days), maxDays))*day + min(time.Duration(ttl.Nanos), maxDays*day)
}

// Expiring returns the tables of the query that have a TTL.
func (p *Periods) Expiring() []*catalog.Table {
	return slices.DeleteFunc(append(p.Tables(), p.lookups...), func(t *catalog.Table) bool { return t.TTL == nil })
}

// CheckExpiry fails if any row that expires from a table could change an open period.
func (p *Periods) CheckExpiry(t *catalog.Table) error {
	if slices.ContainsFunc(p.lookups, func(l *catalog.Table) bool { return l.ID == t.ID }) {
		return Refuse(p.view, fmt.Sprintf("each of them may read any row of table %s, whose ttl would change them", t.QualifiedName()),
			"Join that table by the period too, or in the query that reads the view.")
	}
	return nil
}

// CheckTTL is CheckExpiry, and also fails if the view would keep all rows of a table beyond its TTL.
func (p *Periods) CheckTTL(t *catalog.Table) error {
	if err := p.CheckExpiry(t); err != nil || p.view.Freeze().After <= lifetime(t.TTL, 31) {
		return err
	}
	return sqlstate.New(sqlstate.InvalidParameter, "the freeze_after of %s is longer than the ttl of table %s", p.view.QualifiedName(), t.QualifiedName()).
		WithHint("A period needs its rows until it is frozen. Shorten freeze_after, or lengthen the ttl.")
}

// CheckUnchanged fails if the query no longer has the periods that were frozen, as when months have replaced days.
func (p *Periods) CheckUnchanged() error {
	f := p.view.Freeze()
	if f.Unit != 0 && f.Unit != p.Unit() {
		return sqlstate.New(sqlstate.ObjectNotInState, "the query of %s now counts its periods in units of %s, and its frozen rows in units of %s", p.view.QualifiedName(), p.Unit(), f.Unit).
			WithHint("Undo the change of the view, function or column beneath it.")
	}
	if f.Cutoff.IsZero() {
		return nil
	}
	if at, err := p.At(f.Cutoff); err != nil || at.Equal(f.Before) || p.refinesDay(at, f.Before) {
		return err
	}
	return sqlstate.New(sqlstate.ObjectNotInState, "the query of %s now has other periods than its frozen rows", p.view.QualifiedName()).
		WithHint("Undo the change of the view, function or column beneath it, or SET (frozen_before = ...) to the first period to compute in the new way.")
}

// refinesDay reports whether a period is an unrounded time of a day, as after a DATE column has become a TIMESTAMP.
// The start of that day still divides the rows as before.
func (p *Periods) refinesDay(period, day time.Time) bool {
	isComputed := func(o origin) bool { return !isColumn(o.period) }
	return !slices.ContainsFunc(p.origins, isComputed) && period.Truncate(24*time.Hour).Equal(day)
}
