package statement

import (
	"slices"

	"skein/catalog"
	"skein/gateway/internal/txn"
	"skein/sql/bind"
)

// checkReadOnly refuses a statement of a kind if skein.read_only forbids it.
func checkReadOnly(tx *txn.Transaction, e *Executor, kind string, statement bind.Statement) error {
	if !e.state.Settings.NoWrites || kind != "call" && !slices.Contains(writingKinds, kind) || sparesDatabase(tx, e, statement) {
		return nil
	}
	return e.state.Settings.CheckWrite()
}

// sparesDatabase reports whether a statement changes only temporary objects. It is false for any statement that it does not know.
func sparesDatabase(tx *txn.Transaction, e *Executor, statement bind.Statement) bool {
	switch b := statement.(type) {
	case *bind.Query:
		return true
	case *bind.Do, *bind.WithCalls:
		return true // Each of their statements is checked.
	case *bind.DropTable, *bind.AlterTable, *bind.AlterView, *bind.CreateIndex, *bind.DropIndex, *bind.RenameIndex, *bind.AlterIndex:
		return true // These find their relations when they run, and check them then.
	case *bind.Call:
		return b.Procedure == bind.CancelQuery
	case *bind.CreateTable:
		return b.Temporary
	case *bind.CreateTableAs:
		if steps := b.Steps(); steps != nil {
			return sparesDatabase(tx, e, steps)
		}
		return b.Create.Temporary
	case *bind.CreateView:
		return b.Temporary
	case *bind.CreateMacro:
		return b.Temporary
	case *bind.DropObjects:
		return len(b.Objects) > 0 && !slices.ContainsFunc(b.Objects, func(o *catalog.Object) bool { return o.Temporary == nil })
	case *bind.DefineSequence:
		return b.Temporary || b.Sequence.Temporary != nil
	case *bind.DropSequence:
		return !slices.ContainsFunc(b.IDs, func(id catalog.SequenceID) bool {
			q := e.txns.Catalog(tx).SequenceByID(id)
			return q == nil || q.Temporary == nil
		})
	case *bind.Comment:
		return allTemporary(e.txns.Catalog(tx).Relation(b.Relation))
	case *bind.CopyIn:
		return allTemporary(b.Table)
	case *bind.Truncate:
		return allTemporary(b.Tables...)
	case *bind.Vacuum:
		return allTemporary(b.Tables...)
	case *bind.Ignored:
		return allTemporary(b.Tables...)
	case *bind.ModifyingWith:
		return !slices.ContainsFunc(b.Steps, func(s bind.Step) bool { return !sparesDatabase(tx, e, s.Statement) })
	}
	target, _ := bind.Step{Statement: statement}.Target()
	return allTemporary(target)
}

// allTemporary reports whether there are relations, and all of them are temporary.
func allTemporary(relations ...*catalog.Table) bool {
	return len(relations) > 0 && !slices.ContainsFunc(relations, func(t *catalog.Table) bool { return t == nil || t.Temporary == nil })
}
