package delta

import (
	"context"
	"slices"

	"golang.org/x/sync/errgroup"

	"skein/internal/files/lake"
	"skein/internal/files/store"
)

const (
	// concurrentCommits hides the latency of a store. Only commits of up to smallCommit bytes
	// are read ahead.
	concurrentCommits = 16
	smallCommit       = 1 << 20
	// blockGrowth is the assumed size of blocks, relative to their Parquet file.
	blockGrowth = 2
	// eagerBytes is how much of a checkpoint its first scan converts for all partitions.
	eagerBytes = 16 << 20
	// An extract of a file that does not fit in the cache may take 1/extractShare of its capacity.
	extractShare = 4
)

// stream visits the segment's blocks from the newest file to the oldest. The age is an index in s.commits, or
// len(s.commits) for the checkpoint. If needs is nil, a large checkpoint file yields only its outline.
func (s *segment) stream(ctx context.Context, needs partitionTest, visit func(b *block, age int) error) error {
	age := 0
	apply := func(b *block) error {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		return visit(b, age)
	}
	for commits := range slices.Chunk(s.commits, concurrentCommits) {
		ahead := make([][]*block, len(commits))
		group, reading := errgroup.WithContext(ctx)
		for i, e := range commits {
			if e.Size <= smallCommit {
				group.Go(func() error {
					return s.blocks(reading, e, func(b *block) error { ahead[i] = append(ahead[i], b); return nil })
				})
			}
		}
		if err := group.Wait(); err != nil {
			return err
		}
		for i, e := range commits {
			err := visitAll(ahead[i], apply)
			if e.Size > smallCommit {
				err = s.blocks(ctx, e, apply)
			}
			if age++; err != nil {
				return err
			}
		}
	}
	return s.streamCheckpoint(ctx, needs, apply)
}

func (s *segment) streamCheckpoint(ctx context.Context, needs partitionTest, visit func(*block) error) error {
	var total int64
	blocks := func(e store.Entry, visit func(*block) error) error {
		switch total += e.Size; {
		case !isLarge(e):
			return s.blocks(ctx, e, visit)
		case needs == nil:
			return s.outline(ctx, e, visit)
		}
		return s.largeBlocks(ctx, e, total, needs, visit)
	}
	var sidecars []string
	for _, e := range s.checkpoint {
		if err := blocks(e, func(b *block) error {
			if sidecars = append(sidecars, b.sidecars...); len(sidecars) > lake.MaxFiles {
				return s.damaged("a checkpoint has more than %d sidecars", lake.MaxFiles)
			}
			return visit(b)
		}); err != nil {
			return err
		}
	}
	for _, path := range sidecars {
		url, err := s.locate(s.table+logFolder+"_sidecars/", path)
		if err != nil {
			return err
		}
		e, err := s.store.Stat(ctx, url)
		if err == nil {
			err = blocks(e, visit)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// blocksKey names the extract of a log file in a lake.Cache.
type blocksKey struct {
	table string
	file  store.Entry
}

// outlineKey names the outline of a log file in a lake.Cache.
type outlineKey blocksKey

func (s *segment) outline(ctx context.Context, e store.Entry, visit func(*block) error) error {
	key := outlineKey{s.table, e}
	b, ok := s.cache.Get(key).(*block)
	if !ok {
		f, err := s.openParquet(ctx, e)
		if err != nil {
			return err
		}
		if b, err = f.outline(ctx); err != nil {
			return err
		}
		s.cache.Put(key, b, b.bytes())
	}
	return visit(b)
}

// extract is the blocks of a log file, without the files of some partitions.
type extract struct {
	blocks   []*block
	excluded []string
	bytes    int
}

// blocks visits all blocks of a file that is not large.
func (s *segment) blocks(ctx context.Context, e store.Entry, visit func(*block) error) error {
	if known, ok := s.cache.Get(blocksKey{s.table, e}).(*extract); ok {
		return visitAll(known.blocks, visit)
	}
	return s.build(ctx, e, nil, s.cache.Capacity(), visit)
}

// largeBlocks visits at least the needed actions of a large checkpoint file. total is the checkpoint's size up to and
// including this file. Only the first files are cached whole, so that they do not evict each other.
func (s *segment) largeBlocks(ctx context.Context, e store.Entry, total int64, needs partitionTest, visit func(*block) error) error {
	known, seen := s.cache.Get(blocksKey{s.table, e}).(*extract)
	switch room := s.cache.Capacity(); {
	case seen && !needs.needsAny(known.excluded):
		return visitAll(known.blocks, visit)
	case total*blockGrowth > int64(room):
		if seen && known.bytes <= room/extractShare/2 {
			needs = needs.orIn(known.blocks)
		}
		return s.build(ctx, e, &partitionFilter{needs: needs}, room/extractShare, visit)
	case !seen && total > eagerBytes:
		return s.build(ctx, e, &partitionFilter{needs: needs}, room, visit)
	default:
		return s.build(ctx, e, nil, room, visit)
	}
}

// build reads a file through a partitionFilter, which may be nil. It caches an extract of up to room bytes.
func (s *segment) build(ctx context.Context, e store.Entry, through *partitionFilter, room int, visit func(*block) error) error {
	kept, bytes := new(extract), 0
	w := &blockBuilder{segment: s, partitionFilter: through, known: map[string]*knownPartition{}, emit: func(b *block) error {
		kept.blocks, bytes = append(kept.blocks, b), bytes+b.bytes()
		if bytes > room {
			kept.blocks = nil
		}
		return visit(b)
	}}
	err := w.addAll(ctx, e)
	if err == nil {
		err = w.flush()
	}
	if through != nil {
		kept.excluded, bytes = through.excluded, bytes+through.bytes
	}
	if err == nil && bytes <= room && (through == nil || !through.overflowed) {
		kept.bytes = bytes
		s.cache.Put(blocksKey{s.table, e}, kept, bytes)
	}
	return err
}

func (w *blockBuilder) addAll(ctx context.Context, e store.Entry) error {
	if !isParquet(e) {
		return w.read(ctx, e, w.add)
	}
	f, err := w.openParquet(ctx, e)
	if err != nil {
		return err
	}
	kinds := []string{"add", "sidecar"}
	if !isLarge(e) {
		kinds = append(kinds, "metaData", "protocol")
	}
	return f.read(ctx, w.addColumn, w.add, kinds...)
}

func visitAll(blocks []*block, visit func(*block) error) error {
	for _, b := range blocks {
		if err := visit(b); err != nil {
			return err
		}
	}
	return nil
}
