// Package bitmap has the inner loops over validity bitmaps. Bit i of a bitmap is bit i%8
// of byte i/8.
package bitmap

// step is the number of rows that the vector kernels handle at once.
const step = 16

// At returns bit i.
func At(bits []byte, i int32) byte { return bits[i>>3] >> (i & 7) & 1 }

// Gather copies the bits of src at rows to dst, from bit at on. It keeps the earlier bits
// of dst and clears the later ones in the last byte.
func Gather(dst []byte, at int, src []byte, rows []int32) {
	for len(rows) > 0 {
		if at&7 == 0 && len(rows) >= step {
			if done := gatherVector(dst[at>>3:], src, rows); done > 0 {
				at, rows = at+done, rows[done:]
				continue
			}
		}
		if at&7 == 0 && len(rows) >= 8 {
			r := rows[:8]
			dst[at>>3] = At(src, r[0]) | At(src, r[1])<<1 | At(src, r[2])<<2 | At(src, r[3])<<3 |
				At(src, r[4])<<4 | At(src, r[5])<<5 | At(src, r[6])<<6 | At(src, r[7])<<7
			at, rows = at+8, rows[8:]
			continue
		}
		dst[at>>3] = dst[at>>3]&(1<<(at&7)-1) | At(src, rows[0])<<(at&7)
		at, rows = at+1, rows[1:]
	}
}

// Keep writes to out the rows whose bit is set, and returns their number. out may be rows.
func Keep(out, rows []int32, bits []byte) int {
	out = out[:len(rows)]
	done, n := keepVector(out, rows, bits)
	for _, row := range rows[done:] {
		out[n] = row
		n += int(At(bits, row))
	}
	return n
}
