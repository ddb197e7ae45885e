package viewdelta

import (
	"skein/catalog"
	"skein/planner"
)

// Changes counts the changes of a table. An update is a delete and an insert.
type Changes struct{ Inserts, Deletes uint64 }

// Total returns their sum.
func (c Changes) Total() uint64 { return c.Inserts + c.Deletes }

// mixed reports whether some of the changes may cancel each other.
func (c Changes) mixed() bool { return c.Inserts > 0 && c.Deletes > 0 }

// CountChanges returns a query of the number of a historical table's rows, and of the inserts among them.
// All rows of a snapshot are inserts.
func CountChanges(t *catalog.Table) planner.Node {
	if t.ChangesAfter == 0 {
		return counts(&planner.Scan{Table: t, Alias: t.Name, Projection: []int{0}}, -1, -1)
	}
	scan := &planner.Scan{Table: t, Alias: t.Name, Projection: []int{planner.ChangeColumn}}
	return counts(project(scan, list(ifElse(isInsert(columns(scan)[0]), integer(1), null(catalog.Integer)))), -1, 0)
}

func isInsert(change planner.Expr) planner.Expr {
	return compare("=", change, &planner.Literal{Value: "insert", DataType: catalog.Text})
}
