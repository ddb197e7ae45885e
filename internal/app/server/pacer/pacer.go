// Package pacer bounds the garbage collector's headroom over a heap of column data.
//
// The runtime lets the heap grow in proportion to all live bytes. A collection costs in
// proportion to the bytes with pointers, and cached chunks and hash tables have none. After
// each collection the pacer therefore sets a percentage in which such bytes count less.
package pacer

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"sync/atomic"
)

const (
	// wholeBytes of a heap always count in full, so that a small heap is not collected more often.
	wholeBytes = 192 << 20
	// One in plainShare of the bytes without pointers counts.
	plainShare = 5
)

var (
	configured atomic.Int64
	started    sync.Once
)

// Start makes percent the growth of the heap between collections, for the life of the process.
func Start(percent int) {
	configured.Store(int64(percent))
	debug.SetGCPercent(percent)
	started.Do(func() { afterCollection(percent) })
}

// afterCollection adjusts the runtime's percentage, which is current, after every collection.
func afterCollection(current int) {
	// An object with a pointer shares its allocation with no other, so the next collection frees it.
	runtime.AddCleanup(new(*byte), func(current int) {
		s := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/total:bytes"}}
		metrics.Read(s)
		next := scaled(int(configured.Load()), s[0].Value.Uint64(), s[1].Value.Uint64())
		if next != current { // setting it stops the world
			debug.SetGCPercent(next)
		}
		afterCollection(next)
	}, current)
}

// scaled returns the runtime's percentage for a live heap of which a collection scans some bytes.
func scaled(percent int, live, scanned uint64) int {
	if live <= max(wholeBytes, scanned) {
		return percent
	}
	counted := max(wholeBytes, scanned+(live-scanned)/plainShare)
	return max(1, int(float64(percent)*float64(counted)/float64(live)))
}
