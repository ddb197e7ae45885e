package pivotbind

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/ir"
)

// Numbering numbers the combinations of entries from 1. Combinations of equal values get the same number.
type Numbering struct {
	// OfRow is the number of the combination that a row of the source belongs to, or NULL.
	OfRow planner.Expr
	// Numbers has the number of each combination.
	Numbers []int
}

// Number takes, for each expression of the keys, its bound condition in each combination. It returns nil unless these
// compare one operand with constants.
func Number(conditions [][]planner.Expr) (all *Numbering) {
	for _, tests := range conditions {
		operand, values := comparedValues(tests)
		if operand == nil {
			return nil
		}
		own := numberValues(operand, values)
		if own != nil && all != nil {
			own = numberPairs(all, own)
		}
		if all = own; all == nil {
			return nil
		}
	}
	return all
}

// comparedValues returns the operand that all tests have, or nil, and the value that each test accepts.
func comparedValues(tests []planner.Expr) (operand planner.Expr, values []*planner.Literal) {
	for _, test := range tests {
		c, ok := test.(*planner.Call)
		if !ok || len(c.Args) == 0 || operand != nil && !planner.EqualExpr(operand, c.Args[0]) {
			return nil, nil
		}
		value := acceptedValue(c)
		if value == nil {
			return nil, nil
		}
		operand, values = c.Args[0], append(values, value)
	}
	return operand, values
}

// acceptedValue returns the one value of its first operand for which a test is true, or nil if that is unknown.
func acceptedValue(test *planner.Call) *planner.Literal {
	dt := test.Args[0].Type()
	switch {
	case coltype.IsNested(dt) || coltype.IsJSON(dt) || dt.ID() == arrow.NULL:
		return nil
	case test.Func == "is null":
		return &planner.Literal{DataType: dt}
	case test.Func != "=" && test.Func != "is not distinct from":
		return nil
	}
	written, ok := test.Args[1].(*planner.Literal)
	switch {
	case !ok || written.Value == nil && test.Func == "=":
		return nil
	case arrow.TypeEqual(written.DataType, dt):
		return written
	case !arrow.IsDecimal(dt.ID()):
		return nil
	}
	// Decimals of different scales are compared without a cast.
	value, err := ir.Evaluate(&planner.Cast{Arg: written, DataType: dt})
	if err != nil {
		return nil
	}
	if exact, err := ir.Evaluate(call(catalog.Boolean, test.Func, value, written)); err != nil || exact.Value != true {
		return nil
	}
	return value
}

// numberValues numbers the distinct values in the order of their first occurrence. It returns nil if no array holds them.
func numberValues(operand planner.Expr, values []*planner.Literal) *Numbering {
	n, known := &Numbering{}, map[string]int{}
	var distinct []planner.Expr
	for _, v := range values {
		key, err := catalog.AppendKeyValue(nil, v.DataType, v.Value)
		if err != nil {
			return nil
		}
		if known[string(key)] == 0 {
			distinct = append(distinct, v)
			known[string(key)] = len(distinct)
		}
		n.Numbers = append(n.Numbers, known[string(key)])
	}
	list, err := ir.Evaluate(call(arrow.ListOf(operand.Type()), "array", distinct...))
	if err != nil {
		return nil
	}
	n.OfRow = call(catalog.Integer, "array_position", list, operand)
	return n
}

// numberPairs numbers the pairs of two numbers that the combinations have.
func numberPairs(a, b *Numbering) *Numbering {
	radix, pairs := slices.Max(b.Numbers), make([]*planner.Literal, len(a.Numbers))
	for i := range pairs {
		pairs[i] = integer(a.Numbers[i]*radix + b.Numbers[i])
	}
	return numberValues(call(catalog.Integer, "+", call(catalog.Integer, "*", a.OfRow, integer(radix)), b.OfRow), pairs)
}

// Filter returns the condition that a row belongs to a cell. Unless tag is nil, the query must also read that cell.
func (n *Numbering) Filter(tag planner.Expr) planner.Expr {
	number := n.OfRow
	if tag != nil {
		number = call(catalog.Integer, planner.PivotReadFunc, number, integer(slices.Max(n.Numbers)), tag)
	}
	return &planner.Call{Func: "is not null", Args: []planner.Expr{number}, DataType: catalog.Boolean}
}

// Cell returns the result of an aggregate for a combination. numbers and results are lists with an element for each
// combination that has rows. zero says that the result for the others is 0, and not NULL. tag is that of its Filter.
func (n *Numbering) Cell(combination int, numbers, results, tag planner.Expr, zero bool) planner.Expr {
	dt := results.Type().(*arrow.ListType).Elem()
	args := []planner.Expr{numbers, results, integer(n.Numbers[combination])}
	if tag != nil {
		args = append(args, tag)
	}
	cell := call(dt, planner.PivotCellFunc, args...)
	if !zero {
		return cell
	}
	return &planner.Call{Func: "coalesce", Args: []planner.Expr{cell, &planner.Literal{Value: int64(0), DataType: dt}}, DataType: dt}
}

func call(result arrow.DataType, name string, args ...planner.Expr) planner.Expr {
	return &planner.Call{Func: name, Args: args, DataType: result, Null: true}
}

func integer(n int) *planner.Literal {
	return &planner.Literal{Value: int64(n), DataType: catalog.Integer}
}
