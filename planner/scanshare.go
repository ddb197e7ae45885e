package planner

import (
	"slices"

	"skein/catalog"
	"skein/internal/base/rules"
	"skein/internal/base/threshold"
	"skein/planner/internal/cost"
	"skein/planner/internal/logical"
	"skein/planner/internal/physical"
)

// Replicas share a scan in two ways. The planner gives ranges of row ids to followers where the
// leaders would have uneven work. While the scan runs, a worker that has finished takes rows from one
// that is behind. Either way a row can come out of any fragment, so the stage has no placement.

const (
	// readPerKept is how many rows a scan is taken to read for each one that its filter keeps.
	// A filter that keeps fewer is likely to use keys or zone maps.
	readPerKept = 64
	// A worker keeps its rows if they exceed the mean by less than 1/tolerance.
	tolerance = 8
	// sortedCutFactor is how many times larger a part of a tablet must be if the table has a sort key. A cut by row ids
	// makes both replicas read most blocks of the sorted run in which it falls.
	sortedCutFactor = 128
	// maxPeers bounds the scans that one scan asks for rows.
	maxPeers = 8
)

// readRows estimates the rows that a scan reads. kept is its output. A selective filter is trusted to skip, unless most
// workers with a replica would idle if it does not.
func (p *distributor) readRows(n *logical.Scan, scan *tableScan, stats logical.TableStats, kept uint64) uint64 {
	read := min(scan.rows, cost.SaturatingMul(kept, readPerKept))
	if read == scan.rows || 2*len(loadsOf(scan.states)) > len(readersOf(scan.states)) {
		return read
	}
	filter, err := boundFilter(n, p.bind)
	if err != nil { // The scan itself reports it.
		return read
	}
	skipping := cost.Skipping{Scan: n, Stats: stats, Columns: cost.Scan(n.Table, n.Projection, stats).Columns}
	return max(read, cost.ToCount(skipping.Share(logical.SkipForm(filter))*float64(scan.rows)))
}

// readersOf returns the workers that can read any of some tablets, ascending.
func readersOf(states []TabletState) (workers []catalog.NodeID) {
	for _, s := range states {
		workers = append(workers, s.readers()...)
	}
	slices.Sort(workers)
	return slices.Compact(workers)
}

// mayShare reports whether a scan is large enough for two workers, and its table has followers.
func (p *scanPlanner) mayShare(n *logical.Scan, read uint64) bool {
	return p.cluster != nil && p.only == 0 && !p.routed && p.on(rules.ShareScans) && n.Table.ChangesAfter == 0 && n.Table.Replicas > 1 &&
		read >= 2*threshold.ScannedRowsPerWorker.Uint()
}

// rebalance moves rows from leaders with more than their share to followers with less. It returns
// pieces that have each row id of each tablet exactly once. read is the scan's work, in rows.
func rebalance(scan *tableScan, pieces []piece, read uint64) []piece {
	loads, candidates := map[catalog.NodeID]uint64{}, map[catalog.NodeID]bool{}
	for i, pc := range pieces {
		loads[pc.node] += pc.rows
		candidates[pc.node] = true
		for _, node := range scan.states[i].readers() {
			candidates[node] = true
		}
	}
	each := threshold.ScannedRowsPerWorker.Uint()
	workers := min(uint64(len(candidates)), max(uint64(len(loads)), read/each))
	mean := cost.CeilDiv(scan.rows, workers)
	leastCut := each / 4
	if scan.sorted {
		leastCut *= sortedCutFactor
	}
	for i := range scan.tablets {
		for _, node := range scan.states[i].readers() {
			from := pieces[i].node
			load, busy := loads[node]
			if loads[from] <= mean+mean/tolerance || load >= mean || !busy && uint64(len(loads)) >= workers {
				continue
			}
			rows := min(loads[from]-mean, mean-load, pieces[i].rows)
			if rows == pieces[i].rows {
				pieces[i].node = node
			} else if tail, ok := pieces[i].cut(&scan.states[i], rows); ok && rows >= leastCut {
				pieces[i].EndRow, pieces[i].rows, tail.node = tail.FirstRow, pieces[i].rows-rows, node
				pieces = append(pieces, tail)
			} else {
				continue
			}
			loads[from], loads[node] = loads[from]-rows, load+rows
		}
	}
	return pieces
}

// cut returns the last rows of the piece that begins a tablet. It assumes evenly spread row ids.
func (pc piece) cut(state *TabletState, rows uint64) (tail piece, ok bool) {
	if state.EndRow <= state.FirstRow {
		return tail, false
	}
	kept := float64(pc.rows-rows) / float64(state.Rows)
	tail = pc
	tail.FirstRow, tail.rows = state.FirstRow+uint64(kept*float64(state.EndRow-state.FirstRow)), rows
	return tail, tail.FirstRow > 0 && (tail.EndRow == 0 || tail.FirstRow < tail.EndRow)
}

// assignPeers gives each fragment of a scan the peers from which it may steal rows: those that read tablets of which it
// has replicas.
func (p *scanPlanner) assignPeers(scan *tableScan, s *stage) {
	states := make(map[catalog.TabletID]*TabletState, len(scan.tablets))
	for i := range scan.tablets {
		states[scan.tablets[i].ID] = &scan.states[i]
	}
	index := make(map[catalog.NodeID]int, len(s.places))
	for i, at := range s.places {
		index[at.Node] = i
	}
	helpers := make([][]int, len(scan.ops))
	for i, op := range scan.ops {
		p.shares++
		op.Share = p.shares
		if slices.ContainsFunc(op.Reads(), func(r physical.TabletRange) bool { return states[r.Tablet].Cold }) {
			continue // A peer may steal from any of the tablets.
		}
		for _, r := range op.Reads() {
			for _, node := range states[r.Tablet].CaughtUp {
				if k, scans := index[node]; scans && k != i && len(helpers[i]) < maxPeers && !slices.Contains(helpers[i], k) && len(scan.ops[k].Peers) < maxPeers {
					helpers[i] = append(helpers[i], k)
					scan.ops[k].Peers = append(scan.ops[k].Peers, physical.ScanPeer{Node: s.places[i].Node, Share: op.Share})
				}
			}
		}
	}
}

// keepRestartable disables work stealing for scans that stream all their rows to the coordinator. The client sets their
// pace and may already have rows when a fragment fails, so that fragment must be able to restart alone.
func (p *scanPlanner) keepRestartable() {
	for _, e := range p.graph.edges {
		if !e.consumer.onCoordinator() || !onlyStreams(&e.producer.Fragment) {
			continue
		}
		if op, ok := e.producer.Operators[0].(*physical.TabletScan); ok && op.Share != 0 && op.Filter == nil {
			for _, sibling := range p.scanOf[op].ops {
				sibling.Share, sibling.Peers = 0, nil
			}
		}
	}
}
