package mem

import (
	"bytes"
	"context"
	"errors"
	"runtime"
	"testing"
)

// TestGrownMemoryIsCleared grows slices below and above what is cleared in pieces, over
// memory that has been used.
func TestGrownMemoryIsCleared(t *testing.T) {
	for _, size := range []int{1000, ChunkBytes/2 - 8, ChunkBytes, 3*ChunkBytes + 1} {
		for range 4 {
			used := bytes.Repeat([]byte{0xff}, 2*size)
			runtime.KeepAlive(used)
			runtime.GC()
			budget := NewBudget("query", 0, nil)
			acct := budget.Account("a test")
			grown, err := Grow(acct, used[:size:size], size)
			if err != nil {
				t.Fatal(err)
			}
			whole := grown[:cap(grown)]
			if len(grown) != size || bytes.Count(whole[:size], []byte{0xff}) != size || bytes.Count(whole[size:], []byte{0}) != cap(grown)-size {
				t.Errorf("%d bytes have grown to %d of %d that are not what they were, and zeros", size, len(grown), cap(grown))
			}
		}
	}
}

// TestClearingStopsForACancel asks for so much memory that clearing it takes a while.
func TestClearingStopsForACancel(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	acct := NewBudget("query", 0, nil).Until(ctx).Account("a test")
	if _, err := withRoom(acct, []byte(nil), 2*ChunkBytes); !errors.Is(err, context.Canceled) {
		t.Errorf("memory was cleared for a query that is cancelled: %v", err)
	}
}
