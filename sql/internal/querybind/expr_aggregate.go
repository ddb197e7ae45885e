package querybind

import (
	"cmp"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/exec/aggregate"
	"skein/internal/semantics"
	"skein/internal/types/coltype"
	"skein/internal/types/pgtypes"
	"skein/planner"
	"skein/sql/internal/decorrelate"
	"skein/sql/internal/ir"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
	"skein/sqlstate"
)

// aggregateBinder binds the calls of aggregates and of GROUPING. It adds each call to the query that owns it.
type aggregateBinder struct {
	*syntax.Reporter
	types    *typecheck.Checker
	columns  *ColumnResolver
	operands operandBinder
}

// aggregateRef stands for an aggregate's result while the rest of its SELECT is
// bound; grouping replaces it by a column.
type aggregateRef struct {
	index int // in aggregates.calls
	name  string
	dt    arrow.DataType
	null  bool
}

func (a *aggregateRef) Type() arrow.DataType { return a.dt }

// Nullable holds for all aggregates but counts.
func (a *aggregateRef) Nullable() bool { return a.null }

func (a *aggregateRef) String() string { return a.name }

func (a *aggregateRef) Equal(other planner.Expr) bool {
	y, ok := other.(*aggregateRef)
	return ok && a.index == y.index
}

// aggregates are the distinct aggregate calls of one SELECT.
type aggregates struct {
	calls    []aggregateCall
	grouping bool // the SELECT calls GROUPING
}

// add returns the result of a call. Equal calls share one result.
func (a *aggregates) add(call *aggregateCall) planner.Expr {
	index := slices.IndexFunc(a.calls, func(known aggregateCall) bool { return known.equal(call) })
	if index < 0 {
		index = len(a.calls)
		a.calls = append(a.calls, *call)
	}
	return &aggregateRef{index, call.fn.Name, call.dt, !call.fn.ZeroIfEmpty}
}

type aggregateCall struct {
	fn       *aggregate.Func
	args     []planner.Expr // over the FROM columns; none for count(*)
	distinct bool
	order    []aggregateOrder
	dt       arrow.DataType
	operands []planner.Expr // the expressions that decide which query owns the call
	direct   []planner.Expr // the arguments that must have one value per group
	keysOf   arrow.DataType // the type of the categorical whose keys fn returns, or nil
	keysBy   catalog.Categories
}

// aggregateOrder is an entry of ORDER BY in an aggregate.
type aggregateOrder struct {
	expr       planner.Expr
	key        planner.SortKey // without its column
	categories catalog.Categories
}

func (o aggregateOrder) equal(p aggregateOrder) bool {
	return o.key == p.key && planner.EqualExpr(o.expr, p.expr)
}

func (c *aggregateCall) equal(d *aggregateCall) bool {
	return !slices.ContainsFunc(c.args, planner.IsVolatile) && c.fn == d.fn && c.distinct == d.distinct && slices.EqualFunc(c.args, d.args, planner.EqualExpr) &&
		slices.EqualFunc(c.order, d.order, aggregateOrder.equal)
}

// aggregateArgument is the name of the clause in errors about the arguments of an aggregate.
const aggregateArgument = "the argument of an aggregate"

// aggregate binds an aggregate call. Its arguments are over the input rows, and
// equal calls share one result.
func (b *aggregateBinder) aggregate(fn *aggregate.Func, f *pgquery.FuncCall, c *ExprContext) (planner.Expr, error) {
	var call *aggregateCall
	return b.columns.inOwningQuery(fn.Name, f.Location, c, func(c *ExprContext) (_ []planner.Expr, err error) {
		if call, err = b.aggregateCall(fn, f, c); err != nil {
			return nil, err
		}
		return call.operands, nil
	}, func(a *aggregates) (planner.Expr, error) { return call.value(&b.types.Orders, a.add(call)) })
}

// variant is an aggregate with the type of its argument.
type variant struct {
	name     string
	argument arrow.Type
}

// variants maps an aggregate and an argument type to the aggregate that computes it for that type.
var variants = map[variant]string{
	{"min", arrow.BOOL}: "bool_and", {"max", arrow.BOOL}: "bool_or", {"avg", arrow.DATE32}: "avg_instant", {"avg", arrow.TIMESTAMP}: "avg_instant",
}

// aggregateCall binds the parts of a call, as an aggregate or in a window.
func (b *aggregateBinder) aggregateCall(fn *aggregate.Func, f *pgquery.FuncCall, c *ExprContext) (*aggregateCall, error) {
	if err := b.OnlyFields(f, "funcname", "args", "agg_star", "agg_distinct", "agg_filter", "agg_order", "agg_within_group", "over"); err != nil {
		return nil, err
	}
	if err := b.checkAggregateForm(fn, f); err != nil {
		return nil, err
	}
	args, err := b.operands.exprs(f.Args, inAggregate(c))
	if err != nil {
		return nil, err
	}
	if len(args) == 1 {
		if name := variants[variant{fn.Name, args[0].Type().ID()}]; name != "" {
			b.NoteNewForm()
			fn = aggregate.Get(name)
		}
	}
	call := &aggregateCall{fn: fn, distinct: f.AggDistinct}
	var order []aggregateOrder
	if f.AggWithinGroup {
		var value aggregateOrder
		value, err = b.sortEntry(f.AggOrder[0], inAggregate(c))
		order, args = append(order, value), slices.Insert(args, 0, value.expr)
	} else {
		order, err = b.sortEntries(f.AggOrder, inAggregate(c))
		call.operands = slices.Clone(args)
	}
	if err != nil {
		return nil, err
	}
	types := make([]arrow.DataType, len(args))
	for i, a := range args {
		if call.comparesVariant(&b.types.Orders, a) {
			call.args, types[i] = append(call.args, a), catalog.Text // the type of its keys
			continue
		}
		if a, err = b.variantArgument(fn.Params[i], a); err != nil {
			return nil, err
		}
		if a, err = b.numberArgument(fn, a); err != nil {
			return nil, err
		}
		if a, err = b.aggregateArgument(call, a, f.Location); err != nil {
			return nil, err
		}
		call.args, types[i] = append(call.args, a), a.Type()
		if p := fn.Params[i]; p.Direct || f.Over != nil && fn.OrderedSet && i > 0 {
			call.direct = append(call.direct, a)
		}
	}
	call.dt = fn.Result(types)
	if fn.Decimal != nil && (sqltype.IsInteger(types[0]) || sqltype.IsDecimal(types[0])) && b.types.UsesDecimal(call.dt) {
		call.dt = fn.Decimal(types[0])
		if !aggregate.KeepsScale(fn, types[0]) && b.types.Decimals.OwnScales() {
			call.dt = coltype.Numeric
		}
	}
	if call.dt == coltype.Numeric {
		call.dt = typecheck.NumericResult(fn.Name, call.args...)
	}
	if err := b.orderAggregate(call, args, order, f.Location); err != nil {
		return nil, err
	}
	if err := call.compareByCategories(&b.types.Orders, args); err != nil {
		return nil, err
	}
	return call, b.aggregateFilter(f, c, call)
}

// variantArgument converts a variant for a parameter that takes only numbers.
func (b *aggregateBinder) variantArgument(p aggregate.Param, e planner.Expr) (planner.Expr, error) {
	if p.Accepts == nil || p.Accepts(catalog.Text) || !p.Accepts(catalog.Double) {
		return e, nil
	}
	return b.types.Shapes.VariantNumber(e)
}

// numberArgument converts an exact number to the type in which an aggregate computes under the numeric rules.
func (b *aggregateBinder) numberArgument(fn *aggregate.Func, e planner.Expr) (planner.Expr, error) {
	dt := e.Type()
	isVariance := fn.Decimal != nil && fn.SharedState != "sum"
	switch {
	case isVariance && (sqltype.IsInteger(dt) || sqltype.IsDecimal(dt)) && b.types.Decimals.OwnScales():
		return b.types.Convert(e, coltype.Numeric)
	case coltype.HasNumeric(dt) && fn.Decimal == nil && !strings.HasPrefix(fn.Name, "json"):
		return e, nil // The numeric rules do not affect the function.
	}
	return b.types.Decimals.Operand(e)
}

// checkAggregateForm checks the use of WITHIN GROUP and the number of arguments.
func (b *aggregateBinder) checkAggregateForm(fn *aggregate.Func, f *pgquery.FuncCall) error {
	params := len(fn.Params)
	if f.AggWithinGroup {
		params--
	}
	switch {
	case f.AggWithinGroup && !fn.OrderedSet:
		return b.ErrorAt(sqlstate.UndefinedFunction, f.Location, "aggregate %s does not take WITHIN GROUP", fn.Name).
			WithHint("Write ORDER BY after the arguments, inside the parentheses.")
	case f.AggWithinGroup && len(f.AggOrder) != 1, !f.AggWithinGroup && fn.OrderedSet && !fn.Sorted:
		return b.ErrorAt(sqlstate.UndefinedFunction, f.Location, "%s takes one value in WITHIN GROUP (ORDER BY ...)", fn.Name)
	case f.AggStar && !fn.Star:
		return b.ErrorAt(sqlstate.UndefinedFunction, f.Location, "function %s(*) does not exist", fn.Name)
	case !f.AggStar && len(f.Args) != params:
		return b.ErrorAt(sqlstate.UndefinedFunction, f.Location, "aggregate %s takes %d argument(s), not %d", fn.Name, params, len(f.Args))
	}
	return nil
}

// sortEntries binds the ORDER BY of an aggregate or a window.
func (b *aggregateBinder) sortEntries(nodes []*pgquery.Node, c *ExprContext) ([]aggregateOrder, error) {
	var order []aggregateOrder
	for _, n := range nodes {
		o, err := b.sortEntry(n, c)
		if err != nil {
			return nil, err
		}
		o.expr, err = b.types.DefaultToText(o.expr)
		if err != nil {
			return nil, err
		}
		order = append(order, o)
	}
	return order, nil
}

// sortEntry binds one entry of ORDER BY. Its expression may be untyped.
func (b *aggregateBinder) sortEntry(n *pgquery.Node, c *ExprContext) (o aggregateOrder, err error) {
	o.key, err = b.sortKey(n.GetSortBy())
	if err != nil {
		return o, err
	}
	o.expr, err = b.operands.Expr(n.GetSortBy().Node, c)
	if err != nil {
		return o, err
	}
	o.categories = b.types.Orders.Of(o.expr)
	return o, nil
}

// orderAggregate sets the order in which a call sees its rows, if that can change the
// result. written are the arguments before their conversion.
func (b *aggregateBinder) orderAggregate(call *aggregateCall, written []planner.Expr, order []aggregateOrder, location int32) error {
	fn := call.fn
	for i, o := range order {
		call.operands = append(call.operands, o.expr)
		same := func(a planner.Expr) bool { return planner.EqualExpr(a, o.expr) }
		if fn.Name == "string_agg" && b.isTextOf(call.args[0], o.expr) {
			continue // The value's text sorts differently from the value.
		}
		if at := max(slices.IndexFunc(written, same), slices.IndexFunc(call.args, same)); at >= 0 {
			order[i].expr = call.args[at]
		} else if call.distinct && (fn.Holistic != nil || fn.AppliesOrder) {
			return b.ErrorAt(sqlstate.InvalidColumnReference, location, "in an aggregate with DISTINCT, ORDER BY must name the argument")
		}
	}
	switch {
	case fn.Sorted && len(order) > 0 && order[0].expr == call.args[0]:
		call.order = order[:1]
	case fn.Sorted, call.distinct && len(order) == 0 && fn.Holistic != nil:
		call.order = []aggregateOrder{{expr: call.args[0]}}
	case fn.Holistic != nil, fn.OrderSensitive, fn.RoundsFloats && sqltype.IsFloat(call.args[0].Type()):
		call.order = order
	}
	return nil
}

// isTextOf reports whether text is the cast of a value of another type.
func (b *aggregateBinder) isTextOf(text, value planner.Expr) bool {
	if !sqltype.IsText(text.Type()) || sqltype.IsText(value.Type()) {
		return false
	}
	cast, err := b.types.Convert(value, catalog.Text)
	return err == nil && planner.EqualExpr(cast, text)
}

// followsOrder reports whether the result of an aggregate without ORDER BY depends on the order of its input. Rounding
// errors and the ties of arg_min count only if the correlated subquery itself sorts, because decorrelating an
// inequality needs an order of its own.
func followsOrder(fn *aggregate.Func, args []planner.Expr, input *ir.Order) bool {
	if strings.HasSuffix(fn.Name, aggregate.TopSuffix) { // Its key stands for an ORDER BY.
		return false
	}
	if fn.Name == "arg_min" || fn.Name == "arg_max" || fn.RoundsFloats && sqltype.IsFloat(args[0].Type()) {
		sort, ok := input.Source.(*planner.Sort)
		return ok && decorrelate.Correlated(sort)
	}
	return fn.OrderSensitive || fn.Holistic != nil && fn.Holistic.Concatenates
}

// orderCalls adds the sort keys of the input to the aggregates that rely on its order, where the plan would otherwise
// lose that order.
func (s *Selection) orderCalls(g *grouping) (err error) {
	operands := slices.Clone(g.computed)
	for _, c := range g.calls {
		operands = append(operands, c.args...)
	}
	order := s.Binder.Decorrelator.LostOrder(s.Node, operands...)
	if order == nil && g.sets != nil { // A join repeats the rows for the sets.
		order = s.Binder.Build.OrderOf(s.Node, false)
	}
	positional := positionalCalls(g)
	var keys []aggregateOrder
	for i, c := range g.calls {
		if order == nil || c.distinct || len(c.order) > 0 || !followsOrder(c.fn, c.args, order) {
			continue
		}
		if keys == nil {
			if keys, err = s.inputOrder(order); err != nil {
				return err
			}
		}
		g.calls[i].order = keys
	}
	orderBySource(s, positional, operands)
	return nil
}

func inAggregate(c *ExprContext) *ExprContext {
	if c.inWindow {
		inner := *c
		inner.inWindow = false
		return &inner
	}
	return &ExprContext{Scope: c.Scope, Clause: aggregateArgument, noColumns: c.noColumns, Subqueries: c.Subqueries, aliases: c.aliases}
}

// aggregateArgument converts the next argument of a call to the type of its parameter.
func (b *aggregateBinder) aggregateArgument(call *aggregateCall, e planner.Expr, location int32) (planner.Expr, error) {
	name, p := call.fn.Name, call.fn.Params[len(call.args)]
	if p.LikeFirst {
		p.Type = call.args[0].Type()
		p.Accepts = func(dt arrow.DataType) bool { return arrow.TypeEqual(dt, p.Type) }
	}
	if strings.HasPrefix(name, "json") || name == "string_agg" {
		var err error
		if e, err = b.types.Aliases.Names(e); err != nil {
			return nil, err
		}
	}
	if strings.HasPrefix(name, "json") {
		e = typecheck.Padded(e)
	} else if name == "string_agg" && sqltype.IsText(e.Type()) || (name == "min" || name == "max") && e.Type() == pgtypes.Varchar {
		// These aggregates take TEXT. The type of the argument would otherwise pass to the separator and the result.
		e = b.types.Aliases.Retype(e, catalog.Text)
	}
	dt := e.Type()
	switch to := cmp.Or(p.Type, p.Untyped); {
	case p.Type == catalog.Boolean:
		return b.types.ToBoolean(e, name)
	case typecheck.IsUntyped(e) && to == nil:
		return b.types.DefaultToText(e)
	case typecheck.IsUntyped(e):
		dt = to
	case name == "string_agg" && len(call.args) == 0 && !p.Accepts(dt):
		b.NoteNewForm()
		dt = catalog.Text
	case (name == "sum" || name == "avg") && dt.ID() == arrow.BOOL:
		b.NoteNewForm()
		dt = catalog.Integer
	case (name == "min" || name == "max") && dt == coltype.CIDR: // PostgreSQL has them only for inet.
		dt = coltype.Inet
	case p.Accepts != nil && !p.Accepts(dt):
		return nil, b.ErrorAt(sqlstate.UndefinedFunction, location, "function %s(%s) does not exist", name, catalog.TypeName(dt)).
			WithHint("Cast the argument to a type that %s takes.", name)
	case p.Convert != nil:
		dt = p.Convert(dt)
	}
	return b.types.Convert(e, cmp.Or(p.Type, dt))
}

// aggregateFilter applies the FILTER clause of f, if it has one, to calls.
func (b *aggregateBinder) aggregateFilter(f *pgquery.FuncCall, c *ExprContext, calls ...*aggregateCall) error {
	filter := f.AggFilter
	for _, more := range c.filters {
		if filter != nil {
			more = pgquery.MakeBoolExprNode(pgquery.BoolExprType_AND_EXPR, []*pgquery.Node{more, filter}, f.Location)
		}
		filter = more
	}
	cond := c.boundFilter
	if filter != nil {
		inner := inAggregate(c)
		inner.Clause = "FILTER"
		written, err := b.operands.Expr(filter, inner)
		if err != nil {
			return err
		}
		if cond, err = b.types.ToBoolean(written, "FILTER"); err != nil {
			return err
		}
		if c.boundFilter != nil {
			cond = planner.And(c.boundFilter, cond)
		}
	}
	if cond == nil {
		return nil
	}
	for _, call := range calls {
		call.operands = append(call.operands, cond)
		call.filter(cond)
	}
	return nil
}

// filter restricts the call to the rows where cond is true. In the other rows, the first
// argument becomes NULL, and no computed operand is evaluated. A function that keeps NULLs
// gets cond as one more argument.
func (c *aggregateCall) filter(cond planner.Expr) {
	if len(c.args) == 0 {
		c.args = []planner.Expr{planner.BoolLiteral(true)}
	}
	guard := func(e planner.Expr, required bool) planner.Expr {
		if _, plain := e.(*planner.Column); !required && (plain || !ir.HasColumn(e) || planner.IsVolatile(cond)) {
			return e
		}
		return &planner.Case{Whens: []planner.When{{Cond: cond, Then: e}}, Else: &planner.Literal{DataType: e.Type()}, DataType: e.Type()}
	}
	unguarded := slices.Clone(c.args)
	for i, a := range unguarded {
		c.args[i] = guard(a, i == 0 && !c.fn.KeepsNulls)
	}
	for i, o := range c.order {
		if at := slices.Index(unguarded, o.expr); at >= 0 {
			c.order[i].expr = c.args[at]
		} else {
			c.order[i].expr = guard(o.expr, false)
		}
	}
	if c.fn.KeepsNulls {
		c.args = append(c.args, cond)
	}
}

func (b *aggregateBinder) groupingFunc(f *pgquery.GroupingFunc, c *ExprContext) (planner.Expr, error) {
	if len(f.Args) > 31 {
		return nil, b.ErrorAt(sqlstate.ProgramLimitExceeded, f.Location, "GROUPING takes at most 31 arguments")
	}
	ref := &groupingRef{}
	return b.columns.inOwningQuery("grouping", f.Location, c, func(c *ExprContext) (_ []planner.Expr, err error) {
		ref.args, err = b.operands.exprs(f.Args, inAggregate(c))
		return ref.args, err
	}, func(a *aggregates) (planner.Expr, error) {
		a.grouping = true
		return ref, nil
	})
}

// sortKey is the direction of an ORDER BY entry; NULLs sort as if larger than
// any value, or last in DuckDB's dialect.
func (b *aggregateBinder) sortKey(by *pgquery.SortBy) (planner.SortKey, error) {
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
		key.NullsFirst = key.Descending && !b.Follows(semantics.NullsLast)
	}
	return key, nil
}
