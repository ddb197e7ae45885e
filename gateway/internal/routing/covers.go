// Package routing decides which workers run a query. A query pays for each worker that it touches, so a short one runs
// on a cover: a few workers that together have a replica of each of its tablets. The Balancer picks among the covers by
// load. Any decision gives the same rows.
package routing

import (
	"cmp"
	"maps"
	"slices"

	"skein/catalog"
)

const (
	// maxCoverSize bounds the search. A query that needs more workers keeps its usual plan.
	maxCoverSize = 16
	// maxCovers bounds the covers of several workers, because each has its own cached plan.
	maxCovers = 8
)

// Choices are the sets of workers that can run a query. They are immutable.
type Choices struct {
	// Covers is empty if the query needs all Workers. The first is the one for a quiet cluster: it is among the smallest, and
	// leads many of the tablets.
	Covers [][]catalog.NodeID
	// Workers have a replica that is caught up.
	Workers []catalog.NodeID
	// Led says that the first cover consists of the tablets' leaders.
	Led bool
}

// ChoicesOf finds covers that overlap little. Each tablet is given by its readable replicas, the leader first. With joins,
// only the smallest covers count, because each further worker adds exchanges.
func ChoicesOf(tablets [][]catalog.NodeID, joins bool) Choices {
	s := search{led: map[catalog.NodeID]int{}, uses: map[catalog.NodeID]int{}}
	for _, replicas := range tablets {
		if len(replicas) == 0 {
			return Choices{}
		}
		s.led[replicas[0]]++
		s.sets = append(s.sets, slices.Sorted(slices.Values(replicas)))
	}
	slices.SortFunc(s.sets, slices.Compare)
	s.sets = slices.CompactFunc(s.sets, slices.Equal)
	s.workers = slices.Compact(slices.Sorted(slices.Values(slices.Concat(s.sets...))))
	c, first := Choices{Workers: s.workers}, s.complete(nil)
	if first == nil || len(first) == len(s.workers) {
		return c
	}
	c.Led = len(s.led) <= len(first)
	if c.Led {
		first = slices.Sorted(maps.Keys(s.led))
	}
	largest := len(first)
	if !joins {
		largest++
	}
	s.add(first)
	for _, node := range s.workers {
		if s.uses[node] > 0 || len(first) > 1 && len(s.covers) == maxCovers {
			continue
		}
		if cover := s.complete([]catalog.NodeID{node}); cover != nil && len(cover) <= largest && len(s.missed(cover[1:])) > 0 {
			s.add(cover)
		}
	}
	c.Covers = s.covers
	return c
}

// ReplicasOf is a cheaper ChoicesOf for one tablet.
func ReplicasOf(replicas []catalog.NodeID) Choices {
	return Choices{Covers: slices.Collect(slices.Chunk(replicas, 1)), Workers: replicas, Led: true}
}

// search is a greedy search for set covers.
type search struct {
	sets    [][]catalog.NodeID // the different sets of replicas
	workers []catalog.NodeID
	covers  [][]catalog.NodeID
	// led counts the tablets that each worker leads, and uses the covers that it is in.
	led, uses map[catalog.NodeID]int
}

func (s *search) add(cover []catalog.NodeID) {
	s.covers = append(s.covers, cover)
	for _, node := range cover {
		s.uses[node]++
	}
}

// complete appends workers until they are a cover. It returns nil if that takes too many.
func (s *search) complete(cover []catalog.NodeID) []catalog.NodeID {
	for len(cover) <= maxCoverSize {
		gains := s.missed(cover)
		if len(gains) == 0 {
			return cover
		}
		cover = append(cover, slices.MaxFunc(s.workers, func(a, b catalog.NodeID) int {
			return cmp.Or(gains[a]-gains[b], s.uses[b]-s.uses[a], s.led[a]-s.led[b])
		}))
	}
	return nil
}

// missed counts, for each worker, its sets that have none of some workers.
func (s *search) missed(workers []catalog.NodeID) map[catalog.NodeID]int {
	counts := map[catalog.NodeID]int{}
	for _, set := range s.sets {
		if !slices.ContainsFunc(set, func(node catalog.NodeID) bool { return slices.Contains(workers, node) }) {
			for _, node := range set {
				counts[node]++
			}
		}
	}
	return counts
}
