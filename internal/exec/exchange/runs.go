package exchange

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/hashing"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/vec"
)

// Rows in key order form runs whose keys differ only in the low bits that the exchange's grain ignores. A run is hashed
// once, and a long run is copied in bulk.

// keyRun is a range of consecutive rows of a batch that go to one partition.
type keyRun struct {
	part       int32
	start, end int32
}

// findRuns lists the runs of a batch. It returns false where most keys differ from
// the one before.
func (r *hashRouter) findRuns(b *columnar.Batch) bool {
	sample := columnar.Batch{Cols: b.Cols, Len: min(b.Len, threshold.RunSampleRows.Int())}
	if b.Sel != nil {
		sample.Len, sample.Sel = b.Len, b.Sel[:min(len(b.Sel), threshold.RunSampleRows.Int())]
	}
	if !inRuns(r.hasher.Grains(&sample, r.grain)) {
		return false
	}
	v := b.Cols[r.hasher.Keys[0]]
	plain := b.Sel == nil && v.Valid == nil && !v.Const
	switch id := v.Type.ID(); {
	case plain && id == arrow.INT32:
		r.runs = listRuns(r.runs[:0], columnar.Values[int32](v)[:b.Len], r.grain, r.place)
	case plain && id == arrow.INT64:
		r.runs = listRuns(r.runs[:0], columnar.Values[int64](v)[:b.Len], r.grain, r.place)
	default:
		r.runs = listRuns(r.runs[:0], r.hasher.Grains(b, r.grain), 0, r.place)
	}
	return true
}

// listRuns appends the runs of keys that are equal but for their low grain bits.
func listRuns[T int32 | int64 | uint64](runs []keyRun, keys []T, grain uint, place modulus) []keyRun {
	for i := 0; i < len(keys); {
		start, word := int32(i), uint64(keys[i])>>(grain&63)
		for i++; i < len(keys) && uint64(keys[i])>>(grain&63) == word; i++ {
		}
		part := int32(place.of(hashing.Mix64(word, hashing.PartitionSeed)))
		if n := len(runs); n > 0 && runs[n-1].part == part {
			runs[n-1].end = int32(i)
			continue
		}
		runs = append(runs, keyRun{part: part, start: start, end: int32(i)})
	}
	return runs
}

// inRuns reports whether most words equal their neighbours.
func inRuns(words []uint64) bool {
	changes := 0
	for i := 1; i < len(words); i++ {
		if words[i] != words[i-1] {
			changes++
		}
	}
	return 2*changes < len(words)
}

// long reports whether a batch's runs are long enough for bulk copies to be faster. Each copy of dictionary-encoded
// text costs a comparison of dictionaries.
func (r *hashRouter) long(b *columnar.Batch) bool {
	each := threshold.LongRunRows.Int()
	for _, v := range b.Cols {
		if v.Dict != nil {
			each += v.Dict.Len
		}
	}
	return b.Sel == nil && each*len(r.runs) <= b.Len
}

// addRuns gathers the rows of a batch without a selection run by run.
func (r *hashRouter) addRuns(b *columnar.Batch) error {
	done := r.ends // by partition: 1 once its runs are gathered
	clear(done)
	for i, run := range r.runs {
		if done[run.part] != 0 {
			continue
		}
		done[run.part], r.chosen = 1, r.chosen[:0]
		for _, other := range r.runs[i:] {
			if other.part == run.part {
				r.chosen = append(r.chosen, other)
			}
		}
		if err := r.put(&r.boxes[run.part], func(store *rowstore.Store) error { return r.copyRuns(store, b) }); err != nil {
			return err
		}
	}
	return nil
}

// copyRuns appends the chosen runs column by column, so that memory is read sequentially.
func (r *hashRouter) copyRuns(store *rowstore.Store, b *columnar.Batch) error {
	for i, v := range b.Cols {
		for _, run := range r.chosen {
			v.SliceTo(&r.view, int(run.start), int(run.end))
			if err := store.Cols[i].Append(&r.view, nil, int(run.end-run.start)); err != nil {
				return err
			}
		}
	}
	for _, run := range r.chosen {
		store.CountRows(int(run.end - run.start))
	}
	return nil
}

// divideRuns sorts the rows of a batch into sel by partition and returns where those
// of each end.
func (r *hashRouter) divideRuns(b *columnar.Batch) []int32 {
	r.sel = vec.Resize(r.sel, b.Rows())
	clear(r.ends)
	for _, run := range r.runs {
		r.ends[run.part] += run.end - run.start
	}
	toStarts(r.ends)
	for _, run := range r.runs {
		to := r.sel[r.ends[run.part]:][:run.end-run.start]
		r.ends[run.part] += int32(len(to))
		if b.Sel != nil {
			copy(to, b.Sel[run.start:])
		} else {
			for k := range to {
				to[k] = run.start + int32(k)
			}
		}
	}
	return r.ends
}
