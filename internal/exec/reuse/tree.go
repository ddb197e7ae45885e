package reuse

import (
	"crypto/sha256"
	"slices"

	"skein/internal/base/threshold"
	"skein/internal/exec/querycache"
)

// Merging the states of every segment would cost a query with many groups nearly as much as the rows. So the states of
// neighbouring segments are cached merged too. Whether a group of segments ends after one depends only on that segment's id.
// A segment that comes or goes therefore changes only its own ancestors.

// treeHeight is the number of levels above the leaves.
const treeHeight = 2

// node is the states of one piece, in one segment or in those of its children.
type node struct {
	key      querycache.Digest
	piece    *piece
	segments []Segment
	children []*node // nil for a leaf
	streamed bool    // it bypasses the cache
}

// forest returns the roots over some segments. prefix identifies the piece and the build sides.
//
// Small segments have trees of their own, because an ingest keeps replacing them.
func forest(prefix []byte, p *piece, segments []Segment) []*node {
	var small, large []*node
	identity := slices.Clip(prefix)
	for i, s := range segments {
		identity = s.AppendIdentity(identity[:len(prefix)])
		leaf := &node{key: sha256.Sum256(identity), piece: p, segments: segments[i : i+1 : i+1]}
		if _, stored := s.Rows(); stored < threshold.SettledSegmentRows.Int() {
			small = append(small, leaf)
		} else {
			large = append(large, leaf)
		}
	}
	for level := range treeHeight {
		small, large = parents(small, level), parents(large, level)
	}
	return append(large, small...)
}

// parents groups the nodes of a level.
func parents(nodes []*node, level int) (groups []*node) {
	fanout := threshold.MergedStates.Int()
	from := 0
	for i, n := range nodes {
		last := n.segments[len(n.segments)-1]
		if i+1 == len(nodes) || i+1-from == 4*fanout || endsGroup(last.ID(), level, fanout) {
			groups, from = append(groups, parent(nodes[from:i+1])), i+1
		}
	}
	return groups
}

// endsGroup is true for about one in fanout ids, independently on each level.
func endsGroup(id uint64, level, fanout int) bool {
	const golden = 0x9E3779B97F4A7C15 // spreads consecutive ids evenly
	mixed := id * golden
	for range level {
		mixed = (mixed ^ mixed>>32) * golden
	}
	return (mixed>>32)*uint64(fanout)>>32 == 0
}

func parent(children []*node) *node {
	if len(children) == 1 {
		return children[0]
	}
	n := &node{piece: children[0].piece, children: children}
	keys := []byte("merged")
	for _, child := range children {
		keys, n.segments = append(keys, child.key[:]...), append(n.segments, child.segments...)
	}
	n.key = sha256.Sum256(keys)
	return n
}

// streams returns nodes that read a piece without the cache, about one for each part.
func streams(p *piece, segments []Segment, parts int) (nodes []*node) {
	for some := range slices.Chunk(segments, (len(segments)+parts-1)/parts) {
		nodes = append(nodes, &node{piece: p, segments: some, streamed: true})
	}
	return nodes
}
