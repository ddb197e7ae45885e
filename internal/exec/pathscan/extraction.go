package pathscan

import (
	"slices"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/eval"
	"skein/internal/exec/scalar/jsonfn"
	"skein/internal/types/coltype"
	"skein/internal/types/docpath"
	"skein/planner"
)

const scalars = docpath.Any &^ (docpath.Array | docpath.Object)

// route leads from the JSON argument of a call to the only member that the call looks at.
type route struct {
	start place
	keys  []string
	// unwraps says that the call also looks into arrays on the way, as lax mode does.
	unwraps bool
}

func (w route) end() place { return w.start.child(w.keys...) }

// pruned returns the value at the start of a route without the members beside it. The result is NULL unless the route
// ends in a value of some kinds, or unwraps an array. Cond tests for that, and is nil if it cannot happen.
func (r *rewriter) pruned(w route, kinds docpath.Kinds) planner.When {
	var values, found []planner.Expr
	read := func(at place, kinds docpath.Kinds) {
		column := r.column(at, kinds, docpath.AsJSON)
		values, found = append(values, column), append(found, notNull(column))
	}
	if kinds != 0 {
		read(w.end(), kinds)
	}
	for depth, key := range slices.Backward(w.keys) {
		if values != nil {
			values = []planner.Expr{call(eval.MemberFunc, catalog.JSONB, coalesce(values...), literal(key, catalog.Text))}
		}
		if w.unwraps {
			read(w.start.child(w.keys[:depth]...), docpath.Array)
		}
	}
	if values == nil {
		return planner.When{}
	}
	return planner.When{Cond: planner.Or(found...), Then: coalesce(values...)}
}

// onPruned returns the case that runs a call on the result of pruned, unless that is always NULL.
func (r *rewriter) onPruned(c planner.Expr, w route, kinds docpath.Kinds) []planner.When {
	document := r.pruned(w, kinds)
	if document.Cond == nil {
		return nil
	}
	return []planner.When{{Cond: document.Cond, Then: withOperand(c, document.Then)}}
}

// extraction is a call that returns a member or a part of it, and NULL if that member is missing.
type extraction struct {
	route
	call *planner.Call
	// direct are the kinds for which the result is the member in the given form.
	direct docpath.Kinds
	form   docpath.Form
}

// extractionOf returns nil unless e is an extraction from a scanned column.
func (r *rewriter) extractionOf(e planner.Expr) *extraction {
	if q := r.queryOf(e); q != nil {
		return q.extraction()
	}
	return r.accessorOf(e)
}

// accessorOf is extractionOf for the operators and functions that take no jsonpath.
func (r *rewriter) accessorOf(e planner.Expr) *extraction {
	c, ok := e.(*planner.Call)
	if !ok || len(c.Args) < 2 || !coltype.IsJSON(c.Args[0].Type()) {
		return nil
	}
	path, ok := jsonfn.Path{}.Then(c.Func, c.Args[0].Type(), constantVectors(c.Args[1:]))
	keys, complete := path.Keys()
	if !ok || len(keys) == 0 {
		return nil
	}
	start, ok := r.startOf(c.Args[0], path.Compacts())
	if !ok || len(start.keys)+len(keys) > maxDepth {
		return nil
	}
	x := &extraction{route: route{start: start, keys: keys}, call: c, direct: docpath.Any, form: docpath.AsText}
	if coltype.IsJSON(c.DataType) {
		x.form = docpath.AsJSON
	}
	if !complete {
		x.direct = 0
	} else if path.Compacts() {
		x.direct = scalars
	}
	return x
}

// startOf is placeOf for the argument of an accessor, which may be json. If the accessor compacts its result, it does
// not matter whether the argument was compacted.
func (r *rewriter) startOf(e planner.Expr, compacts bool) (place, bool) {
	if cast, ok := e.(*planner.Cast); ok {
		return r.placeOf(cast.Arg)
	}
	if e.Type() != catalog.JSON {
		return r.placeOf(e)
	}
	x := r.accessorOf(e)
	if x == nil {
		return place{}, false
	}
	return x.end(), x.direct == docpath.Any || compacts && x.direct == scalars
}

// constantVectors returns nil unless all arguments are literals.
func constantVectors(args []planner.Expr) (vectors []*columnar.Vector) {
	for _, arg := range args {
		l, ok := arg.(*planner.Literal)
		if !ok {
			return nil
		}
		v, err := eval.ConstVector(l, 1)
		if err != nil {
			return nil // Compiling the call reports it.
		}
		vectors = append(vectors, v)
	}
	return vectors
}

// valued returns the direct kinds for which the result is not NULL.
func (x *extraction) valued() docpath.Kinds {
	if x.form == docpath.AsText {
		return x.direct &^ docpath.Null
	}
	return x.direct
}

// indirect returns the case, if any, in which an extraction's own call must compute the result.
func (r *rewriter) indirect(x *extraction) []planner.When {
	return r.onPruned(x.call, x.route, docpath.Any&^x.direct)
}

// extracted restates an extraction. It returns nil for another expression.
func (r *rewriter) extracted(e planner.Expr) planner.Expr {
	x := r.extractionOf(e)
	if x == nil {
		return nil
	}
	others := r.indirect(x)
	if x.direct == 0 {
		return others[0].Then
	}
	usual := castTo(e.Type(), r.column(x.end(), x.direct, x.form))
	return r.bounded(usual, others, usual)
}
