package placement

import (
	"cmp"
	"slices"

	"skein/catalog"
)

// The bounds of an even table, as multiples of a node's share.
const (
	// MostShare is the most that a node should lead.
	MostShare  = 1.2
	leastShare = 0.5
	// leastPiece is the smallest piece that is cut off a tablet.
	leastPiece = 0.125
	// manyShares is the size from which a tablet is cut into equal parts.
	manyShares = 1.7
)

// Cut says how to split a tablet: into Parts equal parts or, if that is 0, in two with a Fraction of
// the rows in the second.
type Cut struct {
	Tablet   catalog.TabletID
	Parts    int
	Fraction float64
}

// Cuts returns the splits after which Make can give the nodes about equal shares of a set. It returns none if moves and
// transfers are enough. Each tablet must have its Leader and its Weight set.
//
// A split takes only the leader's excess off a tablet. A new node thus adds at most one tablet for each existing node,
// and only its own share of the rows moves.
func Cuts(nodes []catalog.NodeID, tablets []Tablet) []Cut {
	s, loads := &set{}, make([]*load, len(nodes))
	for i := range loads {
		loads[i] = &load{}
	}
	for _, t := range tablets {
		s.tablets, s.total = append(s.tablets, &t), s.total+t.weight()
		at := slices.Index(nodes, t.Leader)
		if at < 0 {
			return nil // Its leader is on another node, so the tablet must move first.
		}
		loads[at].add(&t)
	}
	if s.total == 0 {
		return nil
	}
	s.slack = s.total / int64(len(nodes)) / negligible
	share := float64(s.total) / float64(len(nodes))
	var cuts []Cut
	for {
		for s.shed(loads) {
		}
		least, most := loads[0], loads[len(loads)-1]
		if float64(most.total) <= MostShare*share && float64(least.total) >= leastShare*share {
			return cuts
		}
		t := slices.MaxFunc(most.tablets, func(a, b *Tablet) int { return cmp.Compare(a.Weight, b.Weight) })
		if t.ID == 0 {
			return cuts // A planned piece can be split again only once it is a tablet.
		}
		most.remove(t)
		cut, whole := Cut{Tablet: t.ID}, float64(t.weight())
		if whole > manyShares*share {
			cut.Parts = min(int(whole/share+2-manyShares), catalog.MaxSplitParts)
			for range cut.Parts {
				most.add(&Tablet{Weight: t.Weight / int64(cut.Parts)})
			}
		} else {
			piece := max(min(float64(most.total)+whole-share, share-float64(least.total)), leastPiece*share)
			if piece >= whole {
				return cuts
			}
			cut.Fraction = piece / whole
			most.add(&Tablet{Weight: t.Weight - int64(piece)})
			most.add(&Tablet{Weight: int64(piece)})
		}
		cuts = append(cuts, cut)
	}
}

// load is the part of a set that one node leads.
type load struct {
	tablets []*Tablet
	total   int64
}

func (l *load) add(t *Tablet) { l.tablets, l.total = append(l.tablets, t), l.total+t.weight() }

func (l *load) remove(t *Tablet) {
	l.tablets, l.total = slices.DeleteFunc(l.tablets, func(other *Tablet) bool { return other == t }), l.total-t.weight()
}

// shed sorts loads in ascending order, and takes the step that level would take if every node could lead every tablet.
func (s *set) shed(loads []*load) bool {
	slices.SortStableFunc(loads, func(a, b *load) int { return cmp.Compare(a.total, b.total) })
	for _, from := range slices.Backward(loads) {
		var best *Tablet
		most := 0.0
		for _, t := range from.tablets {
			gain := from.total - loads[0].total - t.weight()
			if worth := float64(gain) * float64(t.weight()); gain > s.slack && worth > most && s.matters(t) {
				best, most = t, worth
			}
		}
		if best != nil {
			from.remove(best)
			loads[0].add(best)
			return true
		}
	}
	return false
}
