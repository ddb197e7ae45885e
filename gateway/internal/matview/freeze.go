package matview

import (
	"context"
	"time"

	"skein/catalog"
	"skein/gateway/internal/ddl"
	"skein/internal/base/hlc"
	"skein/sqlstate"
)

// tracePeriods is a step for rollups. It fails if a refresh could damage the view.
func (p *pipeline) tracePeriods(context.Context) (err error) {
	if !p.view.IsRollup() {
		return nil
	}
	if p.periods, err = periodsOf(p.view, p.bound); err != nil {
		return err
	}
	if err := checkSources(p.cfg.Transactions.Catalog(p.env.Tx), p.view, p.periods); err != nil || !p.view.Freeze().Detached {
		return err
	}
	return sqlstate.New(sqlstate.ObjectNotInState, "rows of the open periods of %s may have expired", p.view.QualifiedName()).
		WithDetail("The view was restored without its table, or its owner did not own that table for a time.").
		WithHint("SET (frozen_before = ...) to the first period that is complete in the table.")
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

// freeze is a step for rollups. It moves the boundary past the periods that had ended freeze_after before the snapshot.
func (p *pipeline) freeze(ctx context.Context) error {
	if p.periods == nil {
		return nil
	}
	f := p.view.Freeze()
	cutoff, err := p.periods.Settled(hlc.TimeOf(p.env.Tx.Snapshot.At()).Add(-f.After).UTC())
	if err != nil {
		return err
	}
	before, err := p.periods.At(cutoff)
	if err != nil {
		return err
	}
	// Each move makes a metadata version, so very short periods are frozen several at a time.
	isDue := !f.Paused && before.Sub(f.Before) >= min(f.After/10, time.Minute)
	if confirms := f.Cutoff.IsZero() && before.Equal(f.Before); isDue || confirms {
		f.Before, f.Cutoff, f.LateRows = before, cutoff, p.next.Late.Rows
	}
	if p.next.FrozenBefore = f.Before; p.next.At != 0 {
		p.next.Late.Before = f.Before
	}
	if f == p.view.Freeze() {
		return nil
	}
	return ddl.SetFreeze(ctx, p.cfg.DDL, p.env, p.view, f)
}
