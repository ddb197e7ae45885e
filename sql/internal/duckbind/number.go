package duckbind

import (
	"slices"

	"skein/catalog"
	"skein/internal/exec/scalar/duckfn"
	"skein/planner"
	"skein/sql/internal/sqltype"
)

func bigint(n int64) planner.Expr { return &planner.Literal{Value: n, DataType: catalog.BigInt} }

// arithmetic is the function for a binary operator.
func arithmetic(operator string) addedFunction {
	return addedFunction{2, 2, nil, func(b *Binder, args []planner.Expr) planner.Expr {
		return b.step(func() (planner.Expr, error) {
			return b.types.Operators.Arithmetic(operator, args[0], args[1], b.location)
		})
	}}
}

func (b *Binder) flooredQuotient(args []planner.Expr) planner.Expr {
	return b.call("floor", b.call("/", b.cast(args[0], catalog.Double), b.cast(args[1], catalog.Double)))
}

// flooredRemainder has the sign of the divisor.
func (b *Binder) flooredRemainder(args []planner.Expr) planner.Expr {
	shared := b.types.Let()
	x, y := shared.Share(b.cast(args[0], catalog.Double), 2), shared.Share(b.cast(args[1], catalog.Double), 2)
	return shared.Around(b.call("-", x, b.call("*", y, b.flooredQuotient([]planner.Expr{x, y}))))
}

// roundEven rounds a half to an even last digit, which is twice the rounded half of the value.
func (b *Binder) roundEven(args []planner.Expr) planner.Expr {
	x := args[0]
	if sqltype.IsInteger(x.Type()) {
		x = b.cast(x, sqltype.IntegerDecimal(x.Type()))
	}
	shared := b.types.Let()
	x, places := shared.Share(x, 5), shared.Share(b.cast(args[1], catalog.Integer), 4)
	rounded := b.call("round", x, places)
	var isHalf, half planner.Expr
	if sqltype.IsFloat(x.Type()) {
		scaled := b.call("*", b.call("abs", x), b.call("power", double(10), b.cast(places, catalog.Double)))
		isHalf, half = b.compare("=", b.call("%", scaled, double(1)), double(0.5)), double(0.5)
	} else {
		isHalf = b.compare("=", b.call("-", rounded, x), b.call("-", x, b.call("trunc", x, places)))
		isHalf = b.call("and", isHalf, b.compare("<>", rounded, x))
		half = b.cast(quoted("0.5"), catalog.Decimal(1, 1))
	}
	even := b.call("*", b.call("round", b.call("*", x, half), places), integer(2))
	result := b.choose(isHalf, b.cast(even, rounded.Type()), rounded)
	if sqltype.IsInteger(args[0].Type()) {
		result = b.cast(result, args[0].Type())
	}
	return shared.Around(result)
}

func (b *Binder) binary(args []planner.Expr) planner.Expr {
	return b.call("to_bin", b.cast(args[0], catalog.BigInt))
}

func (b *Binder) toBase(args []planner.Expr) planner.Expr {
	return b.internal(duckfn.Prefix+"to_base", append(slices.Clone(args), integer(0))[:3]...)
}

// byteCount is a function that writes a number of bytes with a unit. It takes a sum, which may be a decimal.
func byteCount(name string) addedFunction {
	return addedFunction{1, 1, nil, func(b *Binder, args []planner.Expr) planner.Expr {
		return b.internal(duckfn.Prefix+name, b.cast(args[0], catalog.BigInt))
	}}
}
