package catalog

import "slices"

// View is the definition of a view. A Table with a View has tablets only if the view
// is materialized.
type View struct {
	// Query is the SQL as it was written. Its names resolve through Sources.
	Query string `json:"query"`
	// NumericRules are the rules under which Query is evaluated.
	NumericRules NumericRules `json:"numeric_rules,omitempty"`
	// Outputs are the names that Query gives its columns.
	Outputs []string `json:"outputs,omitempty"`
	// Sources has one entry for each mention of a relation, in the order of Query.
	Sources []ViewSource `json:"sources,omitempty"`
	// Objects has one entry for each mention of a user-defined function or type, and for each constant of
	// an enum type, in the order of Query.
	Objects []ObjectUse `json:"objects,omitempty"`
	// Materialized says that the table stores the result of Query.
	Materialized bool `json:"materialized,omitempty"`
	// Unpopulated says that a materialized view cannot be read until it is refreshed.
	Unpopulated bool `json:"unpopulated,omitempty"`
	// Refresh has the options of a materialized view, or is nil. It needs the gate compat.MaintainedViews.
	Refresh *RefreshOptions `json:"refresh,omitempty"`
	// Completeness describes the last refresh of a materialized view that is not maintained, if a feed is beneath it.
	// It needs the gate compat.FeedTimes. Backups leave it out.
	Completeness Completeness `json:"completeness,omitzero"`
	// SourcesRetyped says that a column beneath a materialized view has changed its type since the view was created. It
	// needs the gate compat.DashboardViews.
	SourcesRetyped bool `json:"sources_retyped,omitempty"`
	// Barrier says that a reader's conditions see only the rows that Query returns. It needs the gate compat.RowSecurity.
	Barrier bool `json:"barrier,omitempty"`
	// Invoker says that Query reads with the privileges of the current role, and not of the view's owner. It needs the
	// gate compat.RowSecurity.
	Invoker bool `json:"invoker,omitempty"`
	// RowColumns has the offsets at which the condition of a policy names a column of its first source, in order.
	RowColumns []int `json:"row_columns,omitempty"`
	// Lakes has one entry for each mention of a Delta or Iceberg table.
	Lakes []LakeSource `json:"lakes,omitempty"`
}

// LakeSource has the columns that a Delta or Iceberg table had when a view was created.
type LakeSource struct {
	Offset  int      `json:"offset"` // of the name or the call in the query, in bytes
	Columns []string `json:"columns"`
}

// ViewSource is a relation as a view saw it when the view was created.
type ViewSource struct {
	Offset  int          `json:"offset"`            // of the name in the query, in bytes
	Aliased bool         `json:"aliased,omitempty"` // an alias follows the name
	Table   TableID      `json:"table,omitempty"`   // 0 for a system table
	Schema  string       `json:"schema"`
	Name    string       `json:"name"`
	Columns []ViewColumn `json:"columns"`
}

// ViewColumn is a column of a ViewSource.
type ViewColumn struct {
	Name string `json:"name"`
	ID   int    `json:"id,omitempty"`
	// Type is the name of the column's type if the view uses the column, and "" otherwise.
	Type string `json:"type,omitempty"`
}

// Used reports whether the view depends on the column.
func (c ViewColumn) Used() bool { return c.Type != "" }

// Ordinal returns the position of the column in the source's current descriptor, or -1.
func (c ViewColumn) Ordinal(t *Table) int {
	switch {
	case t.System:
		return t.Column(c.Name)
	case c.ID > 0 && c.ID <= len(t.Columns) && t.ColumnID(c.ID-1) == c.ID:
		return c.ID - 1
	}
	return t.ColumnByID(c.ID)
}

// Retyped returns a copy of the view in which the used columns of t have their new types. It returns nil if no type has
// changed.
func (v View) Retyped(t *Table) (changed *View) {
	v.Sources = slices.Clone(v.Sources)
	for i, source := range v.Sources {
		if source.Table != t.ID {
			continue
		}
		v.Sources[i].Columns = slices.Clone(source.Columns)
		for k, c := range source.Columns {
			if at := c.Ordinal(t); at >= 0 && c.Used() && c.Type != TypeName(t.Columns[at].Type) {
				v.Sources[i].Columns[k].Type, changed = TypeName(t.Columns[at].Type), &v
			}
		}
	}
	return changed
}

// RelationKind is the SQL name of what a Table describes.
type RelationKind string

// The kinds of relations.
const (
	KindTable            RelationKind = "table"
	KindView             RelationKind = "view"
	KindMaterializedView RelationKind = "materialized view"
)

// Kind returns what the descriptor describes.
func (t *Table) Kind() RelationKind {
	switch {
	case t.View == nil:
		return KindTable
	case t.View.Materialized:
		return KindMaterializedView
	}
	return KindView
}

// ReadOnly reports whether statements and ingests may not change the relation's rows.
func (t *Table) ReadOnly() bool { return t.System || t.View != nil }
