package shred

import (
	"skein/columnar"
	"skein/internal/types/docpath"
)

// This file keeps the dictionary of a field in the column of its path.

// findDictionary sets the dictionary of the output, if the rows [from, to) are best read as codes of the only field.
func (r *Reader) findDictionary(from, to int) error {
	p := r.plan
	s, c := &p.steps[0], &r.cursors[0]
	unchanged := p.width() == 0 && s.op == writeText && p.storesForm(s.field)
	r.out.dict = nil
	if len(p.steps) > 1 || !unchanged && s.op != searchDocument {
		return nil
	}
	c.next, c.limit = 0, 0
	for row := from; row < to && c.next == c.limit; row = blockEnd(row, to) {
		if err := c.seek(r.store, s.field, row, blockEnd(row, to), p.header.rows); err != nil {
			return err
		}
	}
	if c.next == c.limit {
		return nil
	}
	if !c.values.has(c.next) {
		if err := c.load(r.store, s.field); err != nil {
			return err
		}
	}
	switch v := c.values.vector; {
	case v.Const && !v.IsNull(0): // Only a whole piece is such a constant.
		text := v.BytesAt(0)
		r.out.dict = &columnar.Vector{Type: v.Type, Len: 1, Data: text, Offsets: []int32{0, int32(len(text))}}
	case v.Dict != nil && (unchanged || v.Dict.Len <= to-from):
		r.out.dict = v.Dict
	}
	return nil
}

// mappedDictionary is the values of a path in the entries of a dictionary of documents.
type mappedDictionary struct {
	documents *columnar.Vector
	values    *columnar.Vector // by entry; text has a dictionary of its own
}

// apply replaces the coded documents of a vector by their values. The vector has a validity.
func (m *mappedDictionary) apply(path docpath.Path, v *columnar.Vector) error {
	if m.documents != v.Dict {
		values, err := Extract(path, v.Dict)
		if err != nil {
			return err
		}
		if text := path.As == docpath.AsText || path.As == docpath.AsJSON; text && !values.Const {
			values = withDictionary(values)
		}
		m.documents, m.values = v.Dict, values
	}
	valid := v.Valid
	switch *v = *columnar.Gather(m.values, v.Codes, nil); {
	case v.Const: // No entry has the path.
		clear(valid)
	case v.Valid != nil:
		valid = columnar.AndBitmaps(nil, valid, v.Valid, v.Len)
	}
	v.Valid = valid
	return nil
}

// withDictionary returns flat text as codes of distinct entries.
func withDictionary(v *columnar.Vector) *columnar.Vector {
	dict, known := &columnar.Vector{Type: v.Type, Offsets: []int32{0}}, map[string]int32{}
	out := &columnar.Vector{Type: v.Type, Len: v.Len, Valid: v.Valid, Codes: make([]int32, v.Len), Dict: dict}
	for row := range v.Len {
		text := v.BytesAt(row)
		code, ok := known[string(text)]
		if !ok && !v.IsNull(row) {
			code, dict.Data = int32(dict.Len), append(dict.Data, text...)
			known[string(text)], dict.Offsets, dict.Len = code, append(dict.Offsets, int32(len(dict.Data))), dict.Len+1
		}
		out.Codes[row] = code
	}
	return out
}
