package mem

import (
	"bytes"
	"context"
	"errors"
	"runtime"
	"testing"
)

func TestGrowClearsNewSlicesAndKeepsContents(t *testing.T) {
	for _, size := range []int{1000, ChunkBytes/2 - 8, ChunkBytes, 3*ChunkBytes + 1} {
		for range 4 {
			runtime.KeepAlive(bytes.Repeat([]byte{0xff}, size)) // leaves dirty memory for the allocator
			runtime.GC()
			acct := NewBudget("query", 0, nil).Account("a test")
			fresh, err := Grow(acct, []byte(nil), size)
			if err != nil || bytes.Count(fresh[:cap(fresh)], []byte{0}) != cap(fresh) {
				t.Fatalf("a new slice of %d bytes is not zero: %v", size, err)
			}
			want := bytes.Repeat([]byte{7}, size)
			grown, err := Grow(acct, append(fresh, want...), size)
			if err != nil || !bytes.Equal(grown, want) || cap(grown) < 2*size {
				t.Errorf("%d bytes have grown to %d of %d, or have changed: %v", size, len(grown), cap(grown), err)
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
