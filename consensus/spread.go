package consensus

import (
	"context"
	"math"
	"time"

	"github.com/google/uuid"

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
	p := SpreadPolicy{Threshold: Size{s.number(SettingSpreadRows), s.number(SettingSpreadBytes)}, splitBytes: s.number(SettingSplitBytes)}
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
	steps := int(min(p.Weight(s), maxTablets))
	if steps == 0 || p.Workers < 2 {
		return 1
	}
	workers := min(p.Workers, steps*workersPerStep)
	each := math.Ceil(math.Sqrt(float64(s.Rows) / float64(p.Threshold.Rows) / float64(workers*secondTabletAt)))
	return int(min(float64(workers)*max(each, 1), maxTablets))
}

// KeylessTablets is Tablets, raised to keep tablets below three quarters of
// split_bytes. Adding a tablet early saves the copy that a split makes.
func (p SpreadPolicy) KeylessTablets(s Size) int {
	n := p.Tablets(s)
	if needed := int(min(s.Bytes/(p.splitBytes/4*3), maxTablets)) + 1; needed > n {
		n = (needed + p.Workers - 1) / p.Workers * p.Workers
	}
	return min(n, maxTablets)
}

// parts is the number of tablets that one tablet should be split into.
func (p SpreadPolicy) parts(t *catalog.Table, tablet, total Size) int {
	want := p.Tablets(total)
	if want == 1 {
		return 1
	}
	if t.Keyless() {
		// Writers add tablets and fill the smallest. Rows are copied only from a
		// large tablet that holds far more than one worker's share.
		want = min(want, p.Workers)
		if len(t.Tablets) >= want && p.Weight(tablet) < 2 {
			return 1
		}
	}
	shares := float64(want) * p.Weight(tablet) / p.Weight(total)
	return max(min(int(shares+0.25), catalog.MaxSplitParts, maxTablets-len(t.Tablets)+1), 1)
}

// spread starts the split of a tablet that this node leads, if the tablet holds
// too much of its table. It reports whether it tried one.
func (r *reshaper) spread(ctx context.Context, snapshot *MetaSnapshot, t *catalog.Table, policy SpreadPolicy, total Size) (bool, error) {
	for i := range t.Tablets {
		tablet := &t.Tablets[i]
		replica, here := r.host.Tablet(tablet.ID)
		if !here || r.loads[tablet.ID] == nil {
			continue
		}
		size := Size{replica.Rows(), replica.Bytes()}
		parts := policy.parts(t, size, total)
		if parts < 2 || size.Rows <= 2*r.indivisible[tablet.ID] || !snapshot.maySpread(t, tablet.ID) {
			continue
		}
		at, err := replica.Quantiles(ctx, t, tablet, parts)
		if err != nil {
			return true, err
		}
		if at == nil {
			r.indivisible[tablet.ID] = size.Rows
			continue
		}
		_, err = r.meta.SplitTablet(ctx, SplitTablet{
			RequestID: uuid.NewString(), Tablet: tablet.ID, At: at, Automatic: true, AtUnixMS: time.Now().UnixMilli(),
		})
		return true, err
	}
	return false, nil
}

// maySpread reports whether a tablet may be split to spread its table. Tablets
// that CREATE TABLE declared stay, because colocated joins depend on them.
// reshape_pause applies only after a job that was aborted or that a user started.
func (s *MetaSnapshot) maySpread(t *catalog.Table, id catalog.TabletID) bool {
	declared := len(t.Tablets) > 1 && !t.Keyless() && !s.follows(id)
	_, busy := s.JobOf(id)
	return !declared && !busy && !s.reshapedLately(id, func(job *Job, r Reshape) bool { return job.State == JobAborted || !r.Automatic })
}

// tableSize estimates the size of a table. Reports of other nodes have bytes
// only, so their rows are derived from the local replicas. A tablet without a
// report counts as an average local one.
func (r *reshaper) tableSize(t *catalog.Table, reported map[catalog.TabletID]uint64) Size {
	var local Size
	var hosted, unknown, remote uint64
	for i := range t.Tablets {
		if replica, ok := r.host.Tablet(t.Tablets[i].ID); ok {
			hosted++
			if replica.Rows() > 0 { // the bytes of a truncated tablet are garbage
				local = local.Plus(Size{replica.Rows(), replica.Bytes()})
			}
		} else if bytes := reported[t.Tablets[i].ID]; bytes > 0 {
			remote += bytes + bytes/4 // reports are rounded down by up to a third
		} else {
			unknown++
		}
	}
	if local.Bytes == 0 {
		return Size{Bytes: remote}
	}
	remote += local.Bytes / hosted * unknown
	return local.Plus(Size{uint64(float64(local.Rows) * float64(remote) / float64(local.Bytes)), remote})
}
