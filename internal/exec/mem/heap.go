package mem

import (
	"runtime"
	"runtime/metrics"
	"sync/atomic"
)

// largeAllocation is the least reservation before which the heap is checked.
const largeAllocation = 4 << 20

// CollectBefore runs the garbage collector before a buffer grows, in two cases:
//
//   - The growth would take the heap past the runtime's memory limit. The runtime itself
//     allocates first and collects afterwards. A buffer that doubles allocates twice its
//     growth.
//   - Much was allocated since the last collection. The heap is mostly column data, which
//     is quick to mark, and reusing memory costs less than faulting in new pages.
func CollectBefore(growth int64) {
	if growth < largeAllocation {
		return
	}
	s := []metrics.Sample{
		{Name: "/gc/gomemlimit:bytes"},
		{Name: "/memory/classes/total:bytes"},
		{Name: "/memory/classes/heap/released:bytes"},
		{Name: "/memory/classes/heap/free:bytes"},
		{Name: "/memory/classes/heap/objects:bytes"},
		{Name: "/gc/heap/live:bytes"},
	}
	metrics.Read(s)
	used := s[1].Value.Uint64() - s[2].Value.Uint64() - s[3].Value.Uint64()
	objects, live := s[4].Value.Uint64(), s[5].Value.Uint64()
	if used+2*uint64(growth) > s[0].Value.Uint64() {
		runtime.GC()
	} else if objects > live+max(minGarbage, live/8) && collecting.CompareAndSwap(false, true) {
		defer collecting.Store(false)
		runtime.GC()
	}
}

// minGarbage is the least allocation that is worth an early collection.
const minGarbage = 256 << 20

// collecting is set during an early collection, so that one goroutine waits for it.
var collecting atomic.Bool
