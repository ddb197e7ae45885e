package logical

import (
	"fmt"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/aggregate"
)

// Schema is the projected columns of the table.
func (n *Scan) Schema() *arrow.Schema { return arrow.NewSchema(OutputFields(n), nil) }

// Inputs is empty.
func (n *Scan) Inputs() []Node { return nil }

// Schema is the input's.
func (n *Filter) Schema() *arrow.Schema { return n.Input.Schema() }

// Inputs is the one input.
func (n *Filter) Inputs() []Node { return []Node{n.Input} }

// Schema has one column per expression.
func (n *Project) Schema() *arrow.Schema { return arrow.NewSchema(OutputFields(n), nil) }

// Inputs is the one input.
func (n *Project) Inputs() []Node { return []Node{n.Input} }

// Schema is the group columns as in the input, then one column per call: a
// count is never NULL, nor is any value of a group if none is; other aggregates
// may be.
func (n *Aggregate) Schema() *arrow.Schema { return arrow.NewSchema(OutputFields(n), nil) }

// Inputs is the one input.
func (n *Aggregate) Inputs() []Node { return []Node{n.Input} }

// Schema is the left input's columns, then those that the kind of join adds.
func (n *Join) Schema() *arrow.Schema { return arrow.NewSchema(OutputFields(n), nil) }

// Inputs are the left and the right input.
func (n *Join) Inputs() []Node { return []Node{n.Left, n.Right} }

// Schema is the input's.
func (n *Sort) Schema() *arrow.Schema { return n.Input.Schema() }

// Inputs is the one input.
func (n *Sort) Inputs() []Node { return []Node{n.Input} }

// Schema is the input's.
func (n *Limit) Schema() *arrow.Schema { return n.Input.Schema() }

// Inputs is the one input.
func (n *Limit) Inputs() []Node { return []Node{n.Input} }

// Schema is the first branch's, columns nullable if they are in any branch.
func (n *Union) Schema() *arrow.Schema { return arrow.NewSchema(OutputFields(n), nil) }

// Inputs are the branches.
func (n *Union) Inputs() []Node { return n.Branches }

// Schema is the input's, then one column per call.
func (n *Window) Schema() *arrow.Schema { return arrow.NewSchema(OutputFields(n), nil) }

// Inputs is the one input.
func (n *Window) Inputs() []Node { return []Node{n.Input} }

// Schema is Fields.
func (n *Values) Schema() *arrow.Schema { return n.Fields }

// Inputs is empty.
func (n *Values) Inputs() []Node { return nil }

// OutputFields returns n.Schema().Fields() without building a schema. The caller must
// not modify the result.
func OutputFields(n Node) []arrow.Field {
	switch n := n.(type) {
	case *Scan:
		return ScanFields(n.Table, n.Projection)
	case *Filter:
		return OutputFields(n.Input)
	case *Sort:
		return OutputFields(n.Input)
	case *Limit:
		return OutputFields(n.Input)
	case *Project:
		return ProjectFields(n.Exprs, n.Names)
	case *Aggregate:
		return AggregateFields(OutputFields(n.Input), n.GroupBy, n.Calls)
	case *Join, *Window:
		return appendFields(make([]arrow.Field, 0, OutputWidth(n)), n)
	case *Union:
		branches := make([][]arrow.Field, len(n.Branches))
		for i, b := range n.Branches {
			branches[i] = OutputFields(b)
		}
		return unionFields(branches)
	case *Values:
		return n.Fields.Fields()
	case *With:
		return OutputFields(n.Main)
	case *CommonScan:
		return n.fields()
	}
	return n.Schema().Fields()
}

// appendFields appends the output of a node. A tree of joins fills one slice, so
// the cost is linear in its columns.
func appendFields(fields []arrow.Field, n Node) []arrow.Field {
	switch n := n.(type) {
	case *Filter:
		return appendFields(fields, n.Input)
	case *Window:
		return append(appendFields(fields, n.Input), WindowFields(nil, n.Calls)...)
	case *Join:
		start := len(fields)
		fields = appendFields(fields, n.Left)
		switch n.Kind {
		case SemiJoin, AntiJoin, MarkJoin:
			return append(fields, JoinFields(n.Kind, nil, nil)...)
		}
		middle := len(fields)
		fields = appendFields(fields, n.Right)
		nullExtend(n.Kind, fields[start:middle], fields[middle:])
		return fields
	}
	return append(fields, OutputFields(n)...)
}

// OutputWidth returns the number of output columns of n.
func OutputWidth(n Node) int {
	switch n := n.(type) {
	case *Scan:
		return len(n.Projection)
	case *Project:
		return len(n.Exprs)
	case *Aggregate:
		return len(n.GroupBy) + len(n.Calls)
	case *Filter:
		return OutputWidth(n.Input)
	case *Window:
		return OutputWidth(n.Input) + len(n.Calls)
	case *Join:
		switch n.Kind {
		case SemiJoin, AntiJoin:
			return OutputWidth(n.Left)
		case MarkJoin:
			return OutputWidth(n.Left) + 1
		}
		return OutputWidth(n.Left) + OutputWidth(n.Right)
	}
	return len(OutputFields(n))
}

// ScanFields returns the output columns of a table scan.
func ScanFields(table *catalog.Table, projection []int) []arrow.Field {
	fields := make([]arrow.Field, len(projection))
	for i, ordinal := range projection {
		c := ProjectedColumn(table, ordinal)
		fields[i] = arrow.Field{Name: c.Name, Type: c.Type, Nullable: c.Nullable}
	}
	return fields
}

// ProjectFields returns the output columns of a projection.
func ProjectFields(exprs []Expr, names []string) []arrow.Field {
	fields := make([]arrow.Field, len(exprs))
	for i, e := range exprs {
		fields[i] = arrow.Field{Name: names[i], Type: e.Type(), Nullable: e.Nullable()}
	}
	return fields
}

// AggregateFields returns the output of an aggregation: the group columns, then one
// column per call.
func AggregateFields(in []arrow.Field, groupBy []int, calls []AggCall) []arrow.Field {
	fields := make([]arrow.Field, 0, len(groupBy)+len(calls))
	for _, g := range groupBy {
		fields = append(fields, in[g])
	}
	for _, c := range calls {
		f := aggregate.Get(c.Func)
		// A group has a row, so there is a value if none may be NULL.
		value := f.PreservesNotNull && len(groupBy) > 0 && c.Arg < len(in) && !in[c.Arg].Nullable
		fields = append(fields, arrow.Field{Name: c.Name, Type: c.DataType, Nullable: !f.ZeroIfEmpty && !value})
	}
	return fields
}

// MarkColumn names the column that a mark join adds.
const MarkColumn = "mark"

// JoinFields returns the output columns of a join.
func JoinFields(kind JoinKind, left, right []arrow.Field) []arrow.Field {
	switch kind {
	case SemiJoin, AntiJoin:
		return left
	case MarkJoin:
		return append(append(make([]arrow.Field, 0, len(left)+1), left...),
			arrow.Field{Name: MarkColumn, Type: catalog.Boolean, Nullable: true})
	}
	fields := pairFields(left, right)
	nullExtend(kind, fields[:len(left)], fields[len(left):])
	return fields
}

// nullExtend makes the fields nullable of each side that a join may fill with NULLs.
func nullExtend(kind JoinKind, left, right []arrow.Field) {
	if kind == RightJoin || kind == FullJoin {
		for i := range left {
			left[i].Nullable = true
		}
	}
	if kind == LeftJoin || kind == FullJoin || kind == SingleJoin {
		for i := range right {
			right[i].Nullable = true
		}
	}
}

// pairFields is what the residual of a join reads: a row of each input.
func pairFields(left, right []arrow.Field) []arrow.Field {
	fields := make([]arrow.Field, 0, len(left)+len(right))
	return append(append(fields, left...), right...)
}

func unionFields(branches [][]arrow.Field) []arrow.Field {
	if len(branches) == 0 {
		return nil
	}
	fields := append([]arrow.Field(nil), branches[0]...)
	for _, b := range branches[1:] {
		for i := range fields {
			fields[i].Nullable = fields[i].Nullable || i < len(b) && b[i].Nullable
		}
	}
	return fields
}

// WindowFields returns the output of a window: the input columns, then one column per
// call.
func WindowFields(in []arrow.Field, calls []WindowCall) []arrow.Field {
	fields := append(make([]arrow.Field, 0, len(in)+len(calls)), in...)
	for i := range calls {
		c := &calls[i]
		fields = append(fields, arrow.Field{Name: c.Name, Type: c.DataType, Nullable: c.nullable()})
	}
	return fields
}

// nullable reports whether a window call may be NULL.
func (c *WindowCall) nullable() bool {
	switch c.Func {
	case RowNumber, Rank, DenseRank, PercentRank, CumeDist:
		return false
	}
	return !aggregate.Get(c.Func).ZeroIfEmpty
}

// PartialSchema returns the output of a PartialAggregate over in: the group columns,
// then the state columns of each call. Every call must be Decomposable.
func PartialSchema(in *arrow.Schema, groupBy []int, calls []AggCall) *arrow.Schema {
	fields := make([]arrow.Field, 0, len(groupBy)+2*len(calls))
	for _, g := range groupBy {
		fields = append(fields, in.Field(g))
	}
	for i, c := range calls {
		name := fmt.Sprintf("__partial_%d", i)
		var args []arrow.DataType
		if c.Arg >= 0 {
			args = append(args, in.Field(c.Arg).Type)
		}
		for _, a := range c.Args {
			args = append(args, in.Field(a).Type)
		}
		for _, s := range aggregate.Get(c.Func).State {
			fields = append(fields, arrow.Field{Name: name + s.Suffix, Type: s.Type(args), Nullable: s.Nullable})
		}
	}
	return arrow.NewSchema(fields, nil)
}
