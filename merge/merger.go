package merge

import "math"

// Merger tracks which of several sorted inputs has the smallest current row. It is a
// loser tree. The caller holds the rows and the position in each input. Equal rows come
// in the order of their inputs. A Merger is not safe for concurrent use.
//
// The caller describes each row by a prefix, an abbreviated sort key. A row with a
// smaller prefix must sort first. The Merger compares whole rows only if their prefixes
// are equal. A caller without abbreviated keys passes 0 for every row.
type Merger struct {
	compare func(i, j int) int
	// nodes[0] is the winner. Every other node holds the loser of the match between its
	// children. The parent of node i is i/2, and input i is the leaf len(nodes)+i.
	nodes []head
	// streak counts the consecutive wins of the winner, up to gallopAfter. From then on
	// runnerUp is the best of the other inputs, and a row costs one comparison.
	streak   int
	runnerUp head
}

// gallopAfter is the number of consecutive wins after which more are expected.
const gallopAfter = 3

// head is the current row of an input.
type head struct {
	prefix uint64
	input  int // negative if the input has ended
}

// ended sorts after every row.
var ended = head{prefix: math.MaxUint64, input: -1}

// NewMerger starts a merge of the inputs 0 to n-1. first returns the prefix of an
// input's first row, or false if the input is empty. compare orders the current rows of
// two inputs, like cmp.Compare.
func NewMerger(n int, first func(input int) (prefix uint64, ok bool), compare func(i, j int) int) *Merger {
	if n <= 0 {
		return &Merger{nodes: []head{ended}}
	}
	m := &Merger{compare: compare, nodes: make([]head, n)}
	m.nodes[0] = m.build(1, first)
	return m
}

// build plays the matches of a subtree and returns its winner.
func (m *Merger) build(node int, first func(int) (uint64, bool)) head {
	if input := node - len(m.nodes); input >= 0 {
		if prefix, ok := first(input); ok {
			return head{prefix, input}
		}
		return ended
	}
	winner, loser := m.build(2*node, first), m.build(2*node+1, first)
	if m.less(loser, winner) {
		winner, loser = loser, winner
	}
	m.nodes[node] = loser
	return winner
}

// Min returns the input with the smallest current row, or false if all inputs have
// ended. After consuming that row, the caller calls Advance or Remove.
func (m *Merger) Min() (input int, ok bool) {
	return m.nodes[0].input, m.nodes[0].input >= 0
}

// Advance records that the input that Min returned is at its next row, which has the
// given prefix.
func (m *Merger) Advance(prefix uint64) {
	h := head{prefix, m.nodes[0].input}
	if m.streak == gallopAfter && m.less(h, m.runnerUp) {
		m.nodes[0] = h
		return
	}
	m.replay(h)
}

// Remove records that the input that Min returned has ended.
func (m *Merger) Remove() { m.replay(ended) }

// replay replaces the winner by h and replays the matches on its path to the root.
func (m *Merger) replay(h head) {
	last := m.nodes[0].input
	parent := (len(m.nodes) + last) / 2
	for i := parent; i > 0; i >>= 1 {
		if other := m.nodes[i]; other.prefix < h.prefix || other.prefix == h.prefix && m.less(other, h) {
			m.nodes[i], h = h, other
		}
	}
	m.nodes[0] = h
	if h.input != last {
		m.streak = 0
		return
	}
	m.streak++
	if m.streak == gallopAfter {
		m.runnerUp = ended
		for i := parent; i > 0; i >>= 1 {
			if m.less(m.nodes[i], m.runnerUp) {
				m.runnerUp = m.nodes[i]
			}
		}
	}
}

// less reports whether a sorts before b.
func (m *Merger) less(a, b head) bool {
	if a.prefix != b.prefix {
		return a.prefix < b.prefix
	}
	if a.input < 0 || b.input < 0 {
		return a.input >= 0
	}
	c := m.compare(a.input, b.input)
	return c < 0 || c == 0 && a.input < b.input
}
