package window

import (
	"cmp"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/exec/aggregate"
	"skein/internal/exec/hashing"
	"skein/internal/exec/mem"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/vec"
)

// distinctRows applies DISTINCT to the changes of a frame. It passes on the frame's first row with
// each value, because equal values may differ in their form, as 0 and -0 do.
type distinctRows struct {
	next    func(row int, count int32)
	values  []int32           // by row: the number of its value
	rows    []int32           // sorted by value and then by row
	places  []int32           // by row: its position in rows
	starts  []int32           // by value: its first position in rows
	present aggregate.RankSet // the positions of the frame's rows
}

func newDistinctRows(store *rowstore.Store, schema *arrow.Schema, columns []int, acct *mem.Account) (*distinctRows, error) {
	grouper, err := hashing.NewGrouper(schema, slices.Compact(slices.Clone(columns)), acct)
	if err != nil {
		return nil, err
	}
	defer grouper.Reset()
	d, n := &distinctRows{}, store.Len()
	if err := cmp.Or(mem.Extend(acct, &d.values, n), mem.Extend(acct, &d.rows, n), mem.Extend(acct, &d.places, n), d.present.Init(n, acct)); err != nil {
		return nil, err
	}
	view := columnar.Batch{Cols: vec.ForSchema(schema)}
	for lo := 0; lo < n; lo += view.Len {
		view.Len = rowstore.BatchEnd(store.Cols, lo, n) - lo
		store.View(lo, lo+view.Len, view.Cols)
		ids, err := grouper.Assign(&view, func(int) error { return nil })
		if err := cmp.Or(err, mem.Interrupted(acct), mem.Extend(acct, &d.starts, grouper.Len()+1)); err != nil {
			return nil, err
		}
		for i, id := range ids {
			d.values[lo+i], d.places[lo+i] = id, d.starts[id+1]
			d.starts[id+1]++
		}
	}
	for value := 1; value < len(d.starts); value++ {
		d.starts[value] += d.starts[value-1]
	}
	return d, mem.InChunks(acct, d.values, func(from int, values []int32) {
		for i, value := range values {
			d.places[from+i] += d.starts[value]
			d.rows[d.places[from+i]] = int32(from + i)
		}
	})
}

func (d *distinctRows) free(acct *mem.Account) {
	for _, s := range [][]int32{d.values, d.rows, d.places, d.starts} {
		mem.Free(acct, s)
	}
	d.present.Free()
}

func (d *distinctRows) change(row int, count int32) {
	value, place := d.values[row], int(d.places[row])
	if count < 0 {
		d.present.Toggle(place)
	}
	other := d.present.Next(int(d.starts[value]))
	if count > 0 {
		d.present.Toggle(place)
	}
	if other < place {
		return
	}
	if d.next(row, count); other < int(d.starts[value+1]) {
		d.next(int(d.rows[other]), -count)
	}
}
