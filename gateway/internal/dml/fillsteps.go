package dml

import (
	"context"
	"math"

	"skein/catalog"
	"skein/columnar"
	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/txn"
	"skein/planner"
	"skein/sql/bind"
	"skein/sqlstate"
)

// FillWithSteps is Fill for a CREATE TABLE AS whose WITH clause changes rows. b is the statement of r, or its fallback. The
// caller runs inside env.Tx.Write.
//
// The steps may run again after a conflict, but rows in a hidden table cannot be undone. The gateway therefore keeps the
// query's result like that of a step, and fills the table after the last attempt.
func (e *Executor) FillWithSteps(ctx context.Context, env txn.Env, r Request, table *catalog.Table, b *bind.CreateTableAs) (int64, error) {
	if own := r.Statement.OwnReads; own != nil {
		return 0, own.Refusal
	}
	var results *coordinator.Results
	defer func() { results.Close() }()
	kept := scanOfResult(table)
	done, err := e.changeRows(ctx, env, r, func(ctx context.Context, c *change, sets [][]*planner.Literal) (Result, error) {
		steps, err := c.stepsInto(kept.Table, b.Create.Table, sets[0])
		if err != nil {
			return Result{}, err
		}
		results.Close()
		results = e.coordinator.NewResults(c.env.State)
		c.snapshot, c.results = c.readTimestamp(), results
		return c.commitSteps(ctx, steps, c.runStep, nil)
	})
	if err != nil {
		return 0, err
	}
	done.Returning.Close()

	c := &change{executor: e, env: env, id: r.ID, fills: true, results: results, analysis: r.Analysis, memory: e.coordinator.MemoryLimit(env.State)}
	done, err = c.runSets(ctx, table, nil, func(ctx context.Context, _ [][]*planner.Literal) error {
		return c.query(ctx, kept, func(rows *columnar.Batch) error { return c.insertRows(ctx, rows) })
	})
	e.rowsWritten.Add(float64(done.Rows))
	e.cluster.Monitor.Loaded(ctx, done.Rows)
	return done.Rows, err
}

// scanOfResult returns a scan of a step's result that has the columns of a table. The binder gives its own results smaller ids.
func scanOfResult(table *catalog.Table) *planner.Scan {
	scan := &planner.Scan{Table: &catalog.Table{ID: math.MaxInt64, Name: table.Name, System: true}, Alias: table.Name}
	for i, c := range table.Columns {
		scan.Table.Columns = append(scan.Table.Columns, catalog.Column{Name: c.Name, Type: c.Type, Nullable: true})
		scan.Projection = append(scan.Projection, i)
	}
	return scan
}

// stepsInto returns the steps of a CREATE TABLE AS, whose query leaves its rows in result. The statement may have been bound
// again since the table was defined.
func (c *change) stepsInto(result, defined *catalog.Table, set []*planner.Literal) (*bind.ModifyingWith, error) {
	bound, err := c.st.Substitute(c.env.State, set)
	if err != nil {
		return nil, err
	}
	b := bound.(*bind.CreateTableAs)
	for query := b; query != nil; query = query.Fallback {
		if query.Create.Table.ArrowSchema().Equal(defined.ArrowSchema()) {
			steps := b.Steps()
			steps.Steps[steps.Main] = bind.Step{Statement: &bind.Query{Node: query.Source}, Rows: result}
			steps.Main = -1 // No step returns rows to the client.
			return steps, nil
		}
	}
	return nil, sqlstate.New(sqlstate.SerializationFailure, "the columns of the query for table %s changed while it ran", defined.QualifiedName()).
		WithHint("Run the statement again.")
}
