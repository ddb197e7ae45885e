package viewdelta

import (
	"slices"

	"skein/catalog"
	"skein/planner"
)

// The columns of a plan's result. From FirstValue on it has the view's columns. Except for Recompute and Replace, the stage and the
// StateColumns follow. A column that a row's action does not use is NULL.
const (
	ActionColumn = iota // INTEGER
	TabletColumn        // BIGINT, of a row to delete
	RowIDColumn         // BIGINT, of a row to delete
	FirstValue
)

// The values of ActionColumn. They arrive in any order.
const (
	DeleteFromView = iota
	InsertIntoView
	DeleteFromState
	InsertIntoState
	// Mismatch says that the view lacks a row that must be deleted. The caller must discard the result.
	Mismatch
)

// Inputs describes one refresh.
type Inputs struct {
	// From is the timestamp at which the view equals its query, and To the one at which it will.
	From, To uint64
	// Changes has the number of each source's changes between them. A source with none is left out of the delta.
	Changes map[catalog.TableID]Changes
	// View and State are read at the snapshot of the query. The first column of State is the stage, an INTEGER, and its
	// last ones are the StateColumns. Plans leave the rows of stage 0 alone.
	View, State *catalog.Table
}

// View is a query that can be maintained incrementally. It is immutable.
type View struct {
	query       planner.Node // as it was bound
	root        planner.Node // has no common tables: their readers share nodes instead
	stages      []*stage     // each after those that it reads
	stageOf     map[planner.Node]*stage
	sources     []*catalog.Table
	state       []catalog.Column
	fingerprint string
	clocked     []planner.Node // those that read the clock
	now         uint64         // see At
}

// At returns the view with the timestamp that its plans take for now(). That of Incremental must be Inputs.To.
func (v *View) At(now uint64) *View {
	out := *v
	out.now = now
	return &out
}

// ReadsClock reports whether the query uses the current time.
func (v *View) ReadsClock() bool { return len(v.clocked) > 0 }

// AgedSince reports whether the time since a timestamp can have changed the view's rows.
func (v *View) AgedSince(from uint64) bool {
	p := newPlan(v, Inputs{From: from})
	return slices.ContainsFunc(v.clocked, func(n planner.Node) bool { return p.crossing(n) != nil })
}

// HasOnlyTotals reports whether the state is one stage of counts and of sums of exact numbers.
func (v *View) HasOnlyTotals() bool {
	return len(v.stages) == 1 && v.stages[0].grouping != nil && !v.stages[0].choosesRows()
}

// Sources returns the tables that the query reads, each once.
func (v *View) Sources() []*catalog.Table { return slices.Clone(v.sources) }

// StateColumns returns the columns that the plans need in the state table.
func (v *View) StateColumns() []catalog.Column { return slices.Clone(v.state) }

// Fingerprint identifies what the query computes, regardless of names. The stored rows of a view with another
// fingerprint are no basis for Incremental.
func (v *View) Fingerprint() string { return v.fingerprint }

// Query returns the view's query with the timestamp of At for now(). It uses no state.
func (v *View) Query() planner.Node { return newPlan(v, Inputs{}).timedTree(v.query) }

// Incremental plans the application of the changes between in.From and in.To. The package comment has its steps and an
// example. A data error of the plan does not mean that the view's query fails. Full decides that.
func (v *View) Incremental(in Inputs) planner.Node {
	p := newPlan(v, in)
	out := newResult(p)
	p.updateStages()
	for _, s := range v.stages {
		if c := p.changed[s]; c != nil {
			out.delete(DeleteFromState, c.removed)
			out.insertState(s, c.added)
		}
	}
	if delta := p.delta(v.root); delta != nil {
		out.apply(delta, planner.OutputFields(v.root))
	}
	return p.finish(out.node())
}

// Full plans the computation of the view and its state as of in.To, whatever they hold. If in.To is 0, it reads
// the sources at the snapshot of the query. It keeps the view's rows that are still right.
func (v *View) Full(in Inputs) planner.Node {
	p := newPlan(v, in)
	out := newResult(p)
	out.delete(DeleteFromState, StoredStages(in.State))
	for _, s := range v.stages {
		p.changed[s] = &stageChange{added: p.once(s.compute(p.rows(s.input(), after, restriction{})))}
		out.insertState(s, p.changed[s].added)
	}
	out.replace(p.rows(v.root, after, restriction{}))
	return p.finish(out.node())
}
