package kernel

import (
	"slices"

	"skein/internal/exec/shorttext"
	"skein/internal/exec/vec"
)

// selectByOrder is Select for <, <=, > and >=. It compares short strings without a branch, and leaves the rest of the batch
// to the general loop once it meets a long one.
func (c *textComparer) selectByOrder(f *Frame, dst []int32) []int32 {
	a, b := f.Args[0], f.Args[1]
	if c.op == GT || c.op == LE {
		a, b = b, a
	}
	negate := uint64(BoolToInt(c.op == LE || c.op == GE))
	var left, right [128]shorttext.Text
	rest := vec.Rows(f.Sel, f.N)
	for rows := range slices.Chunk(rest, len(left)) {
		if !shorttext.Pack(left[:], a, rows) || !shorttext.Pack(right[:], b, rows) {
			return c.selectRows(c.order(f), rest, dst)
		}
		n := len(dst)
		dst = vec.Extend(dst, len(rows))
		for i, row := range rows {
			dst[n] = row
			n += int(left[i].Less(right[i]) ^ negate)
		}
		dst, rest = dst[:n], rest[len(rows):]
	}
	return dst
}
