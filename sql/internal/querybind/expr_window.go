package querybind

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/exec/aggregate"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
	"skein/sql/internal/windowframe"
	"skein/sqlstate"
)

// windowBinder binds the calls with OVER. Each becomes a windowRef, which its SELECT plans.
type windowBinder struct {
	*syntax.Reporter
	types      *typecheck.Checker
	aggregates *aggregateBinder
	operands   operandBinder
	constants  windowframe.Constants
	openFrames bool // a parameter decides a window frame
}

// windowFuncs are the functions that only a window can compute.
var windowFuncs = map[string]planner.WindowFunc{
	"row_number": planner.RowNumber, "rank": planner.Rank, "dense_rank": planner.DenseRank,
	"percent_rank": planner.PercentRank, "cume_dist": planner.CumeDist, "ntile": planner.Ntile,
	"lag": planner.Lag, "lead": planner.Lead, "first_value": planner.FirstValue,
	"last_value": planner.LastValue, "nth_value": planner.NthValue,
}

// valueFuncs return their argument's value in another row.
var valueFuncs = []planner.WindowFunc{planner.Lag, planner.Lead, planner.FirstValue, planner.LastValue, planner.NthValue}

// windowRef stands for a window function's result until the window is planned.
type windowRef struct {
	fn        planner.WindowFunc
	args      []planner.Expr
	distinct  bool             // of an aggregate
	argOrder  []aggregateOrder // ORDER BY inside an aggregate
	partition []planner.Expr
	order     []aggregateOrder
	frame     planner.Frame
	dt        arrow.DataType

	ignoreNulls bool
}

func (w *windowRef) Type() arrow.DataType { return w.dt }

// Nullable is false for the functions that count rows.
func (w *windowRef) Nullable() bool {
	switch w.fn {
	case planner.RowNumber, planner.Rank, planner.DenseRank, planner.PercentRank, planner.CumeDist:
		return false
	}
	return !aggregate.Get(w.fn).ZeroIfEmpty
}

func (w *windowRef) String() string { return string(w.fn) }

func (w *windowRef) Equal(other planner.Expr) bool {
	y, ok := other.(*windowRef)
	return ok && w.sameCall(y)
}

func (w *windowRef) sameCall(y *windowRef) bool {
	return w.fn == y.fn && slices.EqualFunc(w.args, y.args, planner.EqualExpr) && w.sameWindow(y) && equalFrames(w.frame, y.frame) &&
		w.distinct == y.distinct && w.ignoreNulls == y.ignoreNulls && slices.EqualFunc(w.argOrder, y.argOrder, aggregateOrder.equal)
}

func (w *windowRef) Rebuild(replace func(planner.Expr) (planner.Expr, error)) (planner.Expr, error) {
	out := *w
	var err error
	out.args, err = ir.RebuildList(w.args, replace)
	if err != nil {
		return nil, err
	}
	out.partition, err = ir.RebuildList(w.partition, replace)
	if err != nil {
		return nil, err
	}
	out.order, out.argOrder = slices.Clone(w.order), slices.Clone(w.argOrder)
	for _, order := range [][]aggregateOrder{out.order, out.argOrder} {
		for i := range order {
			order[i].expr, err = replace(order[i].expr)
			if err != nil {
				return nil, err
			}
		}
	}
	return &out, nil
}

// sameWindow reports whether two functions see the same partitions in the same
// order.
func (w *windowRef) sameWindow(v *windowRef) bool {
	return slices.EqualFunc(w.partition, v.partition, planner.EqualExpr) &&
		slices.EqualFunc(w.order, v.order, aggregateOrder.equal)
}

func equalFrames(f, g planner.Frame) bool {
	bound := func(x, y planner.FrameBound) bool {
		return x.Kind == y.Kind && (x.Offset == nil) == (y.Offset == nil) && (x.Offset == nil || planner.EqualExpr(x.Offset, y.Offset))
	}
	return f.Mode == g.Mode && f.Exclude == g.Exclude && bound(f.Start, g.Start) && bound(f.End, g.End)
}

// windowCall binds a function with OVER. fn is nil unless it is an aggregate.
func (b *windowBinder) windowCall(name string, fn *aggregate.Func, f *pgquery.FuncCall, c *ExprContext) (planner.Expr, error) {
	if !c.windows {
		code := sqlstate.WindowingError
		if c.Clause == aggregateArgument {
			code = sqlstate.GroupingError
		}
		return nil, b.ErrorAt(code, f.Location, "window functions are not allowed in %s", c.Clause)
	}
	inner := *c
	inner.windows = false
	w, fields := &windowRef{}, []string{"funcname", "args", "over"}
	if marker := f.AggFilter.GetSetToDefault(); marker != nil {
		if word := b.Statement().WordAt(marker.Location); word == "ignore" || word == "respect" {
			if name == "first" || name == "last" {
				name, fn = name+"_value", nil
			}
			if !slices.Contains(valueFuncs, windowFuncs[name]) {
				return nil, b.ErrorAt(sqlstate.WindowingError, marker.Location, "%s takes no IGNORE NULLS or RESPECT NULLS", name).
					WithHint("They apply to lag, lead, first_value, last_value and nth_value. An aggregate takes FILTER (WHERE x IS NOT NULL).")
			}
			w.ignoreNulls, fields = word == "ignore", append(fields, "agg_filter")
		}
	}
	var call *aggregateCall
	if fn != nil {
		var err error
		if call, err = b.aggregateCallIn(fn, f, &inner); err != nil {
			return nil, err
		}
		w.fn, w.args, w.dt = planner.WindowFunc(call.fn.Name), call.args, call.dt
		w.distinct, w.argOrder = call.distinct, call.order
		if slices.ContainsFunc(call.direct, func(e planner.Expr) bool { return ir.HasColumn(e) || hasAggregate(e) || planner.IsVolatile(e) }) {
			return nil, b.Unsupported(f.Location, "%s over a window with a fraction that is not constant", fn.Name)
		}
	} else {
		fn := windowFuncs[name]
		if fn == "" {
			return nil, b.ErrorAt(sqlstate.UndefinedFunction, f.Location, "OVER is given, but %s is neither a window function nor an aggregate", name)
		}
		if f.AggWithinGroup {
			return nil, b.Unsupported(f.Location, "%s with both WITHIN GROUP and OVER", name)
		}
		if len(f.AggOrder) > 0 {
			return nil, b.Unsupported(f.Location, "ORDER BY among the arguments of %s", name).WithHint("Put it after OVER.")
		}
		if err := b.OnlyFields(f, fields...); err != nil {
			return nil, err
		}
		if err := b.windowArguments(w, fn, f, &inner); err != nil {
			return nil, err
		}
	}
	if err := b.windowDefinition(w, f.Over, &inner); err != nil {
		return nil, err
	}
	return call.value(&b.types.Orders, b.At(w, f.Location))
}

// aggregateCallIn binds an aggregate that is called with OVER. Unlike the argument of a grouped aggregate, its argument
// may contain aggregates.
func (b *windowBinder) aggregateCallIn(fn *aggregate.Func, f *pgquery.FuncCall, c *ExprContext) (*aggregateCall, error) {
	context := *c
	context.inWindow = true
	return b.aggregates.aggregateCall(fn, f, &context)
}

// windowArguments binds the arguments of a window function that is not an aggregate. Omitted arguments get their
// defaults.
func (b *windowBinder) windowArguments(w *windowRef, fn planner.WindowFunc, f *pgquery.FuncCall, c *ExprContext) error {
	low, high := 0, 0
	w.fn, w.dt = fn, catalog.BigInt
	switch fn {
	case planner.PercentRank, planner.CumeDist:
		w.dt = catalog.Double
	case planner.Ntile:
		low, high, w.dt = 1, 1, catalog.Integer
	case planner.Lag, planner.Lead:
		low, high = 1, 3
	case planner.FirstValue, planner.LastValue:
		low, high = 1, 1
	case planner.NthValue:
		low, high = 2, 2
	}
	if len(f.Args) < low || len(f.Args) > high {
		return b.ErrorAt(sqlstate.UndefinedFunction, f.Location, "window function %s does not take %d arguments", fn, len(f.Args))
	}
	args, err := b.operands.exprs(f.Args, c)
	if err != nil {
		return err
	}
	count := func(i int) error {
		if !typecheck.IsUntyped(args[i]) && !sqltype.IsInteger(args[i].Type()) {
			return b.ErrorAt(sqlstate.UndefinedFunction, f.Location, "window function %s takes an integer, not %s", fn, catalog.TypeName(args[i].Type()))
		}
		args[i], err = b.types.Convert(args[i], catalog.BigInt)
		return err
	}
	switch fn {
	case planner.Ntile:
		w.args = args
		return count(0)
	case planner.Lag, planner.Lead:
		return b.shiftArguments(w, args, count)
	case planner.FirstValue, planner.LastValue, planner.NthValue:
		args[0], err = b.types.DefaultToText(args[0])
		if err != nil {
			return err
		}
		w.args, w.dt = args, args[0].Type()
		if fn == planner.NthValue {
			return count(1)
		}
	}
	return nil
}

func (b *windowBinder) shiftArguments(w *windowRef, args []planner.Expr, count func(int) error) error {
	if len(args) > 1 {
		if err := count(1); err != nil {
			return err
		}
	} else {
		args = append(args, &planner.Literal{Value: int64(1), DataType: catalog.BigInt})
	}
	if len(args) < 3 {
		settled, err := b.types.DefaultToText(args[0])
		if err != nil {
			return err
		}
		w.args, w.dt = []planner.Expr{settled, args[1], &planner.Literal{DataType: settled.Type()}}, settled.Type()
		return nil
	}
	both, dt, err := b.types.Unify("LAG/LEAD", []planner.Expr{args[0], args[2]})
	if err != nil {
		return err
	}
	w.args, w.dt = []planner.Expr{both[0], args[1], both[1]}, dt
	return nil
}

// namedWindow merges a window definition with the named window that it builds on. `OVER name` is the named window
// itself. `OVER (name ...)` copies its partitions, and its order unless the definition has one. named lists the
// definitions that it may build on.
func (b *windowBinder) namedWindow(def *pgquery.WindowDef, named []*pgquery.WindowDef, over bool) (*pgquery.WindowDef, error) {
	name := def.Refname
	if over && def.Name != "" {
		name = def.Name
	}
	if name == "" {
		return def, nil
	}
	at := slices.IndexFunc(named, func(d *pgquery.WindowDef) bool { return d.Name == name })
	if at < 0 {
		return nil, b.ErrorAt(sqlstate.UndefinedObject, def.Location, "window %q does not exist", name)
	}
	base, err := b.namedWindow(named[at], named[:at], false)
	if err != nil {
		return nil, err
	}
	if over && def.Name != "" {
		return base, nil
	}
	switch {
	case len(def.PartitionClause) > 0:
		return nil, b.ErrorAt(sqlstate.WindowingError, def.Location, "the PARTITION BY clause of window %q cannot be overridden", name)
	case len(def.OrderClause) > 0 && len(base.OrderClause) > 0:
		return nil, b.ErrorAt(sqlstate.WindowingError, def.Location, "the ORDER BY clause of window %q cannot be overridden", name)
	case base.FrameOptions&1 != 0:
		return nil, b.ErrorAt(sqlstate.WindowingError, def.Location, "window %q has a frame and cannot be copied", name)
	}
	merged := &pgquery.WindowDef{
		PartitionClause: base.PartitionClause, OrderClause: base.OrderClause, FrameOptions: def.FrameOptions,
		StartOffset: def.StartOffset, EndOffset: def.EndOffset, Location: def.Location,
	}
	if len(def.OrderClause) > 0 {
		merged.OrderClause = def.OrderClause
	}
	return merged, nil
}

// windowDefinition binds OVER (...) or OVER name.
func (b *windowBinder) windowDefinition(w *windowRef, def *pgquery.WindowDef, c *ExprContext) error {
	whole, err := b.namedWindow(def, c.named, true)
	if err != nil {
		return err
	}
	for _, n := range whole.PartitionClause {
		e, err := b.operands.Expr(n, c)
		if err != nil {
			return err
		}
		if e, err = b.types.DefaultToText(e); err != nil {
			return err
		}
		w.partition = append(w.partition, e)
	}
	w.order, err = b.aggregates.sortEntries(whole.OrderClause, c)
	if err != nil {
		return err
	}
	keys := make([]*planner.Expr, len(w.order))
	for i := range w.order {
		keys[i] = &w.order[i].expr
	}
	frame, open, err := windowframe.Bind(b.Reporter, b.types, b.constants, whole, keys)
	w.frame, b.openFrames = frame, b.openFrames || open
	if err != nil || frame.Mode == planner.RangeFrame && (frame.Start.Offset != nil || frame.End.Offset != nil) {
		return err // An offset is a distance between the values themselves.
	}
	return useCategoryKeys(&b.types.Orders, w.order)
}

func isWindow(e planner.Expr) bool { _, ok := e.(*windowRef); return ok }
