package partition

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/mem"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/vec"
)

// narrower stores the counts and sums of partial states as the smallest integers that hold them. The state of a sum has
// 16 bytes, although that of a single row is only the row's value.
type narrower struct {
	schema  *arrow.Schema // of a new store
	columns []int         // that may be narrowed
	narrow  []*columnar.Vector
	cols    []*columnar.Vector
}

func newNarrower(schema *arrow.Schema, keys []int) narrower {
	var n narrower
	fields := slices.Clone(schema.Fields())
	for i, f := range fields {
		if id := f.Type.ID(); (id == arrow.INT64 || id == arrow.DECIMAL128) && !slices.Contains(keys, i) {
			fields[i].Type = catalog.SmallInt
			n.columns = append(n.columns, i)
		}
	}
	n.schema, n.narrow = arrow.NewSchema(fields, nil), vec.ChildVectors(nil, len(n.columns))
	return n
}

// fit returns the columns of b in the types of a store. It widens the stored columns that cannot hold them.
func (n *narrower) fit(b *columnar.Batch, store *rowstore.Store, acct *mem.Account) ([]*columnar.Vector, error) {
	n.cols = append(n.cols[:0], b.Cols...)
	for k, i := range n.columns {
		v, rows := b.Cols[i], vec.Rows(b.Sel, b.Len)
		if store.Cols[i].Width() == columnar.Width(v.Type) {
			continue
		}
		if v.Const {
			rows = vec.Rows(nil, 1)
		}
		if needed := smallestType(v, rows); columnar.Width(needed) > store.Cols[i].Width() {
			wider, err := widenColumn(store.Cols[i], needed, acct)
			if err != nil {
				return nil, err
			}
			store.Cols[i] = wider
		}
		if stored := store.Cols[i]; stored.Width() < columnar.Width(v.Type) {
			narrow(v, rows, stored.Type(), n.narrow[k])
			n.cols[i] = n.narrow[k]
		}
	}
	return n.cols, nil
}

// smallestType returns the smallest type that holds some rows of v. It may consider the values under NULLs.
func smallestType(v *columnar.Vector, rows []int32) arrow.DataType {
	var bits, excess int64
	switch {
	case vec.AllNull(v):
	case columnar.Width(v.Type) == 8:
		values := columnar.Values[int64](v)
		for _, row := range rows {
			bits |= values[row] ^ values[row]>>63
		}
	default:
		values := columnar.Values[[2]int64](v)
		for _, row := range rows {
			low, high := values[row][0], values[row][1]
			bits |= low ^ low>>63
			excess |= high ^ low>>63
		}
	}
	switch {
	case excess != 0:
		return v.Type
	case bits < 1<<15:
		return catalog.SmallInt
	case bits < 1<<31:
		return catalog.Integer
	}
	return catalog.BigInt
}

// narrow writes some rows of v to the same rows of out, as integers of a smaller type. out shares the bitmap of v.
func narrow(v *columnar.Vector, rows []int32, to arrow.DataType, out *columnar.Vector) {
	out.Type, out.Len, out.Const, out.Valid = to, v.Len, v.Const, v.Valid
	out.Data = mem.ReuseBytes(out.Data, physicalLen(v)*columnar.Width(to))
	words, stride := columnar.Values[int64](v), columnar.Width(v.Type)/8
	switch {
	case vec.AllNull(v):
		clear(out.Data)
	case to.ID() == arrow.INT16:
		truncate(columnar.Values[int16](out), words, stride, rows)
	case to.ID() == arrow.INT32:
		truncate(columnar.Values[int32](out), words, stride, rows)
	default:
		truncate(columnar.Values[int64](out), words, stride, rows)
	}
}

func physicalLen(v *columnar.Vector) int {
	if v.Const {
		return 1
	}
	return v.Len
}

func truncate[T int16 | int32 | int64](out []T, words []int64, stride int, rows []int32) {
	for _, row := range rows {
		out[row] = T(words[int(row)*stride])
	}
}

// widen writes the integers of v to out, in a larger type. out shares the bitmap of v.
func widen(v *columnar.Vector, to arrow.DataType, out *columnar.Vector) {
	out.Type, out.Len, out.Const, out.Valid = to, v.Len, v.Const, v.Valid
	n := physicalLen(v)
	out.Data = mem.ReuseBytes(out.Data, n*columnar.Width(to))
	switch v.Type.ID() {
	case arrow.INT16:
		extend(columnar.Values[int16](v)[:n], out)
	case arrow.INT32:
		extend(columnar.Values[int32](v)[:n], out)
	default:
		extend(columnar.Values[int64](v)[:n], out)
	}
}

func extend[T int16 | int32 | int64](values []T, out *columnar.Vector) {
	switch columnar.Width(out.Type) {
	case 4:
		convert(columnar.Values[int32](out), values)
	case 8:
		convert(columnar.Values[int64](out), values)
	default:
		pairs := columnar.Values[[2]int64](out)[:len(values)]
		for i, x := range values {
			pairs[i][0], pairs[i][1] = int64(x), int64(x)>>63
		}
	}
}

func convert[To, From int16 | int32 | int64](out []To, values []From) {
	out = out[:len(values)]
	for i, x := range values {
		out[i] = To(x)
	}
}

// widenColumn moves the integers of a column to a new one of a larger type. After an error, the old column is intact.
func widenColumn(old *rowstore.Column, to arrow.DataType, acct *mem.Account) (*rowstore.Column, error) {
	wider, err := rowstore.NewColumn(to, acct)
	if err != nil {
		return nil, err
	}
	wider.KeepConstant()
	var stored, wide columnar.Vector
	var rows []int32
	for lo := 0; lo < old.Len(); lo += len(rows) {
		rows = vec.AppendRange(rows[:0], lo, min(lo+columnar.BatchRows, old.Len()))
		old.Gather(rows, &stored)
		widen(&stored, to, &wide)
		if err := wider.Append(&wide, nil, len(rows)); err != nil {
			wider.Free()
			return nil, err
		}
	}
	old.Free()
	return wider, nil
}
