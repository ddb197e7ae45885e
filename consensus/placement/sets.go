package placement

import (
	"math"

	"skein/catalog"
)

// setCounts counts the replicas, or the leaders, of each set on each node.
type setCounts map[setOnNode]int

type setOnNode struct {
	set  catalog.TabletID
	node catalog.NodeID
}

// shift counts a tablet on another node. Node 0 stands for none.
func (c setCounts) shift(t *Tablet, from, to catalog.NodeID) {
	if t.Set != 0 {
		c[setOnNode{t.Set, from}]--
		c[setOnNode{t.Set, to}]++
	}
}

// excess is how many more tablets of t's set node a has than node b.
func (c setCounts) excess(t *Tablet, a, b catalog.NodeID) int {
	return c[setOnNode{t.Set, a}] - c[setOnNode{t.Set, b}]
}

// weigh adjusts the gain of a step for the tablet's set. A step that makes the
// set more even beats all others. A step that makes it less even gains nothing.
func (c setCounts) weigh(gain int64, t *Tablet, from, to catalog.NodeID) int64 {
	if t.Set == 0 {
		return gain
	}
	switch excess := c.excess(t, from, to); {
	case excess > 1:
		return gain + math.MaxInt64/2
	case excess < 1:
		return 0
	}
	return gain
}
