package pathstats

import (
	"math"
	"slices"
	"strconv"

	"github.com/cespare/xxhash/v2"

	"skein/internal/base/jsondoc"
)

// These bound the memory of a Sample, whatever the documents are.
const (
	maxSampledPaths  = 4096
	maxSampledValues = 1 << 18 // different ones, of all paths
	maxKeyBytes      = 128
	maxValueBytes    = 96 // of a common value
	// maxNewPaths keeps one document from using up the paths.
	maxNewPaths = 512
)

// A value is common if it has some share of its path, and occurs in so many stretches or rows, which is unlikely by chance.
const (
	leastCommonShare     = 0.01
	leastCommonStretches = 4
	leastCommonRows      = 32
)

// Sample counts the values at the paths of some stretches of adjacent rows. Such rows often repeat a value that no
// other row has, so the number of distinct values is estimated as if each stretch had each value once.
// The zero value is empty.
type Sample struct {
	parser        jsondoc.Parser
	root          node
	rows, stretch int
	paths, values int
	pathLimit     int // during the current document
}

// node is one path.
type node struct {
	children     map[string]*node
	count, nulls int
	values       map[uint64]sampledValue // by hash
	uncounted    bool                    // a value was left out
	min, max     float64
}

type sampledValue struct {
	json  string // of a short scalar that has occurred twice
	count int
	// stretches counts those that have the value, and last is the latest.
	stretches, last int
}

// NextStretch says that the following rows are not adjacent to the earlier ones.
func (s *Sample) NextStretch() { s.stretch++ }

// Add counts a row. The document is nil for NULL. Text that is no JSON has no paths.
func (s *Sample) Add(document []byte) {
	s.rows++
	if document == nil {
		return
	}
	root, err := s.parser.ParseLevels(document, MaxDepth)
	if err == nil {
		s.pathLimit = min(s.paths+maxNewPaths, maxSampledPaths)
		s.addMembers(&s.root, root, 1)
	}
}

func (s *Sample) addMembers(n *node, object jsondoc.Value, depth int) {
	if object.Kind() != jsondoc.Object || depth > MaxDepth {
		return
	}
	for key := object.First(); key.Exists(); key = key.NextKey() {
		if child := s.child(n, key); child != nil {
			s.addValue(child, key.Next())
			s.addMembers(child, key.Next(), depth+1)
		}
	}
}

// child returns the node of a member, or nil if there is no room for it.
func (s *Sample) child(n *node, key jsondoc.Value) *node {
	name, err := key.Text()
	if err != nil || len(name) > maxKeyBytes {
		return nil
	}
	child := n.children[string(name)]
	if child != nil || s.paths >= s.pathLimit {
		return child
	}
	if n.children == nil {
		n.children = map[string]*node{}
	}
	child = &node{values: map[uint64]sampledValue{}, min: math.Inf(1), max: math.Inf(-1)}
	n.children[string(name)] = child
	s.paths++
	return child
}

func (s *Sample) addValue(n *node, v jsondoc.Value) {
	n.count++
	if v.Kind() == jsondoc.Null {
		n.nulls++
		return
	}
	raw := v.Raw()
	isShort, hash := v.Kind().Scalar() && len(raw) <= maxValueBytes, xxhash.Sum64(raw)
	value, known := n.values[hash]
	if !known && isShort {
		n.bound(raw)
	}
	switch {
	case !known && s.values == maxSampledValues:
		n.uncounted = true
		return
	case !known:
		s.values++
	case isShort && value.json == "":
		value.json = string(raw)
	}
	if !known || value.last != s.stretch {
		value.stretches, value.last = value.stretches+1, s.stretch
	}
	value.count++
	n.values[hash] = value
}

// bound extends the bounds by a scalar, if it spells a number.
func (n *node) bound(raw []byte) {
	if raw[0] == '"' {
		raw = raw[1 : len(raw)-1]
	}
	if len(raw) == 0 || raw[len(raw)-1] < '0' || raw[len(raw)-1] > '9' {
		return
	}
	if x, err := strconv.ParseFloat(string(raw), 64); err == nil {
		n.min, n.max = min(n.min, x), max(n.max, x)
	}
}

// Paths describes a tablet of so many rows, from which the sample was drawn. The frequent paths come first.
func (s *Sample) Paths(rows uint64) (paths []Path) {
	var visit func(n *node, keys []string)
	visit = func(n *node, keys []string) {
		for key, child := range n.children {
			below := append(slices.Clip(keys), key)
			paths = append(paths, child.describe(below, float64(s.rows), float64(rows)))
			visit(child, below)
		}
	}
	visit(&s.root, nil)
	sortPaths(paths)
	return paths
}

func (n *node) describe(keys []string, sampled, rows float64) Path {
	p := Path{Keys: keys, Share: min(float64(n.count)/sampled, 1), Nulls: min(float64(n.nulls)/sampled, 1), Min: n.min, Max: n.max}
	counted, occurrences, once := 0, 0, 0
	for _, v := range n.values {
		counted, occurrences = counted+v.count, occurrences+v.stretches
		if v.stretches == 1 {
			once++
		}
		share, repeats := min(float64(v.count)/sampled, 1), v.stretches >= leastCommonStretches || v.count >= leastCommonRows
		if v.json != "" && repeats && share >= leastCommonShare*p.Share {
			p.Common = append(p.Common, Value{v.json, share})
		}
	}
	p.Common = mostCommon(p.Common)
	all := max(rows*(p.Share-p.Nulls), float64(counted))
	switch {
	case n.uncounted:
		p.Distinct = uint64(all)
	case counted > 0:
		allOccurrences := all * float64(occurrences) / float64(counted)
		p.Distinct = estimateDistinct(float64(occurrences), float64(len(n.values)), float64(once), allOccurrences)
	}
	return p
}

// estimateDistinct is the estimator of Haas and Stokes. The more values occur only once in a sample, the more it has missed.
func estimateDistinct(sampled, distinct, once, all float64) uint64 {
	return uint64(math.Round(sampled * distinct / (sampled - once + once*sampled/all)))
}
