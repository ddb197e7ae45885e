package querybind

import (
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/types/pgtypes"
	"skein/planner"
	"skein/sql/internal/typecheck"
)

// ScopeColumn is a column that expressions can name. Index is its ordinal in the input that they read.
type ScopeColumn struct {
	Name  string
	Index int
	Type  arrow.DataType
	Null  bool

	traits typecheck.Traits
	guard  *columnGuard // nil if reading the column takes no privilege of its own
	// implicit says that the column is there only for statements that name it.
	implicit bool
	// conversion, unless nil, gives a shared column of USING its common type. The other fields describe one side.
	conversion *conversion
}

// hidden reports whether a star omits the column.
func (c ScopeColumn) hidden() bool {
	return c.implicit || c.Type == pgtypes.TableOID || c.Type == pgtypes.XMin
}

// shown returns the columns that are not hidden.
func shown(columns []ScopeColumn) []ScopeColumn {
	if !slices.ContainsFunc(columns, ScopeColumn.hidden) {
		return columns
	}
	return slices.DeleteFunc(slices.Clone(columns), ScopeColumn.hidden)
}

// Relation is one named entry of FROM.
type Relation struct {
	Alias    string
	Schema   string // of a table without an alias, "" otherwise
	catalog  string // of a table of an Iceberg catalog
	Columns  []ScopeColumn
	Location int32
	table    *catalog.Table    // nil if it is not a table
	scan     *planner.Scan     // of all rows of that table; nil for a view
	locked   *pgquery.RangeVar // the entry of FROM, if the query locks its rows
	// scalar says that the entry is a function whose row is its one value.
	scalar bool
	// nullExtended says that an outer join may fill the columns with NULLs.
	nullExtended bool
	// restates says that the columns also belong to other relations of the scope, as for the alias of a join.
	restates bool
}

// Scope holds the names that are visible in one SELECT: its relations, and the columns as `*` lists them. A column that
// is joined by USING appears once.
type Scope struct {
	Relations []*Relation
	Columns   []ScopeColumn
}

func shifted(columns []ScopeColumn, by int) []ScopeColumn {
	out := append([]ScopeColumn(nil), columns...)
	for i := range out {
		out[i].Index += by
	}
	return out
}

// find returns the distinct columns with a name.
func find(columns []ScopeColumn, name string) []ScopeColumn {
	var out []ScopeColumn
	for _, c := range columns {
		if c.Name == name {
			out = append(out, c)
		}
	}
	return out
}

// in reports whether the relation is a table of a schema.
func (r *Relation) in(schema string) bool {
	return r.Schema == schema || (schema == TempSchema && strings.HasPrefix(r.Schema, catalog.TempSchemaPrefix))
}

// isStar reports whether a column reference ends in *.
func isStar(n *pgquery.Node) (*pgquery.ColumnRef, bool) {
	ref := n.GetColumnRef()
	if ref == nil || len(ref.Fields) == 0 {
		return nil, false
	}
	return ref, ref.Fields[len(ref.Fields)-1].GetAStar() != nil
}

// TableRelation is a table as a FROM entry, with the projection of all its
// columns.
func TableRelation(t *catalog.Table, location int32) (*Relation, []int) {
	rel := &Relation{Alias: t.Name, Schema: t.Schema, Location: location}
	projection := make([]int, len(t.Columns), len(t.Columns)+2)
	for i := range t.Columns {
		projection[i] = i
		rel.Columns = append(rel.Columns, tableColumn(t, i))
	}
	return rel, projection
}

// TempSchema is what a session calls the schema of its temporary tables.
const TempSchema = "pg_temp"
