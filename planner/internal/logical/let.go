package logical

import (
	"slices"

	"skein/catalog"
)

// A let expression evaluates values once for a body that uses them several times.
// It is a Call, so tree walks and the plan encoding need no case for it. SQL text
// cannot name either function.
const (
	// LetFunc takes the values and then the body. Its result is the body's.
	LetFunc = "let"
	// LetValueFunc reads a value of the innermost let whose body contains the call.
	// Its argument is the value's position, an integer literal.
	LetValueFunc = "let_value"
)

// Let binds values for a body that reads them with LetValue.
func Let(values []Expr, body Expr) Expr {
	return &Call{Func: LetFunc, Args: append(slices.Clip(values), body), DataType: body.Type(), Null: body.Nullable()}
}

// LetValue refers to the value at a position of the enclosing Let.
func LetValue(position int, value Expr) Expr {
	at := &Literal{Value: int64(position), DataType: catalog.Integer}
	return &Call{Func: LetValueFunc, Args: []Expr{at}, DataType: value.Type(), Null: value.Nullable()}
}
