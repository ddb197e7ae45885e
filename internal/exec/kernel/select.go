package kernel

import (
	"skein/columnar"
	"skein/internal/base/bitmap"
	"skein/internal/exec/vec"
)

// SelectTrue appends the rows where a boolean vector is true.
func SelectTrue(v *columnar.Vector, n int, sel, dst []int32) []int32 {
	if v.Const {
		if v.Len > 0 && !v.IsNull(0) && v.Data[0] != 0 {
			return vec.AppendRows(dst, sel, n)
		}
		return dst
	}
	base := len(dst)
	if sel == nil {
		dst = chooseAll(NE, v.Data[:n], 0, dst)
	} else {
		dst = chooseSome(NE, v.Data, 0, sel, dst)
	}
	return DropNulls(v.Valid, dst, base)
}

// DropNulls removes the rows that are NULL in valid from dst[base:].
func DropNulls(valid []byte, dst []int32, base int) []int32 {
	if valid == nil {
		return dst
	}
	return dst[:base+bitmap.Keep(dst[base:], dst[base:], valid)]
}
