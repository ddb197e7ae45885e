package planner

import (
	"slices"

	"skein/catalog"
	"skein/internal/base/threshold"
	"skein/planner/internal/cost"
	"skein/planner/internal/logical"
	"skein/planner/internal/physical"
)

// stationarySide chooses the side of a bucket shuffle that does not move, preferably the larger one. keys are the
// moving side's columns that route its rows, or nil if neither side should stay. A smaller side in few tablets should
// not stay, because the whole larger side would be joined on those few.
func (p *joinPlanner) stationarySide(j *joinPlan) (stays logical.BuildSide, keys []int) {
	small, large := j.smaller(), otherSide(j.smaller())
	if keys := j.shuffleKeys(large); keys != nil && !j.outgrowsRanges(large) && !p.sendsKeysFirst(j) {
		return large, keys
	}
	keys = j.shuffleKeys(small)
	few := 2*len(j.side(small).producers) < len(j.side(large).repartitionSites())
	if keys == nil || few || j.side(small).placement.tentative() && !j.rangesDivide(small, keys) {
		return "", nil
	}
	return small, keys
}

// outgrowsRanges reports whether a side has key ranges on too few workers for the output of the join.
func (j *joinPlan) outgrowsRanges(stays logical.BuildSide) bool {
	side := j.side(stays)
	return side.placement.tentative() && j.est.Rows/2 > side.est.Rows && len(side.producers) < len(j.side(otherSide(stays)).producers)
}

// broadcastIsCheaper reports whether broadcasting one side costs less than a bucket shuffle. The shuffle has a further
// cost: rows that leave their tablets lose their table's partitioning, so the join's output is likely to move again.
func (j *joinPlan) broadcastIsCheaper(copied, stays logical.BuildSide) bool {
	moves := j.side(otherSide(stays))
	copies := cost.SaturatingMul(j.side(copied).est.NetworkCost(), uint64(len(j.side(otherSide(copied)).producers)))
	once := cost.SaturatingAdd(moves.est.NetworkCost(), threshold.ShuffleBytes.Uint())
	if placed := j.side(stays); placed.placement.tentative() { // Each worker sends and receives the misplaced rows.
		once = cost.SaturatingAdd(once, uint64(len(placed.producers))*threshold.ShuffleBytes.Uint())
	}
	if copied == stays && moves.routable() {
		once = cost.SaturatingAdd(once, j.est.NetworkCost())
	}
	return copies <= once
}

func otherSide(s logical.BuildSide) logical.BuildSide {
	if s == logical.BuildLeft {
		return logical.BuildRight
	}
	return logical.BuildLeft
}

// shuffleKeys returns the other side's columns that route its rows to the stationary side. It returns nil unless the
// stationary side is partitioned on join keys, by its table or by an exchange.
func (j *joinPlan) shuffleKeys(stays logical.BuildSide) []int {
	side := j.side(stays)
	if !side.routable() || !j.partitionable() {
		return nil
	}
	keys := make([]int, len(side.placement.columns))
	for i, set := range side.placement.columns {
		at := slices.IndexFunc(j.node.On, func(k logical.JoinKey) bool {
			return stays == logical.BuildLeft && slices.Contains(set, k.Left) || stays == logical.BuildRight && slices.Contains(set, k.Right)
		})
		if at < 0 {
			return nil
		}
		keys[i] = j.node.On[at].Right
		if stays == logical.BuildRight {
			keys[i] = j.node.On[at].Left
		}
	}
	return keys
}

// routable reports whether an exchange can send rows to the fragments that have the stage's rows with the same keys.
func (s *stage) routable() bool {
	p := s.placement
	if p == nil || len(p.columns) == 0 {
		return false
	}
	return p.partitions > 0 || p.keyRanges() != nil || (p.kind == catalog.Hash || p.kind == catalog.Tenant) && len(s.producers) > 1
}

// bucketShuffleJoin sends one side to the fragments of the other, using the other side's partitioning.
func (p *joinPlanner) bucketShuffleJoin(j *joinPlan, stays logical.BuildSide, keys []int) *stage {
	placed, moves := j.side(stays), j.side(otherSide(stays))
	build := j.smaller()
	est := j.plainEstimate(cost.SaturatingAdd(placed.est.Bytes, moves.est.Bytes))
	placed.placement.markUsed()
	j.dropNullKeys(otherSide(stays))
	p.dropRepeatedKeys(j, otherSide(stays))
	senders := p.graph.relayedIfSmall(moves, len(placed.producers), 1)
	from := len(p.graph.edges)
	p.graph.wireBucketShuffle(senders, placed, keys, stays == logical.BuildRight)
	placed.push(j.operator(physical.Repartition, build))
	moves.placement = placed.placement.onKeys(keys)
	p.spreadNullKeys(j, otherSide(stays), keys, from)
	s := &stage{
		producers: placed.producers, schema: j.schema, places: placed.places, placement: j.colocatedPlacement(),
		est: est,
	}
	s.share()
	return s
}

// wireBucketShuffle connects every producer of s to every fragment of the partitioned stage placed. Each fragment
// gets the rows whose keys belong to it.
func (g *graph) wireBucketShuffle(s, placed *stage, keys []int, front bool) {
	before, by := len(g.edges), placed.placement
	if ranges := by.keyRanges(); ranges != nil {
		g.wireByRanges(s, placed.producers, keys[0], ranges, front)
		return
	}
	g.wireByHash(s, placed.producers, keys, by.grain, front)
	if by.partitions > 0 {
		return
	}
	routeByBuckets(g.edges[before:], by.buckets, by.ranges)
}

// routeByBuckets gives each consumer of a repartition the rows whose keys hash into its bucket ranges.
func routeByBuckets(edges []*edge, buckets uint32, ranges [][]catalog.Tablet) {
	more := make([][]physical.BucketRange, len(ranges))
	for i, own := range ranges {
		for _, r := range own[1:] {
			more[i] = append(more[i], physical.BucketRange{Low: r.BucketLow, High: r.BucketHigh})
		}
	}
	for _, e := range edges {
		first := &ranges[e.Partition][0]
		e.Buckets, e.BucketLow, e.BucketHigh, e.MoreBuckets = buckets, first.BucketLow, first.BucketHigh, more[e.Partition]
	}
}

// onKeys returns the placement of rows that were shuffled to match p, by keys of the same types.
func (p *placement) onKeys(keys []int) *placement {
	out := *p
	out.columns = make([][]int, len(keys))
	for i, k := range keys {
		out.columns[i] = []int{k}
	}
	return &out
}
