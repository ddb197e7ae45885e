package pathscan

import (
	"cmp"
	"strings"

	"skein/catalog"
	"skein/internal/base/jsondoc"
	"skein/internal/exec/jsonpath"
	"skein/internal/exec/scalar/jsonfn"
	"skein/internal/types/docpath"
	"skein/planner"
)

// query is a call that runs a constant jsonpath on a place.
type query struct {
	call     *planner.Call
	function string // without the suffix _tz, and also for an operator
	start    place
	path     *jsonpath.Path
	// vars exists only if all further arguments are constants that cause no error.
	vars jsondoc.Value
}

// The arguments after the document. Those after the path may be absent.
const (
	pathArg = iota + 1
	varsArg
	silentArg
	zoneArg
	optionsArg
	lengthArg
)

var (
	queryOperators = map[string]string{"@?": "jsonb_path_exists", "@@": "jsonb_path_match"}
	sqlComparisons = map[string]string{"==": "=", "!=": "<>"}
)

// argument returns the value of an argument that is a literal, or else the zero value. absent stands for a missing one.
func argument[T any](c *planner.Call, position int, absent T) (value T, ok bool) {
	if position >= len(c.Args) {
		return absent, true
	}
	return constant[T](c.Args[position])
}

// queryOf returns nil unless e is a query.
func (r *rewriter) queryOf(e planner.Expr) *query {
	c, ok := e.(*planner.Call)
	if !ok || len(c.Args) <= pathArg {
		return nil
	}
	function := cmp.Or(queryOperators[c.Func], strings.TrimSuffix(c.Func, "_tz"))
	if !strings.HasPrefix(function, "jsonb_path_") && function != jsonfn.QueryFunc {
		return nil
	}
	start, ok := r.placeOf(c.Args[0])
	source, _ := constant[string](c.Args[pathArg])
	path, err := jsonpath.Parse(source)
	silent, knowsSilent := argument(c, silentArg, true)
	if !ok || err != nil || path.Strict() && !silent { // The errors of strict mode quote the object that lacks a key.
		return nil
	}
	q := &query{call: c, function: function, start: start, path: path}
	vars, _ := argument(c, varsArg, "{}")
	zone, _ := argument(c, zoneArg, "UTC")
	isShort := strings.Count(source, ".")+strings.Count(source, "@")+strings.Count(source, "$") <= maxTests
	if knowsSilent && isShort && zone == "UTC" && strings.HasPrefix(vars, "{") {
		q.vars = parsed([]byte(vars))
	}
	return q
}

func (q *query) route(keys []string) route {
	return route{start: q.start, keys: keys, unwraps: !q.path.Strict()}
}

// extraction returns nil unless the query only returns a member.
func (q *query) extraction() *extraction {
	if !q.vars.Exists() {
		return nil
	}
	keys, filter, ok := q.path.Member(q.vars)
	options, knowsOptions := argument[int64](q.call, optionsArg, 0)
	length, knowsLength := argument[int64](q.call, lengthArg, 0)
	isMember, isUnbounded := ok && filter == nil && len(keys) > 0, knowsLength && length == 0
	returnsItem := q.function == "jsonb_path_query_first" || q.function == jsonfn.QueryFunc && knowsOptions
	if !isMember || !isUnbounded || !returnsItem {
		return nil
	}
	x := &extraction{route: q.route(keys), call: q.call}
	switch jsonfn.QueryOptions(options) {
	case 0:
		x.direct, x.form = docpath.Any, docpath.AsJSON
	case jsonfn.ScalarOnly | jsonfn.Unquote | jsonfn.NullAsNull: // JSON_VALUE writes a boolean as one letter.
		x.direct, x.form = scalars&^docpath.Boolean, docpath.AsText
	default:
		return nil
	}
	return x
}

// query restates a query that is no extraction. It returns nil for another expression, or if the path needs its whole argument.
func (r *rewriter) query(e planner.Expr) planner.Expr {
	q := r.queryOf(e)
	switch {
	case q == nil:
		return nil
	case !q.vars.Exists():
	case q.function == "jsonb_path_match":
		if c := q.path.Condition(q.vars); c != nil {
			return r.matches(q, c)
		}
	case q.function == "jsonb_path_exists":
		if keys, filter, ok := q.path.Member(q.vars); ok {
			return r.exists(q, keys, filter)
		}
	}
	keys := q.path.Prefix()
	if len(keys) == 0 {
		return nil
	}
	document := r.pruned(q.route(keys[:min(len(keys), maxDepth)]), docpath.Any).Then
	args := []planner.Expr{coalesce(document, r.wherePresent(q.start, literal("{}", catalog.JSONB)))}
	for _, arg := range q.call.Args[pathArg:] {
		args = append(args, r.value(arg))
	}
	return call(q.call.Func, e.Type(), args...)
}

// wherePresent returns a value that is NULL where a place has none.
func (r *rewriter) wherePresent(at place, value planner.Expr) planner.Expr {
	return unless(value, planner.When{Cond: r.lacks(at, docpath.Any), Then: literal(nil, value.Type())})
}

// onMissing returns the result of a test of a member that is missing.
func (r *rewriter) onMissing(q *query) planner.Expr {
	if q.path.Strict() {
		return literal(nil, catalog.Boolean)
	}
	return r.wherePresent(q.start, planner.BoolLiteral(false))
}

// matches returns the result of a predicate. Unknown is NULL.
func (r *rewriter) matches(q *query, c *jsonpath.Condition) planner.Expr {
	if c.Operands != nil {
		var exact, truths []planner.Expr
		for i, operand := range c.Operands {
			exact = append(exact, r.matches(q, operand))
			truths = append(truths, r.truth(exact[i]))
		}
		if c.Op == "not" {
			return boolean(c.Op, exact...)
		}
		return r.withTruth(boolean(c.Op, exact...), boolean(c.Op, truths...))
	}
	w := q.route(c.Keys)
	typed, kinds := r.comparisons(w.end(), cmp.Or(sqlComparisons[c.Op], c.Op), parsed(c.Scalar))
	others := r.onPruned(boolean("@@", q.start.document, literal(c.Source, catalog.Text)), w, docpath.Any&^kinds)
	usual := r.onMissing(q)
	if typed != nil {
		usual = coalesce(coalesce(typed...), usual)
	}
	return r.withTruth(unless(usual, others...), trueIn(others, typed...))
}

// exists tests for a member that passes a filter, which may be nil.
func (r *rewriter) exists(q *query, keys []string, filter *jsonpath.Condition) planner.Expr {
	w := q.route(keys)
	found := planner.When{Cond: r.has(w.end(), docpath.Any), Then: planner.BoolLiteral(true)}
	truth, unwrapped := found.Cond, docpath.Kinds(0)
	if filter != nil {
		passes := r.truth(r.matches(q, filter))
		found = planner.When{Cond: r.has(w.end(), docpath.Any&^docpath.Array), Then: isTrue(passes)}
		truth, unwrapped = planner.And(found.Cond, passes), docpath.Array
	}
	others := r.onPruned(q.call, w, unwrapped)
	return r.withTruth(unless(r.onMissing(q), append(others, found)...), trueIn(others, truth))
}
