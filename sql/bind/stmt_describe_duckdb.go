package bind

import (
	"slices"

	"skein/catalog"
	"skein/sql/internal/duckbind"
)

// describeAsDuckDB returns DuckDB's description of the current columns of a table.
func describeAsDuckDB(t *catalog.Table, columns []catalog.Column) *Query {
	rows := make([]duckbind.Column, len(columns))
	for i, c := range columns {
		rows[i] = duckbind.Column{Name: c.Name, Type: c.Type, ArrowType: c.ArrowType, NotNull: !c.Nullable && t.View == nil, Default: c.Default}
		for _, index := range t.Indexes {
			if index.Constraint && slices.Contains(index.Columns, c.ID) {
				rows[i].Key = "UNI"
			}
		}
		if slices.Contains(t.PrimaryKey, i) {
			rows[i].Key = "PRI"
		}
	}
	values := duckbind.Describe(rows)
	return &Query{Node: values, Schema: values.Fields}
}

// describeQueryAsDuckDB describes a query as a table without constraints.
func describeQueryAsDuckDB(q *Query) *Query {
	var columns []catalog.Column
	for i, f := range q.Schema.Fields() {
		kept, _ := q.ArrowType(i)
		columns = append(columns, catalog.Column{Name: f.Name, Type: f.Type, Nullable: true, ArrowType: kept})
	}
	return describeAsDuckDB(&catalog.Table{}, columns)
}
