package dml

import (
	"context"
	"fmt"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/exec"
	"skein/gateway/internal/batchutil"
	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/stmtstate"
	"skein/gateway/internal/txn"
	"skein/planner"
	"skein/sql"
)

// RowBuffer holds RETURNING rows until the client fetches them after the commit.
// The rows count against the query's memory limit. A nil RowBuffer is empty.
type RowBuffer struct {
	evals   []*exec.Evaluator
	emit    func(*columnar.Batch) error // takes the results of evals
	batches []*columnar.Batch
	rows    int64
	budget  *exec.Budget
	memory  *exec.Account
	more    []*exec.Account // of the buffers that join has appended
	// spool, unless nil, holds the rows in place of batches.
	spool *coordinator.Spool
}

// newBudget returns a budget under the limits of the statement and of its user.
func (c *change) newBudget() *exec.Budget {
	return exec.NewBudget("query", c.memory, c.executor.coordinator.UserBudget(c.env.State))
}

func (c *change) newRowBuffer() *RowBuffer {
	budget := c.newBudget()
	h := &RowBuffer{budget: c.executor.budget, memory: budget.Account("RETURNING")}
	h.emit = h.keep
	return h
}

// Return adds rows to the result of a statement that changes no table, such as a CALL.
func (e *Executor) Return(state stmtstate.State, to *Result, batches []*columnar.Batch) error {
	if to.Returning == nil {
		to.Returning = (&change{executor: e, env: txn.Env{State: state}, memory: e.coordinator.MemoryLimit(state)}).newRowBuffer()
	}
	for _, b := range batches {
		if err := to.Returning.keep(b); err != nil {
			return err
		}
		to.Rows += int64(b.Rows())
	}
	return nil
}

// returning prepares the statement's RETURNING over rows with the given public
// fields.
func (c *change) returning(r *sql.Returning, columns func() []arrow.Field) error {
	if r == nil {
		return nil
	}
	fields := columns()
	physical := make([]arrow.Field, len(fields))
	for i, f := range fields {
		physical[i] = arrow.Field{Name: f.Name, Type: catalog.PhysicalType(f.Type), Nullable: f.Nullable}
	}
	schema := arrow.NewSchema(physical, nil)
	held := c.result
	if held == nil {
		held = c.newRowBuffer()
	}
	held.evals = nil // those of another set of parameters
	for _, e := range r.Exprs {
		eval, err := exec.Compile(e, schema)
		if err != nil {
			return fmt.Errorf("compiling RETURNING: %w", err)
		}
		held.evals = append(held.evals, eval)
	}
	c.result = held
	return nil
}

// tableFields gives returning the columns of a table. Most statements have no RETURNING, and never ask for them.
func tableFields(t *catalog.Table) func() []arrow.Field {
	return func() []arrow.Field { return t.ArrowSchema().Fields() }
}

// sourceFields gives returning the columns that follow the tablet and the row id in the source of a statement.
func sourceFields(source planner.Node) func() []arrow.Field {
	return func() []arrow.Field { return source.Schema().Fields()[2:] }
}

// add evaluates RETURNING for some rows. It does not retain the batch.
func (h *RowBuffer) add(ctx context.Context, b *columnar.Batch) error {
	if h == nil || b.Rows() == 0 {
		return nil
	}
	return exec.EvalInPieces(ctx, h.budget, h.evals, b, h.emit)
}

// keep copies result rows.
func (h *RowBuffer) keep(out *columnar.Batch) error {
	out = out.Clone()
	if err := h.memory.Reserve(batchutil.VectorBytes(out.Cols)); err != nil {
		return err
	}
	h.batches = append(h.batches, out)
	h.rows += int64(out.Rows())
	return nil
}

// join appends the rows of other, whose memory it takes over.
func (h *RowBuffer) join(other *RowBuffer) *RowBuffer {
	switch {
	case h == nil:
		return other
	case other == nil:
		return h
	}
	h.batches = append(h.batches, other.batches...)
	h.rows += other.rows
	h.more = append(h.more, other.memory)
	h.more = append(h.more, other.more...)
	return h
}

// Close releases the memory. It may be called more than once.
func (h *RowBuffer) Close() {
	if h == nil {
		return
	}
	if h.spool != nil {
		h.spool.Close()
		return
	}
	h.memory.Close()
	for _, m := range h.more {
		m.Close()
	}
	h.batches = nil
}

// Batches returns the rows. They are valid until Close.
func (h *RowBuffer) Batches() []*columnar.Batch {
	if h == nil {
		return nil
	}
	return h.batches
}

// Spooled returns a RowBuffer whose rows are in a spool that has ended. It closes the spool with itself.
func Spooled(rows *coordinator.Spool) *RowBuffer { return &RowBuffer{spool: rows} }

// Spool returns the argument of Spooled, and nil for any other RowBuffer.
func (h *RowBuffer) Spool() *coordinator.Spool {
	if h == nil {
		return nil
	}
	return h.spool
}

// Next removes the first batch and returns it. It returns nil after the last one.
func (h *RowBuffer) Next(ctx context.Context) (*columnar.Batch, error) {
	switch {
	case h.Spool() != nil:
		return h.spool.Next(ctx)
	case len(h.Batches()) == 0:
		return nil, nil
	}
	first := h.batches[0]
	h.batches = h.batches[1:]
	return first, nil
}
