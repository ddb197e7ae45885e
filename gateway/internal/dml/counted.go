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
// an earlier one, by freeing a unique value or by inserting a parent row. An upsert checks the former as it runs.
func CanCount(st *compiler.Statement) bool {
	if st.OwnReads != nil {
		return false
	}
	switch b := st.Bound.Statement.(type) {
	case *sql.Insert:
		referencesItself := slices.ContainsFunc(b.Table.ForeignKeys, func(k catalog.ForeignKey) bool { return k.Parent == 0 })
		return !referencesItself && !policiesReadTable(b) && st.Bound.InsertBatch() != nil
	case *sql.Update:
		return len(changingKeys(b.Table, uniqueColumns(b.Table), b.Columns)) == 0 && st.Bound.Rounds() != nil
	case *sql.Delete:
		return st.Bound.Rounds() != nil
	}
	return false
}

// policiesReadTable reports whether a policy that an INSERT checks reads its table.
func policiesReadTable(b *sql.Insert) bool {
	return b.ChecksReadTable() || b.Conflict != nil && b.Conflict.VisibleCheck.ReadsTable()
}

// uniqueColumns returns the ordinals of the columns that the primary key and the unique indexes read, with repetitions.
func uniqueColumns(t *catalog.Table) []int {
	columns := slices.Clone(t.PrimaryKey)
	for _, x := range t.Indexes {
		if x.Unique {
			columns = append(columns, t.Ordinals(x.Columns)...)
		}
	}
	return columns
}

// changingKeys returns those of the assigned columns through which an update may change some key columns.
func changingKeys(t *catalog.Table, key, assigned []int) []int {
	return slices.DeleteFunc(slices.Clone(assigned), func(at int) bool { return !t.MayChange(key, []int{at}) })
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
