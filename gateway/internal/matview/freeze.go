package matview

import (
	"context"
	"slices"
	"time"

	"skein/catalog"
	"skein/gateway/internal/ddl"
	"skein/gateway/internal/rollup"
	"skein/internal/base/hlc"
	"skein/planner"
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

// freeze is a step for rollups. It moves the boundary past the periods that had ended freeze_after before the watermark.
func (p *pipeline) freeze(ctx context.Context) error {
	if p.periods == nil {
		return nil
	}
	// Timestamps may be far ahead of the time of day, by which periods end.
	now := slices.MinFunc([]time.Time{hlc.TimeOf(p.env.Tx.Snapshot.At()), p.cfg.Cluster.Clock.Expiry()}, time.Time.Compare)
	f, err := p.frozenAt(now)
	if err != nil {
		return err
	}
	mayMove := f != p.view.Freeze()
	if err = p.findConsumers(ctx, mayMove); err == nil && mayMove { // The watermark takes queries, and is never later.
		if now, err = p.watermark(ctx, now); err == nil {
			f, err = p.frozenAt(now)
		}
	}
	if err != nil {
		return err
	}
	if p.next.FrozenBefore = f.Before; p.next.At != 0 {
		p.next.Late.Before = f.Before
	}
	if f == p.view.Freeze() {
		return nil
	}
	return ddl.SetFreeze(ctx, p.cfg.DDL, p.env, p.view, f)
}

// findConsumers finds the offsets of the rollup's tables by their names, by the last checkpoint, or else by their rows.
// A checkpoint cannot be the only link between renamed tables, because a crash or a restore can lose it.
func (p *pipeline) findConsumers(ctx context.Context, mayMove bool) error {
	meta, known := p.cfg.Transactions.Catalog(p.env.Tx), p.last.Offsets
	if known == nil {
		known = p.former.Offsets
	}
	p.next.Offsets = known.Find(meta, p.periods.Tables())
	lacksCheckpoint := p.last.Late.Since == 0
	if !lacksCheckpoint && !mayMove {
		return nil
	}
	for _, t := range p.periods.Tables() {
		if _, found := p.next.Offsets[meta.Lineage(t)]; found {
			continue
		}
		for _, offsets := range rollup.Candidates(meta, t, lacksCheckpoint) {
			rows, err := p.countRows(ctx, rollup.BoundRows(meta, offsets, t))
			if err != nil {
				return p.cfg.Cluster.ReportDropped(ctx, err, offsets)
			}
			if rows > 0 {
				p.next.Offsets[meta.Lineage(t)] = meta.Lineage(offsets)
				break
			}
		}
	}
	return nil
}

// frozenAt returns the view's Freeze with the boundary that a watermark allows.
func (p *pipeline) frozenAt(watermark time.Time) (catalog.Freeze, error) {
	f := p.view.Freeze()
	if watermark.IsZero() {
		return f, nil
	}
	cutoff, err := p.periods.Settled(watermark.Add(-f.After).UTC())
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
		f.Before, f.Cutoff, f.LateRows = before, cutoff, p.next.Late.Rows
	}
	return f, nil
}

// watermark returns the time up to which the tables have received their rows. It is zero if a consumer has yet to
// report, or if a new rollup still awaits its first row. Offsets commit with their rows, so the snapshot has both.
func (p *pipeline) watermark(ctx context.Context, now time.Time) (time.Time, error) {
	earliest, begun := now.UnixMicro(), p.view.HasFrozenPeriods()
	for _, t := range p.periods.Tables() {
		if query := p.next.Offsets.ConsumedUntil(p.cfg.Transactions.Catalog(p.env.Tx), t); query != nil {
			until, err := p.oldestPeriod(ctx, p.env, query)
			if unknown := until <= 0 || until == rollup.NoPeriod; err != nil || unknown {
				return time.Time{}, err
			}
			earliest = min(earliest, until)
		}
		if !begun {
			rows, err := p.countRows(ctx, &planner.Limit{Input: rollup.Scan(t), Limit: 1})
			if err != nil {
				return time.Time{}, err
			}
			begun = rows > 0
		}
	}
	if !begun {
		return time.Time{}, nil
	}
	return time.UnixMicro(earliest), nil
}
