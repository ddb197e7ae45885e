package querybind

import (
	"slices"

	"skein/internal/exec/aggregate"
	"skein/planner"
	"skein/sql/internal/decorrelate"
	"skein/sql/internal/ir"
	"skein/sqlstate"
)

// planSubqueriesAndWindows turns subqueries and window functions into columns. A subquery may be the operand of a
// window function, and a window function may be compared with a subquery.
func (s *Selection) planSubqueriesAndWindows() (err error) {
	var attach func(e planner.Expr) (planner.Expr, error)
	attach = func(e planner.Expr) (_ planner.Expr, err error) {
		if decorrelate.HasSubquery(e) && !isWindow(e) && planner.ContainsExpr(e, isWindow) {
			return planner.RebuildExpr(e, func(operand planner.Expr) (planner.Expr, error) {
				if !planner.ContainsExpr(operand, isWindow) {
					return operand, nil
				}
				return attach(operand)
			})
		}
		s.Node, e, err = s.Binder.Decorrelator.Attach(s.Node, e)
		return e, err
	}
	attachAll := func() error {
		for i, t := range s.Targets {
			s.Targets[i].Expr, err = attach(t.Expr)
			if err != nil {
				return err
			}
		}
		return nil
	}
	if err := attachAll(); err != nil {
		return err
	}
	if err := s.orderWindows(); err != nil {
		return err
	}
	if err := s.planWindows(); err != nil {
		return err
	}
	return attachAll()
}

// followsOrder reports whether a call without ORDER BY depends on the order of its input.
func (w *windowRef) followsOrder(input *ir.Order) bool {
	switch {
	case len(w.order) > 0:
		return false
	case w.fn == planner.RowNumber, w.fn == planner.Ntile, w.fn == planner.Lag, w.fn == planner.Lead:
		return true
	case windowFuncs[string(w.fn)] != "" && !slices.Contains(valueFuncs, w.fn): // All rows have one rank.
		return false
	case w.frame.Exclude == planner.ExcludeGroup, w.frame.Exclude == planner.ExcludeTies: // At most one row is left.
		return false
	case w.frame.Mode == planner.RowsFrame && (w.frame.Start.Kind != planner.UnboundedPreceding || w.frame.End.Kind != planner.UnboundedFollowing):
		return true
	}
	return slices.Contains(valueFuncs, w.fn) || !w.distinct && len(w.argOrder) == 0 && followsOrder(aggregate.Get(w.fn), w.args, input)
}

// orderWindows adds the sort keys of the input to the windows that rely on its order, where the plan would otherwise
// lose that order.
func (s *Selection) orderWindows() error {
	var windows []planner.Expr
	for _, t := range s.Targets {
		planner.ContainsExpr(t.Expr, func(e planner.Expr) bool {
			if isWindow(e) {
				windows = append(windows, e)
			}
			return false
		})
	}
	if windows == nil {
		return nil
	}
	order := s.Binder.Decorrelator.LostOrder(s.Node, windows...)
	if order == nil || !slices.ContainsFunc(windows, func(w planner.Expr) bool { return w.(*windowRef).followsOrder(order) }) {
		return nil
	}
	keys, err := s.inputOrder(order)
	for _, e := range windows {
		if w := e.(*windowRef); err == nil && w.followsOrder(order) {
			w.order = keys
			if w.frame.Mode != planner.RowsFrame { // Without ORDER BY all rows were peers, so the frame was the whole partition.
				w.frame.Mode = planner.RowsFrame
				w.frame.Start, w.frame.End = planner.FrameBound{Kind: planner.UnboundedPreceding}, planner.FrameBound{Kind: planner.UnboundedFollowing}
			}
		}
	}
	return err
}

// planWindows computes the window functions of the targets. Their operands become columns, and each distinct window
// becomes one node.
func (s *Selection) planWindows() error {
	var refs []*windowRef
	for _, t := range s.Targets {
		if err := s.Binder.Ctx.Err(); err != nil {
			return err
		}
		planner.ContainsExpr(t.Expr, func(e planner.Expr) bool {
			if w, ok := e.(*windowRef); ok && !slices.ContainsFunc(refs, w.sameCall) {
				refs = append(refs, w)
			}
			return false
		})
	}
	if len(refs) == 0 {
		return nil
	}
	input := ir.Identity(s.Node)
	column := func(e planner.Expr) int {
		for i, known := range input.Exprs {
			if planner.EqualExpr(known, e) {
				return i
			}
		}
		input.Exprs, input.Names = append(input.Exprs, e), append(input.Names, "window_input")
		return len(input.Exprs) - 1
	}
	var windows []*planner.Window
	var heads []*windowRef
	at := make(map[*windowRef][2]int) // window, call
	for _, r := range refs {
		if err := s.Binder.Ctx.Err(); err != nil {
			return err
		}
		i := slices.IndexFunc(heads, r.sameWindow)
		if i < 0 {
			if i = len(heads); i == maxWindows {
				return s.Binder.ErrorAt(sqlstate.ProgramLimitExceeded, s.Binder.LocationOf(r), "the query has more than %d different windows", maxWindows).
					WithHint("Split the statement.")
			}
			heads = append(heads, r)
			w := &planner.Window{}
			for _, e := range r.partition {
				w.PartitionBy = append(w.PartitionBy, column(e))
			}
			for _, o := range r.order {
				key := o.key
				key.Column = column(o.expr)
				w.OrderBy = append(w.OrderBy, key)
			}
			windows = append(windows, w)
		}
		call := planner.WindowCall{Func: r.fn, Distinct: r.distinct, IgnoreNulls: r.ignoreNulls, Frame: r.frame, DataType: r.dt, Name: string(r.fn)}
		for _, a := range r.args {
			call.Args = append(call.Args, column(a))
		}
		for _, o := range r.argOrder {
			o.key.Column = column(o.expr)
			call.OrderBy = append(call.OrderBy, o.key)
		}
		at[r] = [2]int{i, len(windows[i].Calls)}
		windows[i].Calls = append(windows[i].Calls, call)
	}
	s.Node = input
	first := make([]int, len(windows))
	next := len(input.Exprs)
	for i, w := range windows {
		w.Input = s.Node
		s.Node = w
		first[i] = next
		next += len(w.Calls)
	}
	for i, t := range s.Targets {
		if err := s.Binder.Ctx.Err(); err != nil {
			return err
		}
		s.Targets[i].Expr = ir.Replace(t.Expr, func(e planner.Expr) planner.Expr {
			w, ok := e.(*windowRef)
			if !ok {
				return nil
			}
			place := at[refs[slices.IndexFunc(refs, w.sameCall)]]
			return &planner.Column{
				Index: first[place[0]] + place[1], Name: string(w.fn), DataType: w.dt, Null: w.Nullable(),
			}
		})
	}
	return nil
}
