package shred

import (
	"bytes"
	"cmp"
	"math/bits"
	"slices"

	"skein/columnar"
	"skein/internal/base/jsondoc"
	"skein/internal/base/threshold"
)

// This file chooses the paths that get fields, by a sample of the documents.

const (
	// maxPaths, maxDepth and maxKeyBytes bound the paths with fields, and so the header.
	maxPaths    = 1024
	maxDepth    = 16
	maxKeyBytes = 256
	// The sample is a quarter of the rows, within these bounds.
	leastSample, mostSample = 128, 2048
	// maxCandidates bounds the paths that are counted at once. One document adds at most maxNewCandidates.
	maxCandidates    = 32 << 10
	maxNewCandidates = 2 * maxPaths
)

// node is one path in the tree of paths.
type node struct {
	label    string // the key as JSON, and the colon
	count    int    // of occurrences in the sample
	children []*node
	byLabel  map[string]*node
	// The splitter expects the keys that came last time: the first child, and the next sibling.
	first, next  *node
	key          []byte
	words, masks [2]uint64  // of the label's first bytes
	fields       [8]*column // by the bit of the kind
	remainder    *column
}

// census counts paths.
type census struct {
	parser      *jsondoc.Parser
	size, limit int // the number of nodes, and its bound during the current document
}

// frequentPaths returns the root of the paths that get fields.
func frequentPaths(parser *jsondoc.Parser, v *columnar.Vector) *node {
	root, c := new(node), census{parser: parser}
	sample := min(v.Len, max(leastSample, min(v.Len/4, mostSample)))
	for i := range sample {
		// One row of each stretch, at a place that follows no period of the documents.
		from, to := i*v.Len/sample, (i+1)*v.Len/sample
		place, _ := bits.Mul64(uint64(i*i)*0x9e3779b97f4a7c15, uint64(to-from))
		row := from + int(place)
		for tried := 1; tried < to-from && v.IsNull(row); tried++ {
			row = from + (int(place)+tried)%(to-from)
		}
		if c.size+maxNewCandidates > maxCandidates {
			c.size = root.keepMostFrequent(maxCandidates/2, 2)
		}
		c.limit = c.size + maxNewCandidates
		if !v.IsNull(row) {
			c.count(root, v.BytesAt(row), 0, 0)
		}
	}
	root.keepMostFrequent(maxPaths, threshold.FrequentKeyCount.Int())
	root.sort()
	return root
}

// count counts the paths within the value at i. It returns the offset after it, or -1 if it is not in normal form.
func (c *census) count(n *node, text []byte, i, depth int) int {
	if n == nil || depth == maxDepth || !hasAt(text, i, `{"`) {
		return c.parser.ValueEnd(text, i)
	}
	for i++; ; i += len(separator) {
		end, _ := labelEnd(text, i)
		if end < 0 {
			return -1
		}
		switch i = c.count(c.child(n, text[i:end]), text, end, depth+1); {
		case i < 0:
			return -1
		case !hasAt(text, i, separator):
			return i + len("}")
		}
	}
}

// child counts one member of an object. It returns nil if there is no room for its node.
func (c *census) child(n *node, label []byte) *node {
	child := n.byLabel[string(label)]
	if child == nil {
		if c.size >= c.limit || len(label) > maxKeyBytes {
			return nil
		}
		if child = (&node{label: string(label)}); n.byLabel == nil {
			n.byLabel = map[string]*node{}
		}
		n.byLabel[child.label], n.children = child, append(n.children, child)
		c.size++
	}
	child.count++
	return child
}

// keepMostFrequent leaves at most limit nodes below n, all with at least some count. It returns their number.
func (n *node) keepMostFrequent(limit, least int) int {
	nodes := []*node{n}
	for i := 0; i < len(nodes); i++ {
		for _, child := range nodes[i].children {
			if child.count >= least {
				nodes = append(nodes, child)
			}
		}
	}
	if nodes = nodes[1:]; len(nodes) > limit {
		slices.SortStableFunc(nodes, func(a, b *node) int { return b.count - a.count }) // A parent stays before its children.
		for _, rare := range nodes[limit:] {
			rare.count = 0
		}
	}
	return n.dropBelow(least)
}

func (n *node) dropBelow(least int) (left int) {
	all := n.children
	n.children, n.byLabel = nil, nil // A map never shrinks.
	for _, child := range all {
		if child.count < least {
			continue
		}
		if n.byLabel == nil {
			n.byLabel = map[string]*node{}
		}
		n.byLabel[child.label], n.children = child, append(n.children, child)
		left += 1 + child.dropBelow(least)
	}
	return left
}

// sort prepares the nodes below n for the splitter, and puts them in normal order.
func (n *node) sort() {
	for _, child := range n.children {
		child.key = appendUnquoted([]byte{}, []byte(child.label[:len(child.label)-len(colon)])) // Even the empty key is not nil.
		for i := range min(len(child.label), 16) {
			child.words[i/8] |= uint64(child.label[i]) << (i % 8 * 8)
			child.masks[i/8] |= 0xff << (i % 8 * 8)
		}
		child.sort()
	}
	slices.SortFunc(n.children, func(a, b *node) int { return compareKeys(a.key, b.key) })
}

func compareKeys(a, b []byte) int { return cmp.Or(len(a)-len(b), bytes.Compare(a, b)) }
