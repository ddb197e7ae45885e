package worker

import (
	"context"

	"skein/exec"
	"skein/internal/exec/operator"
	"skein/planner"
)

// The queue of a local exchange copies every row, so that the producer can go on. The write of a table without keys copies
// the rows anyway, and does little else in its own goroutine. It therefore runs the producer's parts itself.

// onlyBuffersRows reports whether a fragment does nothing but copy the rows of one exchange into the buffers of a write.
func onlyBuffersRows(f *planner.Fragment) bool {
	if len(f.Operators) < 2 {
		return false
	}
	_, receives := f.Operators[0].(*planner.ExchangeSource)
	write, writes := f.Operators[1].(*planner.TabletWrite)
	return receives && writes && write.Group == nil && buffersRows(write.Table)
}

// pulledOutput is the fanout of a fragment whose consumer runs its operators.
type pulledOutput struct{ exec.Operator }

func (p pulledOutput) Outputs() []exec.Operator { return []exec.Operator{p.Operator} }

// partsOf takes the place of an input's first Next. It returns operators that share its rows, for the caller to run in
// parallel and to guard against panics. The input still owns them.
func partsOf(ctx context.Context, input exec.Operator) ([]exec.Operator, error) {
	e, local := input.(*localExchange)
	if !local || !e.out.fragment.pulled {
		return []exec.Operator{input}, nil
	}
	if err := e.connect(ctx); err != nil {
		return nil, err
	}
	parts, err := operator.Parts(ctx, e.from)
	if err != nil {
		return nil, e.service.ended(ctx, e.out.fragment, err)
	}
	ends := make([]exec.Operator, len(parts))
	for i, part := range parts {
		ends[i] = &localExchange{service: e.service, out: e.out, from: part}
	}
	return ends, nil
}
