package eval

import "skein/internal/exec/kernel"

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
			case *coalesceNode:
				n.picker.mem.SetQuota(q)
			}
		}
	}
}
