package dml

import (
	"context"

	"skein/columnar"
	"skein/exec"
	"skein/gateway/internal/batchutil"
	"skein/gateway/internal/replay"
	"skein/gateway/internal/txn"
	"skein/internal/exec/eval"
	"skein/internal/exec/rowrules"
	"skein/planner"
	"skein/sql/bind"
	"skein/sqlstate"
)

// ClientRows is the data of a COPY FROM STDIN.
type ClientRows interface {
	// Next returns rows of the statement's Input in physical types, or nil at the end. They are valid
	// until the next call.
	Next() (*columnar.Batch, error)
	// Blame records which row of the last batch has made the statement fail.
	Blame(row int)
}

// OpenRows asks the client for the data of a statement. Reading ends when ctx does. The data passes through a log,
// which may be nil. If there is one, a further call reads the data from its start.
type OpenRows func(ctx context.Context, b *bind.CopyIn, log *replay.Log) (ClientRows, error)

// CopyIn runs COPY FROM STDIN.
func (e *Executor) CopyIn(ctx context.Context, env txn.Env, r Request) (Result, error) {
	if r.Client == nil {
		return Result{}, sqlstate.New(sqlstate.FeatureNotSupported, "COPY FROM STDIN is not supported here").WithHint("Send it as a statement of its own.")
	}
	if env.Tx == nil && env.IsSerializable() && dependsOnRows(r.Statement) {
		return e.copyInOwnTransaction(ctx, env.State, r)
	}
	b := r.Statement.Bound.Statement.(*bind.CopyIn)
	log := e.NewLog(b.Table, b.Columns)
	if log == nil {
		return e.copyIn(ctx, env, r, nil)
	}
	defer log.Close()
	return e.widening(ctx, env, r, func(r Request) (Result, error) {
		if err := log.Rewind(); err != nil {
			return Result{}, err
		}
		return e.copyIn(ctx, env, r, log)
	})
}

// copyIn is CopyIn for the present column types. The client sends its rows only once, so only an attempt that has not asked
// for them is repeated.
func (e *Executor) copyIn(ctx context.Context, env txn.Env, r Request, log *replay.Log) (Result, error) {
	asked := false
	body := func(ctx context.Context, c *change, sets [][]*planner.Literal) (Result, error) {
		bound, err := c.st.Substitute(c.env.State, sets[0])
		if err != nil {
			return Result{}, err
		}
		b := bound.(*bind.CopyIn)
		if err := txn.Join(ctx, env.Tx, b.Table); err != nil {
			return Result{}, err
		}
		w, err := c.begin(ctx, b.Table)
		if err != nil {
			return Result{}, err
		}
		w.KeepRows()
		var done Result
		load := func(ctx context.Context) (err error) {
			done, err = c.writeWith(ctx, w, sets, func(ctx context.Context, _ [][]*planner.Literal) error {
				asked, w.Snapshot = true, 0 // It has read no rows, so it may wait for locked keys.
				rows, err := r.Client(ctx, b, log)
				if err != nil {
					return err
				}
				return c.copyRows(ctx, b, rows)
			})
			return err
		}
		if env.Tx != nil {
			err = load(ctx)
		} else {
			var end func()
			w.HoldsLocks = true
			end, err = e.txns.Autocommit(ctx, c.env.State, w.ID(), b.Table, load)
			end()
		}
		return done, err
	}
	for a := (attempts{in: env.Tx}); ; {
		done, err := e.attempt(ctx, env, r, body)
		switch {
		case err == nil:
			return done, nil
		case asked || ctx.Err() != nil || a.after(err) != planAgain:
			return Result{}, e.cluster.ReportDropped(ctx, err, r.Statement.Target)
		}
		a.replans++
		r.Statement, err = e.rebind(ctx, env, r, a.replans, err)
		if err != nil {
			return Result{}, err
		}
	}
}

// copyRows writes all rows of the client.
func (c *change) copyRows(ctx context.Context, b *bind.CopyIn, from ClientRows) error {
	complete, err := c.completer(ctx, b)
	if err != nil {
		return err
	}
	write := c.checked(ctx, b.Check, c.w.Write)
	task := c.env.NewTask()
	for {
		task.Yield(ctx.Done())
		batch, err := from.Next()
		if batch == nil || err != nil {
			return err
		}
		err = complete(batch, write)
		if err == nil {
			continue
		}
		if causedByValues(err) {
			if row, cause := c.firstInvalid(ctx, b, batch, complete); cause != nil {
				from.Blame(row)
				return cause
			}
		}
		return err
	}
}

// completeFunc passes the table's rows for some rows of the client to emit.
type completeFunc func(b *columnar.Batch, emit func(*columnar.Batch) error) error

// completer returns the function that adds the defaults and applies WHERE.
func (c *change) completer(ctx context.Context, b *bind.CopyIn) (_ completeFunc, err error) {
	columns := make([]*exec.Evaluator, len(b.Row))
	for i, e := range b.Row {
		columns[i], err = exec.Compile(e, b.Input)
		if err != nil {
			return nil, err
		}
	}
	var where *exec.Evaluator
	if b.Where != nil {
		if where, err = exec.Compile(b.Where, b.Table.ArrowSchema()); err != nil {
			return nil, err
		}
		eval.SetContext(ctx, where)
	}
	return func(in *columnar.Batch, emit func(*columnar.Batch) error) error {
		return exec.EvalInPieces(ctx, c.executor.budget, columns, in, func(rows *columnar.Batch) error {
			if where == nil {
				return emit(rows)
			}
			kept, err := where.Filter(rows, nil)
			if err != nil || len(kept) == 0 {
				return err
			}
			return emit(&columnar.Batch{Cols: rows.Cols, Len: rows.Len, Sel: kept})
		})
	}, nil
}

// firstInvalid returns the first row of a batch that violates a rule of the table by itself, and its error.
func (c *change) firstInvalid(ctx context.Context, in *bind.CopyIn, b *columnar.Batch, complete completeFunc) (row int, cause error) {
	rules, err := rowrules.New(c.env.Context(ctx), in.Table, c.executor.budget)
	if err != nil {
		return 0, nil
	}
	policies := in.Check
	if policies.HasQuery() { // A query for each row would take too long.
		policies = nil
	}
	check := c.checked(ctx, policies, func(ctx context.Context, rows *columnar.Batch) error {
		return rules.Apply(ctx, rows, func(*columnar.Batch) error { return nil })
	})
	for row := 0; row < b.Len && ctx.Err() == nil; row++ {
		if err := complete(batchutil.SliceRows(b, row, row+1), check); err != nil {
			return row, err
		}
	}
	return 0, nil
}
