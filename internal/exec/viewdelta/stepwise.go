package viewdelta

import (
	"skein/catalog"
	"skein/planner"
)

// These queries do the work of Full in several steps of a transaction. Each has the columns of one table, so its rows can
// go from worker to worker. They read the sources and the state table at the snapshot of the query.

// Stages returns the number of stages.
func (v *View) Stages() int { return len(v.stages) }

// StoredStages returns the tablet and the row id of each row of a state table, except those of stage 0.
func StoredStages(state *catalog.Table) planner.Node {
	scan := scanWithIDs(state, []int{0})
	all := columns(scan)
	return project(filter(scan, compare(">", all[0], integer(0))), all[1:])
}

// StageRows returns the state table's rows for a stage, counted from 1. The table must have those of the earlier stages.
func (v *View) StageRows(state *catalog.Table, number int) planner.Node {
	p, s := newPlan(v, Inputs{State: state}), v.stages[number-1]
	rows := s.compute(p.rows(s.input(), after, restriction{}))
	values := nulls(planner.OutputFields(&planner.Scan{Table: state, Projection: span(0, len(state.Columns))}))
	values[0] = integer(number)
	copy(values[len(values)-len(v.state)+s.first:], columns(rows))
	return p.finish(project(rows, values))
}

// Rows returns the rows of the view. The state table must have those of all stages.
func (v *View) Rows(state *catalog.Table) planner.Node {
	p := newPlan(v, Inputs{State: state})
	return p.finish(p.rows(v.root, after, restriction{}))
}
