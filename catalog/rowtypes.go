package catalog

import (
	"slices"
	"strings"
)

// A parameter or a result of a routine may have the type of a table's rows. Its PseudoType is then the name that the table had
// at the time. The routine's Body has no query, but a source for each such type, in the order of Params and Results.
// So the routine depends on the table as a view does.

// tempPrefix begins the type of a temporary table's rows. A routine outlives that table, so it has no source for it.
const tempPrefix = "pg_temp."

// RowTypes returns the parameters and the results that have a source.
func (f *Function) RowTypes() (columns []*Column) {
	for _, list := range [][]Column{f.Params, f.Results} {
		for i := range list {
			if name := list[i].PseudoType; strings.Contains(name, ".") && !strings.HasPrefix(name, tempPrefix) {
				columns = append(columns, &list[i])
			}
		}
	}
	return columns
}

// WithCurrentRowTypes returns the object with the present names of the tables in its signature. relation may return nil.
func (o *Object) WithCurrentRowTypes(relation func(TableID) *Table) *Object {
	if !o.IsRoutine() || len(o.Function.Body.Sources) == 0 || len(o.Function.Body.Sources) != len(o.Function.RowTypes()) {
		return o
	}
	out, f := *o, *o.Function
	out.Function, f.Params, f.Results = &f, slices.Clone(f.Params), slices.Clone(f.Results)
	for i, c := range f.RowTypes() {
		t := relation(f.Body.Sources[i].Table)
		if t == nil {
			continue
		}
		isArray := strings.HasSuffix(c.PseudoType, "[]")
		c.PseudoType = t.QualifiedName()
		if isArray {
			c.PseudoType += "[]"
		}
	}
	return &out
}
