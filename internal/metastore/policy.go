package metastore

import (
	"skein/catalog"
	"skein/internal/base/sqllex"
)

// FalseCondition returns a policy condition for t that no row satisfies. It replaces a condition whose referenced
// objects are gone. The table then reveals no row that it hid before, whether the policy is permissive or restrictive.
func FalseCondition(t *catalog.Table) *catalog.View {
	const from = "SELECT FROM "
	source := catalog.ViewSource{Offset: len(from), Table: t.ID, Schema: t.Schema, Name: t.Name}
	for i, c := range t.Columns {
		source.Columns = append(source.Columns, catalog.ViewColumn{Name: c.Name, ID: t.ColumnID(i)})
	}
	return &catalog.View{Query: from + sqllex.QuoteName(t.Schema, t.Name) + " WHERE (false)", Sources: []catalog.ViewSource{source}}
}
