package mem

import (
	"runtime"
	"runtime/metrics"
)

// largeAllocation is the least reservation before which the heap is checked.
const largeAllocation = 4 << 20

// CollectBefore runs the garbage collector if a buffer's growth would take the heap past
// the runtime's memory limit. The runtime itself allocates first and collects
// afterwards. A buffer that doubles allocates twice its growth.
func CollectBefore(growth int64) {
	if growth < largeAllocation {
		return
	}
	s := []metrics.Sample{
		{Name: "/gc/gomemlimit:bytes"},
		{Name: "/memory/classes/total:bytes"},
		{Name: "/memory/classes/heap/released:bytes"},
		{Name: "/memory/classes/heap/free:bytes"},
	}
	metrics.Read(s)
	used := s[1].Value.Uint64() - s[2].Value.Uint64() - s[3].Value.Uint64()
	if used+2*uint64(growth) > s[0].Value.Uint64() {
		runtime.GC()
	}
}
