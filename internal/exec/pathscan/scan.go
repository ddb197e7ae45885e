// Package pathscan restates the expressions over a scan so that they read stored paths of jsonb, and not whole documents.
//
// The store offers the values of some kinds at a path as a column, which is NULL in all other rows. An expression
// reads the usual kinds from typed columns. It runs its original function on the other values, which most segments lack.
// Results and errors are therefore those of the original expression. See docs/internals/json-paths.md.
package pathscan

import (
	"slices"

	"skein/catalog"
	"skein/internal/types/docpath"
	"skein/planner"
)

// Scan is a planned scan, and its restatement over paths.
type Scan struct {
	// Planned has the stored table, and the filter that expression indexes are matched with.
	Planned *planner.TabletScan
	// Paths are further columns of the table of Read and Skip. They follow its stored columns.
	Paths []docpath.Path
	// Read has the columns to return, and an equivalent filter over them.
	Read *planner.TabletScan
	// Skip has a filter for the comparison with zone maps. It holds for each row that the planned one keeps.
	Skip *planner.TabletScan
}

// Plain returns the Scan that reads no paths.
func Plain(planned *planner.TabletScan) Scan {
	return Scan{Planned: planned, Read: planned, Skip: planned}
}

// HasDocuments reports whether a scan returns a stored jsonb column.
func (s *Scan) HasDocuments() bool {
	stored := s.Planned.Table.Columns
	return slices.ContainsFunc(s.Read.Projection, func(c int) bool { return c >= 0 && c < len(stored) && stored[c].Type == catalog.JSONB })
}

// Restate takes a valid scan and all expressions that read its output. It returns the scan of their paths, and the
// expressions over its columns. The scan is nil if they read no path.
func Restate(planned *planner.TabletScan, outputs []planner.Expr) (*Scan, []planner.Expr) {
	r := newRewriter(planned)
	var filter, skip planner.Expr
	if planned.Filter != nil {
		filter = r.condition(r.value(planned.Filter))
		skip = r.skipCondition(filter)
	}
	outputs = slices.Clone(outputs)
	for i, e := range outputs {
		outputs[i] = r.value(e)
	}
	if len(r.paths) == 0 {
		return nil, nil
	}
	table := *planned.Table
	table.Columns = slices.Clip(table.Columns)
	s := &Scan{Planned: planned}
	ordinals := slices.Concat(planned.Projection, make([]int, len(r.paths)))
	read := usedColumns(len(ordinals), append([]planner.Expr{filter}, outputs...)...)
	tested := usedColumns(len(ordinals), skip)
	for i, path := range r.paths {
		if c := len(planned.Projection) + i; read[c] || tested[c] {
			ordinals[c], s.Paths = len(table.Columns), append(s.Paths, path)
			table.Columns = append(table.Columns, catalog.Column{Name: table.Columns[path.Column].Name, Type: path.Type(), Nullable: true})
		}
	}
	s.Read, s.Skip = narrowed(planned, &table, ordinals, read, filter), narrowed(planned, &table, ordinals, tested, skip)
	for i, e := range outputs {
		outputs[i] = over(s.Read, ordinals, e)
	}
	return s, outputs
}

func usedColumns(width int, exprs ...planner.Expr) []bool {
	used := make([]bool, width)
	for _, e := range exprs {
		planner.MarkColumns(e, used)
	}
	return used
}

// narrowed returns a scan of the used ones among some ordinals of a table. The filter refers to all of those.
func narrowed(planned *planner.TabletScan, table *catalog.Table, ordinals []int, used []bool, filter planner.Expr) *planner.TabletScan {
	scan := *planned
	scan.Table, scan.Projection = table, nil
	for c, ordinal := range ordinals {
		if used[c] {
			scan.Projection = append(scan.Projection, ordinal)
		}
	}
	scan.Filter = over(&scan, ordinals, filter)
	return &scan
}

// over restates an expression over some ordinals of a table, or nil, for the columns of a scan.
func over(scan *planner.TabletScan, ordinals []int, e planner.Expr) planner.Expr {
	return planner.MapColumns(e, func(c *planner.Column) planner.Expr {
		return &planner.Column{Index: slices.Index(scan.Projection, ordinals[c.Index]), Name: c.Name, DataType: c.DataType, Null: c.Null}
	})
}
