package meta

import (
	"math"

	"skein/catalog"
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

// SpreadPolicy returns the policy for a table, and false if auto_split is off.
func (s *MetaSnapshot) SpreadPolicy(t *catalog.Table) (SpreadPolicy, bool) {
	p := SpreadPolicy{Threshold: Size{uint64(s.SettingInt(SettingSpreadRows)), uint64(s.SettingInt(SettingSpreadBytes))}, splitBytes: uint64(s.SettingInt(SettingSplitBytes))}
	for _, n := range s.Nodes {
		p.Workers += b2i(n.Status() == NodeActive)
	}
	return p, p.Workers > 0 && !t.ManualSplit && s.SettingBool(SettingAutoSplit)
}

// Weight is a size as a multiple of the threshold.
func (p SpreadPolicy) Weight(s Size) float64 {
	return max(float64(s.Rows)/float64(p.Threshold.Rows), float64(s.Bytes)/float64(p.Threshold.Bytes))
}

// Tablets is the number of tablets that spreads a table over the workers. The
// number per worker grows with the square root of the rows, because a
// repartition has a stream for each pair of tablets.
func (p SpreadPolicy) Tablets(s Size) int {
	steps := int(min(p.Weight(s), MaxTablets))
	if steps == 0 || p.Workers < 2 {
		return 1
	}
	workers := min(p.Workers, steps*workersPerStep)
	each := math.Ceil(math.Sqrt(float64(s.Rows) / float64(p.Threshold.Rows) / float64(workers*secondTabletAt)))
	return int(min(float64(workers)*max(each, 1), MaxTablets))
}

// KeylessTablets is Tablets, raised to keep tablets below three quarters of
// split_bytes. Adding a tablet early saves the copy that a split makes.
func (p SpreadPolicy) KeylessTablets(s Size) int {
	n := p.Tablets(s)
	if needed := int(min(s.Bytes/(p.splitBytes/4*3), MaxTablets)) + 1; needed > n {
		n = (needed + p.Workers - 1) / p.Workers * p.Workers
	}
	return min(n, MaxTablets)
}
