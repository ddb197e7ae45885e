// Package pacer bounds the garbage collector's headroom over a heap of column data.
//
// The runtime lets the heap grow in proportion to all live bytes. A collection costs in
// proportion to the bytes with pointers, and cached chunks and hash tables have none. After
// each collection the pacer therefore sets a percentage that follows this cost.
//
// The process's peak is the largest live heap plus the headroom at that time. The pacer leaves
// little headroom near the recent peak, and lets garbage use the memory below it.
package pacer

import (
	"math"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// The headroom of a steady heap is scanWeight times the bytes that a collection scans, plus 1/liveShare of the live
	// bytes, and at least minHeadroom.
	scanWeight  = 12
	liveShare   = 16
	minHeadroom = 192 << 20
	// At the peak, 1/peakShare of that headroom remains. A heap is at its peak for as long as the cache fills, so the
	// part for the scanned bytes is not reduced, up to maxScanAtPeak.
	peakShare     = 4
	maxScanAtPeak = 128 << 20
	// halfLife is how quickly earlier sizes of the heap are forgotten.
	halfLife = 20 * time.Second
)

var (
	configured atomic.Int64
	started    sync.Once
)

// Start makes percent the most that the heap grows between collections, for the life of the process.
func Start(percent int) {
	configured.Store(int64(percent))
	debug.SetGCPercent(percent)
	started.Do(func() {
		afterCollection(&recent{}, time.Now(), percent)
		releaseWhenIdle(sampleHeap())
	})
}

// afterCollection adjusts the runtime's percentage, which is current, after every collection.
func afterCollection(r *recent, last time.Time, current int) {
	// An object with a pointer shares its allocation with no other, so the next collection frees it.
	runtime.AddCleanup(new(*byte), func(r *recent) {
		s := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/total:bytes"}}
		metrics.Read(s)
		now := time.Now()
		share := r.headroom(float64(s[0].Value.Uint64()), float64(s[1].Value.Uint64()), now.Sub(last))
		next := max(1, int(math.Round(float64(configured.Load())*share)))
		if next != current { // setting it stops the world
			debug.SetGCPercent(next)
		}
		afterCollection(r, now, next)
	}, r)
}

// recent holds the least and the most live bytes of recent collections.
type recent struct{ low, high float64 }

// headroom records a collection, and returns by which part of the live bytes the heap may grow,
// at most 1.
func (r *recent) headroom(live, scanned float64, elapsed time.Duration) float64 {
	kept := math.Exp2(-elapsed.Seconds() / halfLife.Seconds())
	r.low, r.high = min(live, live+(r.low-live)*kept), max(live, live+(r.high-live)*kept)
	steady := max(minHeadroom, scanned*scanWeight+live/liveShare)
	goal := max(r.low+steady, r.high+max(min(scanned*scanWeight, maxScanAtPeak), steady/peakShare))
	return min(1, (goal-live)/max(live, 1))
}
