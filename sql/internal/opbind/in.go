package opbind

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/internal/typecheck"
)

// in binds e [NOT] IN (list). The constants of e's type become an InList, and each other element becomes a separate
// comparison.
func (b *Binder) in(e *pgquery.A_Expr) (planner.Expr, error) {
	list := e.Rexpr.GetList()
	if list == nil {
		return nil, b.UnsupportedNode(e.Rexpr, "IN over ")
	}
	op, err := b.operatorName(e)
	if err != nil {
		return nil, err
	}
	if e.Lexpr.GetRowExpr() != nil {
		rows, err := b.operands.Expand(list.Items)
		if err != nil {
			return nil, err
		}
		return b.rowIn(op, e, rows)
	}
	subject, err := b.operands.Expr(e.Lexpr)
	if err != nil {
		return nil, err
	}
	found, err := b.operands.InLongList(subject, list.Items, e.Location, func(elements []planner.Expr) (planner.Expr, error) {
		return b.inList(subject, elements, false, e.Location)
	})
	if found != nil || err != nil {
		return b.negatedIf(op == "<>", found, err, e.Location)
	}
	elements, err := b.operands.Exprs(list.Items)
	if err != nil {
		return nil, err
	}
	if b.types.Lists.PerElement(subject, elements) {
		return b.inColumns(subject, elements, op == "<>", e.Location)
	}
	return b.inList(subject, elements, op == "<>", e.Location)
}

// negatedIf passes on the result of a test of membership, with an optional NOT. found may be nil.
func (b *Binder) negatedIf(negate bool, found planner.Expr, err error, location int32) (planner.Expr, error) {
	if found == nil || err != nil || !negate {
		return found, err
	}
	return b.build.Predicate("not", location, found.Nullable(), found)
}

func (b *Binder) inList(subject planner.Expr, elements []planner.Expr, negate bool, location int32) (planner.Expr, error) {
	subject, elements, err := b.types.Lists.In(subject, elements)
	if err != nil {
		return nil, err
	}
	if subject, err = b.inSubject(subject, elements); err != nil {
		return nil, err
	}
	if subject, elements, err = b.types.Operators.RealList(subject, elements); err != nil {
		return nil, err
	}
	return b.membership(subject, elements, negate, location)
}

// inColumns tests an untyped string against the constants of a list, and then against each element that reads a column.
func (b *Binder) inColumns(subject planner.Expr, elements []planner.Expr, negate bool, location int32) (planner.Expr, error) {
	var lists [][]planner.Expr
	if constants := slices.DeleteFunc(slices.Clone(elements), ir.HasColumn); len(constants) > 0 {
		lists = append(lists, constants)
	}
	for _, e := range elements {
		if ir.HasColumn(e) {
			lists = append(lists, []planner.Expr{e})
		}
	}
	parts := make([]planner.Expr, len(lists))
	for i, list := range lists {
		var err error
		parts[i], err = b.inList(subject, list, negate, location)
		if err == nil {
			continue
		}
		// Unlike PostgreSQL, Skein accepts '1.5' IN (decimal_column, integer_column).
		first, err := b.inSubject(subject, elements)
		if err != nil {
			return nil, err
		}
		parts[i], err = b.inList(first, list, negate, location)
		if err != nil {
			return nil, err
		}
	}
	if negate {
		return b.build.Combine("and", parts, location), nil
	}
	return b.build.Combine("or", parts, location), nil
}

// inSubject gives an untyped subject the type of the first element that has one.
func (b *Binder) inSubject(subject planner.Expr, elements []planner.Expr) (planner.Expr, error) {
	for _, e := range elements {
		if typecheck.IsUntyped(subject) && !typecheck.IsUntyped(e) {
			return b.types.Infer(subject, e.Type())
		}
	}
	return b.types.DefaultToText(subject)
}

// membership tests a typed subject against a list. Elements for which a text must be converted form a list of their own.
func (b *Binder) membership(subject planner.Expr, elements []planner.Expr, negate bool, location int32) (planner.Expr, error) {
	key, keys, others, err := b.types.Operators.ListKeys(subject, elements, location)
	if err != nil {
		return nil, err
	}
	if len(keys) == 0 {
		return b.equalsOneOf(subject, elements, negate, location)
	}
	byKey, err := b.equalsOneOf(key, keys, negate, location)
	if err != nil || len(others) == 0 {
		return byKey, err
	}
	byValue, err := b.equalsOneOf(subject, others, negate, location)
	if err != nil {
		return nil, err
	}
	connective := "or"
	if negate {
		connective = "and"
	}
	return b.build.Combine(connective, []planner.Expr{byKey, byValue}, location), nil
}

func (b *Binder) equalsOneOf(subject planner.Expr, elements []planner.Expr, negate bool, location int32) (planner.Expr, error) {
	in := &planner.InList{Negate: negate}
	op, connective := "=", "or"
	if negate {
		op, connective = "<>", "and"
	}
	var parts []planner.Expr
	null := false
	for _, e := range elements {
		if b.types.Shapes.IsVariant(subject) { // Its text is not its value.
			parts = append(parts, e)
			continue
		}
		l, isNull, err := b.types.Operators.ListElement(e, subject.Type())
		switch {
		case err != nil:
			return nil, err
		case isNull:
			null = true
		case l != nil:
			in.List = append(in.List, l)
		default:
			parts = append(parts, e)
		}
	}
	shared := b.types.Let()
	in.Arg = shared.Share(subject, len(parts)+min(len(in.List), 1))
	for i, e := range parts {
		var err error
		parts[i], err = b.types.Operators.Compare(op, in.Arg, e, location)
		if err != nil {
			return nil, err
		}
	}
	if len(in.List) > 0 {
		folded, err := b.foldIn(in, location)
		if err != nil {
			return nil, err
		}
		parts = append([]planner.Expr{folded}, parts...)
	}
	if null {
		// x IN (..., NULL) is NULL where it is not true.
		parts = append(parts, b.At(&planner.Literal{DataType: catalog.Boolean}, location))
	}
	return shared.Around(b.build.Combine(connective, parts, location)), nil
}

func (b *Binder) foldIn(in *planner.InList, location int32) (planner.Expr, error) {
	e := b.At(in, location)
	if _, ok := in.Arg.(*planner.Literal); ok {
		return b.build.Fold(e)
	}
	return e, nil
}
