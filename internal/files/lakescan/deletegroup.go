package lakescan

import (
	"cmp"
	"context"
	"slices"

	"github.com/RoaringBitmap/roaring/v2/roaring64"
	"golang.org/x/sync/errgroup"

	"skein/internal/exec/execerr"
	"skein/internal/exec/mem"
	"skein/internal/exec/spill"
	"skein/internal/files/lake"
)

const (
	// concurrentReads hides the latency of a store.
	concurrentReads = 32
	// maxReaderBytes bounds the assumed memory of those reads.
	maxReaderBytes = 256 << 20
	// readerFactor estimates the memory of a reader from the size of its file.
	readerFactor = 4
)

// member is a data file with its position deletes, or with its equality deletes.
type member struct {
	file    int // of the Scanner
	applies lake.Runs
	group   *deleteGroup // nil if no delete file applies

	// Loading the group sets these, which hold deleted positions.
	bitmap  *roaring64.Bitmap
	spilled []spill.LogEntry
}

// deleteGroup is a set of data files that share no delete file with other groups, such as one partition. Its delete
// files are read when the first data file needs them.
type deleteGroup struct {
	members []*member
	keys    *keyIndex // nil for position deletes, and for equality deletes that have spilled

	turn   mem.Semaphore
	loaded bool
	err    error
}

// formGroups joins the members whose ranges of delete files overlap.
func formGroups(members []*member) {
	members = slices.DeleteFunc(members, func(m *member) bool { return len(m.applies) == 0 })
	slices.SortStableFunc(members, func(a, b *member) int { return cmp.Compare(a.applies[0].From, b.applies[0].From) })
	var g *deleteGroup
	var end int32
	for _, m := range members {
		if m.applies[0].From >= end {
			g = &deleteGroup{turn: make(mem.Semaphore, 1)}
		}
		m.group, g.members, end = g, append(g.members, m), max(end, m.applies[len(m.applies)-1].To)
	}
}

// deleteFiles returns the ascending indexes of the group's delete files.
func (g *deleteGroup) deleteFiles() []int32 {
	var all []lake.Run
	for _, m := range g.members {
		all = append(all, m.applies...)
	}
	return lake.Union(all).Indexes()
}

// load calls read once. If that caller is cancelled, the next one calls read again, which may record a position twice.
func (g *deleteGroup) load(ctx context.Context, read func(context.Context, *deleteGroup) error) error {
	if g == nil {
		return nil
	}
	return g.turn.Do(ctx, func(ctx context.Context) error {
		if !g.loaded {
			g.err = read(ctx, g)
			g.loaded = g.err == nil || ctx.Err() == nil
		}
		return g.err
	})
}

// loadDeletes loads the groups of a data file.
func (s *Scanner) loadDeletes(ctx context.Context, l *layout) error {
	if err := l.positions.group.load(ctx, s.loadPositions); err != nil {
		return err
	}
	return l.equalities.group.load(ctx, s.loadEqualities)
}

// readAll reads n files concurrently. The larger they are, the fewer are read at a time.
func (s *Scanner) readAll(ctx context.Context, n int, size func(int) int64, read func(context.Context, int) error) error {
	slotBytes := max(min(s.memory.share, maxReaderBytes)/concurrentReads/readerFactor, 1)
	group, reading := errgroup.WithContext(ctx)
	for i := range n {
		slots := 1 + min(max(size(i), 0)/slotBytes, concurrentReads-1)
		if s.readers.Acquire(reading, slots) != nil {
			break
		}
		group.Go(func() error {
			defer s.readers.Release(slots)
			return execerr.Guard("reading the deletes of a table", func() error { return read(reading, i) })
		})
	}
	return cmp.Or(group.Wait(), context.Cause(ctx))
}
