package eval

import (
	"context"
	"math"

	"skein/internal/exec/kernel"
)

// SetContext gives the kernels of an evaluator a context, and no quota.
func SetContext(ctx context.Context, e *Evaluator) {
	SetQuota(&kernel.TextQuota{Ctx: ctx, MaxValue: math.MaxInt32}, e)
}

// SetQuota makes the text that the evaluators compute count against q. A nil q removes
// the quota. Nil evaluators are skipped.
func SetQuota(q *kernel.TextQuota, evaluators ...*Evaluator) {
	for _, e := range evaluators {
		if e == nil {
			continue
		}
		for _, n := range *e.nodes {
			switch n := n.(type) {
			case *callNode:
				n.mem.SetQuota(q)
			case *caseNode:
				n.picker.mem.SetQuota(q)
			case *orNullNode:
				n.picker.mem.SetQuota(q)
			case *coalesceNode:
				n.picker.mem.SetQuota(q)
			}
		}
	}
}
