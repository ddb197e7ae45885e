package statement

import (
	"context"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/exec"
	"skein/flightproto"
	"skein/gateway/internal/compiler"
	"skein/gateway/internal/coordinator"
	"skein/planner"
	"skein/sql/bind"
	"skein/sqlstate"
)

// selectList is the select list of a cursor's query, if it has side effects. The query runs ahead without the list.
// Each fetch evaluates the list for its own rows, so a row that is never fetched has no side effect.
type selectList struct {
	input       *arrow.Schema // of the rows that the query gives
	projections [][]*exec.Evaluator
}

// splitEffects splits a plan into the projections at its top that contain all side effects, lowest first, and the rest.
// It returns nil if another operator has a side effect.
func splitEffects(root planner.Node) (list []*planner.Project, rest planner.Node) {
	with, _ := root.(*planner.With)
	if rest = root; with != nil {
		rest = with.Main
	}
	for planner.ChangesState(rest) {
		p, ok := rest.(*planner.Project)
		if !ok {
			return nil, nil
		}
		list, rest = slices.Insert(list, 0, p), p.Input
	}
	if list == nil {
		return nil, nil
	}
	// The constant column preserves the row count if the list reads no column.
	read := &planner.Project{Input: rest, Exprs: []planner.Expr{planner.BoolLiteral(true)}, Names: []string{"row"}}
	lowest, moved := &planner.Project{Input: read, Names: list[0].Names}, map[int]int{}
	for _, e := range list[0].Exprs {
		lowest.Exprs = append(lowest.Exprs, planner.MapColumns(e, func(c *planner.Column) planner.Expr {
			if moved[c.Index] == 0 {
				moved[c.Index] = len(read.Exprs)
				read.Exprs, read.Names = append(read.Exprs, c), append(read.Names, c.Name)
			}
			return planner.ShiftColumns(c, moved[c.Index]-c.Index)
		}))
	}
	list[0], rest = lowest, read
	if with != nil {
		rest = &planner.With{Commons: with.Commons, Main: read}
	}
	if planner.ChangesState(rest) {
		return nil, nil
	}
	return list, rest
}

// deferSelectList moves the select list of a planned query into q.list, if that list contains all side effects.
func deferSelectList(ctx context.Context, e *Executor, q *Query) error {
	if _, query := q.stmt.Bound.Statement.(*bind.Query); !query || len(q.jobs()) != 1 {
		return nil
	}
	bound, err := q.stmt.Substitute(q.in.WithClock(e.state), q.stmt.ParameterSets(q.args)[0])
	if err != nil {
		return err
	}
	projections, rest := splitEffects(bound.(*bind.Query).Node)
	if rest == nil {
		return compiler.CheckLockCalls(q.jobs()[0].Root, true)
	}
	list := &selectList{input: rest.Schema(), projections: make([][]*exec.Evaluator, len(projections))}
	for i, p := range projections {
		input := flightproto.PhysicalSchema(p.Input.Schema())
		for _, x := range p.Exprs {
			evaluator, err := exec.Compile(x, input)
			if err != nil {
				return err
			}
			list.projections[i] = append(list.projections[i], evaluator)
		}
	}
	root, err := e.compiler.Optimize(ctx, e.state, rest)
	if err != nil {
		return err
	}
	q.source, q.list = plannedJobs{{Root: root, Args: q.jobs()[0].Args, Needs: q.jobs()[0].Needs}}, list
	return nil
}

// deferAgain makes a replanned query produce the rows that the original query's list reads. list may be nil.
func deferAgain(ctx context.Context, e *Executor, again *Query, list *selectList) error {
	if list == nil {
		return nil
	}
	if err := deferSelectList(ctx, e, again); err != nil {
		return err
	}
	if again.list == nil || !again.list.input.Equal(list.input) {
		return sqlstate.New(sqlstate.FeatureNotSupported, "a table of the cursor was changed while it started").WithHint("Run the statement again.")
	}
	return nil
}

// before returns a function that evaluates the list for a batch, and passes the results to emit.
func (l *selectList) before(ctx context.Context, budget *exec.Budget, emit coordinator.BatchFunc) coordinator.BatchFunc {
	for _, evaluators := range slices.Backward(l.projections) {
		next := emit
		emit = func(b *columnar.Batch) error { return exec.EvalInPieces(ctx, budget, evaluators, b, next) }
	}
	return emit
}
