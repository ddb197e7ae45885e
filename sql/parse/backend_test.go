package parse

import (
	"runtime"
	"strings"
	"sync"
	"testing"
)

// Without cgo, one instance of the parser holds 7 MiB of the heap. `make test-dist` runs
// this package that way.
func TestConcurrentStatementsShareTheParser(t *testing.T) {
	live := func() int64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.GC() // The first collection leaves the contents of pools.
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}
	WarmUp()
	before := live()
	var clients sync.WaitGroup
	for range 8 {
		clients.Go(func() {
			for range 20 {
				if statements, err := Parse(strings.Repeat("SELECT 1;", 100)); err != nil || len(statements) != 100 {
					t.Errorf("%d statements, %v", len(statements), err)
				}
			}
		})
	}
	clients.Wait()
	if grown := live() - before; grown > 2<<20 {
		t.Errorf("the heap grew by %d bytes", grown)
	}
}
