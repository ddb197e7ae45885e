package rewrite

import (
	"context"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/types/coltype"
	"skein/planner/internal/cost"
	"skein/planner/internal/logical"
)

// reduceGroupKeys removes the group keys that are functionally dependent on others, through primary keys and joins on
// them. They are computed with ANY_VALUE instead, which makes hashing and comparing cheaper.
func reduceGroupKeys(e *estimates, root logical.Node) logical.Node {
	return logical.MapNodes(root, func(n logical.Node) logical.Node {
		a, ok := n.(*logical.Aggregate)
		if !ok || a.Partial || len(a.GroupBy) < 2 || e.ctx.Err() != nil {
			return n
		}
		return reducedGroup(e.ctx, a)
	})
}

func reducedGroup(ctx context.Context, n *logical.Aggregate) logical.Node {
	d := &dependencies{}
	in := d.columns(n.Input)
	if len(d.fds) == 0 {
		return n
	}
	fields := logical.OutputFields(n.Input)
	keys := slices.Clone(n.GroupBy)
	for _, g := range costliestFirst(n.GroupBy, fields) {
		if ctx.Err() != nil {
			return n
		}
		if !carried(fields[g].Type) {
			continue
		}
		rest := slices.DeleteFunc(slices.Clone(keys), func(k int) bool { return k == g })
		if len(rest) > 0 && d.determined(picks(in, rest), in[g]) {
			keys = rest
		}
	}
	if len(keys) == len(n.GroupBy) {
		return n
	}
	return groupedBy(n, keys, fields)
}

// costliestFirst orders group columns by the cost of comparing them: variable-width ones first, then by descending
// width. Among equals, later columns come first.
func costliestFirst(columns []int, fields []arrow.Field) []int {
	out := slices.Clone(columns)
	slices.Reverse(out)
	slices.SortStableFunc(out, func(a, b int) int {
		return int(cost.TypeWidth(fields[b].Type) - cost.TypeWidth(fields[a].Type))
	})
	return out
}

// carried reports whether ANY_VALUE keeps values of a type.
func carried(dt arrow.DataType) bool {
	switch catalog.PhysicalType(dt).(type) {
	case *arrow.BooleanType, *arrow.StringType, *arrow.BinaryType, *coltype.JSONType, *coltype.EnumType, *coltype.NumericType,
		*coltype.PackedType:
		return true
	case arrow.NestedType:
		return false
	case arrow.FixedWidthDataType:
		return true
	}
	return false
}

// groupedBy returns the aggregate with fewer group keys and an unchanged output.
func groupedBy(n *logical.Aggregate, keys []int, fields []arrow.Field) logical.Node {
	out := &logical.Aggregate{Input: n.Input, GroupBy: keys}
	position := make(map[int]int)
	for i, k := range keys {
		position[k] = i
	}
	for _, g := range n.GroupBy {
		if _, ok := position[g]; !ok {
			position[g] = len(keys) + len(out.Calls)
			out.Calls = append(out.Calls, logical.AggCall{Func: logical.AnyValue, Arg: g, DataType: fields[g].Type, Name: fields[g].Name})
		}
	}
	first := len(keys) + len(out.Calls)
	out.Calls = append(out.Calls, n.Calls...)
	columns := make([]int, 0, len(n.GroupBy)+len(n.Calls))
	for _, g := range n.GroupBy {
		columns = append(columns, position[g])
	}
	for i := range n.Calls {
		columns = append(columns, first+i)
	}
	return logical.SelectColumns(out, columns)
}
