package rangeindex

import (
	"math"
	"math/bits"
	"sync/atomic"

	"skein/internal/exec/mem"
)

// A node of a tree has up to 1<<fanoutBits children.
const fanoutBits = 3

// tree holds width words for each position, and their minima for runs of positions. Node i of
// level l covers the positions whose number, shifted right by l*fanoutBits, is i.
//
// Words only grow, and are read and written atomically. A race can leave a minimum too low,
// which costs a search time and does not change its result.
type tree struct {
	width  int
	levels [][]uint64
}

func newTree(leaves []uint64, width int, acct *mem.Account) (tree, error) {
	t := tree{width: width, levels: [][]uint64{leaves}}
	for nodes := len(leaves) / width; nodes > 1<<fanoutBits; {
		nodes = (nodes-1)>>fanoutBits + 1
		level, err := allocate[uint64](acct, nodes*width)
		if err != nil {
			return tree{}, err
		}
		for i := range level {
			level[i] = t.minimum(len(t.levels), i/width, i%width)
		}
		t.levels = append(t.levels, level)
	}
	return t, nil
}

// minimum returns the least word of one dimension among the children of a node.
func (t *tree) minimum(level, node, dimension int) uint64 {
	below, least := t.levels[level-1], uint64(math.MaxUint64)
	end := min(len(below), (node+1)<<fanoutBits*t.width)
	for at := node<<fanoutBits*t.width + dimension; at < end; at += t.width {
		least = min(least, atomic.LoadUint64(&below[at]))
	}
	return least
}

// next returns the first position from at on whose words are all within their limits. It
// returns at least end if there is none before end.
func (t *tree) next(at, end int, limits []uint64) int {
	top := len(t.levels) - 1
	for at < end {
		level := min(bits.TrailingZeros(uint(at))/fanoutBits, top)
		for within(t.levels[level][at>>(level*fanoutBits)*t.width:], limits) {
			if level == 0 {
				return at
			}
			level--
		}
		at += 1 << (level * fanoutBits)
	}
	return at
}

// previous returns the end of the last position before end whose words are all within their limits. It returns at most
// start if there is none from start on.
func (t *tree) previous(start, end int, limits []uint64) int {
	top := len(t.levels) - 1
	for end > start {
		level := min(bits.TrailingZeros(uint(end))/fanoutBits, top)
		for within(t.levels[level][(end-1)>>(level*fanoutBits)*t.width:], limits) {
			if level == 0 {
				return end
			}
			level--
		}
		end -= 1 << (level * fanoutBits)
	}
	return end
}

func within(words, limits []uint64) bool {
	for i, limit := range limits {
		if atomic.LoadUint64(&words[i]) > limit {
			return false
		}
	}
	return true
}

// remove raises all words of a position to the maximum.
func (t *tree) remove(at int) {
	for dimension := range t.width {
		least, node := uint64(math.MaxUint64), at
		for level := 0; ; level++ {
			word := &t.levels[level][node*t.width+dimension]
			if atomic.LoadUint64(word) >= least {
				break
			}
			if atomic.StoreUint64(word, least); level == len(t.levels)-1 {
				break
			}
			node >>= fanoutBits
			least = t.minimum(level+1, node, dimension)
		}
	}
}
