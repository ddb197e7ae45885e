package decorrelate

import (
	"slices"

	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/ir"
)

// A join computes a subquery for all inner rows, whether or not an outer row needs them. So the subquery must not raise
// its data errors, such as division by zero. It returns them in extra columns, and the outer query raises an error only
// when it reads the affected value.

// deferred is a plan that returns its errors in columns instead of raising them. Its first columns are those of the
// original plan.
type deferred struct {
	node planner.Node
	// errors has, for each original column, the column with the error of that value or nil.
	errors []planner.Expr
	// row is the column with an error that makes it unknown whether the row exists, or nil.
	row planner.Expr
	// eager says that an operator still raises errors that a smaller input would avoid.
	eager bool
}

func unchanged(n planner.Node, eager bool) *deferred {
	return &deferred{node: n, errors: make([]planner.Expr, ir.Width(n)), eager: eager}
}

// clean reports whether the plan returns no errors. It is then the original.
func (r *deferred) clean() bool { return r.row == nil && firstError(r.errors...) == nil }

// read rewrites an expression over the original plan to read this plan. The result raises the errors of the columns
// that it evaluates.
func (r *deferred) read(e planner.Expr) planner.Expr {
	if r.clean() {
		return e
	}
	schema := r.node.Schema()
	return planner.MapColumns(e, func(c *planner.Column) planner.Expr {
		return planner.UnlessError(planner.ColumnOf(schema, c.Index), r.errors[c.Index])
	})
}

// errorIn returns the first error of some columns.
func (r *deferred) errorIn(columns ...int) planner.Expr {
	var errs []planner.Expr
	for _, c := range columns {
		errs = append(errs, r.errors[c])
	}
	return firstError(errs...)
}

// firstError combines errors, of which any may be nil. It returns nil if all are.
func firstError(errs ...planner.Expr) planner.Expr {
	var some []planner.Expr
	for _, e := range errs {
		if e != nil && !slices.ContainsFunc(some, func(known planner.Expr) bool { return planner.EqualExpr(known, e) }) {
			some = append(some, e)
		}
	}
	switch len(some) {
	case 0:
		return nil
	case 1:
		return some[0]
	}
	return &planner.Call{Func: "coalesce", Args: some, DataType: catalog.Text, Null: true}
}

// returning projects input to the values, followed by the error columns of the row and of the values. The values get
// the column names of like.
func returning(like, input planner.Node, values, errs []planner.Expr, row planner.Expr, eager bool) *deferred {
	p := &planner.Project{Input: input, Exprs: slices.Clone(values)}
	for _, f := range like.Schema().Fields() {
		p.Names = append(p.Names, f.Name)
	}
	out := &deferred{node: p, row: errorColumn(p, row), eager: eager}
	for _, e := range errs {
		out.errors = append(out.errors, errorColumn(p, e))
	}
	return out
}

// errorColumn adds an error as a column of p, unless p already has it. It returns nil for nil.
func errorColumn(p *planner.Project, e planner.Expr) planner.Expr {
	if e == nil {
		return nil
	}
	at := slices.IndexFunc(p.Exprs, func(known planner.Expr) bool { return planner.EqualExpr(known, e) })
	if at < 0 {
		at, p.Exprs, p.Names = len(p.Exprs), append(p.Exprs, e), append(p.Names, "error")
	}
	return errorAt(at)
}

func errorAt(column int) planner.Expr {
	return &planner.Column{Index: column, Name: "error", DataType: catalog.Text, Null: true}
}

func columnsOf(n planner.Node) []planner.Expr { return ir.Identity(n).Exprs }

func ordinal(column planner.Expr) int { return column.(*planner.Column).Index }

// deferErrors returns a version of n that returns its errors in columns instead of raising them.
func (d *Decorrelator) deferErrors(n planner.Node) *deferred {
	switch n := n.(type) {
	case *planner.Project:
		return d.deferErrors(n.Input).project(n)
	case *planner.Filter:
		r := d.deferErrors(n.Input).filter(n, n.Predicate)
		r.eager = r.eager || becomesFragileKey(n)
		return r
	case *planner.Aggregate:
		return d.deferErrors(n.Input).aggregate(n)
	case *planner.Window:
		return d.deferErrors(n.Input).window(n)
	case *planner.Unnest:
		return d.deferErrors(n.Input).unnest(n)
	case *planner.Sort:
		return d.deferErrors(n.Input).sort(n)
	case *planner.Limit:
		in := d.deferErrors(n.Input)
		if in.clean() || n.Offset > 0 || d.parameterized(n) { // an offset could skip an error
			return unchanged(n, in.eager)
		}
		in = in.withRowError(n, in.row)
		return &deferred{&planner.Limit{Input: in.node, Limit: n.Limit}, in.errors, in.row, in.eager}
	case *planner.Join:
		return deferJoin(n, d.deferErrors(n.Left), d.deferErrors(n.Right))
	case *planner.NearestJoin:
		left, right := d.deferErrors(n.Left), d.deferErrors(n.Right)
		return unchanged(n, planner.CanFail(n.Residual) || left.eager || !left.clean() || right.eager || !right.clean())
	case *planner.Union:
		return d.deferUnion(n)
	case *planner.CommonScan:
		return d.deferCTE(n)
	case *planner.Recursive:
		step := d.deferErrors(n.Step)
		return unchanged(n, step.eager || !step.clean())
	}
	return unchanged(n, false)
}

func (r *deferred) project(n *planner.Project) *deferred {
	if r.clean() && !slices.ContainsFunc(n.Exprs, planner.CanFail) {
		return unchanged(n, r.eager)
	}
	values, errs := make([]planner.Expr, len(n.Exprs)), make([]planner.Expr, len(n.Exprs))
	columns := columnsOf(r.node)
	for i, e := range n.Exprs {
		if c, ok := e.(*planner.Column); ok {
			values[i], errs[i] = columns[c.Index], r.errors[c.Index]
			continue
		}
		e = r.read(e)
		values[i], errs[i] = planner.OrNull(e), planner.ErrorOf(e)
	}
	return returning(n, r.node, values, errs, r.row, r.eager)
}

// filter applies cond, and also keeps the rows for which cond raises an error. n is the original plan that the result
// stands for.
func (r *deferred) filter(n planner.Node, cond planner.Expr) *deferred {
	if r.clean() && !planner.CanFail(cond) {
		return unchanged(n, r.eager)
	}
	cond = r.read(cond)
	errs := []planner.Expr{r.row}
	for _, c := range planner.Conjuncts(cond) {
		errs = append(errs, planner.ErrorOf(c))
	}
	kept := &planner.Filter{Input: r.node, Predicate: planner.Tolerate(cond)}
	return returning(n, kept, columnsOf(kept)[:len(r.errors)], r.errors, firstError(errs...), r.eager)
}

// minError is the aggregate that returns one of the errors in a column.
func minError(column planner.Expr) planner.AggCall {
	return planner.AggCall{Func: planner.Min, Arg: ordinal(column), DataType: catalog.Text, Name: "error"}
}

func sortColumns(keys []planner.SortKey) []int {
	columns := make([]int, len(keys))
	for i, k := range keys {
		columns[i] = k.Column
	}
	return columns
}

func (r *deferred) aggregate(n *planner.Aggregate) *deferred {
	if r.clean() {
		return unchanged(n, r.eager)
	}
	in := ir.Identity(r.node)
	out := &planner.Aggregate{Input: in, GroupBy: n.GroupBy, Calls: slices.Clone(n.Calls)}
	ofGroup := func(e planner.Expr) planner.Expr {
		if e == nil {
			return nil
		}
		call := minError(errorColumn(in, e))
		at := slices.IndexFunc(out.Calls[len(n.Calls):], func(c planner.AggCall) bool { return c.Arg == call.Arg })
		if at < 0 {
			at, out.Calls = len(out.Calls)-len(n.Calls), append(out.Calls, call)
		}
		return errorAt(len(n.GroupBy) + len(n.Calls) + at)
	}
	var errs []planner.Expr
	for _, g := range n.GroupBy {
		errs = append(errs, ofGroup(r.errors[g]))
	}
	membership := firstError(r.row, r.errorIn(n.GroupBy...))
	for _, c := range n.Calls {
		columns := slices.Concat(c.Args, sortColumns(c.OrderBy))
		if c.Arg >= 0 {
			columns = append(columns, c.Arg)
		}
		errs = append(errs, ofGroup(firstError(membership, r.errorIn(columns...))))
	}
	var row planner.Expr
	if len(n.GroupBy) > 0 {
		row = ofGroup(membership)
	}
	return &deferred{out, errs, row, r.eager}
}

// window gives each result the errors of its whole partition. A running aggregate gets only the errors of its frame, if
// no error affects the existence or the order of rows.
func (r *deferred) window(n *planner.Window) *deferred {
	if r.clean() {
		return unchanged(n, r.eager)
	}
	if r.errorIn(n.PartitionBy...) != nil { // the row could belong to any partition
		return unchanged(n, true)
	}
	row := firstError(r.row, r.errorIn(sortColumns(n.OrderBy)...))
	in := ir.Identity(r.node)
	inputs := make([]planner.Expr, len(n.Calls))
	for i, c := range n.Calls {
		inputs[i] = errorColumn(in, firstError(row, r.errorIn(slices.Concat(c.Args, sortColumns(c.OrderBy))...)))
	}
	out := &planner.Window{Input: in, PartitionBy: n.PartitionBy, OrderBy: n.OrderBy, Calls: slices.Clone(n.Calls)}
	whole := planner.Frame{Mode: planner.RowsFrame, Start: planner.FrameBound{Kind: planner.UnboundedPreceding}, End: planner.FrameBound{Kind: planner.UnboundedFollowing}}
	errs := slices.Clone(r.errors)
	for i, e := range inputs {
		if e != nil {
			frame := whole
			if row == nil && slices.Contains(runningAggregates, planner.AggFunc(n.Calls[i].Func)) {
				frame = n.Calls[i].Frame
			}
			out.Calls = append(out.Calls, planner.WindowCall{Func: planner.WindowFunc(planner.Min), Args: []int{ordinal(e)}, Frame: frame, DataType: catalog.Text, Name: "error"})
			e = errorAt(len(in.Exprs) + len(out.Calls) - 1)
		}
		errs = append(errs, e)
	}
	columns := columnsOf(out)
	return returning(n, out, slices.Concat(columns[:len(r.errors)], columns[len(in.Exprs):][:len(n.Calls)]), errs, row, r.eager)
}

// unnest returns one row with the error for a set whose computation has failed.
func (r *deferred) unnest(n *planner.Unnest) *deferred {
	if r.clean() {
		return unchanged(n, r.eager)
	}
	passed, width := n.Passed(), len(r.errors)
	failure := r.errorIn(interval(passed, width)...)
	in := ir.Identity(r.node)
	in.Exprs, in.Names = append(in.Exprs, in.Exprs[passed:width]...), append(in.Names, in.Names[passed:width]...)
	sets := n.Over(in)
	var out planner.Node = sets
	if failure != nil && !n.Outer {
		sets.Outer, sets.NotNull = true, false
		out = &planner.Filter{Input: sets, Predicate: planner.Or(isNotNull(columnsOf(sets)[len(in.Exprs)]), isNotNull(failure))}
	}
	columns := columnsOf(out)
	errs := slices.Concat(r.errors[:passed], slices.Repeat([]planner.Expr{failure}, n.Lists+1))
	return returning(n, out, slices.Concat(columns[:passed], columns[len(in.Exprs)-n.Lists:]), errs, firstError(r.row, failure), r.eager)
}

func isNotNull(e planner.Expr) planner.Expr {
	return &planner.Call{Func: "is not null", Args: []planner.Expr{e}, DataType: catalog.Boolean}
}

// withRowError attaches an error, which may be nil, to a row and to all its values. Below a limit, such a row displaces
// another row, so no later condition may drop it. The values get the column names of like.
func (r *deferred) withRowError(like planner.Node, row planner.Expr) *deferred {
	if row == nil {
		return r
	}
	errs := make([]planner.Expr, len(r.errors))
	for i, e := range r.errors {
		errs[i] = firstError(row, e)
	}
	return returning(like, r.node, columnsOf(r.node)[:len(errs)], errs, row, r.eager)
}

// sort puts the rows whose position is unknown because of an error first, so that a limit keeps at least one of them.
func (r *deferred) sort(n *planner.Sort) *deferred {
	if r.clean() {
		return unchanged(n, r.eager)
	}
	out, keys := *r.withRowError(n, firstError(r.row, r.errorIn(sortColumns(n.Keys)...))), n.Keys
	if out.row != nil {
		keys = append([]planner.SortKey{{Column: ordinal(out.row)}}, keys...)
	}
	out.node = &planner.Sort{Input: out.node, Keys: keys, Limit: n.Limit}
	return &out
}

func (d *Decorrelator) deferUnion(n *planner.Union) *deferred {
	width := ir.Width(n)
	branches := make([]*deferred, len(n.Branches))
	fails, eager := make([]bool, width+1), false // by column, then the row
	for i, b := range n.Branches {
		r := d.deferErrors(b)
		for c, e := range append(slices.Clip(r.errors), r.row) {
			fails[c] = fails[c] || e != nil
		}
		branches[i], eager = r, eager || r.eager
	}
	if !slices.Contains(fails, true) {
		return unchanged(n, eager)
	}
	out, errs := &planner.Union{}, make([]planner.Expr, width+1)
	for _, r := range branches {
		p := ir.Identity(r.node)
		p.Exprs, p.Names = p.Exprs[:width], p.Names[:width]
		for c, e := range append(slices.Clip(r.errors), r.row) {
			if !fails[c] {
				continue
			}
			errs[c] = errorAt(len(p.Exprs))
			if e == nil {
				e = &planner.Literal{DataType: catalog.Text}
			}
			p.Exprs, p.Names = append(p.Exprs, e), append(p.Names, "error")
		}
		out.Branches = append(out.Branches, p)
	}
	return &deferred{out, errs[:width], errs[width], eager}
}

// deferCTE reads a variant of a WITH query that returns its errors.
func (d *Decorrelator) deferCTE(n *planner.CommonScan) *deferred {
	r, known := d.ctes[n.ID]
	if !known {
		r = unchanged(n, false)
		if c := d.build.CTE(n.ID); c.Name != "" && !c.Keep && !planner.IsVolatileNode(c.Input) {
			if variant := d.deferErrors(c.Input); !variant.clean() {
				r = &deferred{d.build.NewVariant(c, variant.node).Scan(), variant.errors, variant.row, false}
			}
		}
		d.ctes[n.ID] = r
	}
	if r.clean() || len(n.Columns) != len(r.errors) {
		return unchanged(n, false)
	}
	return r
}
