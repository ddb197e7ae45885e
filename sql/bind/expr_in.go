package bind

import (
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/typecheck"
	"skein/sqlstate"
)

// in binds e [NOT] IN (list): constants of e's type make an InList, the other
// elements comparisons beside it.
func (b *exprBinder) in(e *pgquery.A_Expr, c *exprContext) (planner.Expr, error) {
	list := e.Rexpr.GetList()
	if list == nil {
		return nil, b.UnsupportedNode(e.Rexpr, "IN over ")
	}
	op, err := b.operatorName(e)
	if err != nil {
		return nil, err
	}
	if e.Lexpr.GetRowExpr() != nil {
		return b.rowIn(op, e, list.Items, c)
	}
	subject, err := b.expr(e.Lexpr, c)
	if err != nil {
		return nil, err
	}
	elements, err := b.exprs(list.Items, c)
	if err != nil {
		return nil, err
	}
	if subject, err = b.inSubject(subject, elements); err != nil {
		return nil, err
	}
	return b.membership(subject, elements, op == "<>", e.Location)
}

// inSubject gives an untyped subject the type of the first element that has one.
func (b *exprBinder) inSubject(subject planner.Expr, elements []planner.Expr) (planner.Expr, error) {
	for _, e := range elements {
		if typecheck.IsUntyped(subject) && !typecheck.IsUntyped(e) {
			return b.types.Convert(subject, e.Type())
		}
	}
	return b.types.DefaultToText(subject)
}

func (b *exprBinder) membership(subject planner.Expr, elements []planner.Expr, negate bool, location int32) (planner.Expr, error) {
	in := &planner.InList{Negate: negate}
	if len(elements) > 1 {
		if err := b.repeatable(subject, location, "the left side of IN"); err != nil {
			return nil, err
		}
	}
	op, connective := "=", "or"
	if negate {
		op, connective = "<>", "and"
	}
	var parts []planner.Expr
	null := false
	for _, e := range elements {
		l, isNull, err := b.types.ListElement(e, subject.Type())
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
	shared := let{b: b}
	in.Arg = shared.share(subject, len(parts)+min(len(in.List), 1))
	for i, e := range parts {
		var err error
		if parts[i], err = b.types.Compare(op, in.Arg, e, location); err != nil {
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
	return shared.around(b.build.Combine(connective, parts, location)), nil
}

func (b *exprBinder) foldIn(in *planner.InList, location int32) (planner.Expr, error) {
	e := b.At(in, location)
	if _, ok := in.Arg.(*planner.Literal); ok {
		return b.build.Fold(e)
	}
	return e, nil
}

// anyArray binds x op ANY (array) and ALL over the elements of an array that is
// written out: ARRAY[...], or the text of one.
func (b *exprBinder) anyArray(e *pgquery.A_Expr, c *exprContext) (planner.Expr, error) {
	op, err := b.operatorName(e)
	if err != nil {
		return nil, err
	}
	elements, ok, err := b.arrayElements(e.Rexpr, nil)
	if err != nil {
		return nil, err
	}
	if !ok {
		return nil, b.Unsupported(e.Location, "ANY or ALL over an array that is not a constant")
	}
	all := e.Kind == pgquery.A_Expr_Kind_AEXPR_OP_ALL
	subject, err := b.expr(e.Lexpr, c)
	if err != nil {
		return nil, err
	}
	if len(elements) == 0 {
		return b.At(planner.BoolLiteral(all), e.Location), nil
	}
	values, err := b.exprs(elements, c)
	if err != nil {
		return nil, err
	}
	if subject, err = b.inSubject(subject, values); err != nil {
		return nil, err
	}
	if op == "=" && !all || op == "<>" && all {
		return b.membership(subject, values, all, e.Location)
	}
	switch op {
	case "=", "<>", "<", "<=", ">", ">=":
	default:
		return nil, b.Unsupported(e.Location, "operator %s before ANY or ALL", op)
	}
	shared := let{b: b}
	subject = shared.share(subject, len(values))
	conds := make([]planner.Expr, len(values))
	for i, v := range values {
		if conds[i], err = b.types.Compare(op, subject, v, e.Location); err != nil {
			return nil, err
		}
	}
	if all {
		return shared.around(b.build.Combine("and", conds, e.Location)), nil
	}
	return shared.around(b.build.Combine("or", conds, e.Location)), nil
}

// arrayElements are the elements of an array that is written out, each cast to
// what the array is cast to; ok reports whether it is one.
func (b *exprBinder) arrayElements(n *pgquery.Node, as *pgquery.TypeName) (elements []*pgquery.Node, ok bool, err error) {
	if cast := n.GetTypeCast(); cast != nil && len(cast.TypeName.GetArrayBounds()) == 1 {
		return b.arrayElements(cast.Arg, sqltype.ElementName(cast.TypeName))
	}
	if array := n.GetAArrayExpr(); array != nil {
		elements = slices.Clone(array.Elements) // the syntax tree may be bound again
	} else {
		text := n.GetAConst().GetSval()
		if text == nil {
			return nil, false, nil
		}
		location := n.GetAConst().Location
		list, err := splitArray(text.Sval)
		if err != nil {
			return nil, false, b.ErrorAt(sqlstate.InvalidText, location, "malformed array literal: %q", text.Sval)
		}
		for _, item := range list {
			constant := &pgquery.A_Const{Location: location, Isnull: item == nil}
			if item != nil {
				constant.Val = &pgquery.A_Const_Sval{Sval: &pgquery.String{Sval: *item}}
			}
			elements = append(elements, &pgquery.Node{Node: &pgquery.Node_AConst{AConst: constant}})
		}
	}
	if as == nil {
		return elements, true, nil
	}
	for i, element := range elements {
		elements[i] = &pgquery.Node{Node: &pgquery.Node_TypeCast{TypeCast: &pgquery.TypeCast{Arg: element, TypeName: as, Location: as.Location}}}
	}
	return elements, true, nil
}

// splitArray takes the text of an array of one dimension apart, as in
// {1,NULL,"a b"}; nil is NULL.
func splitArray(text string) ([]*string, error) {
	body := strings.TrimSpace(text)
	if len(body) < 2 || body[0] != '{' || body[len(body)-1] != '}' {
		return nil, errMalformedArray
	}
	body = strings.TrimSpace(body[1 : len(body)-1])
	if body == "" {
		return nil, nil
	}
	var out []*string
	for {
		item, quoted, rest, err := arrayItem(body)
		if err != nil {
			return nil, err
		}
		if !quoted && strings.EqualFold(item, "null") {
			out = append(out, nil)
		} else {
			out = append(out, &item)
		}
		if rest == "" {
			return out, nil
		}
		body = strings.TrimLeft(rest[1:], " \t\n")
	}
}

var errMalformedArray = sqlstate.New(sqlstate.InvalidText, "malformed array literal")

// arrayItem is the first element of an array's text; rest begins with the comma
// behind it.
func arrayItem(body string) (item string, quoted bool, rest string, err error) {
	var out strings.Builder
	inside := false
	for i := 0; i < len(body); i++ {
		switch ch := body[i]; {
		case ch == '\\' && i+1 < len(body):
			i++
			out.WriteByte(body[i])
			quoted = true
		case ch == '"':
			inside, quoted = !inside, true
		case inside:
			out.WriteByte(ch)
		case ch == ',':
			return finishItem(out.String(), quoted, body[i:])
		case ch == '{' || ch == '}':
			return "", false, "", errMalformedArray
		default:
			out.WriteByte(ch)
		}
	}
	if inside {
		return "", false, "", errMalformedArray
	}
	return finishItem(out.String(), quoted, "")
}

func finishItem(text string, quoted bool, rest string) (string, bool, string, error) {
	if quoted {
		return text, true, rest, nil
	}
	if text = strings.TrimSpace(text); text == "" {
		return "", false, "", errMalformedArray
	}
	return text, false, rest, nil
}
