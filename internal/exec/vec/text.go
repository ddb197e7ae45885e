package vec

import "skein/columnar"

// Text reads the strings of a vector in any encoding, with fewer indirections than
// Vector.BytesAt.
type Text struct {
	data, valid    []byte
	offsets, codes []int32
	mask           int // of a row's position; 0 for a constant
}

// TextOf returns the reader of a text or binary vector.
func TextOf(v *columnar.Vector) Text {
	t := Text{data: v.Data, valid: v.Valid, offsets: v.Offsets, mask: -1}
	if v.Dict != nil {
		t.data, t.offsets, t.codes = v.Dict.Data, v.Dict.Offsets, v.Codes
	}
	if v.Const {
		t.mask = 0
	}
	return t
}

// At returns the string of a row. NULL is empty.
func (t *Text) At(row int) []byte {
	row &= t.mask
	if t.valid != nil && t.valid[row>>3]>>(row&7)&1 == 0 {
		return nil
	}
	if t.codes != nil {
		row = int(t.codes[row])
	}
	return t.data[t.offsets[row]:t.offsets[row+1]]
}

// AppendString is append(dst, s...). It copies a short string without a call, and may
// overwrite spare capacity of dst.
func AppendString(dst, s []byte) []byte {
	const short = 32
	if n := len(dst); len(s) <= short && cap(s) >= short && cap(dst)-n >= short {
		*(*[short / 2]byte)(dst[n : n+short]) = [short / 2]byte(s[:short])
		*(*[short / 2]byte)(dst[n+short/2 : n+short]) = [short / 2]byte(s[short/2 : short])
		return dst[:n+len(s)]
	}
	return append(dst, s...)
}
