package mem

import (
	"context"
	"math"
	"sync"
	"sync/atomic"

	"skein/internal/exec/execerr"
)

// Consumer is a kind of memory user. Users of one kind get equal shares of a budget.
type Consumer int

const (
	Spillers Consumer = iota // sorts, and joins and aggregates that have spilled
	Queues                   // outputs of repartitions and broadcasts
	consumerKinds
)

// A spiller may always hold 1/guaranteedPart of its share. All queues together get 1/bufferPart of a budget, and so do
// all scans.
const (
	guaranteedPart = 4
	bufferPart     = 4
)

// sharing is the state from which fair shares of a budget are computed.
type sharing struct {
	consumers  [consumerKinds]atomic.Int64
	scanBytes  atomic.Int64          // of the root: estimated for the open scans
	valueBytes valueCounters         // of the root: buffers of computed values
	users      atomic.Pointer[users] // of the outermost budget

	once    sync.Once
	loading chan struct{} // one token for each sort that reads a tablet
}

// Register adds n consumers to the budget and its ancestors. A negative n removes
// consumers.
func Register(b *Budget, kind Consumer, n int) {
	for at := b; at != nil; at = at.parent {
		at.consumersOf(kind).Add(int64(n))
	}
}

func (b *Budget) consumersOf(kind Consumer) *atomic.Int64 {
	if b.user != nil {
		return &b.user.consumers[kind]
	}
	return &b.consumers[kind]
}

// FairShare returns the bytes available to each registered consumer of a kind. The consumers of other users cannot
// push it below an equal part of what its own user is guaranteed.
func FairShare(b *Budget, kind Consumer) int64 {
	share := int64(math.MaxInt64)
	for at := b; at != nil; at = at.parent {
		if at.limit <= 0 {
			continue
		}
		each := at.limit / max(1, at.consumersOf(kind).Load())
		if user := b.userBelow(at); user != nil {
			each = max(each, user.guarantee(at.limit)/max(1, user.consumers[kind].Load()))
		}
		share = min(share, each)
	}
	return share
}

// QueueShare returns the bytes available to one exchange queue.
func QueueShare(b *Budget) int64 { return FairShare(b, Queues) / bufferPart }

// guaranteed is what a spiller may hold when others have taken the whole budget.
// Without it, the spiller would write a file for every few rows.
func (b *Budget) guaranteed() int64 {
	if Limit(b) == math.MaxInt64 {
		return b.grant()
	}
	return max(b.grant(), FairShare(b, Spillers)/guaranteedPart)
}

// root is the outermost budget that has a limit and is not that of a user, nil if there is none.
func (b *Budget) root() *Budget {
	var root *Budget
	for at := b; at != nil; at = at.parent {
		if at.limit > 0 && at.user == nil {
			root = at
		}
	}
	return root
}

// LoadSlots returns the budget's semaphore for sorts that read a tablet. The first call
// sets its size to n.
func LoadSlots(b *Budget, n int) Semaphore {
	if b == nil {
		return nil
	}
	b.once.Do(func() { b.loading = make(chan struct{}, n) })
	return b.loading
}

// Semaphore bounds concurrent work. A nil semaphore has no bound.
type Semaphore chan struct{}

// Do waits for a slot and runs f. It fails if ctx ends first.
func (s Semaphore) Do(ctx context.Context, f func(context.Context) error) error {
	if s != nil {
		select {
		case s <- struct{}{}:
			defer func() { <-s }()
		case <-ctx.Done():
			return execerr.Canceled(ctx)
		}
	}
	return f(ctx)
}

// ScanLease tracks the estimated memory of one fragment's scans. It limits their
// parallelism, and does not reserve from the budget.
type ScanLease struct {
	root  *Budget
	user  *userShare // may be nil
	bytes int64
}

// NewScanLease returns an empty lease on the outermost limited ancestor of b.
func NewScanLease(b *Budget) ScanLease {
	root := b.root()
	return ScanLease{root: root, user: b.userBelow(root)}
}

// Acquire returns how many parallel parts a scan may use, from 1 to most. It adds each
// bytes per part to the lease.
func (l *ScanLease) Acquire(each int64, most int) int {
	if l.root == nil {
		return most
	}
	room := l.root.limit/bufferPart - l.root.scanBytes.Load()
	if l.user != nil {
		room = max(room, l.user.guarantee(l.root.limit)/bufferPart-l.user.scanBytes.Load())
	}
	n := max(1, min(int64(most), room/each))
	l.add(n * each)
	return int(n)
}

func (l *ScanLease) add(bytes int64) {
	l.bytes += bytes
	l.root.scanBytes.Add(bytes)
	if l.user != nil {
		l.user.scanBytes.Add(bytes)
	}
}

// Release returns all memory of the lease.
func (l *ScanLease) Release() {
	if l.bytes > 0 {
		l.add(-l.bytes)
	}
}
