package pathscan

import (
	"bytes"
	"strconv"

	"skein/catalog"
	"skein/internal/base/jsondoc"
	"skein/internal/types/docpath"
	"skein/planner"
)

// test restates a call that asks for a value's presence, its kind or its content. It returns nil for another expression.
func (r *rewriter) test(e planner.Expr) planner.Expr {
	c, ok := e.(*planner.Call)
	if !ok || len(c.Args) == 0 {
		return nil
	}
	first, last := c.Args[0], c.Args[len(c.Args)-1]
	switch c.Func {
	case "is null":
		return r.nullTest(first, r.lacks)
	case "is not null":
		return r.nullTest(first, r.has)
	case "jsonb_typeof":
		return r.typeOf(first)
	case "?", "?|", "jsonb_exists", "jsonb_exists_any":
		return r.existence(c, planner.Or)
	case "?&", "jsonb_exists_all":
		return r.existence(c, planner.And)
	case "@>", "jsonb_contains":
		return r.containment(first, last)
	case "<@", "jsonb_contained":
		return r.containment(last, first)
	case "=":
		return r.equality(first, last)
	}
	return nil
}

// strict returns the condition that is NULL where a place has no value, and otherwise says whether truth is true.
func (r *rewriter) strict(at place, truth planner.Expr) planner.Expr {
	missing := planner.When{Cond: r.lacks(at, docpath.Any), Then: literal(nil, catalog.Boolean)}
	return r.withTruth(unless(isTrue(truth), missing), truth)
}

// isTrue is a CASE, because that chooses the rows of an OR faster than its value is computed.
func isTrue(e planner.Expr) planner.Expr {
	return unless(planner.BoolLiteral(false), planner.When{Cond: e, Then: planner.BoolLiteral(true)})
}

func (r *rewriter) nullTest(e planner.Expr, test func(place, docpath.Kinds) planner.Expr) planner.Expr {
	if at, ok := r.placeOf(e); ok {
		return test(at, docpath.Any)
	}
	if x := r.accessorOf(e); x != nil && x.direct != 0 {
		return test(x.end(), x.valued()|docpath.Array|docpath.Object)
	}
	return nil
}

var kindsOf = [...]docpath.Kinds{
	jsondoc.Null: docpath.Null, jsondoc.Boolean: docpath.Boolean, jsondoc.Number: docpath.Number,
	jsondoc.String: docpath.String, jsondoc.Array: docpath.Array, jsondoc.Object: docpath.Object,
}

func (r *rewriter) typeOf(e planner.Expr) planner.Expr {
	at, ok := r.placeOf(e)
	if !ok {
		return nil
	}
	var names []planner.When
	for kind, kinds := range kindsOf {
		if kinds != 0 {
			names = append(names, planner.When{Cond: r.has(at, kinds), Then: literal(jsondoc.Kind(kind).String(), catalog.Text)})
		}
	}
	return unless(literal(nil, catalog.Text), names...)
}

// equality restates the comparison of a member with a scalar, or of its kind with a name.
func (r *rewriter) equality(e, other planner.Expr) planner.Expr {
	if c, ok := e.(*planner.Call); ok && c.Func == "jsonb_typeof" {
		name, _ := constant[string](other)
		at, ok := r.placeOf(c.Args[0])
		for kind, kinds := range kindsOf {
			if ok && kinds != 0 && jsondoc.Kind(kind).String() == name {
				return r.strict(at, r.has(at, kinds))
			}
		}
	}
	if at, ok := r.placeOf(e); ok && len(at.keys) > 0 {
		if v := constantJSON(other); v.Exists() && v.Kind().Scalar() {
			return r.strict(at, r.contains(at, v))
		}
	}
	return nil
}

// existence restates a test for keys, which also finds strings and the strings of arrays.
func (r *rewriter) existence(c *planner.Call, combine func(...planner.Expr) planner.Expr) planner.Expr {
	at, ok := r.placeOf(c.Args[0])
	list, isConstant := c.Args[1].(*planner.Literal)
	if !ok || !isConstant {
		return nil
	}
	keys := append(list.Parts(), list)
	if len(keys) > maxTests {
		return nil
	}
	var members []planner.Expr
	for _, l := range keys {
		if key, ok := constant[string](l); ok {
			members = append(members, r.has(at.child(key), docpath.Any))
		}
	}
	if members == nil {
		return nil
	}
	return r.strict(at, trueIn(r.onPruned(c, route{start: at}, docpath.Array|docpath.String), combine(members...)))
}

// trueIn returns the condition that one of some usual conditions is true, or the result of one of some cases.
func trueIn(cases []planner.When, usual ...planner.Expr) planner.Expr {
	for _, c := range cases {
		usual = append(usual, planner.And(c.Cond, c.Then))
	}
	return planner.Or(usual...)
}

// constantJSON returns the value of a jsonb literal. It does not exist for another expression.
func constantJSON(e planner.Expr) jsondoc.Value {
	text, _ := constant[string](e)
	return parsed([]byte(text))
}

func parsed(text []byte) jsondoc.Value {
	v, err := new(jsondoc.Parser).Parse(text)
	if err != nil {
		return jsondoc.Value{}
	}
	return v
}

func (r *rewriter) containment(outer, inner planner.Expr) planner.Expr {
	at, ok := r.placeOf(outer)
	if !ok {
		return nil
	}
	pattern := constantJSON(inner)
	if !pattern.Exists() || pattern.Kind().Scalar() || bytes.Count(pattern.Raw(), []byte(`":`)) > maxTests {
		return nil
	}
	return r.strict(at, r.contains(at, pattern))
}

// contains returns a condition that is true where a place has a value of a pattern's kind that contains it.
func (r *rewriter) contains(at place, pattern jsondoc.Value) planner.Expr {
	kind := pattern.Kind()
	if kind == jsondoc.Null || kind == jsondoc.Object && !pattern.First().Exists() {
		return r.has(at, kindsOf[kind])
	}
	if kind == jsondoc.Object {
		var members []planner.Expr
		for key := pattern.First(); key.Exists(); key = key.NextKey() {
			members = append(members, r.contains(at.child(textOf(key)), key.Next()))
		}
		return planner.And(members...)
	}
	typed, kinds := r.comparisons(at, "=", pattern)
	general := boolean("@>", at.document, literal(string(pattern.Raw()), catalog.JSONB))
	return trueIn(r.onPruned(general, route{start: at}, kindsOf[kind]&^kinds), typed...)
}

// textOf returns the content of a string, which always decodes in jsonb's normal form.
func textOf(v jsondoc.Value) string {
	text, _ := v.Text()
	return string(text)
}

// exactDigits is the most digits of decimal numbers that keep their order, and stay distinct, as doubles.
const exactDigits = 15

// comparisons compares the values at a place with a constant by a SQL operator, as far as typed columns allow. For a
// value of the returned kinds, exactly one comparison is not NULL. For other values none is.
func (r *rewriter) comparisons(at place, op string, with jsondoc.Value) (typed []planner.Expr, covered docpath.Kinds) {
	compare := func(kinds docpath.Kinds, form docpath.Form, value any) {
		column := r.column(at, kinds, form)
		typed, covered = append(typed, boolean(op, column, literal(value, column.Type()))), covered|kinds
	}
	switch raw := string(with.Raw()); with.Kind() {
	case jsondoc.String:
		compare(docpath.String, docpath.AsText, textOf(with))
	case jsondoc.Boolean:
		compare(docpath.Boolean, docpath.AsBool, raw == "true")
	case jsondoc.Number:
		if n, err := strconv.ParseInt(raw, 10, 64); err == nil {
			compare(docpath.Integer, docpath.AsBigInt, n)
			compare(docpath.Decimal, docpath.AsDouble, float64(n))
		} else if x, err := strconv.ParseFloat(raw, 64); err == nil && len(raw) <= exactDigits+len(".") {
			compare(docpath.Integer|docpath.Decimal, docpath.AsDouble, x)
		}
	}
	return typed, covered
}
