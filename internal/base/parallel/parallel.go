// Package parallel runs many similar calls with a bounded number of goroutines.
package parallel

import (
	"sync"
	"sync/atomic"
)

// Each calls f for 0 to n-1, at most limit times at once, and returns the first error. After an error
// it starts no further call, and waits for those under way. The caller's goroutine is one of those
// that call f, so a single call starts none.
func Each(n, limit int, f func(i int) error) error {
	var next atomic.Int64
	var first atomic.Pointer[error]
	work := func() {
		for first.Load() == nil {
			i := int(next.Add(1)) - 1
			if i >= n {
				return
			}
			if err := f(i); err != nil {
				first.CompareAndSwap(nil, &err)
			}
		}
	}
	var others sync.WaitGroup
	for range min(n, limit) - 1 {
		others.Go(work)
	}
	work()
	others.Wait()
	if err := first.Load(); err != nil {
		return *err
	}
	return nil
}
