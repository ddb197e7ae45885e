package join

import (
	"context"
	"math"

	"skein/internal/base/threshold"
	"skein/internal/exec/execerr"
	"skein/internal/exec/hashing"
	"skein/internal/exec/operator"
)

// Hash tables of build sides are built by all cores: each owns a range of the
// slots, reads all keys, and inserts those whose hash falls into its range. As a
// key's rows all have one owner there is nothing to lock, and they are met in the
// order of their arrival. The id of a key is its first row. What would have to be
// placed beyond the end of a range is left for afterwards.

// inserter is one goroutine's part of a parallel build.
type inserter struct {
	x      *indexer // with a coder and views of its own
	lo, hi uint64   // its slots
	left   []int32  // rows that found no slot there
}

// fillParallel makes the table of keys that are mostly unique. It returns false
// when the shape of the keys or their number makes that not worth while.
func (x *indexer) fillParallel(ctx context.Context) (done bool, err error) {
	s := x.side
	workers := s.env.Parallelism
	if workers < 2 || s.store.Len() < threshold.ParallelBuildRows.Int() || !x.coder.FixedWidth() {
		return false, nil
	}
	for _, k := range s.spec.buildKeys {
		if s.store.Cols[k].Valid() != nil {
			return false, nil
		}
	}
	place, slots, err := hashing.PrepareParallel(s.table, x.coder, s.store.Len())
	if err != nil {
		return false, err
	}
	parts := make([]*inserter, workers)
	for i := range parts {
		own, err := newIndexer(s)
		if err != nil {
			return false, err
		}
		own.keyOf = x.keyOf
		parts[i] = &inserter{x: own, lo: uint64(i) * slots / uint64(workers), hi: uint64(i+1) * slots / uint64(workers)}
	}
	err = operator.RunParallel(ctx, "building a join", len(parts), func(ctx context.Context, i int) error {
		return parts[i].run(ctx, slots-1, place)
	})
	if err != nil {
		return false, err
	}
	return true, x.finishParallel(ctx, parts, slots, place)
}

func (p *inserter) run(ctx context.Context, mask uint64, place hashing.Placer) error {
	k := p.x.coder
	return p.x.each(ctx, func(lo, _ int, _ []int32) error {
		for i, hash := range k.Hashes() {
			at := hash & mask
			if at < p.lo || at >= p.hi {
				continue
			}
			row := lo + i
			first := place(k, i, row, at, p.hi)
			p.x.keyOf[row] = first
			if first < 0 {
				p.left = append(p.left, int32(row))
			}
		}
		return nil
	})
}

// finishParallel places what was left over and lists the rows of keys that have
// several.
func (x *indexer) finishParallel(ctx context.Context, parts []*inserter, slots uint64, place hashing.Placer) error {
	s := x.side
	for _, p := range parts {
		for _, row := range p.left {
			for _, c := range s.spec.buildKeys {
				s.store.Cols[c].View(int(row), int(row)+1, x.cols[c])
			}
			x.coder.Encode(x.cols, nil, 1)
			x.keyOf[row] = place(x.coder, 0, int(row), x.coder.Hashes()[0]&(slots-1), math.MaxUint64)
		}
	}
	if x.hasTwins() {
		return s.list(x.keyOf, s.store.Len())
	}
	return execerr.Canceled(ctx)
}

// hasTwins reports whether any row is not the first of its key.
func (x *indexer) hasTwins() bool {
	for row, first := range x.keyOf {
		if int(first) != row {
			return true
		}
	}
	return false
}
