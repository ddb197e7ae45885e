package bind

import (
	"cmp"
	"slices"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/exec"
	"skein/internal/exec/eval"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/internal/querybind"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/typecheck"
	"skein/sql/internal/windowframe"
	"skein/sqlstate"
)

// Substitute returns the statement with the parameters replaced by values, one
// per entry of Params; a value of another type is cast as an explicit CAST
// would. The receiver is unchanged and can be executed again. What it
// returns has no parameters.
func (s *Bound) Substitute(values []*planner.Literal) (*Bound, error) {
	if len(values) != len(s.Params) {
		return nil, sqlstate.New(sqlstate.ProtocolViolation,
			"the statement has %d parameters, but %d values are given", len(s.Params), len(values))
	}
	if s.failure != nil {
		return nil, s.failure
	}
	if s.Timeless() {
		return s, nil
	}
	sub := &substitution{values: make([]*planner.Literal, len(values)), limits: s.limits, zone: s.zone, now: s.now(), anyTime: s.anyTime}
	for i, v := range values {
		var err error
		sub.values[i], err = parameterValue(v, s.Params[i], s.zone)
		if err != nil {
			return nil, err
		}
	}
	sub.folder.AllowFor(sub.values)
	statement, err := s.Statement.substitute(sub)
	if err != nil {
		return nil, err
	}
	return &Bound{Statement: statement}, nil
}

// At returns a copy whose executions all use the time t, unless the binder has already fixed their time.
func (s *Bound) At(t time.Time) *Bound {
	out := *s
	out.present = cmp.Or(s.present, querybind.TimeValue(t))
	return &out
}

// AtAnyTime returns a copy in which Substitute leaves the time unknown, so that its plan holds whenever it runs. That is
// not possible if the binder has already used the time.
func (s *Bound) AtAnyTime() (_ *Bound, possible bool) {
	out := *s
	out.anyTime = true
	return &out, s.present == nil
}

// parameterValue converts a value to a literal of the parameter's type. A nil literal, or a literal without a value, is
// NULL.
func parameterValue(v *planner.Literal, dt arrow.DataType, zone string) (*planner.Literal, error) {
	if v == nil || v.Value == nil {
		return &planner.Literal{DataType: dt}, nil
	}
	if same, ok := sqltype.ConvertExact(v, dt); ok {
		return same, nil
	}
	if !exec.CanCast(v.DataType, dt, true) {
		return nil, sqlstate.New(sqlstate.DatatypeMismatch, "a parameter of type %s cannot take a value of type %s",
			catalog.TypeName(dt), catalog.TypeName(v.DataType))
	}
	return ir.Evaluate(typecheck.CastIn(zone, v, dt))
}

type substitution struct {
	folder eval.Folder
	values []*planner.Literal
	limits map[*planner.Limit]querybind.LimitExprs
	zone   string
	now    querybind.Clock
	// anyTime keeps the parameters that stand for times.
	anyTime bool
	// argument, unless nil, replaces values.
	argument func(*planner.Param) (*planner.Literal, error)
	// check, unless nil, is called for each plan of the statement, and nothing is replaced.
	check func(planner.Node) error
	// checkExpr, unless nil, goes with check. It is called for each expression outside the plans, as in RETURNING.
	checkExpr func(planner.Expr)
}

// node rebuilds a plan with the parameters replaced.
func (s *substitution) node(n planner.Node) (planner.Node, error) {
	if s.check != nil {
		return n, s.check(n)
	}
	inputs := n.Inputs()
	built := make([]planner.Node, len(inputs))
	for i, in := range inputs {
		var err error
		built[i], err = s.node(in)
		if err != nil {
			return nil, err
		}
	}
	switch n := n.(type) { // these hold parameters outside their expressions
	case *planner.Window:
		return s.window(n, built[0])
	case *planner.Limit:
		return s.limit(n, built[0])
	}
	exprs, err := s.exprs(planner.NodeExprs(n))
	if err != nil {
		return nil, err
	}
	return planner.Rebuild(n, built, exprs), nil
}

func (s *substitution) limit(n *planner.Limit, input planner.Node) (planner.Node, error) {
	out := &planner.Limit{Input: input, Limit: n.Limit, Offset: n.Offset}
	open := s.limits[n]
	var err error
	if open.Limit != nil {
		out.Limit, err = s.count(open.Limit, "LIMIT", -1)
		if err != nil {
			return nil, err
		}
	}
	if open.Offset != nil {
		out.Offset, err = s.count(open.Offset, "OFFSET", 0)
		if err != nil {
			return nil, err
		}
	}
	return out, nil
}

func (s *substitution) count(e planner.Expr, what string, absent int64) (int64, error) {
	e, err := s.expr(e)
	if err != nil {
		return 0, err
	}
	l, err := ir.Evaluate(e)
	if err != nil {
		return 0, err
	}
	return querybind.CountValue(l, what, absent)
}

func (s *substitution) exprs(exprs []planner.Expr) ([]planner.Expr, error) {
	out := make([]planner.Expr, len(exprs))
	for i, e := range exprs {
		var err error
		out[i], err = s.expr(e)
		if err != nil {
			return nil, err
		}
	}
	return out, nil
}

// expr replaces parameters and folds what has become constant.
func (s *substitution) expr(e planner.Expr) (planner.Expr, error) {
	if s.checkExpr != nil {
		s.checkExpr(e)
	}
	if s.check != nil {
		return e, nil
	}
	return ir.SubstituteWith(&s.folder, e, s.value)
}

func (s *substitution) value(p *planner.Param) (planner.Expr, error) {
	if querybind.IsClock(p) && s.anyTime {
		return p, nil
	}
	if querybind.IsClock(p) {
		return s.now.Value(p), nil
	}
	if s.argument != nil {
		l, err := s.argument(p)
		if err != nil {
			return nil, err
		}
		return parameterValue(l, p.DataType, s.zone)
	}
	if p.Ordinal > len(s.values) {
		return nil, sqlstate.New(sqlstate.UndefinedParameter, "there is no parameter $%d", p.Ordinal)
	}
	l := s.values[p.Ordinal-1]
	if !arrow.TypeEqual(l.DataType, p.DataType) {
		return parameterValue(l, p.DataType, s.zone)
	}
	return l, nil
}

// Arguments converts values, one per entry of Params, to the parameters' types as Substitute would. Index n of the
// result is the value of every Param with ordinal n. Index 0 is the time of this execution if the statement reads the
// clock, and otherwise NULL.
func (s *Bound) Arguments(values []*planner.Literal) ([]*planner.Literal, error) {
	if len(values) != len(s.Params) {
		return nil, sqlstate.New(sqlstate.ProtocolViolation,
			"the statement has %d parameters, but %d values are given", len(s.Params), len(values))
	}
	if s.failure != nil {
		return nil, s.failure
	}
	out := make([]*planner.Literal, len(values)+1)
	out[querybind.ClockParam] = s.now().Now
	for i, v := range values {
		var err error
		out[i+1], err = parameterValue(v, s.Params[i], s.zone)
		if err != nil {
			return nil, err
		}
	}
	return out, nil
}

// Templatable reports whether one plan can serve all values of the statement's parameters. That fails for parameters in
// LIMIT, OFFSET or a window frame, whose values are part of a plan, and for statement_timestamp().
func (s *Bound) Templatable() bool { return len(s.limits) == 0 && !s.openFrames && !s.statementClock }

// window gives the frames of a window their offsets.
func (s *substitution) window(n *planner.Window, input planner.Node) (planner.Node, error) {
	calls := slices.Clone(n.Calls)
	for i := range calls {
		for _, bound := range []*planner.FrameBound{&calls[i].Frame.Start, &calls[i].Frame.End} {
			if bound.Offset == nil {
				continue
			}
			if open, ok := bound.Offset.Value.(windowframe.OpenOffset); ok {
				e, err := s.expr(open.Expr)
				if err != nil {
					return nil, err
				}
				bound.Offset, err = windowframe.Offset(e)
				if err != nil {
					return nil, err
				}
			}
		}
	}
	return &planner.Window{Input: input, PartitionBy: n.PartitionBy, OrderBy: n.OrderBy, Calls: calls}, nil
}
