package operator

import (
	"context"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
)

// concatOp returns the rows of one input after those of the other.
type concatOp struct {
	inputs [2]Operator
	at     int
}

// NewConcat returns the rows of first, and then those of second. Unlike a further part, second costs the operators above
// no goroutine and no state. first must not wait for second to be read.
func NewConcat(first, second Operator) Operator { return &concatOp{inputs: [2]Operator{first, second}} }

func (c *concatOp) Schema() *arrow.Schema { return c.inputs[0].Schema() }
func (c *concatOp) Close() error          { return CloseAll(c.inputs[:]) }

func (c *concatOp) Next(ctx context.Context) (*columnar.Batch, error) {
	for ; c.at < len(c.inputs); c.at++ {
		if b, err := c.inputs[c.at].Next(ctx); b != nil || err != nil {
			return b, err
		}
	}
	return nil, nil
}

// PushFilter implements FilterPusher.
func (c *concatOp) PushFilter(col int, f *DynamicFilter) bool {
	for i, in := range c.inputs {
		c.inputs[i] = PushFilter(in, col, f)
	}
	return true
}

// Progress implements Progressor. The second input is taken to be small.
func (c *concatOp) Progress() float64 { return ProgressOf(c.inputs[0]) }
