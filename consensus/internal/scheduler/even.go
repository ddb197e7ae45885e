package scheduler

import (
	"context"
	"slices"

	"skein/catalog"
	"skein/consensus/placement"
	"skein/internal/metastore"
	"skein/internal/metastore/colocation"
)

// evenTablets is the number of tablets per worker from which placement.Cuts no longer splits a table.
const evenTablets = 8

// cuts returns the splits that let a table use its workers evenly, if its rows decide them.
func (s *shape) cuts(snapshot *metastore.MetaSnapshot) []placement.Cut {
	t := s.table
	if !s.steady || s.grid != nil && !s.skewed {
		return nil
	}
	if !s.spreads || !s.policy.Large(s.size) || len(t.Tablets) >= evenTablets*s.policy.Workers {
		var cuts []placement.Cut
		for i, rows := range s.rows {
			size := metastore.Size{Rows: uint64(rows), Bytes: uint64(float64(s.size.Bytes) * float64(rows) / float64(max(s.size.Rows, 1)))}
			if parts := splitParts(s.policy, t, size, s.size); parts > 1 {
				cuts = append(cuts, placement.Cut{Tablet: t.Tablets[i].ID, Parts: parts})
			}
		}
		return cuts
	}
	var nodes []catalog.NodeID
	for _, n := range snapshot.Nodes {
		if n.Status() == metastore.NodeActive {
			nodes = append(nodes, n.ID)
		}
	}
	tablets := make([]placement.Tablet, len(t.Tablets))
	for i := range tablets {
		tablets[i] = placement.Tablet{ID: t.Tablets[i].ID, Leader: s.leader[i], Weight: s.rows[i]}
	}
	return placement.Cuts(nodes, tablets)
}

// gridSplitter returns a splitter at the grid's bounds inside a tablet, limited to the parts of one split. It returns
// nil if no bound lies inside.
func gridSplitter(t *catalog.Table, tablet *catalog.Tablet, grid colocation.Bounds) *catalog.Splitter {
	inside := grid.Inside(tablet.BucketLow, tablet.BucketHigh)
	var at *catalog.Splitter
	parts := min(inside.Ranges(), catalog.MaxSplitParts)
	for i := parts - 1; i > 0; i-- {
		at = &catalog.Splitter{Columns: t.PartitionIDs(), Buckets: t.Partitioning.Buckets, Bucket: inside[inside.Ranges()*i/parts-1], Next: at}
	}
	return at
}

// even starts a split that spreads a table over the workers, unless this node already runs a split of that table. Other
// nodes may split their tablets concurrently. It reports whether it attempted a split.
func (r *reshaper) even(ctx context.Context, snapshot *metastore.MetaSnapshot, s *shape) (bool, error) {
	t := s.table
	if slices.ContainsFunc(snapshot.Jobs, func(j metastore.Job) bool {
		return j.Table == t.ID && j.State == metastore.JobRunning && j.Kind == metastore.JobSplit && r.leads(j.Tablets[0])
	}) {
		return false, nil
	}
	ctx, cancel := context.WithTimeout(ctx, reshapeTimeout)
	defer cancel()
	cuts := s.cuts(snapshot)
	for i := range t.Tablets {
		tablet := &t.Tablets[i]
		replica, here := r.Host.Tablet(tablet.ID)
		if !here || r.loads[tablet.ID] == nil || spreadsByMoves(replica) {
			continue
		}
		at := gridSplitter(t, tablet, s.grid)
		cut := slices.IndexFunc(cuts, func(c placement.Cut) bool { return c.Tablet == tablet.ID })
		if at == nil && (cut < 0 || replica.Rows() <= 2*r.indivisible[tablet.ID]) || !maySpread(snapshot, t, tablet) || r.checkCopy(snapshot, tablet) != nil {
			continue
		}
		var err error
		switch {
		case at != nil:
		case r.budget(snapshot).reshapes <= 0: // Sampling the rows is work too.
			err = errPostponed
		case cuts[cut].Parts > 0:
			at, err = replica.Quantiles(ctx, t, tablet, cuts[cut].Parts)
		default:
			at, err = replica.Quantile(ctx, t, tablet, 1-cuts[cut].Fraction)
		}
		if err != nil {
			return true, err
		}
		if at == nil {
			r.indivisible[tablet.ID] = replica.Rows()
			continue
		}
		return true, r.split(ctx, tablet.ID, at)
	}
	return false, nil
}

// staysEven reports whether two tablets, given by their ordinals, can be merged without making another split necessary.
func (s *shape) staysEven(lower, upper int) bool {
	switch want := s.policy.Tablets(s.size.Plus(s.size)); {
	case !s.steady:
		return false
	case want == 1:
		return true
	case s.grid != nil && slices.Contains(s.grid, s.table.Tablets[upper].BucketLow):
		return false
	case s.grid != nil && !s.skewed:
		return s.onGrid
	default:
		led, leaders := int64(0), map[catalog.NodeID]bool{}
		for i, rows := range s.rows {
			leaders[s.leader[i]] = true
			if s.leader[i] == s.leader[lower] {
				led += rows
			}
		}
		if len(leaders) < min(s.policy.Tablets(s.size), s.policy.Workers) { // The pieces were split off for a worker that leads none of them yet.
			return false
		}
		return len(s.rows) > want && s.leader[lower] == s.leader[upper] && float64(led)*float64(want) <= placement.MostShare*float64(s.size.Rows)
	}
}
