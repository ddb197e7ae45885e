package operator

import (
	"bytes"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/vec"
)

// listReader turns some elements of a column of lists into a column. Elements that lie together are not copied, and
// the texts of a constant list become a dictionary.
type listReader struct {
	elements *columnar.Vector
	picked   []int32 // positions in elements
	shown    bool    // out has the picked elements already

	constant *columnar.Vector // a copy of the texts of the last constant list
	distinct bool             // they can be a dictionary

	out, gathered columnar.Vector
	valid         []byte
	short         []int64
}

// pick selects an element of each row's list by its position from 1. The position 0 selects any element, of which
// there must be one. It returns a bound on the size of the variable-length values.
func (r *listReader) pick(lists *columnar.Vector, rows []int32, positions []int64) int {
	r.elements, r.picked = lists.Children[0], vec.Resize(r.picked, len(rows))
	picked, offsets, mask, gaps := r.picked, lists.Offsets, kernel.RowMask(lists), int32(0)
	for i, row := range rows {
		picked[i] = max(offsets[int(row)&mask]+int32(positions[i])-1, 0)
		gaps |= picked[i] - picked[0] - int32(i)
	}
	switch r.shown = true; {
	case lists.Const && len(rows) > r.elements.Len && r.makeDictionary():
		r.out = columnar.Vector{Type: r.elements.Type, Len: len(rows), Dict: r.constant, Codes: picked}
	case gaps == 0 && len(rows) > 0:
		r.elements.SliceTo(&r.out, int(picked[0]), int(picked[0])+len(rows))
	default:
		r.shown = false
		return vec.RowsBytes(lists.Children, picked)
	}
	return vec.VariableBytes(&columnar.Batch{Cols: []*columnar.Vector{&r.out}, Len: len(rows)})
}

// makeDictionary reports whether the elements are distinct texts, and then has them in r.constant. Consumers may keep
// a dictionary, and recognize it by its address, so it is a copy that lasts while the texts are the same.
func (r *listReader) makeDictionary() bool {
	v := r.elements
	if v.Type.ID() != arrow.STRING || v.Dict != nil || vec.MayHaveNulls(v) || len(v.Data) > vec.BatchBytes {
		return false
	}
	if r.constant == nil || !slices.Equal(r.constant.Offsets, v.Offsets) || !bytes.Equal(r.constant.Data, v.Data) {
		seen := make(map[string]bool, v.Len)
		for i := range v.Len {
			seen[string(v.BytesAt(i))] = true
		}
		r.constant, r.distinct = v.Clone(), len(seen) == v.Len
		r.constant.Valid = nil
	}
	return r.distinct
}

// read returns the picked elements in their physical type. The rows that present lacks are NULL, unless it is nil.
func (r *listReader) read(present []byte) *columnar.Vector {
	if !r.shown {
		r.out = *columnar.Gather(r.elements, r.picked, &r.gathered)
	}
	if present != nil && r.out.Valid == nil {
		r.out.Valid = present
	} else if present != nil {
		r.valid = columnar.AndBitmaps(r.valid, r.out.Valid, present, r.out.Len)
		r.out.Valid = r.valid
	}
	if dt := catalog.PhysicalType(r.out.Type); dt.ID() != r.out.Type.ID() { // A list holds a short decimal in 128 bits.
		r.short = vec.Resize(r.short, r.out.Len)
		for i, wide := range columnar.Values[[2]int64](&r.out)[:r.out.Len] {
			r.short[i] = wide[0]
		}
		r.out.Type, r.out.Data = dt, columnar.Bytes(r.short)
	}
	return &r.out
}
