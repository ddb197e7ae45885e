// Package spread decides how many tablets a table of a given size should have.
//
// The decision depends only on the size, the settings and the number of workers. Gateways
// and workers therefore reach the same one.
package spread

import (
	"math/bits"
	"slices"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/metastore/covers"
	"skein/internal/metastore/tablecheck"
)

const (
	// workersPerStep is how many more workers a table spreads over each time it
	// grows by the spread threshold.
	workersPerStep = 8
	// restartRows is the number of rows at which a write to one tablet restarts under the pace Gradual.
	restartRows = 2 << 20
	// smallGrid is the number of tablets of a hashed table that has just begun to spread.
	smallGrid = 3
	// midSizedRows bounds the rows in each tablet of a mid-sized table. Beyond it, the loads and joins that run on one
	// worker for each tablet gain more from further tablets than small writes lose.
	midSizedRows = 2 << 20
	// shortestRun bounds the runs of a keyless table from below. A run is made of whole blocks, which
	// have their own zone maps.
	shortestRun = 4 * columnar.BatchRows
	// runsPerShare is into how many runs a worker's rows are cut. Workers differ by at most one run.
	runsPerShare = 6
)

// Pace is how quickly a growing table takes further workers.
type Pace int

const (
	// Steep takes workersPerStep workers for each multiple of the threshold. It applies if spread_rows is set.
	Steep Pace = iota
	// Gradual takes one worker for each multiple of the threshold's rows.
	Gradual
)

// Size is the size of a table or tablet. Bytes are encoded bytes.
type Size struct{ Rows, Bytes uint64 }

// Plus adds two sizes.
func (s Size) Plus(other Size) Size { return Size{s.Rows + other.Rows, s.Bytes + other.Bytes} }

// SpreadPolicy decides how many tablets a table should have. Gateways apply it
// during writes. Workers apply it to stored rows.
type SpreadPolicy struct {
	Workers int // active ones
	// Threshold is the size, in rows or in bytes, from which a table is spread.
	Threshold  Size
	splitBytes uint64
	pace       Pace
	narrow     int // the most tablets of a mid-sized table, or 0 if no table counts as one
}

// NewPolicy returns the policy of a cluster. splitBytes is the size above which a tablet is split.
func NewPolicy(workers int, threshold Size, splitBytes uint64, pace Pace) SpreadPolicy {
	return SpreadPolicy{Workers: workers, Threshold: threshold, splitBytes: splitBytes, pace: pace}
}

// WithReplicas returns the policy for a table whose writes pay for each tablet. While such a table is mid-sized, it gets
// only enough tablets for a replica on each worker.
func (p SpreadPolicy) WithReplicas(replicas int) SpreadPolicy {
	if replicas > 1 && p.Workers > smallGrid && p.pace == Gradual {
		p.narrow = max(covers.Size(p.fullGrid(), replicas), 2)
	}
	return p
}

// Wide undoes WithReplicas, for a table that is busy or may become large.
func (p SpreadPolicy) Wide() SpreadPolicy {
	p.narrow = 0
	return p
}

// MidSized reports whether a table is too small for a tablet on each worker. See WithReplicas.
func (p SpreadPolicy) MidSized(s Size) bool {
	return p.narrow > 0 && s.Rows/uint64(p.narrow) < midSizedRows && s.Bytes/uint64(p.narrow) < p.Threshold.Bytes
}

// Weight is a size as a multiple of the threshold.
func (p SpreadPolicy) Weight(s Size) float64 {
	return max(float64(s.Rows)/float64(p.Threshold.Rows), float64(s.Bytes)/float64(p.Threshold.Bytes))
}

// steps is the number of whole thresholds in a size.
func (p SpreadPolicy) steps(s Size) int { return int(min(p.Weight(s), tablecheck.MaxTablets)) }

// Tablets is the number of tablets that spreads a table: one for each worker that should lead a part of it.
func (p SpreadPolicy) Tablets(s Size) int {
	steps := p.steps(s)
	if steps == 0 || p.Workers < 2 {
		return 1
	}
	workers := steps * workersPerStep
	if p.pace == Gradual {
		if workers = p.steps(Size{Rows: s.Rows}) + 1; workers > workersPerStep { // A write waits for each addition.
			workers = (workers + workersPerStep - 1) / workersPerStep * workersPerStep
		}
		workers = max(workers, p.steps(Size{Bytes: s.Bytes})*workersPerStep)
	}
	if p.MidSized(s) {
		workers = min(workers, p.narrow)
	}
	return min(workers, p.Workers, tablecheck.MaxTablets)
}

// KeylessTablets is Tablets, raised to keep tablets below three quarters of
// split_bytes. Adding a tablet early saves the copy that a split makes.
func (p SpreadPolicy) KeylessTablets(s Size) int {
	n := p.Tablets(s)
	if needed := int(min(s.Bytes/p.FullBytes(), tablecheck.MaxTablets)) + 1; needed > n {
		n = (needed + p.Workers - 1) / p.Workers * p.Workers
	}
	return min(n, tablecheck.MaxTablets)
}

// FullBytes is the size up to which writes fill a tablet of a keyless table.
func (p SpreadPolicy) FullBytes() uint64 { return p.splitBytes / 4 * 3 }

// Large reports whether a table is worth the splits that give all workers equal shares of it.
func (p SpreadPolicy) Large(s Size) bool {
	if p.Workers < 2 || p.Tablets(s) < p.Workers {
		return false
	}
	if p.pace == Gradual {
		return p.Weight(Size{Rows: s.Rows}) >= 0.9*float64(p.Workers) || p.Weight(Size{Bytes: s.Bytes}) >= 2
	}
	return p.Weight(s) >= 2
}

// Grids lists the numbers of equal bucket ranges that a hashed table passes as it grows. They are few,
// so that tables of different sizes are colocated.
func (p SpreadPolicy) Grids() []int {
	grids := []int{p.fullGrid()}
	for n := smallGrid; n < p.fullGrid(); n = max(2*n, catalog.MaxSplitParts) {
		grids = append(grids, n)
	}
	if p.narrow > 0 {
		grids = append(grids, p.narrow)
	}
	slices.Sort(grids)
	return slices.Compact(grids)
}

// fullGrid is the number of workers. Above 16 it is rounded down by up to a ninth, because each change splits every tablet.
func (p SpreadPolicy) fullGrid() int {
	drop := max(bits.Len(uint(p.Workers))-4, 0)
	return p.Workers >> drop << drop
}

// Grid is the first of Grids that spreads a hashed table, or 1 for a small table.
func (p SpreadPolicy) Grid(s Size) int {
	want, grid := p.Tablets(s), 1
	for _, n := range p.Grids() {
		if grid < want {
			grid = n
		}
	}
	return grid
}

// FirstSplit is the number of parts into which a write splits the only tablet of a hashed table.
// final says that a larger write would get no more.
func (p SpreadPolicy) FirstSplit(s Size) (parts int, final bool) {
	most := min(p.Workers, catalog.MaxSplitParts)
	parts = min(p.Grid(s), most)
	return parts, parts == most
}

// Restart is the size at which a query that writes to one tablet is run again on several. A smaller
// result is cheaper to split afterwards.
func (p SpreadPolicy) Restart() Size {
	if p.pace == Gradual {
		return Size{Rows: restartRows, Bytes: p.Threshold.Bytes}
	}
	return p.Threshold
}

// Run is how many consecutive rows, up to most, go to one tablet of a keyless table of some size.
// Long runs keep zone maps narrow, and short ones keep the workers even.
func (p SpreadPolicy) Run(table Size, most uint64) uint64 {
	if p.Workers < 2 {
		return most
	}
	most = max(min(most, p.Restart().Rows/2), 1)
	run := table.Rows / uint64(p.Tablets(table)) / runsPerShare / columnar.BatchRows * columnar.BatchRows
	return min(max(run, shortestRun), most)
}

// NextRun is Run for a write that goes on to a tablet with some rows. A table that takes one worker
// after the other fills each new tablet in one run.
func (p SpreadPolicy) NextRun(table Size, tabletRows, most uint64) uint64 {
	if p.pace == Gradual && p.Workers > 1 && tabletRows < p.Threshold.Rows {
		return min(p.Threshold.Rows-tabletRows, most)
	}
	return p.Run(table, most)
}
