package dml

import (
	"slices"

	"skein/catalog"
	"skein/gateway/internal/compiler"
	"skein/gateway/internal/txn"
	"skein/internal/base/writepath"
	"skein/planner"
	"skein/sql"
	"skein/sql/bind"
)

// firstStep chooses how a statement runs outside a transaction. Most take no locks ahead of their commit.
func (e *Executor) firstStep(env txn.Env, r Request) nextStep {
	statement := r.Statement.Bound.Statement
	switch {
	case locksRows(statement) || locksValues(statement) || anyStep(statement, locksUnchanged) || writepath.Buffer.Forced():
		return runWithLocks
	case env.IsSerializable() && dependsOnRows(r.Statement):
		return runWithLocks
	case runsInOrder(r.Statement, r.Sets):
		return transactionForSets(r.Statement.Target)
	case anyStep(statement, e.removesReferencedKeys):
		return runWithLocks
	}
	return runAsIs
}

// runsInOrder reports whether each parameter set is a step of its own, which sees the writes of the earlier ones.
func runsInOrder(st *compiler.Statement, sets [][]*planner.Literal) bool {
	if len(sets) < 2 {
		return false
	}
	if st.OwnReads != nil {
		return true
	}
	switch b := st.Bound.Statement.(type) {
	case *sql.Insert:
		return b.ChecksReadTable() // The policies must see the rows of earlier sets.
	case *sql.Delete:
		return b.Returning != nil || scans(b.Source) != 1 || st.Bound.Batcher() != nil
	case *sql.Update, *bind.Merge, *bind.ModifyingWith:
		return true
	}
	return false
}

// transactionForSets returns the kind of transaction for parameter sets that run in order. target may be nil.
func transactionForSets(target *catalog.Table) nextStep {
	if target != nil && hasLockedKeys(target) {
		return runWithLocks
	}
	return runOptimistic
}

// hasLockedKeys reports whether a table has keys that only the locks of a transaction protect.
func hasLockedKeys(t *catalog.Table) bool { return t.HasUniqueIndex() || len(t.ForeignKeys) > 0 }

// anyStep tests a statement, or each step of its WITH clause.
func anyStep(statement sql.Bound, test func(sql.Bound) bool) bool {
	if with := stepsOf(statement); with != nil {
		return slices.ContainsFunc(with.Steps, func(s bind.Step) bool { return test(s.Statement) })
	}
	return test(statement)
}

// locksUnchanged reports whether a step is an upsert that must lock the rows that fail its condition.
func locksUnchanged(step sql.Bound) bool {
	b, ok := step.(*sql.Insert)
	return ok && b.Conflict != nil && b.Conflict.Where != nil
}

// removesReferencedKeys reports whether a step may take values from columns that a foreign key references.
func (e *Executor) removesReferencedKeys(step sql.Bound) bool {
	referenced := func(table *catalog.Table, columns []int) bool {
		return len(columns) > 0 && e.referencesWithin(nil, table, columns) != nil
	}
	switch b := step.(type) {
	case *sql.Insert:
		return canConflict(b) && referenced(b.Table, e.changedByUpsert(nil, b))
	case *sql.Update:
		return referenced(b.Table, b.Referenced)
	case *sql.Delete:
		return referenced(b.Table, b.ReferencedColumns())
	case *bind.Merge:
		return referenced(b.Table, b.Referenced)
	case *bind.Truncate: // Outside a transaction, it deletes rows only if its tables are referenced.
		return true
	}
	return false
}

// locksValues reports whether a statement must lock the values that it gives to a unique index or
// a foreign key. An attempt without locks would be wasted or slower.
func locksValues(statement sql.Bound) bool {
	switch b := statement.(type) {
	case *sql.Insert:
		return hasLockedKeys(b.Table) && !producesRows(b.Source)
	case *sql.Update:
		assigns := func(ids []int) bool { return b.Table.MayChange(b.Table.Ordinals(ids), b.Columns) }
		return slices.ContainsFunc(b.Table.Indexes, func(x catalog.Index) bool { return x.Unique && assigns(x.Columns) }) ||
			slices.ContainsFunc(b.Table.ForeignKeys, func(k catalog.ForeignKey) bool { return assigns(k.Columns) })
	}
	return false
}
