package logical

import (
	"skein/catalog"
	"skein/internal/types/coltype"
	"skein/internal/types/pgtypes"
)

// Origin is the table column that an output column of a plan passes on
// unchanged. Table is nil where it is computed.
type Origin struct {
	Table  *catalog.Table
	Column int // ordinal in Table
}

// Origins returns the origin of each output column. A column keeps its origin when an outer join extends it with NULLs.
func Origins(n Node) []Origin { return WalkOrigins(n, func(Node, []Origin) {}) }

// WalkOrigins is Origins. It also calls visit for each node that computes its rows, with the origins of all its inputs'
// columns in one sequence.
func WalkOrigins(n Node, visit func(n Node, inputs []Origin)) []Origin {
	commons := map[CommonID][]Origin{}
	if with, ok := n.(*With); ok {
		for _, c := range with.Commons {
			commons[c.ID] = origins(c.Input, commons, visit)
		}
	}
	return origins(n, commons, visit)
}

func origins(n Node, commons map[CommonID][]Origin, visit func(Node, []Origin)) []Origin {
	switch n := n.(type) {
	case *Scan:
		out := make([]Origin, len(n.Projection))
		for i, c := range n.Projection {
			if (n.Files == nil || n.Table.Temporary != nil) && c >= 0 { // A client's frame counts as a temporary table.
				out[i] = Origin{n.Table, c}
			}
		}
		return out
	case *With:
		return origins(n.Main, commons, visit)
	case *CommonScan:
		in, ok := commons[n.ID]
		if !ok {
			break
		}
		out := make([]Origin, len(n.Columns))
		for i, c := range n.Columns {
			out[i] = in[c]
		}
		return out
	}
	var in []Origin
	for _, input := range n.Inputs() {
		in = append(in, origins(input, commons, visit)...)
	}
	visit(n, in)
	passed := PassedColumns(n)
	out := make([]Origin, len(passed))
	for i, c := range passed {
		if c != Computed {
			out[i] = in[c]
		} else if p, ok := n.(*Project); ok {
			if column := labelsOf(p.Exprs[i]); column != nil {
				out[i] = in[column.Index]
			}
		}
	}
	return out
}

// labelsOf returns the enum or network column that e casts to text, or nil. Clients get every
// such column that way. It also returns the column of CHAR(n) that e pads.
func labelsOf(e Expr) (column *Column) {
	if call, ok := e.(*Call); ok && (call.Func == "rpad" || call.Func == MapFunc) && pgtypes.IsCharacter(call.DataType) && pgtypes.IsCharacter(call.Args[0].Type()) {
		column, _ = call.Args[0].(*Column)
	}
	if cast, ok := e.(*Cast); ok && coltype.HasLabels(cast.Arg.Type()) {
		column, _ = cast.Arg.(*Column)
	}
	return column
}
