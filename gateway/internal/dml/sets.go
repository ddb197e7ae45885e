package dml

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"skein/gateway/internal/retry"
	"skein/gateway/internal/txn"
	"skein/planner"
	"skein/sql"
	"skein/sql/bind"
	"skein/sqlstate"
)

// runStatement runs the statement with its parameter sets, together or in order.
func (c *change) runStatement(ctx context.Context, sets [][]*planner.Literal) (Result, error) {
	if c.counted {
		return c.runCounted(ctx, sets)
	}
	if runsInOrder(c.st, sets) {
		return c.runInOrder(ctx, sets)
	}
	return c.run(ctx, c, sets)
}

// runInOrder runs the statement with each parameter set in order, in its transaction. Later sets see the effects of
// earlier ones. Sets whose order cannot matter run as a batch.
func (c *change) runInOrder(ctx context.Context, sets [][]*planner.Literal) (Result, error) {
	all, batcher := Result{}, c.st.Bound.In(c.env.Context(ctx)).Batcher()
	for i := 0; i < len(sets); {
		n, done := 1, false
		if batcher != nil {
			batch, size := batcher.Next(sets[i:])
			if n = max(size, 1); n > 1 {
				together, err := c.step(i).runBatch(ctx, batch)
				if done = err == nil; !done && !causedByValues(err) {
					return Result{}, err
				}
				all.Rows += together.Rows
			}
		}
		for end := i + n; i < end; i++ {
			if done {
				continue
			}
			// After a batch has failed, this finds the set that caused the failure.
			if err := c.runRange(ctx, sets, i, i+1, &all); err != nil {
				return Result{}, failedSet(err, c.earlierSets+i+1, c.earlierSets+len(sets)+c.laterSets)
			}
		}
	}
	return all, nil
}

// minHalvedSets is the number of parameter sets below which halving them saves too little.
const minHalvedSets = 32

// runInHalves runs parameter sets that have failed together with errSetsOverlap. A half that overlaps is halved again.
func (c *change) runInHalves(ctx context.Context, sets [][]*planner.Literal) (all Result, err error) {
	if len(sets) < minHalvedSets {
		return c.runInOrder(ctx, sets)
	}
	if err = c.runRange(ctx, sets, 0, len(sets)/2, &all); err == nil {
		err = c.runRange(ctx, sets, len(sets)/2, len(sets), &all)
	}
	if err != nil {
		return Result{}, err
	}
	return all, nil
}

// runRange runs a range of the parameter sets, and adds its result to all. After an error, it closes all.
func (c *change) runRange(ctx context.Context, sets [][]*planner.Literal, from, to int, all *Result) error {
	step := c.step(from)
	step.earlierSets, step.laterSets = c.earlierSets+from, c.laterSets+len(sets)-to
	done, err := step.runWithActions(ctx, sets[from:to])
	if err != nil {
		all.Returning.Close()
		c.w, c.upserts = step.w, step.upserts
		return err
	}
	all.Rows, c.uncounted = all.Rows+done.Rows, c.uncounted+step.uncounted
	all.Returning = all.Returning.join(done.Returning)
	c.env.Tx.Writes.Compact(ctx)
	return nil
}

// step returns the change for the parameter set at an index.
func (c *change) step(at int) *change {
	c.queries++
	env := c.env
	if env.StatementTime.IsZero() {
		env.StatementTime = c.st.Bound.StatementTime()
	}
	return &change{executor: c.executor, env: env, id: fmt.Sprintf("%s.%d.%d", c.id, at+1, c.queries), st: c.st, run: c.run, analysis: c.analysis, memory: c.memory}
}

// runBatch runs a statement of a bind.Batcher or of bind.Rounds, and undoes it if it fails.
func (c *change) runBatch(ctx context.Context, batch bind.Statement) (Result, error) {
	err := c.env.Tx.Write(ctx, c.env.State, func(ctx context.Context) error {
		_, err := c.runSets(ctx, c.st.Target, nil, func(ctx context.Context, _ [][]*planner.Literal) error {
			if update, ok := batch.(*sql.Update); ok {
				c.w.Assigned = update.Columns
				return c.updateRows(ctx, update)
			}
			return c.deleteRows(ctx, batch)
		})
		return err
	})
	if err != nil {
		c.result.Close()
		return Result{}, err
	}
	return Result{Rows: c.w.Deleted(), Returning: c.result}, nil
}

// causedByValues reports whether running the sets one by one may give another result than their failed batch. That
// holds for invalid data, violated constraints, size limits, and functions that take only constants.
func causedByValues(err error) bool {
	code := string(sqlstate.CodeOf(err))
	return !retry.NeedsReplan(err) && (strings.HasPrefix(code, "22") || strings.HasPrefix(code, "23") || strings.HasPrefix(code, "42") ||
		strings.HasPrefix(code, "54") || strings.HasPrefix(code, "0A"))
}

// failedSet names the nth of count parameter sets in an error that its values have caused.
// Clients see only the sqlstate.Error of a chain.
func failedSet(err error, n, count int) error {
	cause := (*sqlstate.Error)(nil)
	if !errors.As(err, &cause) || retry.CanRerun(err) || retry.IsTransient(err) || errors.Is(err, txn.ErrKeyTaken) {
		return err
	}
	told := *cause
	told.Message += fmt.Sprintf(" (parameter set %d of %d; no set took effect)", n, count)
	return &told
}
