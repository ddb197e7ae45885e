package metastore

import (
	"skein/catalog"
	"skein/internal/base/sqllex"
)

// FalseCondition returns a condition for a policy of t that no row meets. It stands in for one that has lost
// what it names. The table then shows no row that it used to hide, whether the policy is permissive or restrictive.
func FalseCondition(t *catalog.Table) *catalog.View {
	const from = "SELECT FROM "
	source := catalog.ViewSource{Offset: len(from), Table: t.ID, Schema: t.Schema, Name: t.Name}
	for i, c := range t.Columns {
		source.Columns = append(source.Columns, catalog.ViewColumn{Name: c.Name, ID: t.ColumnID(i)})
	}
	return &catalog.View{Query: from + sqllex.QuoteName(t.Schema, t.Name) + " WHERE (false)", Sources: []catalog.ViewSource{source}}
}
