package encoding

import (
	"cmp"
	"encoding/binary"
	"hash/maphash"
	"math/bits"
	"slices"

	"skein/columnar"
	"skein/internal/base/simd"
)

// shortString is the length up to which a stringKey holds the string itself.
const shortString = 24

// stringKey identifies a short string. Of a longer string it holds the hash, so the
// strings must be compared too.
type stringKey struct{ a, b, c, length uint64 }

// longStringSeed differs between processes. The codes do not depend on it, because they follow the order of the rows.
var longStringSeed = maphash.MakeSeed()

// keyMasks selects the bytes of a short string from three words, by its length.
var keyMasks = func() (masks [shortString + 1][3]uint64) {
	for n := range masks {
		for i := range n {
			masks[n][i/8] |= 0xff << (i % 8 * 8)
		}
	}
	return masks
}()

func (k stringKey) hash() uint64 {
	high, low := bits.Mul64(k.a^0x9e3779b97f4a7c15, k.b^0xd6e8feb86659fd93)
	high, low = bits.Mul64(high^low^k.length, k.c^0xa0761d6478bd642f)
	return high ^ low
}

// dictionaryBuilder finds the distinct strings of a vector. The zero value is ready.
type dictionaryBuilder struct {
	table   []int32     // code+1, by hash
	keys    []stringKey // by code
	firsts  []int32     // the first row of each code
	codes   []int32
	letters [256]int32 // code+1 of the strings of one byte
}

// MostEntries returns the size of the largest dictionary that repays for some rows of text.
func MostEntries(rows int) int {
	if rows < 8 {
		return 0
	}
	return min(rows/4+1, maxDictionary)
}

// build returns v with a dictionary of its strings in order of first occurrence, or v itself if too many are distinct. It
// keeps a dictionary that v has, which must come from a Deduplicator. The codes are valid until the next call.
func (d *dictionaryBuilder) build(v *columnar.Vector) *columnar.Vector {
	const probe = 2048 // rows after which a column with few repeats gets no dictionary
	limit := MostEntries(v.Len)
	if limit == 0 || v.Dict != nil {
		return v
	}
	d.keys, d.firsts, d.codes = d.keys[:0], d.firsts[:0], slices.Grow(d.codes[:0], v.Len)[:v.Len]
	d.resize(256)
	assign := d.assign
	if int(v.Offsets[v.Len]-v.Offsets[0]) == v.Len && simd.LongestStep(v.Offsets[:v.Len+1]) == 1 {
		assign, d.letters = d.assignLetters, [256]int32{}
	}
	for row := assign(v, 0); row < v.Len; row = assign(v, row+1) {
		// The first rows of a column with some thousand strings are mostly distinct too.
		if known := len(d.keys) - 1; known >= limit || row >= probe && known > row-row/16 || row >= 8*probe && known > row/2 {
			return v
		}
		if 4*len(d.keys) > len(d.table) {
			d.resize(2 * len(d.table))
		}
	}
	return &columnar.Vector{Type: v.Type, Len: v.Len, Valid: v.Valid, Codes: d.codes, Dict: columnar.Gather(v, d.firsts, nil)}
}

// number sets codes and firsts for all rows, however many are distinct.
func (d *dictionaryBuilder) number(v *columnar.Vector) {
	d.keys, d.firsts, d.codes = d.keys[:0], d.firsts[:0], slices.Grow(d.codes[:0], v.Len)[:v.Len]
	d.resize(4 << bits.Len(uint(v.Len-1)))
	for row := 0; row < v.Len; row++ {
		row = d.assign(v, row)
	}
}

// assign sets the codes from a row on. It stops at the first new string and returns its
// row, or else the number of rows.
func (d *dictionaryBuilder) assign(v *columnar.Vector, row int) int {
	data, offsets, table, keys, codes := v.Data, v.Offsets, d.table, d.keys, d.codes
	mask := uint64(len(table) - 1)
	for ; row < len(codes); row++ {
		from, to := int(offsets[row]), int(offsets[row+1])
		key := stringKey{length: uint64(to - from)}
		if key.length <= shortString {
			var padded [shortString]byte
			p, masks := &padded, &keyMasks[key.length]
			if from+shortString <= len(data) {
				p = (*[shortString]byte)(data[from:])
			} else {
				copy(padded[:], data[from:to])
			}
			key.a = binary.LittleEndian.Uint64(p[:]) & masks[0]
			key.b = binary.LittleEndian.Uint64(p[8:]) & masks[1]
			key.c = binary.LittleEndian.Uint64(p[16:]) & masks[2]
		} else {
			key.a = maphash.Bytes(longStringSeed, data[from:to])
		}
		for slot := key.hash() & mask; ; slot = (slot + 1) & mask {
			code := table[slot] - 1
			if code < 0 {
				d.keys, d.firsts = append(keys, key), append(d.firsts, int32(row))
				codes[row], table[slot] = int32(len(keys)), int32(len(d.keys))
				return row
			}
			known := &keys[code]
			if (known.a^key.a)|(known.b^key.b)|(known.c^key.c)|(known.length^key.length) == 0 &&
				(key.length <= shortString || string(v.BytesAt(int(d.firsts[code]))) == string(data[from:to])) {
				codes[row] = code
				break
			}
		}
	}
	return row
}

// assignLetters is assign for strings that all have one byte, such as flags.
func (d *dictionaryBuilder) assignLetters(v *columnar.Vector, row int) int {
	codes, letters := d.codes, v.Data[v.Offsets[0]:][:len(d.codes)]
	for ; row < len(codes); row++ {
		codes[row] = d.letters[letters[row]] - 1
		if codes[row] < 0 {
			codes[row] = int32(len(d.keys))
			d.keys, d.firsts = append(d.keys, stringKey{a: uint64(letters[row]), length: 1}), append(d.firsts, int32(row))
			d.letters[letters[row]] = int32(len(d.keys))
			break
		}
	}
	return row
}

// resize rebuilds the table with a number of slots, which is a power of two.
func (d *dictionaryBuilder) resize(slots int) {
	d.table = slices.Grow(d.table[:0], slots)[:slots]
	clear(d.table)
	mask := uint64(slots - 1)
	for code, key := range d.keys {
		slot := key.hash() & mask
		for d.table[slot] != 0 {
			slot = (slot + 1) & mask
		}
		d.table[slot] = int32(code + 1)
	}
}

// Entries returns the size of the dictionary that flat text would get, or else its number of rows.
func (e *Encoder) Entries(v *columnar.Vector) int { return cmp.Or(e.dictionary.build(v).Dict, v).Len }
