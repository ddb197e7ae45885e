package pacer

import (
	"runtime/debug"
	"runtime/metrics"
	"time"
)

// A heap with many pointers, such as a large catalog's, gets as much headroom as it has live bytes. The runtime keeps
// that memory even if nothing uses it, so an idle process returns it. A heap of column data keeps its small headroom,
// which spares the next query its page faults.
const (
	// A process is idle if it allocates at most idleBytes in idleInterval.
	idleInterval, idleBytes = 10 * time.Second, 64 << 20
	// largeScan is the size of a collection's work from which memory is returned.
	largeScan = 64 << 20
)

// heapState is a sample of the runtime's metrics.
type heapState struct{ allocated, live, scanned, retained uint64 }

func sampleHeap() heapState {
	s := []metrics.Sample{
		{Name: "/gc/heap/allocs:bytes"}, {Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/total:bytes"},
		{Name: "/memory/classes/heap/objects:bytes"}, {Name: "/memory/classes/heap/free:bytes"},
	}
	metrics.Read(s)
	return heapState{s[0].Value.Uint64(), s[1].Value.Uint64(), s[2].Value.Uint64(), s[3].Value.Uint64() + s[4].Value.Uint64()}
}

// shouldRelease reports whether the process has been idle since an earlier sample, and has enough to return.
func (h heapState) shouldRelease(before heapState) bool {
	return h.allocated-before.allocated <= idleBytes && h.scanned >= largeScan && h.retained > h.live+max(h.live/4, idleBytes)
}

// releaseWhenIdle checks the heap after every idleInterval, for the life of the process.
func releaseWhenIdle(before heapState) {
	time.AfterFunc(idleInterval, func() {
		now := sampleHeap()
		if now.shouldRelease(before) {
			debug.FreeOSMemory()
		}
		releaseWhenIdle(now)
	})
}
