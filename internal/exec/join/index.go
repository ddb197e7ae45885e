package join

import (
	"context"
	"errors"
	"math"

	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/execerr"
	"skein/internal/exec/hashing"
	"skein/internal/exec/mem"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/vec"
)

// indexer makes the hash table of a build side once all its rows are there:
// how many there are is then known, and so is the range of integer keys.
type indexer struct {
	side  *buildSide
	coder *hashing.KeyEncoder
	cols  []*columnar.Vector // views of the key columns; others are nil
	keyOf []int32            // by stored row: its key, -1 for a null one
	ids   []int32
	fresh []int32
	sel   []int32
}

// index makes the table and, unless keys are unique, the lists of their rows.
// When it fails for want of memory the store is as it was.
func (s *buildSide) index(ctx context.Context) error {
	x, err := newIndexer(s)
	if err != nil {
		return err
	}
	if s.table, err = x.chooseTable(ctx); err != nil {
		return err
	}
	if x.keyOf, err = mem.Grow[int32](s.acct, nil, s.store.Len()); err != nil {
		return err
	}
	x.keyOf = x.keyOf[:s.store.Len()]
	if err := x.fill(ctx); err != nil {
		return err
	}
	defer mem.Free(s.acct, x.keyOf)
	return s.indexRange(ctx, x.keyOf)
}

func newIndexer(s *buildSide) (*indexer, error) {
	coder, err := hashing.NewKeyEncoder(s.spec.buildKeys, s.spec.keyTypes, s.seed)
	if err != nil {
		return nil, err
	}
	x := &indexer{side: s, coder: coder, cols: make([]*columnar.Vector, len(s.store.Cols))}
	for _, k := range s.spec.buildKeys {
		x.cols[k] = &columnar.Vector{Type: s.store.Cols[k].Type()}
	}
	return x, nil
}

// each calls f with every piece of the store whose keys are encoded: rows
// [lo, hi), of which sel, or all when it is nil, count from lo and have keys.
func (x *indexer) each(ctx context.Context, f func(lo, hi int, sel []int32) error) error {
	s := x.side
	for lo, hi := 0, 0; lo < s.store.Len(); lo = hi {
		if err := execerr.Canceled(ctx); err != nil {
			return err
		}
		hi = rowstore.BatchEnd(s.store.Cols, lo, s.store.Len())
		for _, k := range s.spec.buildKeys {
			s.store.Cols[k].View(lo, hi, x.cols[k])
		}
		sel := vec.SelectNonNull(x.cols, s.spec.strictBuild, nil, hi-lo, &x.sel)
		if sel != nil && len(sel) == 0 {
			x.coder.Clear()
		} else {
			x.coder.Encode(x.cols, sel, hi-lo)
		}
		if err := f(lo, hi, sel); err != nil {
			return err
		}
	}
	return nil
}

// fitsArray reports whether an array over a range of keys is the best index of so many rows. An
// array with many gaps must fit the processor's cache.
func fitsArray(span uint64, rows int) bool {
	return span < uint64(max(threshold.DenseSpan.Int(), threshold.JoinArraySpan.Int()*rows, min(16*rows, threshold.JoinCachedArraySpan.Int())))
}

// fitsBitmap is fitsArray for a hashing.RankedTable, which takes a byte for four keys of the range.
func fitsBitmap(span uint64, rows int) bool {
	return span < uint64(max(threshold.JoinBitmapSpan.Int()*rows, min(1024*rows, threshold.JoinCachedBitmapSpan.Int())))
}

// chooseTable returns an empty table: an array or a ranked bitmap where the keys are integers
// that lie close together, else a hash table.
func (x *indexer) chooseTable(ctx context.Context) (hashing.Table, error) {
	s := x.side
	if x.coder.IsInteger() {
		x.coder.SkipHashes(true)
		low, high := int64(math.MaxInt64), int64(math.MinInt64)
		err := x.each(ctx, func(int, int, []int32) error {
			low, high = x.coder.ExtendRange(low, high)
			return nil
		})
		if err != nil {
			return nil, err
		}
		switch span, rows := uint64(high)-uint64(low), s.store.Len(); {
		case low > high:
		case fitsArray(span, rows):
			return hashing.NewDenseTable(uint64(low), int(span)+1, s.acct)
		case fitsBitmap(span, rows):
			return x.rankKeys(ctx, uint64(low), int(span)+1)
		}
		x.coder.SkipHashes(false)
	}
	return x.coder.NewTable(s.acct), nil
}

// rankKeys returns an empty table that has a place for each stored key.
func (x *indexer) rankKeys(ctx context.Context, low uint64, span int) (hashing.Table, error) {
	table, err := hashing.NewRankedTable(low, span, x.side.acct)
	if err != nil {
		return nil, err
	}
	err = x.each(ctx, func(int, int, []int32) error {
		table.Announce(x.coder)
		return nil
	})
	if err != nil {
		return nil, err
	}
	return table, table.Seal()
}

// A table is sized for all rows at once if this share of the first rows have keys of their own.
const sizingShare = 0.75

// errManyKeys stops a build by one core in favour of one by all.
var errManyKeys = errors.New("most rows have keys of their own")

// fill gives every stored row its key, and lists the rows of keys that have
// several.
func (x *indexer) fill(ctx context.Context) error {
	s := x.side
	err := x.fillSerial(ctx, s.env.Parallelism > 1)
	if errors.Is(err, errManyKeys) {
		done, err := x.fillParallel(ctx)
		if done || err != nil {
			return err
		}
		s.table.Reset()
		if err := x.fillSerial(ctx, false); err != nil {
			return err
		}
	} else if err != nil {
		return err
	}
	if s.table.Len() < s.store.Len() {
		return s.list(x.keyOf, s.table.Len())
	}
	return nil
}

// fillSerial is fill by one core. With stop it gives up when there is reason to
// let all cores do it.
func (x *indexer) fillSerial(ctx context.Context, stop bool) error {
	s := x.side
	sized, sizingRows := hashing.IsDense(s.table), threshold.JoinSizingRows.Int()
	return x.each(ctx, func(lo, hi int, sel []int32) error {
		sizes := !sized && lo >= sizingRows
		if sized = sized || sizes; sizes && float64(s.table.Len()) > sizingShare*float64(lo) {
			if stop && s.store.Len() >= threshold.ParallelBuildRows.Int() && x.coder.FixedWidth() {
				return errManyKeys
			}
			if err := hashing.ReserveKeys(s.table, x.coder, s.store.Len()-lo); err != nil {
				return err
			}
		}
		if err := s.table.Reserve(x.coder); err != nil {
			return err
		}
		x.ids = vec.Resize(x.ids, x.coder.Len())
		x.fresh = s.table.Upsert(x.coder, x.ids, x.fresh[:0])
		if sel == nil {
			copy(x.keyOf[lo:hi], x.ids)
			return nil
		}
		vec.FillMissing(x.keyOf[lo:hi], hi-lo)
		for i, row := range sel {
			x.keyOf[lo+int(row)] = x.ids[i]
		}
		return nil
	})
}

// list lists the rows of every key, given the key of every row and how many
// keys there are.
func (s *buildSide) list(keyOf []int32, keys int) error {
	if !s.spec.pairs && !s.spec.markBuild && s.spec.residual == nil {
		return nil // the join only asks whether a key is there
	}
	starts, err := mem.Grow[int32](s.acct, nil, keys+1)
	if err != nil {
		return err
	}
	s.starts = starts[:keys+1]
	if s.rows, err = mem.Grow[int32](s.acct, nil, len(keyOf)); err != nil {
		return err
	}
	s.rows = s.rows[:len(keyOf)]
	err = mem.InChunks(s.acct, keyOf, func(_ int, piece []int32) {
		for _, k := range piece {
			if k >= 0 {
				s.starts[k+1]++
			}
		}
	})
	if err != nil {
		return err
	}
	for k := range keys {
		s.starts[k+1] += s.starts[k]
	}
	// Filling moves each start to its end, which is the next key's start.
	err = mem.InChunks(s.acct, keyOf, func(from int, piece []int32) {
		for i, k := range piece {
			if k >= 0 {
				s.rows[s.starts[k]] = int32(from + i)
				s.starts[k]++
			}
		}
	})
	if err != nil {
		return err
	}
	copy(s.starts[1:], s.starts[:keys])
	s.starts[0] = 0
	return nil
}
