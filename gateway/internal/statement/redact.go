package statement

import (
	"slices"

	"skein/catalog"
	"skein/gateway/internal/constraint"
	"skein/sql/bind"
)

// writtenBy returns the tables whose constraints a statement can violate. target comes from the statement's
// description, and may be nil.
func writtenBy(statement bind.Statement, target *catalog.Table) (list []constraint.Written) {
	switch b := statement.(type) {
	case *bind.ModifyingWith:
		for _, step := range b.Steps {
			table, _ := step.Target()
			list = append(list, writtenBy(step.Statement, table)...)
		}
	case *bind.CreateTableAs:
		if steps := b.Steps(); steps != nil {
			list = writtenBy(steps, nil)
		}
		if target != nil {
			list = append(list, constraint.Written{Table: target})
		}
	case *bind.Truncate:
		for _, t := range b.Tables {
			list = append(list, constraint.Written{Table: t})
		}
	case *bind.Insert:
		w := constraint.Written{Table: b.Table}
		if b.Conflict == nil || b.Conflict.Set == nil { // An updated row keeps stored values.
			w.Supplied = supplied(b.Table, b.Columns)
		}
		list = append(list, w)
	case *bind.CopyIn:
		list = append(list, constraint.Written{Table: b.Table, Supplied: supplied(b.Table, b.Columns)})
	case *bind.Update:
		list = append(list, constraint.Written{Table: b.Table, Supplied: supplied(b.Table, b.Columns)})
	default:
		if target != nil {
			list = append(list, constraint.Written{Table: target})
		}
	}
	return list
}

// supplied removes the generated columns from those that a statement names, because their values reveal other columns.
func supplied(t *catalog.Table, named []int) []int {
	return slices.DeleteFunc(slices.Clone(named), func(at int) bool { return t.Columns[at].Generated != "" })
}
