package planner

import (
	"cmp"
	"slices"

	"skein/catalog"
	"skein/internal/base/rules"
	"skein/planner/internal/logical"
)

// layout records which worker reads which buckets in an earlier scan of the plan.
type layout struct {
	placement *placement
	spans     []span // sorted by bucket
	workers   int
}

// span is adjacent buckets that one worker reads.
type span struct {
	low, high uint32
	node      catalog.NodeID
}

// followLayout gives the tablets of a hashed table to the workers that read the same buckets in an
// earlier scan, so that the two can be joined in place although their leaders differ. It reports
// whether that has changed a worker.
func (p *scanPlanner) followLayout(scan *tableScan, by *placement, pieces []piece) bool {
	if p.cluster == nil || by.kind != catalog.Hash && by.kind != catalog.Tenant || len(pieces) < 2 || !p.on(rules.ColocatedJoin) {
		return false
	}
	own := newLayout(scan, by, pieces)
	for _, l := range p.layouts {
		nodes := l.nodesFor(scan, by)
		if nodes == nil || l.workers < own.workers {
			continue
		}
		changed := false
		for i, node := range nodes {
			changed, pieces[i].node = changed || pieces[i].node != node, node
		}
		return changed
	}
	p.layouts = append(p.layouts, own)
	return false
}

func newLayout(scan *tableScan, by *placement, pieces []piece) *layout {
	l, workers := &layout{placement: by}, map[catalog.NodeID]bool{}
	for i, pc := range pieces {
		t := &scan.tablets[i]
		if n := len(l.spans); n > 0 && l.spans[n-1].node == pc.node && l.spans[n-1].high == t.BucketLow {
			l.spans[n-1].high = t.BucketHigh
		} else {
			l.spans = append(l.spans, span{t.BucketLow, t.BucketHigh, pc.node})
		}
		workers[pc.node] = true
	}
	l.workers = len(workers)
	return l
}

// nodesFor returns the layout's worker for each tablet of a scan, or nil if one is not caught up there.
func (l *layout) nodesFor(scan *tableScan, by *placement) []catalog.NodeID {
	if by.kind != l.placement.kind || by.buckets != l.placement.buckets || !slices.EqualFunc(by.types, l.placement.types, logical.SameKeyType) {
		return nil
	}
	nodes := make([]catalog.NodeID, len(scan.tablets))
	for i := range scan.tablets {
		t := &scan.tablets[i]
		at, _ := slices.BinarySearchFunc(l.spans, t.BucketHigh, func(s span, high uint32) int { return cmp.Compare(s.high, high) })
		if at == len(l.spans) || l.spans[at].low > t.BucketLow || !slices.Contains(scan.states[i].CaughtUp, l.spans[at].node) {
			return nil
		}
		nodes[i] = l.spans[at].node
	}
	return nodes
}
