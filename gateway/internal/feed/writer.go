package feed

import (
	"sort"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/flight"

	"skein/catalog"
	"skein/columnar"
	"skein/flightproto"
	"skein/gateway/internal/arrowconv"
	"skein/gateway/internal/batchutil"
	"skein/planner"
)

// writer sends changes in commit order, and resolved times between them. A resolved time is a row
// in a batch of its own.
type writer struct {
	columns *arrow.Schema
	to      *flightproto.BatchWriter
	open    int   // rows since the last resolved time
	last    int64 // commit time of the last row
}

func newWriter(to flight.DataStreamWriter, columns *arrow.Schema) *writer {
	fields := columns.Fields()
	for i := range fields {
		fields[i].Metadata = arrowconv.ColumnMetadata(fields[i].Type, planner.Origin{})
	}
	return &writer{columns: columns, to: flightproto.NewStreamWriter(to, flightproto.NewStreamSchema(arrow.NewSchema(fields, nil)), nil)}
}

// write sends changes. It also emits resolved timestamps within a long backlog, so that a client can checkpoint its
// progress.
func (w *writer) write(b *columnar.Batch) error {
	n := b.Rows()
	if n == 0 {
		return nil
	}
	last := commitTime(b, n-1)
	cut := sort.Search(n, func(i int) bool { return commitTime(b, i) == last })
	if w.open+cut >= columnar.BatchRows && last > w.last {
		if cut > 0 {
			if err := w.to.Write(batchutil.SliceRows(b, 0, cut)); err != nil {
				return err
			}
		}
		if err := w.resolve(last - 1); err != nil {
			return err
		}
		b = batchutil.SliceRows(b, cut, n)
	}
	w.open, w.last = w.open+b.Rows(), last
	return w.to.Write(b)
}

// commitTime returns the commit time of a batch's selected row i.
func commitTime(b *columnar.Batch, i int) int64 {
	times := b.Cols[1]
	if times.Const {
		i = 0
	} else if b.Sel != nil {
		i = int(b.Sel[i])
	}
	return columnar.Values[int64](times)[i]
}

// resolve says that all changes up to a time have been sent.
func (w *writer) resolve(micros int64) error {
	b := &columnar.Batch{Len: 1, Cols: []*columnar.Vector{
		columnar.NewConst(catalog.Text, []byte("resolved"), 1), columnar.NewConst(catalog.TimestampTZ, columnar.Bytes([]int64{micros}), 1),
	}}
	for _, f := range w.columns.Fields()[2:] {
		b.Cols = append(b.Cols, columnar.NewNull(catalog.PhysicalType(f.Type), 1))
	}
	w.open = 0
	return w.to.WriteLast(b, nil)
}
