package mem

import "math"

// Headroom returns the bytes that a budget and its ancestors have left, including those that its user may reclaim.
func Headroom(b *Budget) int64 {
	room := int64(math.MaxInt64)
	for at := b; at != nil; at = at.parent {
		if at.limit > 0 {
			room = min(room, b.roomIn(at))
		}
	}
	return room
}

// OnGrowth has f called after each reservation that may have lowered the Headroom of b. A cache
// can thus occupy the headroom, and give it back. f must be quick, and must not reserve memory.
func OnGrowth(b *Budget, f func()) {
	for root := b.root(); root != nil; {
		earlier, all := root.grown.Load(), f
		if earlier != nil {
			all = func() { (*earlier)(); f() }
		}
		if root.grown.CompareAndSwap(earlier, &all) {
			return
		}
	}
}
