package duckbind

import (
	"skein/internal/exec/scalar/duckfn"
	"skein/planner"
)

// Glob binds GLOB and NOT GLOB, which exist in every dialect.
func (b *Binder) Glob(text, pattern planner.Expr, negated bool) (planner.Expr, error) {
	text, pattern = b.typed(text), b.typed(pattern)
	if b.err == nil && (!isText(text) || !isText(pattern)) {
		return nil, b.types.Operators.UndefinedOperator("GLOB", text.Type(), pattern.Type(), b.location)
	}
	match := b.internal(duckfn.Prefix+"glob", text, pattern)
	if negated {
		match = b.compare("=", match, planner.BoolLiteral(false))
	}
	return b.report.At(match, b.location), b.err
}
