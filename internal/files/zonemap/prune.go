package zonemap

import (
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/exec"
	"skein/internal/base/cmpop"
	"skein/internal/types/coltype"
	"skein/planner"
)

// MayMatch implements planner.FileSet.MayMatch.
func (z *Map) MayMatch(projection []int, filter planner.Expr) []bool {
	p := &pruner{Map: z, projection: projection}
	keep := p.all()
	if filter != nil {
		keep = p.test(filter)
	}
	return keep
}

// pruner tests one filter against a zone map. It evaluates the engine's own expressions over the bounds, one row per
// part, so that pruning and filtering agree. A part is kept if the filter is unsupported or fails on it.
type pruner struct {
	*Map
	projection []int
}

func (p *pruner) all() []bool { return slices.Repeat([]bool{true}, len(p.rows)) }

// maxPrunedList is the longest IN list whose values are tested against ranges.
const maxPrunedList = 1024

// test reports for each part whether e may be true for one of its rows.
func (p *pruner) test(e planner.Expr) []bool {
	keep := p.all()
	switch e := e.(type) {
	case *planner.Call:
		switch e.Func {
		case "and":
			for _, arg := range e.Args {
				intersect(keep, p.test(arg))
			}
			return keep
		case "or":
			keep = p.any(e.Args, p.test)
		case "like", "starts_with":
			p.testPrefix(e, keep)
		default:
			keep = p.testRange(e)
		}
	case *planner.InList:
		if !e.Negate && len(e.List) <= maxPrunedList {
			equalities := make([]planner.Expr, len(e.List))
			for i, l := range e.List {
				equalities[i] = planner.Equal(e.Arg, l)
			}
			keep = p.any(equalities, func(e planner.Expr) []bool { return p.testRange(e.(*planner.Call)) })
		}
	}
	p.testConstant(e, keep)
	return keep
}

func (p *pruner) any(exprs []planner.Expr, test func(planner.Expr) []bool) []bool {
	keep := make([]bool, len(p.rows))
	for _, e := range exprs {
		for i, may := range test(e) {
			keep[i] = keep[i] || may
		}
	}
	return keep
}

func intersect(keep, other []bool) {
	for i := range keep {
		keep[i] = keep[i] && other[i]
	}
}

// testRange tests a comparison of a column with a constant, or a test for NULL.
func (p *pruner) testRange(e *planner.Call) []bool {
	keep := p.all()
	if len(e.Args) == 1 {
		if c, ok := e.Args[0].(*planner.Column); ok && e.Func == "is null" {
			for i := range keep {
				keep[i] = !p.bounds(i, p.projection[c.Index]).noNulls
			}
		}
		return keep
	}
	if !cmpop.Is(e.Func) || e.Func == "<>" || len(e.Args) != 2 {
		return keep
	}
	op, operand, constant := e.Func, e.Args[0], e.Args[1]
	if _, ok := operand.(*planner.Literal); ok {
		op, operand, constant = cmpop.Mirror(op), constant, operand
	}
	column, ordered := monotonicColumn(operand)
	if _, ok := constant.(*planner.Literal); !ok || ordered == nil {
		return keep
	}
	check := func(op string, bound int) {
		test := &planner.Call{Func: op, Args: []planner.Expr{operand, constant}, DataType: catalog.Boolean, Null: true}
		// A field of an infinite bound is NULL, and says nothing about the other values.
		unknown := &planner.Call{Func: "is null", Args: []planner.Expr{operand}, DataType: catalog.Boolean}
		p.evaluate(planner.Or(test, unknown), []int{column}, bound, ordered, keep)
	}
	switch op {
	case "<", "<=":
		check(op, minimum)
	case ">", ">=":
		check(op, maximum)
	default:
		check("<=", minimum)
		check(">=", maximum)
		p.testHolds(operand, constant.(*planner.Literal), keep)
	}
	return keep
}

// testHolds prunes by source.Bounds.Holds, for a value that a column must equal. The value must have the column's type,
// unless both are integers.
func (p *pruner) testHolds(operand planner.Expr, value *planner.Literal, keep []bool) {
	isInteger := func(e planner.Expr) bool { return arrow.IsInteger(e.Type().ID()) }
	if cast, ok := operand.(*planner.Cast); ok && isInteger(cast) && isInteger(cast.Arg) {
		operand = cast.Arg
	}
	c, ok := operand.(*planner.Column)
	if !ok || value.Value == nil || !arrow.TypeEqual(c.Type(), value.Type()) && !(isInteger(c) && isInteger(value)) {
		return
	}
	for i := range keep {
		if holds := p.bounds(i, p.projection[c.Index]).holds; keep[i] && holds != nil {
			keep[i] = holds(value.Value)
		}
	}
}

// testPrefix tests a column against the text that all matches of a pattern start with.
func (p *pruner) testPrefix(e *planner.Call, keep []bool) {
	c, ok := e.Args[0].(*planner.Column)
	if !ok || len(e.Args) != 2 || c.Type().ID() != arrow.STRING {
		return
	}
	prefix := textOf(e.Args[1])
	if end := strings.IndexAny(prefix, `%_\`); e.Func == "like" && end >= 0 {
		prefix = prefix[:end]
	}
	for i := range keep {
		if b := p.bounds(i, p.projection[c.Index]); b.bounded {
			low, high := b.ranges.BytesAt(b.first+minimum), b.ranges.BytesAt(b.first+maximum)
			keep[i] = string(low[:min(len(low), len(prefix))]) <= prefix && prefix <= string(high)
		}
	}
}

// testConstant evaluates e for the parts in which all its columns are constant, as Hive
// partition columns are.
func (p *pruner) testConstant(e planner.Expr, keep []bool) {
	if !planner.IsVolatile(e) {
		p.evaluate(e, planner.ColumnsOf(e, len(p.projection)), minimum, isConstant, keep)
	}
}

// isConstant reports whether all values of a column in a part are identical.
func isConstant(b bounds, dt arrow.DataType) bool {
	switch {
	case b.allNull:
		return true
	case !b.bounded || !b.noNulls:
		return false
	case arrow.IsFloating(dt.ID()) || dt.ID() == arrow.INTERVAL_MONTH_DAY_NANO || coltype.HasJSON(dt) || coltype.IsNested(dt):
		return false // equal values may differ, as 0 and -0 do
	}
	low, high := b.extremes()
	if bytes, ok := low.([]byte); ok {
		return slices.Equal(bytes, high.([]byte))
	}
	return low == high
}

// evaluate computes e over one bound of its columns. It clears keep for the parts where e
// is not true. It looks only at parts whose columns are all usable.
func (p *pruner) evaluate(e planner.Expr, columns []int, bound int, usable func(bounds, arrow.DataType) bool, keep []bool) {
	fields := make([]arrow.Field, len(p.projection))
	for i, c := range p.projection {
		fields[i] = p.schema.Field(c)
		fields[i].Nullable = true
	}
	var parts []int
	for i := range p.rows {
		unusable := func(c int) bool { return !usable(p.bounds(i, p.projection[c]), fields[c].Type) }
		if keep[i] && !slices.ContainsFunc(columns, unusable) {
			parts = append(parts, i)
		}
	}
	if len(parts) == 0 {
		return
	}
	evaluator, err := exec.Compile(e, arrow.NewSchema(fields, nil))
	if err != nil {
		return
	}
	for chunk := range slices.Chunk(parts, partsPerBatch) {
		batch, err := p.batch(chunk, columns, bound)
		if err != nil {
			continue
		}
		// An error, such as a failed cast, is for the scan to report if a row causes it.
		matches, err := evaluator.Filter(batch, nil)
		if err != nil {
			continue
		}
		for _, part := range chunk {
			keep[part] = false
		}
		for _, row := range matches {
			keep[chunk[row]] = true
		}
	}
}

const partsPerBatch = 1024

// batch has one row per part, with one bound of each given column. Other columns are nil.
func (p *pruner) batch(parts, columns []int, bound int) (*columnar.Batch, error) {
	batch := &columnar.Batch{Cols: make([]*columnar.Vector, len(p.projection)), Len: len(parts)}
	for _, c := range columns {
		values, err := columnar.NewBuilder(catalog.PhysicalType(p.schema.Field(p.projection[c]).Type))
		if err != nil {
			return nil, err
		}
		for _, part := range parts {
			if b := p.bounds(part, p.projection[c]); b.allNull {
				values.AppendNull()
			} else if err := values.AppendRow(b.ranges, b.first+bound); err != nil {
				return nil, err
			}
		}
		batch.Cols[c] = values.Finish()
	}
	return batch, nil
}
