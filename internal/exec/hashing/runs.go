package hashing

import (
	"bytes"

	"skein/columnar"
	"skein/internal/base/bitmap"
	"skein/internal/base/simd"
	"skein/internal/base/threshold"
	"skein/internal/exec/kernel"
	"skein/internal/exec/vec"
	"skein/internal/types/coltype"
)

// maxPause is the longest backoff, in batches.
const maxPause = 32

// backoff pauses a shortcut that fails, each time for longer.
type backoff struct {
	pause, length int // the remaining and the total length, in batches
}

// paused counts a batch, and reports whether it goes without the shortcut.
func (b *backoff) paused() bool {
	b.pause--
	return b.pause >= 0
}

// note records whether the shortcut pays for a batch, and returns that.
func (b *backoff) note(pays bool) bool {
	if pays {
		b.length = 0
	} else {
		b.pause, b.length = b.length, min(2*b.length+1, maxPause)
	}
	return pays
}

// runFinder is a shortcut for rows that have the keys of the row before them. Only the first
// row of each run is looked up.
type runFinder struct {
	backoff
	starts []byte  // by position: 1 if a run may start there
	heads  []int32 // the rows at those positions
}

// find fills heads for some rows. It reports false if that would save too little.
func (f *runFinder) find(keys []*columnar.Vector, rows []int32) bool {
	if f.paused() || len(rows) < threshold.KeyRunRows.Int() {
		return false
	}
	f.starts, f.heads = vec.Resize(f.starts, len(rows)), vec.Resize(f.heads, len(rows))
	clear(f.starts)
	f.starts[0] = 1
	for _, v := range keys {
		if !markChanges(f.starts[1:], v, rows) || 2*bytes.Count(f.starts, []byte{1}) > len(rows)+1 {
			return f.note(false)
		}
	}
	f.heads = f.heads[:simd.SelectRange(f.heads, f.starts, nil, 1, 1)]
	for k, i := range f.heads {
		f.heads[k] = rows[i]
	}
	return f.note(true)
}

// spread gives each row the group that was found for its run.
func (f *runFinder) spread(found, ids []int32) {
	run := -1
	for i, start := range f.starts[:len(ids)] {
		run += int(start)
		ids[i] = found[run]
	}
}

// markChanges sets changes[i] if the bytes of v differ between rows[i] and rows[i+1]. It reports false for a nested type.
func markChanges(changes []byte, v *columnar.Vector, rows []int32) bool {
	switch width := columnar.Width(v.Type); {
	case v.Const:
		return true
	case v.Dict != nil:
		markValueChanges(changes, v.Codes, rows)
	case width == 1:
		markValueChanges(changes, v.Data, rows)
	case width == 2:
		markValueChanges(changes, columnar.Values[int16](v), rows)
	case width == 4:
		markValueChanges(changes, columnar.Values[int32](v), rows)
	case width == 8:
		markValueChanges(changes, columnar.Values[int64](v), rows)
	case width == 16:
		markValueChanges(changes, columnar.Values[vec.Word128](v), rows)
	case coltype.LayoutOf(v.Type) == coltype.Bytes:
		text := vec.TextOf(v)
		for i, changed := range changes {
			if changed == 0 && string(text.At(int(rows[i]))) != string(text.At(int(rows[i+1]))) {
				changes[i] = 1
			}
		}
	default:
		return false
	}
	if vec.MayHaveNulls(v) {
		valid, before := v.Valid, bitmap.At(v.Valid, rows[0])
		for i, row := range rows[1:][:len(changes)] {
			bit := bitmap.At(valid, row)
			changes[i], before = changes[i]|(bit^before), bit
		}
	}
	return true
}

func markValueChanges[T comparable](changes []byte, values []T, rows []int32) {
	before := values[rows[0]]
	for i, row := range rows[1:][:len(changes)] {
		x := values[row]
		changes[i], before = changes[i]|kernel.BoolToByte(x != before), x
	}
}
