package matview

import (
	"context"
	"fmt"
	"slices"

	"skein/catalog"
	"skein/columnar"
	"skein/gateway/internal/batchutil"
	"skein/gateway/internal/constraint"
	"skein/gateway/internal/coordinator"
	"skein/internal/base/compat"
	"skein/internal/base/hlc"
	"skein/internal/exec/viewdelta"
	"skein/internal/metastore"
	"skein/planner"
	"skein/sqlstate"
)

const (
	// fullShare is the ratio of changes to rows from which the whole query is cheaper. An update counts as two changes.
	fullShare = 0.8
	// fewChanges are cheap to apply to tables of any size.
	fewChanges = 1000
	// fewRows take less time in either mode than an estimate of its cost would save.
	fewRows = 20_000

	reasonQuery   = "the query has changed, through a view, a function, a policy, a type or a constraint"
	reasonNoState = "the last refresh has kept no state"
	reasonLabels  = "an enum label was renamed"
	reasonHistory = "the history of a table since the last refresh is gone"
)

func (p *pipeline) choose(ctx context.Context) (err error) {
	p.next.Mode = ModeFull
	if p.delta == nil {
		return p.skipIfUnchanged(ctx)
	}
	p.next.Reason = p.whyChangesDoNotApply()
	if p.next.Reason != "" {
		return nil
	}
	var total uint64
	if p.last.At < p.next.At { // A transaction can refresh twice at one snapshot.
		p.changes, total, err = p.count(ctx, p.delta.Sources(), func(t *catalog.Table) *catalog.Table { return t.At(p.next.At).ChangesSince(p.last.At) })
	}
	changed := total > 0 || p.delta.AgedSince(p.last.At)
	if err == nil && changed {
		err = p.chooseByCost(ctx, total)
	}
	switch {
	case sqlstate.CodeOf(err) == sqlstate.ObjectNotInState:
		p.next.Reason = reasonHistory
	case err != nil:
		return err
	case !changed:
		p.next.Mode, p.next.StaleState = ModeUnchanged, p.last.StaleState
	case p.next.Reason == "":
		p.next.Mode = ModeIncremental
	}
	return nil
}

// period describes the incremental refresh.
func (p *pipeline) period() viewdelta.Inputs {
	return viewdelta.Inputs{From: p.last.At, To: p.next.At, Changes: p.changes, View: p.view, State: p.state}
}

// whyChangesDoNotApply returns what the metadata has against an incremental refresh, or "".
func (p *pipeline) whyChangesDoNotApply() string {
	switch {
	case slices.ContainsFunc(p.formerStages, p.hasRenamedLabel):
		return reasonLabels
	case len(p.formerStages) > 0, p.recheck:
		return reasonQuery
	case p.last.Mode == "":
		return "this is the first refresh"
	case p.last.Labels == "":
		return reasonNoState
	case p.leads:
		return "the view reads the clock, and timestamps are ahead of the time of day"
	case p.next.At == 0:
		return "the transaction has changed a table of the view"
	case p.last.At == 0:
		return "the transaction of the last refresh had changed a table of the view"
	}
	meta := p.cfg.Cluster.Current().Meta
	for _, id := range p.last.Sources {
		if metastore.VisibleTable(meta, id) == nil {
			return whyEnded(meta, id)
		}
	}
	switch {
	case p.last.Zone != p.next.Zone:
		return "the time zone of the view has changed"
	case p.last.Labels != p.next.Labels:
		return reasonLabels
	case p.last.Fingerprint != p.next.Fingerprint || !slices.Equal(p.last.Sources, p.next.Sources):
		return reasonQuery
	}
	for _, t := range p.delta.Sources() {
		if hlc.Add(p.last.At, meta.HistoryRetention(t)) < p.next.At {
			return fmt.Sprintf("the history of %s since the last refresh is gone, because its history_retention is %s", t.QualifiedName(), meta.HistoryRetention(t))
		}
	}
	return ""
}

// hasRenamedLabel reports whether a column of a replaced state table had an enum label that has been renamed since.
func (p *pipeline) hasRenamedLabel(former catalog.Column) bool {
	return slices.ContainsFunc(p.state.Columns, func(now catalog.Column) bool { return !former.SameLabels(now) })
}

// whyEnded describes a former source that is no longer visible.
func whyEnded(meta *metastore.MetaSnapshot, id catalog.TableID) string {
	r, known := meta.RetiredByID(id)
	cause := string(r.Cause)
	switch {
	case !known:
		return "a table of the view was rewritten or replaced"
	case r.Restored:
		cause = "restored"
	case r.Table.View != nil && r.Cause != metastore.TableDropped:
		cause = "replaced by a refresh"
	}
	return fmt.Sprintf("%s %s was %s", r.Table.Kind(), r.Table.QualifiedName(), cause)
}

// chooseByCost gives the next checkpoint a Reason unless the changes are worth applying, and decides on its StaleState.
func (p *pipeline) chooseByCost(ctx context.Context, changes uint64) error {
	rows, total, err := p.sourceRows(ctx, changes)
	if err != nil {
		return err
	}
	emptied, most := changes > 0 && total == 0, changes >= fewChanges && float64(changes) >= fullShare*float64(total)
	var costs viewdelta.Costs
	if total >= fewRows {
		if costs, err = p.estimate(ctx, rows, most); err != nil {
			p.next.Reason = whyChangesFailed(err)
			if p.next.Reason == "" || ctx.Err() != nil {
				return err
			}
			return nil
		}
	}
	switch {
	case emptied || most:
		p.next.Reason = "most rows have changed"
		if p.delta.HasOnlyTotals() && !p.last.StaleState { // As in release 0.5, the refresh after a reload is incremental.
			return nil
		}
	case p.last.StaleState && costs.StateWouldPay():
		p.next.Reason = reasonNoState
		return nil
	case p.last.StaleState || costs.FullIsCheaper():
		p.next.Reason = "applying the changes would cost more"
	default:
		return nil
	}
	// Release 0.5 would apply changes to a stale state.
	p.next.StaleState = costs.StateIsCostly() && p.cfg.Cluster.Current().Meta.Compatibility.Open(compat.DashboardViews)
	return nil
}

// estimate returns the costs of the refresh. If onlyFull is set, it leaves out the changes.
func (p *pipeline) estimate(ctx context.Context, rows map[catalog.TableID]uint64, onlyFull bool) (viewdelta.Costs, error) {
	in := p.period()
	if onlyFull {
		in.From, in.Changes = in.To, nil
	}
	return p.delta.Estimate(in, viewdelta.Sizes{
		Rows: rows, View: uint64(max(p.last.Rows, 0)), StaleState: p.last.StaleState, Count: func(query planner.Node) (n uint64, _ error) {
			err := p.eachCount(p.asOwner(ctx), query, func(counts []uint64) { n = counts[0] })
			return n, err
		},
	})
}

// sourceRows returns about the number of each source's rows. The workers' reports can lag, so it counts the rows
// if the changes are many beside them.
func (p *pipeline) sourceRows(ctx context.Context, changes uint64) (rows map[catalog.TableID]uint64, total uint64, _ error) {
	rows, doubtful := map[catalog.TableID]uint64{}, false
	for _, t := range p.delta.Sources() {
		rows[t.ID] = p.cfg.Cluster.Current().TableSize(t.ID).Rows
		total, doubtful = total+rows[t.ID], doubtful || p.changes[t.ID].Total() > rows[t.ID]/4
	}
	if !doubtful && changes < total/4 {
		return rows, total, nil
	}
	counts, total, err := p.count(ctx, p.delta.Sources(), func(t *catalog.Table) *catalog.Table { return t.At(p.next.At) })
	for id, c := range counts {
		rows[id] = c.Total()
	}
	return rows, total, err
}

// count counts the rows of a historical scan of each source. Those of a snapshot count as inserts.
func (p *pipeline) count(ctx context.Context, sources []*catalog.Table, scanned func(*catalog.Table) *catalog.Table) (counts map[catalog.TableID]viewdelta.Changes, total uint64, _ error) {
	var branches []planner.Node
	for _, t := range sources {
		branches = append(branches, constraint.Project(viewdelta.CountChanges(scanned(t)), []int{0, 1}, idOf(t.ID)))
	}
	counts = map[catalog.TableID]viewdelta.Changes{}
	for some := range slices.Chunk(branches, tablesPerQuery) {
		err := p.eachCount(ctx, unionOf(some), func(row []uint64) {
			all, inserts, id := row[0], row[1], catalog.TableID(row[2])
			counts[id], total = viewdelta.Changes{Inserts: inserts, Deletes: all - inserts}, total+all
		})
		if err != nil {
			return nil, 0, err
		}
	}
	return counts, total, nil
}

// eachCount runs a query of a few rows of BIGINT columns.
func (p *pipeline) eachCount(ctx context.Context, query planner.Node, found func(row []uint64)) error {
	return p.query(ctx, p.env, query, coordinator.Sink{Batch: func(rows *columnar.Batch) error {
		rows, err := batchutil.Compact(rows)
		if err != nil {
			return err
		}
		values := make([]uint64, len(rows.Cols))
		for row := range rows.Len {
			for i, column := range rows.Cols {
				values[i] = columnar.Values[uint64](column)[row]
			}
			found(values)
		}
		return nil
	}})
}
