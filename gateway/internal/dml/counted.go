package dml

import (
	"context"
	"slices"

	"skein/catalog"
	"skein/columnar"
	"skein/gateway/internal/batchutil"
	"skein/gateway/internal/compiler"
	"skein/gateway/internal/coordinator"
	"skein/planner"
	"skein/sql"
	"skein/sql/bind"
	"skein/sqlstate"
)

// ErrOneByOne fails a Counted request whose sets cannot run together, or would gain nothing by it.
var ErrOneByOne = sqlstate.New(sqlstate.FeatureNotSupported, "the sets of parameters must run one by one")

// setsPerRound is how many parameter sets a statement of bind.Rounds must have on average to be cheaper than they are alone.
const setsPerRound = 4

// CanCount reports whether a statement can serve a Counted request.
//
// Sets that run together have their keys checked at the end. A later set must therefore be unable to mend the violation of
// an earlier one, by freeing a unique value or by inserting a parent row.
func CanCount(st *compiler.Statement) bool {
	if st.OwnReads != nil {
		return false
	}
	switch b := st.Bound.Statement.(type) {
	case *sql.Insert:
		referencesItself := slices.ContainsFunc(b.Table.ForeignKeys, func(k catalog.ForeignKey) bool { return k.Parent == 0 })
		if referencesItself || b.ChecksReadTable() {
			return false
		}
		if c := b.Conflict; c != nil && (c.VisibleCheck.ReadsTable() || changesUniqueKey(b.Table, assignedByUpsert(b))) {
			return false
		}
		return st.Bound.InsertBatch() != nil
	case *sql.Update:
		return !changesUniqueKey(b.Table, b.Columns) && st.Bound.Rounds() != nil
	case *sql.Delete:
		return st.Bound.Rounds() != nil
	}
	return false
}

// changesUniqueKey reports whether an update of some columns may change the primary key or the key of a unique index.
func changesUniqueKey(t *catalog.Table, assigned []int) bool {
	changes := func(x catalog.Index) bool { return x.Unique && t.MayChange(t.Ordinals(x.Columns), assigned) }
	return len(assigned) > 0 && (t.MayChange(t.PrimaryKey, assigned) || slices.ContainsFunc(t.Indexes, changes))
}

// changesForeignKey is changesUniqueKey for the table's foreign keys.
func changesForeignKey(t *catalog.Table, assigned []int) bool {
	return slices.ContainsFunc(t.ForeignKeys, func(k catalog.ForeignKey) bool { return t.MayChange(t.Ordinals(k.Columns), assigned) })
}

// runCounted runs the sets of a Counted request.
func (c *change) runCounted(ctx context.Context, sets [][]*planner.Literal) (done Result, err error) {
	if !CanCount(c.st) { // The statement may have been bound again.
		return Result{}, ErrOneByOne
	}
	bound := c.st.Bound.In(c.env.Context(ctx))
	if batch := bound.InsertBatch(); batch != nil {
		done, err = c.insertBatch(ctx, batch, sets)
	} else {
		done, err = c.runRounds(ctx, bound.Rounds(), sets)
	}
	done.Counts = c.counts
	return done, err
}

// runRounds runs the sets of an UPDATE or DELETE, and sets counts.
func (c *change) runRounds(ctx context.Context, rounds *bind.Rounds, sets [][]*planner.Literal) (all Result, _ error) {
	statements, err := rounds.Plan(sets)
	if err != nil {
		return Result{}, err
	}
	if len(statements)*setsPerRound > len(sets) {
		return Result{}, ErrOneByOne
	}
	c.counts = make([]int64, len(sets))
	for i, statement := range statements {
		step := c.step(i)
		step.counts = c.counts
		done, err := step.runBatch(ctx, statement)
		if err != nil {
			all.Returning.Close()
			return Result{}, err
		}
		all.Rows, all.Returning = all.Rows+done.Rows, all.Returning.join(done.Returning)
	}
	return all, nil
}

// counting returns emit for the rows of an UPDATE or DELETE. If the change has counts, the last column of the rows is the
// index of their set. It is then counted and removed.
func (c *change) counting(emit coordinator.BatchFunc) coordinator.BatchFunc {
	if c.counts == nil {
		return emit
	}
	return func(rows *columnar.Batch) error {
		last := len(rows.Cols) - 1
		column, err := rows.Cols[last].Flatten()
		if err != nil {
			return err
		}
		sets := columnar.Values[int64](column)
		_ = batchutil.EachRow(rows, func(row int) error {
			c.counts[sets[row]]++
			return nil
		})
		return emit(&columnar.Batch{Cols: rows.Cols[:last], Len: rows.Len, Sel: rows.Sel})
	}
}
