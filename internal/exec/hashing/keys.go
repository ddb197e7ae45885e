package hashing

import (
	"encoding/binary"
	"hash/maphash"
	"math"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/bitmap"
	"skein/internal/exec/kernel"
	"skein/internal/exec/mem"
	"skein/internal/exec/shorttext"
	"skein/internal/exec/vec"
	"skein/internal/types/coltype"
	"skein/sqlstate"
)

// keyShape is how the key columns of a hash table are represented.
type keyShape uint8

const (
	wordShape  keyShape = iota // one column of at most 8 bytes
	wideShape                  // fixed-width columns of at most maxWide bytes together
	bytesShape                 // anything else
)

// wideKey is a packed key of fixed-width columns. The lower half of rest is a null bitmap, and the upper half holds
// further columns.
type wideKey struct {
	lo, hi uint64
	rest   uint64
}

func (w *wideKey) equals(o *wideKey) bool { return (w.lo^o.lo)|(w.hi^o.hi)|(w.rest^o.rest) == 0 }

// maxWide is how many bytes of columns a wideKey holds.
const maxWide = 20

// KeyEncoder converts key columns to hash table keys. Each goroutine needs its own
// encoder. All encoders of one table must have the same seed.
type KeyEncoder struct {
	shape     keyShape
	cols      []int
	types     []arrow.DataType
	seed      Seed
	slots     []wideSlot  // of wideShape, by column
	interners []*interner // of wideShape, by column: of strings, else nil
	// unhashed skips hashing single-word keys, for tables that index by value.
	unhashed bool
	noNulls  bool // in the selected rows

	// The keys of the encoded rows. Of wordShape, and of bytesShape with one
	// column, nulls (nil when there are none) marks null keys.
	n      int
	hashes []uint64
	words  []uint64
	nulls  []bool
	wide   []wideKey
	data   []byte // bytesShape: key i is data[starts[i]:ends[i]]
	starts []int32
	ends   []int32
	short  []shorttext.Text // bytesShape: the same keys, packed

	nullBuf []bool
	arena   []byte
	encoded vec.KeyColumns
	entries entryIDs

	open, candidates []int32 // scratch of the tables
}

// wideSlot is the place of a column in a wideKey.
type wideSlot struct {
	word  uint8 // 0 for lo, 1 for hi, 2 for rest
	shift uint
	mask  uint64
}

// NewKeyEncoder returns an encoder for the columns cols, which have the given physical
// types.
func NewKeyEncoder(cols []int, types []arrow.DataType, seed Seed) (*KeyEncoder, error) {
	k := &KeyEncoder{cols: cols, types: types, seed: seed}
	total, fixed := 0, true
	for _, t := range types {
		w := columnar.Width(t)
		if w == 0 && coltype.LayoutOf(t) != coltype.Bytes && !vec.HasEncodedKey(t) || w > 0 && !vec.SupportedWidth(w) {
			return nil, sqlstate.New(sqlstate.FeatureNotSupported, "type %s cannot be a key of GROUP BY or a join", t)
		}
		fixed = fixed && w > 0
		total += w
	}
	switch {
	case len(types) == 1 && fixed && total <= 8:
		k.shape = wordShape
	case fixed && total <= maxWide:
		k.shape = wideShape
		widths := make([]int, len(types))
		for i, t := range types {
			widths[i] = columnar.Width(t)
		}
		k.slots = placeWide(widths)
	default:
		k.shape = bytesShape
	}
	return k, nil
}

// NewTable returns an empty hash table for the encoder's keys.
func (k *KeyEncoder) NewTable(acct *mem.Account) Table { return newKeyTable(k.shape, acct) }

// AssumeNoNulls promises that no selected row will have a NULL key.
func (k *KeyEncoder) AssumeNoNulls() { k.noNulls = true }

func (k *KeyEncoder) Len() int { return k.n }

// Hashes returns the hash of each encoded row. All NULL keys have the same hash.
func (k *KeyEncoder) Hashes() []uint64 {
	// Encode hashes the arbitrary bytes under a NULL, because the tables look at k.nulls first.
	for i, null := range k.nulls {
		if null {
			k.hashes[i] = 0
		}
	}
	return k.hashes[:k.n]
}

// placeWide assigns columns to the words of a wideKey, widest first: as widths
// are powers of two no column straddles the words.
func placeWide(widths []int) []wideSlot {
	slots := make([]wideSlot, len(widths))
	used := uint(0)
	for _, width := range []int{16, 8, 4, 2, 1} {
		for i, w := range widths {
			if w != width {
				continue
			}
			bits := uint(width) * 8
			slots[i] = wideSlot{word: uint8(used / 64), shift: used % 64, mask: math.MaxUint64}
			if slots[i].word == 2 {
				slots[i].shift += 32 // above the nulls
			}
			if bits < 64 {
				slots[i].mask = 1<<bits - 1
			}
			used += bits
		}
	}
	return slots
}

// Encode computes keys and hashes of the selected rows.
func (k *KeyEncoder) Encode(cols []*columnar.Vector, sel []int32, n int) {
	if sel != nil {
		n = len(sel)
	}
	k.n = n
	k.nulls = nil
	k.hashes = vec.Resize(k.hashes, n)
	switch k.shape {
	case wordShape:
		v := cols[k.cols[0]]
		k.words = vec.Resize(k.words, n)
		LoadWords(k.words, v, sel)
		k.markNulls(v, sel)
		if !k.unhashed {
			k.hashWords()
		}
	case wideShape:
		k.encodeWide(cols, sel)
		for i := range k.wide {
			w := &k.wide[i]
			h := w.hi
			if w.rest != 0 {
				h ^= Mix64(w.rest, k.seed.word)
			}
			k.hashes[i] = Mix64(w.lo^Mix64(h, k.seed.word), k.seed.word)
		}
	default:
		if cols = k.encoded.Of(cols, k.cols, sel, n); len(k.cols) == 1 {
			k.encodeString(cols[k.cols[0]], sel)
		} else {
			k.encodeRows(cols, sel)
		}
		k.hashBytes()
	}
}

// hashBytes packs and hashes keys of bytesShape.
func (k *KeyEncoder) hashBytes() {
	k.short = vec.Resize(k.short, k.n)
	allShort := shorttext.PackRanges(k.short, k.data, k.starts, k.ends, vec.Rows(nil, k.n))
	hashes, first, second := k.hashes[:len(k.short)], k.seed.word, windowSeeds[1]
	for i, key := range k.short {
		hashes[i] = Mix64(foldProduct(key.Low^first, key.High^second), first)
	}
	for i := 0; !allShort && i < k.n; i++ {
		if k.short[i].IsLong() {
			hashes[i] = maphash.Bytes(k.seed.bytes, k.data[k.starts[i]:k.ends[i]])
		}
	}
}

func (k *KeyEncoder) hashWords() {
	hashes, seed := k.hashes[:len(k.words)], k.seed.word
	for i, w := range k.words {
		hashes[i] = Mix64(w, seed)
	}
}

func (k *KeyEncoder) markNulls(v *columnar.Vector, sel []int32) {
	if k.noNulls || !vec.MayHaveNulls(v) {
		return
	}
	k.nullBuf = vec.Resize(k.nullBuf, k.n)
	nulls, mask := k.nullBuf, int32(kernel.RowMask(v))
	for i, row := range vec.Rows(sel, k.n) {
		nulls[i] = bitmap.At(v.Valid, row&mask) == 0
	}
	k.nulls = k.nullBuf
}

func (k *KeyEncoder) encodeWide(cols []*columnar.Vector, sel []int32) {
	k.wide = vec.Resize(k.wide, k.n)
	clear(k.wide)
	for c, slot := range k.slots {
		v := cols[k.cols[c]]
		switch {
		case k.interners != nil && k.interners[c] != nil:
			k.words = vec.Resize(k.words, k.n)
			for i, code := range k.interners[c].codes {
				k.words[i] = uint64(uint32(code))
			}
			k.pack(slot)
		case columnar.Width(v.Type) == 16:
			k.packWide(v, sel)
		default:
			k.words = vec.Resize(k.words, k.n)
			k.loadNarrow(v, sel)
			k.pack(slot)
		}
		if k.noNulls || !vec.MayHaveNulls(v) {
			continue
		}
		mask := int32(kernel.RowMask(v))
		for i, row := range vec.Rows(sel, k.n) {
			if bitmap.At(v.Valid, row&mask) == 0 {
				k.wide[i].clearColumn(slot, columnar.Width(v.Type) == 16)
				k.wide[i].rest |= 1 << c
			}
		}
	}
}

// clearColumn zeroes a column of the key whose value is NULL.
func (w *wideKey) clearColumn(slot wideSlot, whole bool) {
	switch {
	case whole:
		w.lo, w.hi = 0, 0
	case slot.word == 2:
		w.rest &^= slot.mask << slot.shift
	case slot.word == 1:
		w.hi &^= slot.mask << slot.shift
	default:
		w.lo &^= slot.mask << slot.shift
	}
}

// loadNarrow is LoadWords with floats of 4 bytes kept at that width.
func (k *KeyEncoder) loadNarrow(v *columnar.Vector, sel []int32) {
	LoadWords(k.words, v, sel)
	if v.Type.ID() != arrow.FLOAT32 {
		return
	}
	for i, w := range k.words {
		k.words[i] = uint64(math.Float32bits(float32(math.Float64frombits(w))))
	}
}

func (k *KeyEncoder) pack(slot wideSlot) {
	wide, mask, shift := k.wide[:len(k.words)], slot.mask, slot.shift&63
	switch slot.word {
	case 0:
		for i, w := range k.words {
			wide[i].lo |= (w & mask) << shift
		}
	case 1:
		for i, w := range k.words {
			wide[i].hi |= (w & mask) << shift
		}
	default:
		for i, w := range k.words {
			wide[i].rest |= (w & mask) << shift
		}
	}
}

func (k *KeyEncoder) packWide(v *columnar.Vector, sel []int32) {
	if v.Type.ID() == arrow.INTERVAL_MONTH_DAY_NANO {
		vals := columnar.Values[arrow.MonthDayNanoInterval](v)
		for i := range k.wide {
			row := vec.RowAt(sel, i)
			if v.Const {
				row = 0
			}
			hi, lo := coltype.IntervalKey(vals[row])
			k.wide[i].lo, k.wide[i].hi = lo, uint64(hi)
		}
		return
	}
	vals := columnar.Values[vec.Word128](v)
	for i := range k.wide {
		row := vec.RowAt(sel, i)
		if v.Const {
			row = 0
		}
		k.wide[i].lo, k.wide[i].hi = vals[row][0], vals[row][1]
	}
}

// encodeString lets the keys alias the bytes of the one key column.
func (k *KeyEncoder) encodeString(v *columnar.Vector, sel []int32) {
	k.starts, k.ends = vec.Resize(k.starts, k.n), vec.Resize(k.ends, k.n)
	k.markNulls(v, sel)
	// Without a dictionary, Codes may be a buffer that is kept for another batch.
	offsets, codes := v.Offsets, []int32(nil)
	k.data = v.Data
	if v.Dict != nil {
		offsets, codes, k.data = v.Dict.Offsets, v.Codes, v.Dict.Data
	}
	for i := range k.starts {
		at := int32(vec.RowAt(sel, i))
		if k.nulls != nil && k.nulls[i] {
			k.starts[i], k.ends[i] = 0, 0
			continue
		}
		if v.Const {
			at = 0
		}
		if codes != nil {
			at = codes[at]
		}
		k.starts[i], k.ends[i] = offsets[at], offsets[at+1]
	}
}

// encodeRows writes one record per row: a null bitmap, then the columns,
// strings behind their length. Nulls are written as zero or empty.
func (k *KeyEncoder) encodeRows(cols []*columnar.Vector, sel []int32) {
	k.starts, k.ends = vec.Resize(k.starts, k.n), vec.Resize(k.ends, k.n)
	header := (len(k.cols) + 7) / 8
	fixed := header
	for _, t := range k.types {
		if w := columnar.Width(t); w > 0 {
			fixed += w
		} else {
			fixed += 4
		}
	}
	for i := range k.ends {
		k.ends[i] = int32(fixed)
	}
	for c, t := range k.types {
		if columnar.Width(t) == 0 {
			k.addLengths(cols[k.cols[c]], sel)
		}
	}
	pos := int32(0)
	for i, size := range k.ends {
		k.starts[i] = pos
		k.ends[i] = pos + int32(header) // write position until all columns are in
		pos += size
	}
	k.arena = mem.ReuseBytes(k.arena, int(pos))
	clear(k.arena)
	k.data = k.arena
	for c := range k.types {
		k.writeColumn(c, cols[k.cols[c]], sel)
	}
}

func (k *KeyEncoder) addLengths(v *columnar.Vector, sel []int32) {
	for i := range k.ends {
		if row := vec.RowAt(sel, i); !v.IsNull(row) {
			k.ends[i] += int32(len(v.BytesAt(row)))
		}
	}
}

func (k *KeyEncoder) writeColumn(c int, v *columnar.Vector, sel []int32) {
	if v.Valid != nil {
		for i, start := range k.starts {
			if v.IsNull(vec.RowAt(sel, i)) {
				k.data[int(start)+c>>3] |= 1 << (c & 7)
			}
		}
	}
	isNull := func(i int) bool { return v.Valid != nil && k.data[int(k.starts[i])+c>>3]&(1<<(c&7)) != 0 }
	width := columnar.Width(v.Type)
	switch width {
	case 0:
		for i, at := range k.ends {
			size := 0
			if !isNull(i) {
				s := v.BytesAt(vec.RowAt(sel, i))
				size = copy(k.data[at+4:], s)
				binary.LittleEndian.PutUint32(k.data[at:], uint32(size))
			}
			k.ends[i] = at + 4 + int32(size)
		}
	case 16:
		k.wide = vec.Resize(k.wide, k.n)
		k.packWide(v, sel)
		for i, at := range k.ends {
			if !isNull(i) {
				binary.LittleEndian.PutUint64(k.data[at:], k.wide[i].lo)
				binary.LittleEndian.PutUint64(k.data[at+8:], k.wide[i].hi)
			}
			k.ends[i] = at + 16
		}
	default:
		k.words = vec.Resize(k.words, k.n)
		k.loadNarrow(v, sel)
		for i, at := range k.ends {
			if !isNull(i) {
				for j, w := 0, k.words[i]; j < width; j++ {
					k.data[int(at)+j] = byte(w >> (8 * j))
				}
			}
			k.ends[i] = at + int32(width)
		}
	}
}

// keyBytes is how many bytes the encoded keys of bytesShape have together.
func (k *KeyEncoder) keyBytes() int {
	total := 0
	for i := range k.starts {
		total += int(k.ends[i] - k.starts[i])
	}
	return total
}
