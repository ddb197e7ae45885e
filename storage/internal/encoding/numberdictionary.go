package encoding

import (
	"math/bits"
	"slices"

	"skein/columnar"
	"skein/internal/base/threshold"
)

// numberDictionary finds the distinct values of 4, 8 or 16 bytes, by their bits. The zero value is ready.
type numberDictionary struct {
	table  []uint16 // code+1, by hash
	firsts []int32  // the first row of each code
	codes  []int32
}

// build returns the values in order of first occurrence, and each row's code. It returns nil unless that repays against
// an encoding of otherBits. The codes are valid until the next call.
func (d *numberDictionary) build(v *columnar.Vector, otherBits int,
	repays func(size, faster, rows int) bool) (entries *columnar.Vector, codes []int32) {
	if v.Len < threshold.CascadedValues.Int() {
		return nil, nil
	}
	// The search ends at the number of entries that cannot repay, which for most columns is after a few rows.
	pays := func(entries int) bool {
		return repays(v.Len*bits.Len(uint(entries-1))+entries*otherBits/v.Len, otherBits, v.Len)
	}
	limit := min(maxDictionary, 1<<bits.Len(uint(v.Len/4)))
	for limit > 1 && !pays(limit/2+1) {
		limit /= 2
	}
	found := false
	switch width := columnar.Width(v.Type); {
	case limit == 1:
	case width == 4:
		found = assignCodes(d, columnar.Values[uint32](v)[:v.Len], 1, limit)
	case width == 8 || width == 16:
		found = assignCodes(d, columnar.Values[uint64](v)[:v.Len*width/8], width/8, limit)
	}
	if !found || len(d.firsts) == v.Len || !pays(len(d.firsts)) {
		return nil, nil
	}
	return columnar.Gather(&columnar.Vector{Type: v.Type, Len: v.Len, Data: v.Data}, d.firsts, nil), d.codes
}

// assignCodes sets the codes of values of one or two words. It gives up beyond limit entries, which is a power of two.
func assignCodes[T uint32 | uint64](d *numberDictionary, words []T, per, limit int) bool {
	const (
		probe     = 1024 // rows, among which even maxDictionary random values repeat
		maxProbes = 64   // bounds the work for values whose hashes collide
	)
	rows := len(words) / per
	d.table, d.firsts, d.codes = slices.Grow(d.table[:0], 4*limit)[:4*limit], d.firsts[:0], slices.Grow(d.codes[:0], rows)[:rows]
	clear(d.table)
	table, mask := d.table, uint64(4*limit-1)
	for row := range d.codes {
		a, b := words[row*per], words[row*per+per-1]
		hash := stringKey{a: uint64(a), b: uint64(b)}.hash()
		for slot := hash; ; slot++ {
			code := int32(table[slot&mask]) - 1
			if code < 0 {
				unique := row >= probe && len(d.firsts) > row-row/128
				if unique || len(d.firsts) == limit || slot-hash > maxProbes {
					return false
				}
				d.codes[row], d.firsts = int32(len(d.firsts)), append(d.firsts, int32(row))
				table[slot&mask] = uint16(len(d.firsts))
				break
			}
			if first := int(d.firsts[code]) * per; words[first] == a && words[first+per-1] == b {
				d.codes[row] = code
				break
			}
		}
	}
	return true
}
