package logical

import (
	"fmt"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/exec/aggregate"
)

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
	case *NearestJoin:
		return OutputWidth(n.Join())
	case *Barrier:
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
