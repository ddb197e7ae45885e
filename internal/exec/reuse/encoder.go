package reuse

import (
	"encoding/binary"
	"math"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"skein/catalog"
	"skein/planner"
)

// longestEncoding bounds the work that a query with huge constants spends on a key.
const longestEncoding = 256 << 10

// encoder spells out parts of a plan, so that equal bytes imply equal results. Each item has a tag or a length, and names
// are left out. It refuses whatever it does not know.
type encoder struct {
	bytes   []byte
	refused bool
}

func (e *encoder) failed() bool { return e.refused || len(e.bytes) > longestEncoding }

func (e *encoder) number(n int64) { e.bytes = binary.AppendVarint(e.bytes, n) }

func (e *encoder) count(n int) { e.number(int64(n)) }

func (e *encoder) flag(set bool) {
	if set {
		e.count(1)
	} else {
		e.count(0)
	}
}

func (e *encoder) text(s string) {
	if len(s) > longestEncoding {
		e.refused = true
		return
	}
	e.count(len(s))
	e.bytes = append(e.bytes, s...)
}

func (e *encoder) ordinals(list []int) {
	e.count(len(list))
	for _, n := range list {
		e.count(n)
	}
}

// dataType includes the labels of an enum.
func (e *encoder) dataType(dt arrow.DataType) {
	e.count(int(dt.ID()))
	e.text(catalog.TypeDefinition(dt))
}

func (e *encoder) schema(s *arrow.Schema) {
	e.count(s.NumFields())
	for i := range s.NumFields() {
		e.dataType(s.Field(i).Type)
		e.flag(s.Field(i).Nullable)
	}
}

// columns encodes what a scan returns of a segment. Hidden columns are refused, because they are not part of its content.
func (e *encoder) columns(scan *planner.TabletScan) {
	e.count(len(scan.Projection))
	for _, ordinal := range scan.Projection {
		if ordinal < 0 {
			e.refused = true
			return
		}
		column := &scan.Table.Columns[ordinal]
		e.count(scan.Table.ColumnID(ordinal))
		e.dataType(column.Type)
		e.text(column.MissingValue())
	}
}

func (e *encoder) operator(op planner.Operator) {
	switch op := op.(type) {
	case *planner.FilterOp:
		e.text("filter")
		e.expr(op.Predicate)
	case *planner.ProjectOp:
		e.text("project")
		e.exprs(op.Exprs)
	case *planner.HashJoin:
		e.text("join")
		e.join(op)
	case *planner.PartialAggregate:
		e.text("aggregate")
		e.aggregate(op)
	default:
		e.refused = true
	}
}

func (e *encoder) join(op *planner.HashJoin) {
	e.refused = e.refused || op.Nearest != nil
	e.text(string(op.Kind))
	e.text(string(op.Build))
	e.count(len(op.On))
	for _, key := range op.On {
		e.count(key.Left)
		e.count(key.Right)
		e.flag(key.NullSafe)
	}
	e.expr(op.Residual)
	e.schema(op.Schema)
}

func (e *encoder) aggregate(op *planner.PartialAggregate) {
	e.ordinals(op.GroupBy)
	e.count(len(op.Calls))
	for _, call := range op.Calls {
		e.refused = e.refused || !AllowsAggregate(call.Func) || len(call.OrderBy) > 0
		e.text(string(call.Func))
		e.count(call.Arg)
		e.ordinals(call.Args)
		e.flag(call.Distinct)
		e.dataType(call.DataType)
	}
	e.schema(op.Schema)
}

func (e *encoder) exprs(list []planner.Expr) {
	e.count(len(list))
	for _, x := range list {
		e.expr(x)
	}
}

func (e *encoder) expr(x planner.Expr) {
	if e.failed() {
		return
	}
	switch x := x.(type) {
	case nil:
		e.text("none")
		return
	case *planner.Column:
		e.text("column")
		e.count(x.Index)
	case *planner.Literal:
		e.value(x.Value)
	case *planner.Call:
		e.refused = !allowsFunction(x.Func)
		e.text("call")
		e.text(x.Func)
		e.exprs(x.Args)
	case *planner.Cast:
		e.text("cast")
		e.expr(x.Arg)
	case *planner.Case:
		e.text("case")
		e.count(len(x.Whens))
		for _, when := range x.Whens {
			e.expr(when.Cond)
			e.expr(when.Then)
		}
		e.expr(x.Else)
	case *planner.InList:
		e.text("in")
		e.expr(x.Arg)
		e.flag(x.Negate)
		e.count(len(x.List))
		for _, item := range x.List {
			e.expr(item)
		}
	default:
		e.refused = true
		return
	}
	e.dataType(x.Type())
	e.flag(x.Nullable())
}

func (e *encoder) value(v any) {
	switch v := v.(type) {
	case nil:
		e.text("null")
	case bool:
		e.text("boolean")
		e.flag(v)
	case int64:
		e.text("integer")
		e.number(v)
	case float64:
		e.text("float")
		e.number(int64(math.Float64bits(v)))
	case decimal128.Num:
		e.text("decimal")
		e.number(v.HighBits())
		e.number(int64(v.LowBits()))
	case string:
		e.text("text")
		e.text(v)
	case []byte:
		e.text("bytes")
		e.text(string(v[:min(len(v), longestEncoding+1)]))
	case arrow.MonthDayNanoInterval:
		e.text("interval")
		e.number(int64(v.Months))
		e.number(int64(v.Days))
		e.number(v.Nanoseconds)
	default:
		e.refused = true
	}
}
