package segment

import (
	"slices"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/types/coltype"
	"skein/storage/internal/encoding"
)

// EncodePlain is EncodeYielding with the least effort. The strings of a single batch keep a small dictionary.
func EncodePlain(table *catalog.Table, batches []*columnar.Batch, yield func()) (*Segment, error) {
	rows := 0
	for _, b := range batches {
		rows += b.Rows()
	}
	column := func(c int, buffers *columnar.Vector) (v, _ *columnar.Vector, err error) {
		yield()
		if err := checkColumn(table, batches, c); err != nil {
			return nil, nil, err
		}
		if len(batches) == 1 && batches[0].Sel == nil && keepsDictionary(batches[0].Cols[c]) {
			return withUsedEntries(batches[0].Cols[c], buffers), nil, nil
		}
		v, err = gatherColumn(table, batches, c, rows, buffers)
		return v, nil, err
	}
	return encodeSegment(encoding.Blocked, encoding.Plain, table, rows, yield, column)
}

func keepsDictionary(v *columnar.Vector) bool {
	small := v.Dict != nil && !v.Const && v.Dict.Len <= threshold.PoolEntries.Int()
	return small && v.NullCount() < v.Len && !coltype.IsNumeric(v.Type) && !coltype.IsJSON(v.Type)
}

// withUsedEntries gives a vector the dictionary that a chunk needs: distinct entries in the order of their first rows.
// The result uses the Codes of buffers.
func withUsedEntries(v, buffers *columnar.Vector) *columnar.Vector {
	var used []int32
	known, renumbered := map[string]int32{}, make([]int32, v.Dict.Len)
	for _, row := range distinctRows(v) {
		entry := v.Codes[row]
		code, seen := known[string(v.Dict.BytesAt(int(entry)))]
		if !seen {
			code, used = int32(len(used)), append(used, entry)
			known[string(v.Dict.BytesAt(int(entry)))] = code
		}
		renumbered[entry] = code
	}
	codes := slices.Grow(buffers.Codes[:0], v.Len)[:v.Len]
	for row, entry := range v.Codes[:v.Len] {
		codes[row] = renumbered[min(uint32(entry), uint32(len(renumbered)-1))] // A NULL may have any code.
	}
	buffers.Codes = codes
	return &columnar.Vector{Type: v.Type, Len: v.Len, Valid: v.Valid, Codes: codes, Dict: columnar.Gather(v.Dict, used, nil)}
}
