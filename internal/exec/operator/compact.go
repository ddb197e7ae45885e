package operator

import (
	"context"
	"math"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/mem"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/vec"
)

// compactOp coalesces small batches, such as the output of selective filters and joins, into batches of about BatchRows
// rows, in the same order. Large batches pass through. An error of the input is returned after the rows before it, so a
// consumer that stops among those rows never sees it.
type compactOp struct {
	input  Operator
	acct   *mem.Account
	store  *rowstore.Store
	held   *columnar.Batch // input batch to pass on after the stored rows
	small  int             // rows below which a batch is gathered
	most   int             // batches that the next one may be made of
	done   bool
	err    error // why the input has ended
	closed bool
	out    columnar.Batch
}

// NewCompact returns an operator that combines small batches and keeps the row order.
func NewCompact(input Operator, budget *mem.Budget) (Operator, error) {
	return newCompact(input, threshold.CompactedRows.Int()/2, math.MaxInt, budget)
}

// NewGrowingCompact is NewCompact for batches of fewer than small rows. It gathers one batch at
// first, and then twice as many each time. A consumer that stops early therefore waits for little.
func NewGrowingCompact(input Operator, small int, budget *mem.Budget) (Operator, error) {
	return newCompact(input, small, 1, budget)
}

func newCompact(input Operator, small, most int, budget *mem.Budget) (Operator, error) {
	c := &compactOp{input: input, small: small, most: most, acct: mem.NewWorkingAccount(budget, "batch compaction")}
	var err error
	c.store, err = rowstore.New(input.Schema(), c.acct)
	if err != nil {
		return nil, err
	}
	c.out.Cols = vec.ForSchema(input.Schema())
	return c, nil
}

func (c *compactOp) Schema() *arrow.Schema { return c.input.Schema() }

func (c *compactOp) Close() error {
	if c.closed {
		return nil
	}
	c.closed = true
	c.acct.Close()
	return c.input.Close()
}

func (c *compactOp) Next(ctx context.Context) (*columnar.Batch, error) {
	c.store.Reset()
	if b := c.held; b != nil {
		c.held = nil
		return b, nil
	}
	rows, maxBytes := threshold.CompactedRows.Int(), threshold.BatchBytes.Int()
	most := c.most
	c.most = max(most, 2*most) // max guards against integer overflow
	for bytes, batches := 0, 0; !c.done && c.store.Len() < rows && (batches < most || c.store.Len() == 0); batches++ {
		b, err := c.input.Next(ctx)
		if b == nil || err != nil {
			c.done, c.err = true, err
			break
		}
		large := b.Rows() >= c.small || most == 1
		if !large {
			size := vec.VariableBytes(b)
			bytes += size
			large = size >= maxBytes/4 || bytes > maxBytes
		}
		if large {
			if c.store.Len() == 0 {
				return b, nil
			}
			c.held = b
			break
		}
		if err := c.store.Append(b.Cols, b.Sel, b.Len); err != nil {
			return nil, err
		}
	}
	if c.store.Len() == 0 {
		return nil, c.err
	}
	c.store.View(0, c.store.Len(), c.out.Cols)
	c.out.Len = c.store.Len()
	return &c.out, nil
}
