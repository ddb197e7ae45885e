package join

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/exec/operator"
	"skein/internal/exec/rowstore"
)

// These bound the keys that a join offers to a scan, which copies them.
const maxSoughtRows, maxSoughtBytes = 1 << 19, 16 << 20

// soughtKeys offers the keys of a build side to the scan of the probe side, which may look them up in an index. Unlike
// the runtime filters, which have one column each, it keeps the columns of a key together.
type soughtKeys struct {
	columns []int // of the build side
	batches atomic.Pointer[func() []*columnar.Batch]
}

// attach tells the scan below each part about the keys that are plain columns of that scan.
func (k *soughtKeys) attach(s *buildSide, parts []*joinOp) {
	for _, j := range parts {
		var scan operator.KeyedScan
		var scanned, stored []int
		for i, key := range s.spec.probeKeys {
			below, column := operator.KeyedScanBelow(j.probe, key)
			dt := j.probe.Schema().Field(key).Type
			// Nested values cannot be read from the store while other parts probe it.
			sameScalar := !arrow.IsNested(dt.ID()) && arrow.TypeEqual(dt, s.input.Schema().Field(s.spec.buildKeys[i]).Type)
			if below != nil && sameScalar && slices.Contains(s.spec.strictProbe, key) {
				scan, scanned, stored = below, append(scanned, column), append(stored, s.spec.buildKeys[i])
			}
		}
		if k.columns == nil {
			k.columns = stored
		}
		if scan != nil && slices.Equal(stored, k.columns) { // The parts of a union may differ.
			scan.SkipUnlessKeyAmong(scanned, k.get)
		}
	}
}

func (k *soughtKeys) get() []*columnar.Batch {
	if batches := k.batches.Load(); batches != nil {
		return (*batches)()
	}
	return nil
}

// publish offers the keys of a loaded build side. They are read only if a scan has an index for them.
func (k *soughtKeys) publish(store *rowstore.Store) {
	if k.columns == nil || store.Len() > maxSoughtRows {
		return
	}
	k.batches.Store(new(sync.OnceValue(func() []*columnar.Batch { return k.read(store) })))
}

func (k *soughtKeys) read(store *rowstore.Store) (batches []*columnar.Batch) {
	columns, size := make([]*rowstore.Column, len(k.columns)), 0
	for i, at := range k.columns {
		columns[i] = store.Cols[at]
		size += columns[i].TotalBytes()
	}
	if size > maxSoughtBytes {
		return nil
	}
	for lo, hi := 0, 0; lo < store.Len(); lo = hi {
		hi = rowstore.BatchEnd(columns, lo, store.Len())
		b := &columnar.Batch{Len: hi - lo}
		for _, column := range columns {
			v := &columnar.Vector{Type: column.Type()}
			column.View(lo, hi, v)
			b.Cols = append(b.Cols, v)
		}
		batches = append(batches, b)
	}
	return batches
}
