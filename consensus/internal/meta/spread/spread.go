// Package spread decides how many tablets a table of a given size should have.
//
// The decision depends only on the size, the settings and the number of workers. Gateways
// and workers therefore reach the same one.
package spread

import (
	"math"

	"skein/consensus/internal/meta/tablecheck"
)

const (
	// workersPerStep is how many more workers a table spreads over each time it
	// grows by the spread threshold.
	workersPerStep = 8
	// secondTabletAt is the multiple of spread_rows on each worker above which
	// each worker gets a second tablet.
	secondTabletAt = 4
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
}

// NewPolicy returns the policy of a cluster. splitBytes is the size above which a tablet is split.
func NewPolicy(workers int, threshold Size, splitBytes uint64) SpreadPolicy {
	return SpreadPolicy{Workers: workers, Threshold: threshold, splitBytes: splitBytes}
}

// Weight is a size as a multiple of the threshold.
func (p SpreadPolicy) Weight(s Size) float64 {
	return max(float64(s.Rows)/float64(p.Threshold.Rows), float64(s.Bytes)/float64(p.Threshold.Bytes))
}

// Tablets is the number of tablets that spreads a table over the workers. The
// number per worker grows with the square root of the rows, because a
// repartition has a stream for each pair of tablets.
func (p SpreadPolicy) Tablets(s Size) int {
	steps := int(min(p.Weight(s), tablecheck.MaxTablets))
	if steps == 0 || p.Workers < 2 {
		return 1
	}
	workers := min(p.Workers, steps*workersPerStep)
	each := math.Ceil(math.Sqrt(float64(s.Rows) / float64(p.Threshold.Rows) / float64(workers*secondTabletAt)))
	return int(min(float64(workers)*max(each, 1), tablecheck.MaxTablets))
}

// KeylessTablets is Tablets, raised to keep tablets below three quarters of
// split_bytes. Adding a tablet early saves the copy that a split makes.
func (p SpreadPolicy) KeylessTablets(s Size) int {
	n := p.Tablets(s)
	if needed := int(min(s.Bytes/(p.splitBytes/4*3), tablecheck.MaxTablets)) + 1; needed > n {
		n = (needed + p.Workers - 1) / p.Workers * p.Workers
	}
	return min(n, tablecheck.MaxTablets)
}
