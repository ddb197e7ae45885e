package statement

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/gateway/internal/compiler"
	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/dml"
	"skein/gateway/internal/txn"
	"skein/internal/base/compat"
	"skein/planner"
	"skein/sql/bind"
)

func init() {
	register(handler[*bind.Explain]{kind: "query", describe: describeExplain, plan: planExplain})
}

// describeExplain gives EXPLAIN ANALYZE the target of the statement that it runs.
func describeExplain(b *bind.Explain) (compiler.Description, error) {
	if !b.Analyze {
		return compiler.Description{Result: planSchema}, nil
	}
	inner, err := Describe(b.Statement)
	return compiler.Description{Result: planSchema, Target: inner.Target, HasEffect: inner.HasEffect || !inner.IsQuery}, err
}

// planExplain renders a plan at once. EXPLAIN ANALYZE runs only when its result is fetched.
func planExplain(ctx context.Context, tx *txn.Transaction, e *Executor, q *Query, _ *bind.Explain, set []*planner.Literal) error {
	bound, err := q.stmt.Substitute(e.state, set)
	if err != nil {
		return err
	}
	stmt := bound.(*bind.Explain)
	if stmt.Analyze {
		earlier, _ := q.source.(analyzedStatements)
		q.source = append(earlier, analyzedStatement{Explain: stmt, set: set, isLater: len(earlier) > 0})
		return nil
	}
	var lines []string
	switch {
	case stmt.Scans:
		lines, err = explainScans(ctx, e, q.stmt, set)
	case stmt.Rules:
		lines, err = explainRules(ctx, tx, e, q.stmt, set)
	default:
		lines, err = explainPlan(ctx, q.in, e, stmt)
	}
	if earlier, ok := q.source.(textColumns); ok {
		lines = append(earlier[0], lines...)
	}
	q.source = textColumns{lines}
	return err
}

// explainPlan plans a statement and renders the plan.
func explainPlan(ctx context.Context, tx *txn.Transaction, e *Executor, stmt *bind.Explain) ([]string, error) {
	out, node, err := explained(stmt)
	if err != nil {
		return nil, err
	}
	began := time.Now()
	if with := compiler.AsSteps(stmt.Statement); len(with.Steps) > 1 {
		err = out.addSteps(ctx, tx, e, stmt, with.Steps)
	} else {
		err = out.addPlan(ctx, tx, e, stmt, node)
	}
	if err != nil {
		return nil, err
	}
	out.PlanningTime = millis(time.Since(began))
	if err := out.addSettings(ctx, tx, e, stmt); err != nil {
		return nil, err
	}
	return out.lines(stmt)
}

// addSettings adds, for the option SETTINGS, those settings of the session that it has changed and that a plan may depend on.
func (x *explanation) addSettings(ctx context.Context, tx *txn.Transaction, e *Executor, stmt *bind.Explain) error {
	if !stmt.Settings {
		return nil
	}
	settings, err := e.sessions.Settings(ctx, tx)
	if err != nil {
		return err
	}
	x.Settings = map[string]string{}
	for _, d := range settings.Describe(settings) {
		if d.Changed && (d.Name == "search_path" || d.Name == "work_mem" || strings.HasPrefix(d.Name, "skein.")) {
			x.Settings[d.Name] = d.Value + d.Unit
		}
	}
	return nil
}

// addPlan plans and renders one query of the statement.
func (x *explanation) addPlan(ctx context.Context, tx *txn.Transaction, e *Executor, stmt *bind.Explain, node planner.Node) (err error) {
	var target *planner.WriteTarget
	var root planner.Node
	snap, writes := e.cluster.Monitor.Sized(ctx), stmt.Statement
	if stmt.NoStatistics { // The write path is omitted too, because it depends on the statistics.
		snap, writes = snap.WithoutStatistics(), nil
	}
	switch b := writes.(type) {
	case *bind.Insert:
		x.WritePath, target, err = e.dml.ExplainInsert(ctx, e.env(tx), b)
	case *bind.Update:
		x.WritePath, root, err = e.dml.ExplainUpdate(ctx, e.state, b)
	case *bind.CreateTableAs:
		x.WritePath, target, err = e.dml.ExplainInsert(ctx, e.env(tx), &bind.Insert{Table: b.Create.Table, Source: b.Source})
	}
	if err == nil && root == nil {
		root, err = planner.OptimizeContext(e.state.Context(ctx), node, snap)
	}
	if err != nil {
		return err
	}
	_, onlyReads := stmt.Statement.(*bind.Query)
	plan, worker, err := e.coordinator.Explain(ctx, e.state, root, target, !onlyReads, snap)
	if err != nil {
		return err
	}
	x.Plans = append(x.Plans, renderPlan(stmt, root, plan, planner.ExplainOptions{Costs: stmt.Costs, Worker: worker}))
	return nil
}

// addSteps renders the plan of each step of a data-modifying WITH.
func (x *explanation) addSteps(ctx context.Context, tx *txn.Transaction, e *Executor, stmt *bind.Explain, steps []bind.Step) error {
	for i, step := range steps {
		about, node, err := explained(&bind.Explain{Statement: step.Statement})
		if err != nil {
			return err
		}
		if err := x.addPlan(ctx, tx, e, stmt, node); err != nil {
			return err
		}
		x.Plans[i].Step = fmt.Sprintf("Step %d: %s", i+1, about.Statement)
		if about.Table != "" {
			x.Plans[i].Step += " on " + about.Table + ", through the gateway"
		}
	}
	return nil
}

// explained starts an explanation and finds the plan of the statement.
func explained(stmt *bind.Explain) (*explanation, planner.Node, error) {
	h, err := handlerOf(stmt.Statement)
	if err != nil {
		return nil, nil, err
	}
	return h.explanation(stmt.Statement)
}

// explainAnalyze runs a statement, discards its rows and renders the measurements. A write takes effect.
func explainAnalyze(ctx context.Context, tx *txn.Transaction, e *Executor, id string, of *compiler.Statement,
	analyzed analyzedStatement) ([]string, error) {
	stmt := analyzed.Explain
	out, node, err := explained(stmt)
	if err != nil {
		return nil, err
	}
	if stmt.Buffers {
		if err := e.cluster.RequireGate(compat.MeasuredBuffers, "EXPLAIN (ANALYZE, BUFFERS)"); err != nil {
			return nil, err
		}
	}
	if err := out.addSettings(ctx, tx, e, stmt); err != nil {
		return nil, err
	}
	out.QueryID = id
	if stmt.WAL && out.Table != "" {
		out.WAL = "not measured" // The Raft logs batch the entries of many statements.
	}
	a := &coordinator.Analysis{Timing: stmt.Timing, Buffers: stmt.Buffers}
	began := time.Now()
	var planning time.Duration
	if out.Table == "" {
		planning, err = analyzeQuery(ctx, tx, e, id, node, a)
		out.PlanningTime = millis(planning)
	} else {
		err = analyzeChange(ctx, tx, e, id, of, analyzed, a, out)
	}
	if err != nil {
		return nil, err
	}
	for _, r := range a.Queries {
		out.Plans = append(out.Plans, renderRun(stmt, r))
	}
	out.MorePlans, out.WritePath = a.Omitted, a.WritePath
	out.ExecutionTime = millis(time.Since(began) - planning)
	return out.lines(stmt)
}

// analyzeQuery runs a query and returns how long planning it took.
func analyzeQuery(ctx context.Context, tx *txn.Transaction, e *Executor, id string, node planner.Node, a *coordinator.Analysis) (time.Duration, error) {
	began := time.Now()
	root, err := e.compiler.Optimize(ctx, e.state, node)
	if err != nil {
		return 0, err
	}
	drop := func(*columnar.Batch) error { return nil }
	if err := e.coordinator.Run(ctx, e.env(tx), id, &coordinator.Job{Root: root}, coordinator.Sink{Batch: drop, Analysis: a}); err != nil {
		return 0, e.cluster.ReportDropped(ctx, err, coordinator.ScannedTables(root, nil)...)
	}
	return a.Queries[0].Started.Sub(began), nil
}

// analyzeChange runs an INSERT, UPDATE or DELETE.
func analyzeChange(ctx context.Context, tx *txn.Transaction, e *Executor, id string, of *compiler.Statement,
	stmt analyzedStatement, a *coordinator.Analysis, out *explanation) error {
	h, err := handlerOf(stmt.Statement)
	if err != nil {
		return err
	}
	bindAgain := func(ctx context.Context, env txn.Env) (*compiler.Statement, error) {
		fresh, err := e.compiler.BindAfterChange(ctx, env, of, false)
		if err != nil {
			return nil, err
		}
		bound, err := fresh.Substitute(e.state, stmt.set)
		if err != nil {
			return nil, err
		}
		return analyzedWrite(fresh, bound.(*bind.Explain))
	}
	st, err := analyzedWrite(of, stmt.Explain)
	if stmt.isLater && of.UsesInferredColumns() { // An earlier set may have widened a column.
		st, err = bindAgain(ctx, e.env(tx))
	}
	if err != nil {
		return err
	}
	if err := e.checkNotEarly(tx, of); err != nil { // st does not know its relative times.
		return err
	}
	done, err := h.runUpdate(ctx, tx, e, dml.Request{ID: id, Statement: st, Sets: [][]*planner.Literal{nil}, Analysis: a, BindAnalyzed: bindAgain})
	if err != nil {
		return err
	}
	done.Returning.Close()
	out.Changed = &done.Rows
	return nil
}

// analyzedWrite returns the write within an EXPLAIN ANALYZE as a statement of its own.
func analyzedWrite(of *compiler.Statement, stmt *bind.Explain) (*compiler.Statement, error) {
	d, err := Describe(stmt.Statement)
	if err != nil {
		return nil, err
	}
	return &compiler.Statement{Description: d, Text: of.Text, OwnReads: of.OwnReads, HasReadRows: of.HasReadRows, Bound: &bind.Bound{Statement: stmt.Statement}}, nil
}

// planSchema is the result of EXPLAIN.
var planSchema = arrow.NewSchema([]arrow.Field{{Name: "plan", Type: arrow.BinaryTypes.String}}, nil)
