package bind

import (
	"cmp"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/reflect/protoreflect"

	"skein/catalog"
	"skein/internal/aggregate"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/internal/typecheck"
	"skein/sqlstate"
)

// aggregateRef stands for an aggregate's result while the rest of its SELECT is
// bound; grouping replaces it by a column.
type aggregateRef struct {
	index int // in aggregates.calls
	name  string
	dt    arrow.DataType
	null  bool
}

// Type is the aggregate's result type.
func (a *aggregateRef) Type() arrow.DataType { return a.dt }

// Nullable holds for all aggregates but counts.
func (a *aggregateRef) Nullable() bool { return a.null }

// String is the aggregate's name.
func (a *aggregateRef) String() string { return a.name }

// Equal reports whether other is the same aggregate call.
func (a *aggregateRef) Equal(other planner.Expr) bool {
	y, ok := other.(*aggregateRef)
	return ok && a.index == y.index
}

// aggregates are the distinct aggregate calls of one SELECT.
type aggregates struct {
	calls []aggregateCall
}

type aggregateCall struct {
	fn       *aggregate.Func
	args     []planner.Expr // over the FROM columns; none for count(*)
	distinct bool
	order    []aggregateOrder
	dt       arrow.DataType
}

// aggregateOrder is an entry of ORDER BY in an aggregate.
type aggregateOrder struct {
	expr planner.Expr
	key  planner.SortKey // without its column
}

func (c *aggregateCall) equal(d *aggregateCall) bool {
	return !slices.ContainsFunc(c.args, ir.Volatile) && c.fn == d.fn && c.distinct == d.distinct && slices.EqualFunc(c.args, d.args, ir.Equal) &&
		slices.EqualFunc(c.order, d.order, func(x, y aggregateOrder) bool { return x.key == y.key && ir.Equal(x.expr, y.expr) })
}

// aggregateArgument is where the arguments of aggregates stand, for errors.
const aggregateArgument = "the argument of an aggregate"

// aggregate binds an aggregate call. Its arguments are over the input rows, and
// equal calls share one result.
func (b *exprBinder) aggregate(fn *aggregate.Func, f *pgquery.FuncCall, c *exprContext) (planner.Expr, error) {
	if b.ofOuterQuery(f, c) {
		return b.outerAggregate(fn, f)
	}
	if c.aggregates == nil {
		return nil, b.ErrorAt(sqlstate.GroupingError, f.Location, "aggregate functions are not allowed in %s", c.clause)
	}
	call, err := b.aggregateCall(fn, f, c)
	if err != nil {
		return nil, err
	}
	index := -1
	for i := range c.aggregates.calls {
		if c.aggregates.calls[i].equal(call) {
			index = i
		}
	}
	if index < 0 {
		index = len(c.aggregates.calls)
		c.aggregates.calls = append(c.aggregates.calls, *call)
	}
	return b.At(&aggregateRef{index, fn.Name, call.dt, !fn.ZeroIfEmpty}, f.Location), nil
}

// ofOuterQuery reports whether an aggregate in a subquery is the query's around:
// all columns that it reads are.
func (b *exprBinder) ofOuterQuery(f *pgquery.FuncCall, c *exprContext) bool {
	if b.frame == nil || b.frame.context == nil || c.scope == nil {
		return false
	}
	own, some := false, false
	var look func(m protoreflect.Message)
	look = func(m protoreflect.Message) {
		if ref, ok := m.Interface().(*pgquery.ColumnRef); ok {
			some = true
			_, err := b.ownColumn(ref, c.scope)
			own = own || err == nil
			return
		}
		if _, ok := m.Interface().(*pgquery.SubLink); ok {
			own = true // what it refers to is not looked into
			return
		}
		m.Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
			switch {
			case f.Kind() != protoreflect.MessageKind:
			case f.IsList():
				for i := range v.List().Len() {
					look(v.List().Get(i).Message())
				}
			default:
				look(v.Message())
			}
			return true
		})
	}
	look(f.ProtoReflect())
	return some && !own
}

// outerAggregate binds an aggregate of the query around, whose value the subquery
// refers to like to a column.
func (b *exprBinder) outerAggregate(fn *aggregate.Func, f *pgquery.FuncCall) (planner.Expr, error) {
	around := b.frame
	b.frame = around.outer
	value, err := b.aggregate(fn, f, around.context)
	b.frame = around
	if err != nil {
		return nil, err
	}
	return b.At(around.refs.Ref(value, fn.Name), f.Location), nil
}

// aggregateCall binds the parts of a call, as an aggregate or in a window.
func (b *exprBinder) aggregateCall(fn *aggregate.Func, f *pgquery.FuncCall, c *exprContext) (*aggregateCall, error) {
	if err := b.OnlyFields(f, "funcname", "args", "agg_star", "agg_distinct", "agg_filter", "agg_order", "agg_within_group", "over"); err != nil {
		return nil, err
	}
	if f.AggWithinGroup != fn.OrderedSet {
		return nil, b.ErrorAt(sqlstate.UndefinedFunction, f.Location, "aggregate %s is called with WITHIN GROUP or without it in the wrong way", fn.Name).
			WithHint("Write percentile_cont(fraction) WITHIN GROUP (ORDER BY value), and other aggregates without WITHIN GROUP.")
	}
	call := &aggregateCall{fn: fn, distinct: f.AggDistinct}
	var err error
	if call.args, err = b.aggregateArguments(fn, f, c); err != nil {
		return nil, err
	}
	if fn.OrderedSet {
		if err := b.withinGroup(call, f, c); err != nil {
			return nil, err
		}
	} else if err := b.aggregateOrder(call, f, c); err != nil {
		return nil, err
	}
	types := make([]arrow.DataType, len(call.args))
	for i, a := range call.args {
		types[i] = a.Type()
	}
	call.dt = fn.Result(types)
	return call, b.aggregateFilter(call, f, c)
}

// aggregateOrder binds ORDER BY in an aggregate, which only those of many
// values care about.
func (b *exprBinder) aggregateOrder(call *aggregateCall, f *pgquery.FuncCall, c *exprContext) error {
	if call.fn.Holistic == nil {
		return nil
	}
	for _, n := range f.AggOrder {
		by := n.GetSortBy()
		key, err := b.sortKey(by)
		if err != nil {
			return err
		}
		e, err := b.expr(by.Node, inAggregate(c))
		if err != nil {
			return err
		}
		if e, err = b.types.DefaultToText(e); err != nil {
			return err
		}
		if call.distinct && !ir.Equal(e, call.args[0]) {
			return b.ErrorAt(sqlstate.InvalidColumnReference, f.Location, "in an aggregate with DISTINCT, ORDER BY must name the argument")
		}
		call.order = append(call.order, aggregateOrder{e, key})
	}
	return nil
}

// withinGroup binds WITHIN GROUP (ORDER BY value). The value becomes the first argument.
func (b *exprBinder) withinGroup(call *aggregateCall, f *pgquery.FuncCall, c *exprContext) error {
	if len(f.AggOrder) != 1 || f.AggDistinct {
		return b.ErrorAt(sqlstate.UndefinedFunction, f.Location, "%s takes one value in WITHIN GROUP (ORDER BY ...)", call.fn.Name)
	}
	by := f.AggOrder[0].GetSortBy()
	key, err := b.sortKey(by)
	if err != nil {
		return err
	}
	value, err := b.expr(by.Node, inAggregate(c))
	if err != nil {
		return err
	}
	if !accepts(call.fn.Params[0], value) {
		return b.Unsupported(f.Location, "%s of %s", call.fn.Name, catalog.TypeName(value.Type()))
	}
	if value, err = b.convertArgument(call.fn.Params[0], value); err != nil {
		return err
	}
	call.args = slices.Insert(call.args, 0, value)
	call.order = []aggregateOrder{{value, key}}
	return nil
}

func inAggregate(c *exprContext) *exprContext {
	if c.inWindow {
		inner := *c
		inner.inWindow = false
		return &inner
	}
	return &exprContext{scope: c.scope, clause: aggregateArgument, noColumns: c.noColumns, subqueries: c.subqueries}
}

// aggregateArguments binds the arguments in parentheses.
func (b *exprBinder) aggregateArguments(fn *aggregate.Func, f *pgquery.FuncCall, c *exprContext) ([]planner.Expr, error) {
	if f.AggStar {
		if !fn.Star {
			return nil, b.ErrorAt(sqlstate.UndefinedFunction, f.Location, "function %s(*) does not exist", fn.Name)
		}
		return nil, nil
	}
	params := fn.Params
	if fn.OrderedSet {
		params = params[1:]
	}
	if len(f.Args) != len(params) {
		return nil, b.ErrorAt(sqlstate.UndefinedFunction, f.Location, "aggregate %s takes %d argument(s), not %d", fn.Name, len(params), len(f.Args))
	}
	args, err := b.exprs(f.Args, inAggregate(c))
	if err != nil {
		return nil, err
	}
	for i, a := range args {
		p := params[i]
		switch {
		case p.Type == catalog.Boolean:
			args[i], err = b.types.ToBoolean(a, fn.Name)
		case accepts(p, a):
			args[i], err = b.convertArgument(p, a)
		default:
			err = b.ErrorAt(sqlstate.UndefinedFunction, f.Location, "function %s(%s) does not exist", fn.Name, catalog.TypeName(a.Type())).
				WithHint("Cast the argument to a type that %s takes.", fn.Name)
		}
		if err != nil {
			return nil, err
		}
	}
	return args, nil
}

// accepts reports whether e can be the argument for a parameter.
func accepts(p aggregate.Param, e planner.Expr) bool {
	dt := e.Type()
	if typecheck.IsUntyped(e) {
		dt = cmp.Or(p.Type, p.Untyped, catalog.Text)
	}
	return p.Accepts == nil || p.Accepts(dt)
}

// convertArgument converts an accepted argument to the type of its parameter.
func (b *exprBinder) convertArgument(p aggregate.Param, e planner.Expr) (planner.Expr, error) {
	switch {
	case p.Type != nil:
		return b.types.Convert(e, p.Type)
	case p.Untyped != nil && typecheck.IsUntyped(e):
		return b.types.Convert(e, p.Untyped)
	}
	return b.types.DefaultToText(e)
}

// aggregateFilter applies FILTER (WHERE ...) by making the argument NULL, which
// nearly every aggregate passes over, where the condition is not true.
func (b *exprBinder) aggregateFilter(call *aggregateCall, f *pgquery.FuncCall, c *exprContext) error {
	if f.AggFilter == nil {
		return nil
	}
	if h := call.fn.Holistic; h != nil && h.KeepsNulls {
		return b.Unsupported(f.Location, "FILTER on %s", call.fn.Name)
	}
	inner := inAggregate(c)
	inner.clause = "FILTER"
	cond, err := b.expr(f.AggFilter, inner)
	if err != nil {
		return err
	}
	if cond, err = b.types.ToBoolean(cond, "FILTER"); err != nil {
		return err
	}
	if len(call.args) == 0 {
		call.args = []planner.Expr{planner.BoolLiteral(true)}
	}
	arg := call.args[0]
	call.args[0] = &planner.Case{
		Whens: []planner.When{{Cond: cond, Then: arg}},
		Else:  &planner.Literal{DataType: arg.Type()}, DataType: arg.Type(),
	}
	return nil
}

func (b *exprBinder) groupingFunc(f *pgquery.GroupingFunc, c *exprContext) (planner.Expr, error) {
	if c.aggregates == nil {
		return nil, b.ErrorAt(sqlstate.GroupingError, f.Location, "GROUPING is not allowed in %s", c.clause)
	}
	if len(f.Args) > 31 {
		return nil, b.ErrorAt(sqlstate.ProgramLimitExceeded, f.Location, "GROUPING takes at most 31 arguments")
	}
	args, err := b.exprs(f.Args, inAggregate(c))
	if err != nil {
		return nil, err
	}
	return b.At(&groupingRef{args}, f.Location), nil
}

// sortKey is the direction of an ORDER BY entry; NULLs sort as if larger than
// any value.
func (b *exprBinder) sortKey(by *pgquery.SortBy) (planner.SortKey, error) {
	if err := b.OnlyFields(by, "node", "sortby_dir", "sortby_nulls"); err != nil {
		return planner.SortKey{}, err
	}
	key := planner.SortKey{Descending: by.SortbyDir == pgquery.SortByDir_SORTBY_DESC}
	if by.SortbyDir == pgquery.SortByDir_SORTBY_USING {
		return key, b.Unsupported(by.Location, "ORDER BY ... USING")
	}
	switch by.SortbyNulls {
	case pgquery.SortByNulls_SORTBY_NULLS_FIRST:
		key.NullsFirst = true
	case pgquery.SortByNulls_SORTBY_NULLS_LAST:
	default:
		key.NullsFirst = key.Descending
	}
	return key, nil
}
