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
)

// stream visits the blocks of the segment from the newest file to the oldest. The age is an
// index in s.commits, or their number for the checkpoint.
func (s *segment) stream(ctx context.Context, visit func(b *block, age int) error) error {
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
	return s.streamCheckpoint(ctx, apply)
}

func (s *segment) streamCheckpoint(ctx context.Context, visit func(*block) error) error {
	var sidecars []string
	for _, e := range s.checkpoint {
		if err := s.blocks(ctx, e, func(b *block) error {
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
			err = s.blocks(ctx, e, visit)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// blocksKey names the blocks of a log file in a lake.Cache.
type blocksKey struct {
	table string
	file  store.Entry
}

// blocks visits the blocks of one file. It keeps them if they fit into the cache.
func (s *segment) blocks(ctx context.Context, e store.Entry, visit func(*block) error) error {
	key := blocksKey{s.table, e}
	all, ok := s.cache.Get(key).([]*block)
	if ok {
		return visitAll(all, visit)
	}
	bytes := 0
	w := &blockBuilder{segment: s, known: map[string]uint16{}, emit: func(b *block) error {
		if all, bytes = append(all, b), bytes+b.bytes(); bytes > s.cache.Capacity() {
			all = nil
		}
		return visit(b)
	}}
	err := s.read(ctx, e, w.add)
	if err == nil {
		err = w.flush()
	}
	if err == nil && all != nil {
		s.cache.Put(key, all, bytes)
	}
	return err
}

func visitAll(blocks []*block, visit func(*block) error) error {
	for _, b := range blocks {
		if err := visit(b); err != nil {
			return err
		}
	}
	return nil
}
