package typecheck

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/base/netaddr"
	"skein/internal/exec/scalar/netfn"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/sqltype"
)

// operandType returns the type of an untyped operand beside one of type dt. The operators of cidr are those of inet.
func operandType(dt arrow.DataType) arrow.DataType {
	if dt == coltype.CIDR {
		return coltype.Inet
	}
	return dt
}

// maskedText returns SQL's cast of an inet to text, or of its array to an array of text. It returns nil for other casts.
// A planner.Cast gives the text that clients get, in which a single host has no mask.
func maskedText(e planner.Expr, dt arrow.DataType) planner.Expr {
	from, dims := coltype.Leaf(e.Type())
	switch to, toDims := coltype.Leaf(dt); {
	case from != coltype.Inet || !sqltype.IsText(to) || dims != toDims:
		return nil
	case dims > 0:
		return mapElements(e, maskedText(elementOf(e), coltype.Parts(dt)[0]))
	}
	return &planner.Call{Func: netfn.MaskedText, Args: []planner.Expr{e}, DataType: dt, Null: e.Nullable()}
}

// joinsAddresses reports whether a function writes an array of inet as clients get it, and not as maskedText does.
func joinsAddresses(function string, arg planner.Expr) bool {
	leaf, dims := coltype.Leaf(arg.Type())
	return leaf == coltype.Inet && dims > 0 && (function == "array_to_string" || function == "list_string_agg")
}

// Containment applies <<, <<=, >>, >>= or && to networks. A test of a column against a constant becomes comparisons, by which
// scans skip tablets and blocks.
func (o *Operators) Containment(op string, left, right planner.Expr, location int32) (planner.Expr, error) {
	test, err := o.types.Call(op, []planner.Expr{left, right}, location)
	call, ok := test.(*planner.Call)
	if err != nil || !ok {
		return test, err
	}
	column, network := left, call.Args[1]
	if _, ok := right.(*planner.Column); ok {
		column, network, op = right, call.Args[0], mirroredContainment[op]
	}
	if _, ok := column.(*planner.Column); !ok || !isValue(network) {
		return test, nil
	}
	l, _ := network.(*planner.Literal)
	if isKnown := l != nil && l.Value != nil; isKnown && column.Type() == coltype.CIDR && op[0] == '>' {
		if list := supernets(l, op == ">>="); list != nil {
			return o.report.At(&planner.InList{Arg: column, List: list}, location), nil
		}
	}
	bounds := planner.ContainmentBounds(op, CastIfNeeded(column, coltype.Inet), network)
	conditions := make([]planner.Expr, len(bounds))
	for i, bound := range bounds {
		limit, err := o.types.build.Fold(bound.Args[1])
		if err == nil {
			conditions[i], err = o.Compare(bound.Func, column, limit, location)
		}
		if err != nil {
			return nil, err
		}
	}
	if op[0] != '<' {
		conditions = append(conditions, test)
	}
	return o.types.build.Combine("and", conditions, location), nil
}

var mirroredContainment = map[string]string{"<<": ">>", "<<=": ">>=", ">>": "<<", ">>=": "<<=", "&&": "&&"}

// IsContainment reports whether Containment applies an operator to two operands.
func IsContainment(op string, left, right planner.Expr) bool {
	return (coltype.IsNetwork(left.Type()) || coltype.IsNetwork(right.Type())) && mirroredContainment[op] != ""
}

// isValue reports whether e is a literal or a parameter, possibly under casts.
func isValue(e planner.Expr) bool {
	switch e := e.(type) {
	case *planner.Cast:
		return isValue(e.Arg)
	case *planner.Literal, *planner.Param:
		return true
	}
	return false
}

// supernets lists the values of cidr that contain a network.
func supernets(network *planner.Literal, orEqual bool) (list []*planner.Literal) {
	v := netaddr.Decode(network.Value.([]byte))
	for bits := uint8(0); bits < v.Bits || bits == v.Bits && orEqual; bits++ {
		list = append(list, &planner.Literal{Value: v.WithBits(bits).Network().Append(nil), DataType: coltype.CIDR})
	}
	return list
}
