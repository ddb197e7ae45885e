package matview

import (
	"context"
	"time"

	"skein/catalog"
	"skein/gateway/internal/ddl"
	"skein/gateway/internal/rollup"
	"skein/planner"
	"skein/sqlstate"
)

// tracePeriods is a step for rollups. It fails if a refresh could damage the view.
func (p *pipeline) tracePeriods(context.Context) (err error) {
	if !p.view.IsRollup() {
		return nil
	}
	p.periods, err = periodsOf(p.view, p.bound)
	if err != nil {
		return err
	}
	if err := checkSources(p.cfg.Transactions.Catalog(p.env.Tx), p.view, p.periods); err != nil || !p.view.Freeze().Detached {
		return err
	}
	return sqlstate.New(sqlstate.ObjectNotInState, "rows of the open periods of %s may have expired", p.view.QualifiedName()).
		WithDetail("The view was restored without its table, or its owner did not own that table for a time.").
		WithHint("SET (frozen_before = ...) to the first period that is complete in the table.")
}

// storePeriodForm is a step for rollups. A boundary that a user has set lacks the unit of periods that are numbers, and a
// replaced view beneath the rollup may have given them another form.
func (p *pipeline) storePeriodForm(ctx context.Context) error {
	if !p.view.IsRollup() {
		return nil
	}
	f := p.view.Freeze()
	f.NewerForm = p.hasNewerForm(p.periods)
	if p.view.HasFrozenPeriods() {
		f.Unit = p.periods.Unit()
	}
	if f == p.view.Freeze() {
		return nil
	}
	if err := ddl.SetFreeze(ctx, p.cfg.DDL, p.env, p.view, f); err != nil {
		return err
	}
	return p.findView(ctx)
}

// chooseUnlessThawed is the step choose. Earlier refreshes have left out the changes of the periods that were frozen then.
func (p *pipeline) chooseUnlessThawed(ctx context.Context) error {
	err := p.choose(ctx)
	if p.last.Thawed(p.view) {
		p.next.Mode, p.next.Reason = ModeFull, "frozen periods were reopened"
	}
	return err
}

// Thawed reports whether a view has open periods that were frozen at the checkpoint.
func (c Checkpoint) Thawed(view *catalog.Table) bool {
	return view.Freeze().Before.Before(c.FrozenBefore)
}

// freeze is a step for rollups. It moves the boundary past the periods that had ended freeze_after before the time until
// which the inputs are complete.
func (p *pipeline) freeze(ctx context.Context) error {
	if p.periods == nil {
		return nil
	}
	f, err := p.frozenAt(p.next.Completeness.Until)
	if err != nil {
		return err
	}
	if isFirstMove := !p.view.HasFrozenPeriods() && f != p.view.Freeze(); isFirstMove {
		begun, err := p.hasBegun(ctx)
		if err != nil {
			return err
		}
		if !begun {
			f = p.view.Freeze()
		}
	}
	p.next.FrozenBefore = f.Before
	if p.next.At != 0 {
		p.next.Late.Before = f.Before
	}
	if f == p.view.Freeze() {
		return nil
	}
	return ddl.SetFreeze(ctx, p.cfg.DDL, p.env, p.view, f)
}

// frozenAt returns the view's Freeze with the boundary that complete inputs until a time allow.
func (p *pipeline) frozenAt(complete time.Time) (catalog.Freeze, error) {
	f := p.view.Freeze()
	if complete.Unix() <= 0 {
		return f, nil
	}
	cutoff, err := p.periods.Settled(complete.Add(-f.After).UTC())
	if err != nil {
		return f, err
	}
	before, err := p.periods.At(cutoff)
	if err != nil {
		return f, err
	}
	// Each move makes a metadata version, so very short periods are frozen several at a time.
	isDue := !f.Paused && before.Sub(f.Before) >= min(f.After/10, time.Minute)
	if confirms := f.Cutoff.IsZero() && before.Equal(f.Before); isDue || confirms {
		f.Before, f.Cutoff, f.Unit, f.LateRows = before, cutoff, p.periods.Unit(), p.next.Late.Rows
	}
	return f, nil
}

// hasBegun reports whether a table of the periods has a row. A new rollup freezes nothing before that.
func (p *pipeline) hasBegun(ctx context.Context) (bool, error) {
	for _, t := range p.periods.Tables() {
		if rows, err := p.countRows(ctx, &planner.Limit{Input: rollup.Scan(t), Limit: 1}); err != nil || rows > 0 {
			return rows > 0, err
		}
	}
	return false, nil
}
