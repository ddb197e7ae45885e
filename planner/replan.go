package planner

import (
	"cmp"
	"slices"

	"skein/catalog"
	"skein/internal/base/threshold"
	"skein/planner/internal/cost"
)

// choices are decisions about scans and unions that depend on the whole plan. The first pass of a
// distributor makes them, and a second pass plans with them. Any choices give a correct plan.
type choices struct {
	packs bool // unions are packed
	// unplaced has the scans, numbered in planning order, that give up their placement to be balanced better.
	unplaced map[int]bool
	only     catalog.NodeID   // the worker that reads all tablets, or 0
	workers  []catalog.NodeID // the workers that read them together, or nil for all
}

// choose returns the choices for a second pass, or false if the first one's plan stands.
func (p *distributor) choose() (choices, bool) {
	c := choices{packs: p.needsPacking(), only: p.soleWorker(), workers: p.workers}
	for i, scan := range p.tableScans {
		if scan.constrained && !scan.placementUsed {
			if c.unplaced == nil {
				c.unplaced = map[int]bool{}
			}
			c.unplaced[i] = true
		}
	}
	return c, c.packs || c.only != 0 || c.unplaced != nil
}

// soleWorker returns a worker that can run a small query alone, or 0. It applies if the query has several scans or
// moves rows between workers, and saves the streams and the start-up on other workers.
func (p *distributor) soleWorker() catalog.NodeID {
	var first catalog.NodeID
	spread := slices.ContainsFunc(p.graph.fragments, func(b *fragmentBuilder) bool {
		if b.fused || b.onCoordinator() {
			return false
		}
		first = cmp.Or(first, b.Assignment.Node)
		return b.Assignment.Node != first
	})
	moves := slices.ContainsFunc(p.graph.edges, func(e *edge) bool { return !e.consumer.onCoordinator() })
	if !spread || !moves && len(p.tableScans) < 2 || !p.choosesWorkers() {
		return 0
	}
	var read, made uint64
	var largest *tableScan
	for _, scan := range p.tableScans {
		if read = cost.SaturatingAdd(read, scan.rows); largest == nil || scan.rows > largest.rows {
			largest = scan
		}
	}
	for _, b := range p.graph.fragments {
		if b.recordEstimate(); !b.fused && len(b.OperatorRows) > 0 {
			made = cost.SaturatingAdd(made, slices.Max(b.OperatorRows))
		}
	}
	if read == 0 || max(read, made) > threshold.ScannedRowsPerWorker.Uint() {
		return 0
	}
	for _, node := range largest.states[0].readers() {
		if !slices.ContainsFunc(p.tableScans, func(scan *tableScan) bool { return !scan.readableAt(node) }) {
			return node
		}
	}
	return 0
}
