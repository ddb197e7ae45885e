package exec

import (
	"context"
	"math"
	"sync"
	"sync/atomic"

	"skein/catalog"
	"skein/columnar"
	"skein/planner"
)

// consumer is a kind of memory user among which a budget is divided evenly.
type consumer int

const (
	spillers consumer = iota // sorts, and joins and aggregates that have spilled
	queues                   // outputs of repartitions and broadcasts
	consumerKinds
)

// A spiller may always hold one in guaranteedPart of its share. Queues together,
// and scans together, get one in bufferPart of a budget.
const (
	guaranteedPart = 4
	bufferPart     = 4
)

// sharing is the state by which the users of a budget adapt to each other.
type sharing struct {
	consumers [consumerKinds]atomic.Int64
	scanBytes atomic.Int64 // of the root: estimated for the open scans
	textBytes atomic.Int64 // of the root: buffers of large computed values

	once    sync.Once
	loading chan struct{} // one token for each sort that reads a tablet
}

// register adds n consumers, or removes them if n is negative.
func (b *Budget) register(kind consumer, n int) {
	for at := b; at != nil; at = at.parent {
		at.consumers[kind].Add(int64(n))
	}
}

// share is the budget divided by the registered consumers of a kind.
func (b *Budget) share(kind consumer) int64 {
	share := int64(math.MaxInt64)
	for at := b; at != nil; at = at.parent {
		if at.limit > 0 {
			share = min(share, at.limit/max(1, at.consumers[kind].Load()))
		}
	}
	return share
}

// guaranteed is what a spiller may hold when others have taken the whole budget.
// Without it, the spiller would write a file for every few rows.
func (b *Budget) guaranteed() int64 {
	if b.whole() == math.MaxInt64 {
		return b.grant()
	}
	return max(b.grant(), b.share(spillers)/guaranteedPart)
}

// root is the outermost budget that has a limit, nil if none has.
func (b *Budget) root() *Budget {
	var root *Budget
	for at := b; at != nil; at = at.parent {
		if at.limit > 0 {
			root = at
		}
	}
	return root
}

// loadSlots returns the semaphore that lets n sorts of a query read at a time.
func (b *Budget) loadSlots(n int) semaphore {
	if b == nil {
		return nil
	}
	b.once.Do(func() { b.loading = make(chan struct{}, n) })
	return b.loading
}

// semaphore bounds concurrent work. A nil semaphore has no bound.
type semaphore chan struct{}

func (s semaphore) do(ctx context.Context, f func(context.Context) error) error {
	if s != nil {
		select {
		case s <- struct{}{}:
			defer func() { <-s }()
		case <-ctx.Done():
			return canceled(ctx)
		}
	}
	return f(ctx)
}

// Each part of a scan holds one decoded segment. These are its assumed rows and the
// assumed size of a variable-length value.
const (
	segmentRows  = 128 << 10
	assumedWidth = 24
)

// scanLease is the memory that the scans of one fragment are assumed to hold.
type scanLease struct {
	root  *Budget
	bytes int64
}

// parts is how many parallel parts, from 1 to most, the node has memory for.
func (l *scanLease) parts(scan *planner.TabletScan, most int) int {
	if l.root == nil {
		return most
	}
	each := int64(1)
	for _, c := range scan.Projection {
		if !planner.ValidProjection(scan.Table, c) {
			continue // checkScan reports it
		}
		width := columnar.Width(catalog.PhysicalType(planner.ProjectedColumn(scan.Table, c).Type))
		if width == 0 {
			width = assumedWidth
		}
		each += int64(width) * segmentRows
	}
	n := max(1, min(int64(most), (l.root.limit/bufferPart-l.root.scanBytes.Load())/each))
	l.root.scanBytes.Add(n * each)
	l.bytes += n * each
	return int(n)
}

func (l *scanLease) release() {
	if l.bytes > 0 {
		l.root.scanBytes.Add(-l.bytes)
		l.bytes = 0
	}
}
