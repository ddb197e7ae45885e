package eval

import (
	"context"

	"skein/columnar"
	"skein/internal/exec/kernel"
)

// SetContext gives a context to the kernels of an evaluator that no operator runs.
func SetContext(ctx context.Context, e *Evaluator) {
	if e != nil {
		e.ownQuota().Ctx = ctx
	}
}

// ownQuota returns the quota of an evaluator that was given none. It has no budget, and is closed after each batch.
func (e *Evaluator) ownQuota() *kernel.TextQuota {
	if e.quota == nil {
		quota := new(kernel.TextQuota)
		SetQuota(quota, e)
		e.quota, e.ownsQuota = quota, true
	}
	return e.quota
}

// SetQuota makes the values that the evaluators compute count against q. A nil q removes
// the quota. Nil evaluators are skipped.
func SetQuota(q *kernel.TextQuota, evaluators ...*Evaluator) {
	for _, e := range evaluators {
		if e == nil || e.nodes == nil {
			continue
		}
		e.quota, e.ownsQuota = q, false
		for _, n := range *e.nodes {
			switch n := n.(type) {
			case *callNode:
				n.mem.SetQuota(q)
			case picking:
				n.ownPicker().mem.SetQuota(q)
			}
		}
	}
}

// picking is a node that assembles its result with a picker.
type picking interface{ ownPicker() *picker }

func (n *caseNode) ownPicker() *picker     { return &n.picker }
func (n *orNullNode) ownPicker() *picker   { return &n.picker }
func (n *coalesceNode) ownPicker() *picker { return &n.picker }

// ReleaseResults frees the results and the arguments of evaluators that have seen their last batch, and closes their
// quota. An operator is closed only with its whole fragment, in which thousands of others may still have to run.
func ReleaseResults(q *kernel.TextQuota, evaluators ...*Evaluator) {
	for _, e := range evaluators {
		if e == nil {
			continue
		}
		for _, n := range *e.nodes {
			switch n := n.(type) {
			case *callNode:
				n.out, n.mem, n.f, n.entry, n.fixed = columnar.Vector{}, kernel.Scratch{}, kernel.Frame{}, nil, false
			case picking:
				*n.ownPicker() = picker{}
			}
		}
	}
	q.Close()
	SetQuota(q, evaluators...)
}
