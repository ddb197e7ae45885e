package segment

import (
	"fmt"
	"math"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/types/coltype"
	"skein/sqlstate"
	"skein/storage/internal/encoding"
)

// gatherVectors copies the selected rows of one column of all batches into one
// flat vector of rows values. Sizes are known beforehand, so nothing is copied
// twice.
func gatherVectors(dt arrow.DataType, batches []*columnar.Batch, c, rows int, buffers *columnar.Vector) (*columnar.Vector, error) {
	simple := true
	for _, b := range batches {
		v := b.Cols[c]
		simple = simple && !v.Const && v.Dict == nil && b.Sel == nil
	}
	switch w := columnar.Width(dt); {
	case simple && w > 0:
		return concatFixed(dt, batches, c, rows, w, buffers), nil
	case simple && coltype.LayoutOf(dt) == coltype.Bytes:
		return concatStrings(dt, batches, c, rows, buffers)
	}
	out, err := columnar.NewBuilder(dt)
	if err != nil {
		return nil, err
	}
	if simple && dt.ID() == arrow.LIST {
		out.Child(0).Grow(countElements(batches, c))
	}
	for _, b := range batches {
		v := b.Cols[c]
		if v.Len != b.Len {
			s := *v
			s.Len = b.Len
			v = &s
		}
		if err := out.AppendVector(v, b.Sel); err != nil {
			return nil, err
		}
	}
	if out.Len() != rows {
		return nil, fmt.Errorf("gathered %d rows of %d", out.Len(), rows)
	}
	return out.Finish(), nil
}

// countElements returns the total length of the flat lists in one column.
func countElements(batches []*columnar.Batch, c int) (n int) {
	for _, b := range batches {
		if offsets := b.Cols[c].Offsets; b.Len > 0 {
			n += int(offsets[b.Len] - offsets[0])
		}
	}
	return n
}

// dataBuffer returns n bytes of buffers that are aligned for any value type.
func dataBuffer(buffers *columnar.Vector, n int) []byte {
	if cap(buffers.Data) < n {
		buffers.Data = columnar.Bytes(make([]uint64, (n+n/8+7)/8))
	}
	return buffers.Data[:n]
}

func concatFixed(dt arrow.DataType, batches []*columnar.Batch, c, rows, width int, buffers *columnar.Vector) *columnar.Vector {
	out := &columnar.Vector{Type: dt, Len: rows, Data: dataBuffer(buffers, rows*width)}
	at := 0
	for _, b := range batches {
		at += copy(out.Data[at:], b.Cols[c].Data[:b.Len*width])
	}
	concatValid(out, batches, c)
	return out
}

func concatStrings(dt arrow.DataType, batches []*columnar.Batch, c, rows int, buffers *columnar.Vector) (*columnar.Vector, error) {
	total := 0
	for _, b := range batches {
		if v := b.Cols[c]; b.Len > 0 {
			total += int(v.Offsets[b.Len] - v.Offsets[0])
		}
	}
	if total > math.MaxInt32 {
		return nil, sqlstate.New(sqlstate.ProgramLimitExceeded, "the strings of one segment's column exceed 2 GiB").
			WithHint("Send fewer rows at a time.")
	}
	buffers.Offsets = append(slices.Grow(buffers.Offsets[:0], rows+1), 0)
	out := &columnar.Vector{Type: dt, Len: rows, Data: dataBuffer(buffers, total)[:0], Offsets: buffers.Offsets}
	for _, b := range batches {
		if b.Len == 0 {
			continue
		}
		v := b.Cols[c]
		shift := int32(len(out.Data)) - v.Offsets[0]
		out.Data = append(out.Data, v.Data[v.Offsets[0]:v.Offsets[b.Len]]...)
		ends := out.Offsets[len(out.Offsets):][:b.Len]
		for i, o := range v.Offsets[1:][:len(ends)] {
			ends[i] = o + shift
		}
		out.Offsets = out.Offsets[:len(out.Offsets)+b.Len]
	}
	concatValid(out, batches, c)
	return out, nil
}

func concatValid(out *columnar.Vector, batches []*columnar.Batch, c int) {
	at := 0
	for _, b := range batches {
		if v := b.Cols[c].Valid; v != nil {
			if out.Valid == nil {
				out.Valid = columnar.NewBitmap(out.Len)
			}
			columnar.CopyBits(out.Valid, at, v, 0, b.Len)
		}
		at += b.Len
	}
}

// Concat returns the values of several vectors as one flat vector.
func Concat(dt arrow.DataType, vectors []*columnar.Vector) (*columnar.Vector, error) {
	batches, rows := make([]*columnar.Batch, len(vectors)), 0
	for i, v := range vectors {
		flat, err := v.Flatten()
		if err != nil || len(vectors) == 1 {
			return flat, err
		}
		batches[i], rows = &columnar.Batch{Len: v.Len, Cols: []*columnar.Vector{flat}}, rows+v.Len
	}
	return gatherVectors(dt, batches, 0, rows, new(columnar.Vector))
}

// EncodeSelected encodes the rows sel of flat columns in that order. It calls yield between its steps.
func EncodeSelected(format encoding.Format, table *catalog.Table, columns []*columnar.Vector, sel []int32, yield func()) (*Segment, error) {
	return encodeSegment(format, encoding.Thorough, table, len(sel), yield, func(c int, buffers *columnar.Vector) (flat, _ *columnar.Vector, _ error) {
		yield()
		flat = columnar.Gather(columns[c], sel, &columnar.Vector{Data: buffers.Data, Offsets: buffers.Offsets})
		if cap(flat.Data) > cap(buffers.Data) {
			buffers.Data = flat.Data
		}
		return flat, nil, nil
	})
}
