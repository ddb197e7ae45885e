package aggtest

import (
	"fmt"
	"math"
	"math/big"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/exec/agg"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/exec/vectest"
	"skein/planner"
)

// TwoPhase returns a final aggregate over one partial aggregate per part.
func TwoPhase(parts []operator.Operator, groupBy []int, calls []planner.AggCall, budget *mem.Budget) (operator.Operator, error) {
	partial, final := Stages(vectest.PublicSchema(parts[0].Schema()), groupBy, calls)
	tops := make([]operator.Operator, len(parts))
	for i, p := range parts {
		op, err := agg.NewPartial(p, partial, budget)
		if err != nil {
			return nil, err
		}
		tops[i] = op
	}
	return agg.NewFinal(operator.NewUnion(tops), final, &operator.Env{Budget: budget}, 0)
}

// Stages returns the plans of a partial and a final aggregate over a public schema.
func Stages(in *arrow.Schema, groupBy []int, calls []planner.AggCall) (*planner.PartialAggregate, *planner.FinalAggregate) {
	fields := make([]arrow.Field, 0)
	finalBy := make([]int, len(groupBy))
	for i, g := range groupBy {
		finalBy[i] = i
		fields = append(fields, in.Field(g))
	}
	for _, c := range calls {
		fields = append(fields, arrow.Field{Name: c.Name, Type: c.DataType, Nullable: true})
	}
	return &planner.PartialAggregate{GroupBy: groupBy, Calls: calls, Schema: planner.PartialSchema(in, groupBy, calls)},
		&planner.FinalAggregate{GroupBy: finalBy, Calls: calls, Schema: arrow.NewSchema(fields, nil)}
}

// ResultType returns the type of aggregate f for an argument type.
func ResultType(f planner.AggFunc, arg arrow.DataType) arrow.DataType {
	switch f {
	case planner.Count:
		return catalog.BigInt
	case planner.Avg:
		return catalog.Double
	case planner.Sum:
		switch t := arg.(type) {
		case *arrow.Int16Type, *arrow.Int32Type, *arrow.Int64Type:
			return catalog.BigInt
		case *arrow.Decimal64Type:
			return catalog.Decimal(38, int(t.Scale))
		case *arrow.Decimal128Type:
			return catalog.Decimal(38, int(t.Scale))
		}
		return catalog.Double
	}
	return catalog.PublicType(arg)
}

// NaiveAggregate computes one aggregate over the cells of one group.
func NaiveAggregate(f planner.AggFunc, t arrow.DataType, cells []any) any {
	var best any
	n := int64(0)
	exact := new(big.Int)
	sum := 0.0
	for _, c := range cells {
		if c == nil {
			continue
		}
		n++
		switch x := c.(type) {
		case int64:
			exact.Add(exact, big.NewInt(x))
		case *big.Int:
			exact.Add(exact, x)
		case float64:
			sum += x
		}
		if f == planner.Min || f == planner.Max {
			if best == nil || (vectest.CompareCells(c, best) < 0) == (f == planner.Min) && vectest.CompareCells(c, best) != 0 {
				best = c
			}
		}
	}
	scale := int32(0)
	switch d := t.(type) {
	case *arrow.Decimal64Type:
		scale = d.Scale
	case *arrow.Decimal128Type:
		scale = d.Scale
	}
	isFloat := t.ID() == arrow.FLOAT32 || t.ID() == arrow.FLOAT64
	switch {
	case f == planner.Count:
		return n
	case n == 0:
		return nil
	case f == planner.Min || f == planner.Max:
		return best
	case f == planner.Sum && isFloat:
		return sum
	case f == planner.Avg && isFloat:
		return sum / float64(n)
	case f == planner.Avg:
		den := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(scale)), nil)
		q, _ := new(big.Rat).SetFrac(exact, den.Mul(den, big.NewInt(n))).Float64()
		return q
	case t.ID() == arrow.DECIMAL64 || t.ID() == arrow.DECIMAL128:
		return exact
	}
	return exact.Int64()
}

// Summable reports whether SUM and AVG accept the type.
func Summable(t arrow.DataType) bool {
	switch t.ID() {
	case arrow.INT16, arrow.INT32, arrow.INT64, arrow.DECIMAL64, arrow.DECIMAL128, arrow.FLOAT32, arrow.FLOAT64:
		return true
	}
	return false
}

// RoundFloats hides the last digits, which depend on the order of summing.
func RoundFloats(rows []vectest.Row) []vectest.Row {
	for _, r := range rows {
		for i, v := range r {
			if f, ok := v.(float64); ok && !math.IsNaN(f) && !math.IsInf(f, 0) && f != 0 {
				r[i] = fmt.Sprintf("%.9e", f)
			}
		}
	}
	return rows
}

// NaiveGroups is the reference implementation of GROUP BY.
func NaiveGroups(rows []vectest.Row, schema *arrow.Schema, groupBy []int, calls []planner.AggCall) []vectest.Row {
	members := map[string][]vectest.Row{}
	var order []string
	if len(groupBy) == 0 {
		order = append(order, "")
	}
	for _, r := range rows {
		key := r[:len(groupBy)].Text()
		if _, ok := members[key]; !ok && len(groupBy) > 0 {
			order = append(order, key)
		}
		members[key] = append(members[key], r)
	}
	var out []vectest.Row
	for _, key := range order {
		var r vectest.Row
		if len(groupBy) > 0 {
			r = append(r, members[key][0][:len(groupBy)]...)
		}
		for _, c := range calls {
			var cells []any
			for _, m := range members[key] {
				if c.Arg < 0 {
					cells = append(cells, true)
				} else {
					cells = append(cells, m[c.Arg])
				}
			}
			dt := catalog.Boolean
			if c.Arg >= 0 {
				dt = schema.Field(c.Arg).Type
			}
			r = append(r, NaiveAggregate(c.Func, dt, cells))
		}
		out = append(out, r)
	}
	return out
}
