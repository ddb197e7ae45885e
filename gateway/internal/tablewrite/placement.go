package tablewrite

import (
	"cmp"
	"math"
	"slices"

	"skein/catalog"
	"skein/internal/metastore"
)

// tabletSize is what a tablet holds plus what this write has sent to it.
func (l *layout) tabletSize(ordinal int) metastore.Size {
	size := l.snap.TabletSize(l.table.Tablets[ordinal].ID)
	if p := l.parts[ordinal]; p != nil {
		size = size.Plus(p.sent)
	}
	return size
}

// tableSize is what all tablets hold plus what this write has sent to them.
func (l *layout) tableSize() (total metastore.Size) {
	for i := range l.parts {
		total = total.Plus(l.tabletSize(i))
	}
	return total
}

// isOld reports whether a tablet should get no more rows, because queries skip it by its bounds. One that has lost most of its
// rows, as to a ttl, is filled again.
func (l *layout) isOld(policy metastore.SpreadPolicy, ordinal int) bool {
	return metastore.BoundsOf(l.snap.Meta, l.table.Tablets[ordinal].ID).InForce() && l.tabletSize(ordinal).Bytes >= policy.FullBytes()/3
}

// occupiedSize is tableSize, with each old tablet counted as full.
func (l *layout) occupiedSize(policy metastore.SpreadPolicy) (total metastore.Size) {
	for i := range l.parts {
		size := l.tabletSize(i)
		if l.isOld(policy, i) {
			size.Bytes = max(size.Bytes, policy.FullBytes())
		}
		total = total.Plus(size)
	}
	return total
}

// ledWeights sums the weights of the tablets of each leader. It returns nil if there are no more tablets than workers.
func (l *layout) ledWeights(policy metastore.SpreadPolicy) map[catalog.NodeID]float64 {
	if len(l.parts) <= policy.Workers {
		return nil
	}
	led := make(map[catalog.NodeID]float64, policy.Workers)
	for i := range l.table.Tablets {
		led[l.snap.Leader(l.table.Tablets[i].ID)] += policy.Weight(l.tabletSize(i))
	}
	return led
}

// chooseTablet returns the ordinal of the smallest tablet of the worker that leads the least data of the table. It
// avoids tablets that have no live leader, no disk space, or a running job, and old ones. With stay, it prefers tablets that already
// participate in the transaction. If named is not nil, it chooses that key's anchor tablet.
func (l *layout) chooseTablet(policy metastore.SpreadPolicy, stay bool, named *IdempotencyKey) int {
	if len(l.parts) == 1 {
		return 0
	}
	fenced := l.snap.FencedVersion(l.table)
	if named != nil {
		if anchor, ok := named.anchor(l.snap.Meta, l.table, fenced); ok {
			return anchor
		}
	}
	if l.snap.KeepsOrder() {
		return l.lastTablet(stay)
	}
	led := l.ledWeights(policy)
	best, bestRank, bestLoad, bestWeight := 0, math.MaxInt, 0.0, 0.0
	for i := range l.table.Tablets {
		tablet := &l.table.Tablets[i]
		if tablet.Added > fenced {
			continue
		}
		rank, load, weight := l.rank(policy, i, stay), led[l.snap.Leader(tablet.ID)], policy.Weight(l.tabletSize(i))
		if cmp.Or(cmp.Compare(rank, bestRank), cmp.Compare(load, bestLoad), cmp.Compare(weight, bestWeight)) < 0 {
			best, bestRank, bestLoad, bestWeight = i, rank, load, weight
		}
	}
	return best
}

// rank orders tablets by how well they can take rows now; lower is better.
func (l *layout) rank(policy metastore.SpreadPolicy, ordinal int, stay bool) int {
	id := l.table.Tablets[ordinal].ID
	leader, led := l.snap.LeaderAddress(id)
	_, busy := l.snap.Meta.JobOf(id)
	switch joined := l.parts[ordinal].participates(); {
	case l.snap.LowOnSpace(l.snap.Leader(id)): // No replica with space has taken over.
		return 5
	case joined && stay:
		return 0
	case !joined && (!led || l.cluster.Workers().IsDown(leader)):
		return 4
	case l.isOld(policy, ordinal):
		return 3
	case !joined && busy:
		return 2
	case l.snap.HasBounds(l.table.ID) && l.tabletSize(ordinal).Bytes >= policy.FullBytes(): // Its leader has no old tablet to turn to.
		return 2
	}
	return 1
}

// smallestTablets returns at most most of the best-ranked tablets, smallest first. It omits tablets that would remain
// far larger than the others. All chosen tablets get equally many rows, so each leader contributes the same number of
// tablets.
func (l *layout) smallestTablets(policy metastore.SpreadPolicy, incoming metastore.Size, most uint64) []catalog.Tablet {
	fenced := l.snap.FencedVersion(l.table)
	var usable []int
	best := math.MaxInt
	for i := range l.table.Tablets {
		switch rank := l.rank(policy, i, false); {
		case l.table.Tablets[i].Added > fenced:
		case rank < best:
			best, usable = rank, []int{i}
		case rank == best:
			usable = append(usable, i)
		}
	}
	weight := func(i int) float64 { return policy.Weight(l.tabletSize(i)) }
	slices.SortStableFunc(usable, func(a, b int) int { return cmp.Compare(weight(a), weight(b)) })
	if len(l.parts) > policy.Workers {
		usable = l.equallyLed(usable)
	}
	var out []catalog.Tablet
	total := max(policy.Weight(incoming), 1)
	for n, i := range usable {
		if uint64(n) == most || weight(i)*float64(n) >= total {
			break
		}
		total += weight(i)
		out = append(out, l.table.Tablets[i])
	}
	return out
}

// equallyLed truncates each leader's tablets in the list to the count of the leader with the fewest.
func (l *layout) equallyLed(ordinals []int) []int {
	leader := func(i int) catalog.NodeID { return l.snap.Leader(l.table.Tablets[i].ID) }
	led, fewest := map[catalog.NodeID]int{}, len(ordinals)
	for _, i := range ordinals {
		led[leader(i)]++
	}
	for _, n := range led {
		fewest = min(fewest, n)
	}
	clear(led)
	return slices.DeleteFunc(ordinals, func(i int) bool {
		led[leader(i)]++
		return led[leader(i)] > fewest
	})
}
