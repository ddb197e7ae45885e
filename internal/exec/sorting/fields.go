package sorting

import (
	"bytes"
	"encoding/binary"
	"math"
	"math/bits"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/bitmap"
	"skein/internal/base/threshold"
	"skein/internal/exec/kernel"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/vec"
	"skein/internal/types/coltype"
	"skein/planner"
)

// fieldKind says which word a field takes from a row.
type fieldKind uint8

const (
	groupField   fieldKind = iota // the number of its group
	nullField                     // whether the key is NULL
	valueField                    // the key's prefix
	rankField                     // the rank of the key in its dictionary
	textField                     // 8 bytes of a string
	lengthField                   // the length of a string, which orders those that differ in trailing zeros
	uuidField                     // one half of a UUID
	encodedField                  // none: only the encoded keys order the rows further
	noField                       // none: all keys are used up
)

// fields walks through the sort keys of stored rows as a series of fields. A field has a word for
// each row. Rows sort as their words do, field by field.
type fields struct {
	store  *rowstore.Store
	keys   []planner.SortKey // from the current one on
	groups []int32           // by row
	kind   fieldKind
	skip   int  // bytes of the key in earlier fields
	longer bool // a string goes on after this field

	// Only the bits in which the words differ count: those of word-low, from bit zeros up to bit top.
	measured   bool
	low, high  uint64
	zeros, top int
	filler     uint64 // stands for NULL

	ranks map[int]dictionaryRanks // by column
}

type dictionaryRanks struct {
	of    *columnar.Vector
	ranks []uint64 // by code
}

// start moves to the first field. groups may be nil.
func (f *fields) start(store *rowstore.Store, groups []int32, keys []planner.SortKey) {
	f.store, f.groups, f.keys, f.measured, f.kind = store, groups, keys, false, groupField
	if groups == nil {
		f.startKey()
	}
}

func (f *fields) column() *rowstore.Column { return f.store.Cols[f.keys[0].Column] }

func (f *fields) startKey() {
	switch {
	case len(f.keys) == 0:
		f.kind = noField
	case f.column().Valid() != nil:
		f.kind = nullField
	default:
		f.startValue()
	}
}

func (f *fields) startValue() {
	dt := f.column().Type()
	dict, _ := f.column().Dictionary()
	switch f.skip = 0; {
	case dt.ID() == arrow.FIXED_SIZE_BINARY:
		f.kind = uuidField
	case !vec.HasPrefixes(dt):
		f.kind = encodedField
	case dict != nil:
		f.kind = rankField
	case coltype.LayoutOf(dt) == coltype.Bytes:
		f.kind = textField
	default:
		f.kind = valueField
	}
}

// advance moves from a measured field to the next one.
func (f *fields) advance() {
	switch f.measured = false; {
	case f.kind == groupField:
		f.startKey()
	case f.kind == nullField:
		f.startValue()
	case f.kind == textField && !f.longer:
		f.kind = lengthField
	case f.kind == textField || f.kind == uuidField && f.skip == 0:
		f.skip += 8
		if f.kind == textField && f.skip >= 8*threshold.RadixWords.Int() {
			f.kind = encodedField
		}
	case f.kind == valueField && f.column().Width() > 8 && (f.low == 0 || f.high == math.MaxUint64):
		f.kind = encodedField // large decimals share these two prefixes
	default:
		f.keys = f.keys[1:]
		f.startKey()
	}
}

// load writes the word of each row. The first call for a field measures it. Later calls must
// be for some of the same rows.
func (f *fields) load(words []uint64, rows []int32, cancelChecker *cancelChecker) {
	if !f.measured {
		f.longer = false
	}
	for lo := 0; lo < len(rows) && cancelChecker.proceed(min(len(rows), radixStep)); lo += radixStep {
		hi := min(lo+radixStep, len(rows))
		f.loadPart(words[lo:hi], rows[lo:hi])
	}
	if f.kind > nullField && f.column().Valid() != nil {
		f.fillNulls(words, rows, f.column().Valid())
	}
	if f.measured {
		return
	}
	low, high, first, differ := words[0], words[0], words[0], uint64(0)
	for _, word := range words {
		low, high, differ = min(low, word), max(high, word), differ|(word^first)
	}
	f.measured, f.low, f.high, f.top = true, low, high, bits.Len64(high-low)
	f.zeros = min(bits.TrailingZeros64(differ), f.top)
}

// fillNulls gives all NULLs the word of some value, which keeps the range small.
func (f *fields) fillNulls(words []uint64, rows []int32, valid []byte) {
	if !f.measured {
		f.filler = 1
		if i := slices.IndexFunc(rows, func(row int32) bool { return bitmap.At(valid, row) != 0 }); i >= 0 {
			f.filler = words[i]
		}
	}
	filler := f.filler
	for i, row := range rows {
		words[i] = filler ^ (words[i]^filler)&-uint64(bitmap.At(valid, row))
	}
}

func (f *fields) loadPart(words []uint64, rows []int32) {
	words = words[:len(rows)]
	if groups := f.groups; f.kind == groupField {
		for i, row := range rows {
			words[i] = uint64(groups[row])
		}
		return
	}
	key, col := f.keys[0], f.column()
	flip := -uint64(kernel.BoolToInt(key.Descending))
	switch f.kind {
	case nullField:
		valid, last := col.Valid(), byte(kernel.BoolToInt(!key.NullsFirst))
		for i, row := range rows {
			words[i] = uint64(bitmap.At(valid, row) ^ last)
		}
	case valueField:
		vec.Prefixes(words, &columnar.Vector{Type: col.Type(), Data: col.Fixed()}, rows, key.Descending, 0)
	case rankField:
		dict, codes := col.Dictionary()
		ranks := f.ranksOf(key.Column, dict)
		for i, row := range rows {
			words[i] = ranks[codes[row]] ^ flip
		}
	case textField:
		f.longer = loadText(words, col, rows, f.skip, flip) > f.skip+8 || f.longer
	case lengthField:
		data, ends := col.Strings()
		for i, row := range rows {
			words[i] = uint64(len(stringAt(data, ends, row))) ^ flip
		}
	case uuidField:
		data := col.Fixed()[f.skip:]
		for i, row := range rows {
			words[i] = binary.BigEndian.Uint64(data[16*int(row):]) ^ flip
		}
	}
}

func stringAt(data []byte, ends []int64, row int32) []byte {
	if row == 0 {
		return data[:ends[0]]
	}
	return data[ends[row-1]:ends[row]]
}

// loadText writes 8 bytes of each string from byte skip on, and returns the greatest length.
func loadText(words []uint64, col *rowstore.Column, rows []int32, skip int, flip uint64) (longest int) {
	data, ends := col.Strings()
	for i, row := range rows {
		s := stringAt(data, ends, row)
		if longest = max(longest, len(s)); skip+8 <= cap(s) {
			kept := uint(min(max(len(s)-skip, 0), 8))
			words[i] = binary.BigEndian.Uint64(s[skip:skip+8])&^(math.MaxUint64>>(8*kept)) ^ flip
		} else {
			words[i] = vec.WordAt(s, skip) ^ flip
		}
	}
	return longest
}

// ranksOf returns the rank of each entry of a column's dictionary.
func (f *fields) ranksOf(column int, dict *columnar.Vector) []uint64 {
	if known := f.ranks[column]; known.of == dict {
		return known.ranks
	}
	codes := vec.AppendRange(nil, 0, dict.Len)
	slices.SortFunc(codes, func(a, b int32) int { return bytes.Compare(dict.BytesAt(int(a)), dict.BytesAt(int(b))) })
	ranks := make([]uint64, dict.Len+1) // a NULL has code 0 even in an empty dictionary
	for rank, code := range codes {
		ranks[code] = uint64(rank)
	}
	if f.ranks == nil {
		f.ranks = map[int]dictionaryRanks{}
	}
	f.ranks[column] = dictionaryRanks{dict, ranks}
	return ranks
}
