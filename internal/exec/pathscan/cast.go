package pathscan

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/exec/eval"
	"skein/internal/exec/scalar"
	"skein/internal/types/docpath"
	"skein/planner"
)

// typedForm returns the kinds of values that convert to a type without their text, and the form to read them in.
func typedForm(to arrow.DataType) (docpath.Kinds, docpath.Form) {
	switch kind := scalar.KindOf(to); {
	case kind == scalar.Bool:
		return docpath.Boolean, docpath.AsBool
	case kind == scalar.Int2, kind == scalar.Int4, kind == scalar.Int8:
		return docpath.Integer, docpath.AsBigInt
	case kind == scalar.Double:
		return docpath.Integer | docpath.Decimal, docpath.AsDouble
	case kind.IsNumber(): // A real would be rounded twice by way of a double.
		return docpath.Integer | docpath.Decimal, docpath.AsNumeric
	}
	return 0, docpath.AsText
}

// castOperand returns the operand of a CAST or a TRY_CAST, or nil.
func castOperand(e planner.Expr) planner.Expr {
	if c, ok := e.(*planner.Cast); ok {
		return c.Arg
	}
	if c, ok := e.(*planner.Call); ok && c.Func == eval.TryCast && len(c.Args) == 2 {
		return c.Args[0]
	}
	return nil
}

// cast restates the cast of an extraction to a number or a boolean. It returns nil for another expression.
func (r *rewriter) cast(e planner.Expr) planner.Expr {
	x, to := r.extractionOf(castOperand(e)), e.Type()
	kinds, form := typedForm(to)
	if x == nil || kinds == 0 || kinds&^x.direct != 0 {
		return nil
	}
	rest := r.column(x.end(), x.valued()&^kinds, x.form)
	others := append(r.indirect(x), planner.When{Cond: notNull(rest), Then: rest})
	for i, other := range others {
		others[i].Then = withOperand(e, other.Then)
	}
	typed := r.column(x.end(), kinds, form)
	usual := castTo(to, typed)
	ranged := []planner.Expr{usual}
	if usual != typed { // A value that does not fit must fail with the message that its text gives.
		usual = call(eval.ShortcutFunc, to, usual, withOperand(e, castTo(catalog.Text, typed)))
	}
	if form == docpath.AsNumeric { // The zone maps have integers and doubles. A double converts by its 15 digits.
		integers, decimals := r.column(x.end(), docpath.Integer, docpath.AsBigInt), r.column(x.end(), docpath.Decimal, docpath.AsDouble)
		ranged = []planner.Expr{castTo(to, castTo(typed.Type(), integers)), castTo(to, castTo(typed.Type(), decimals))}
	}
	if _, tries := e.(*planner.Call); tries { // A value that does not fit gives NULL.
		ranged = append(ranged, literal(nil, to))
	}
	return r.bounded(usual, others, ranged...)
}
