package hashing

import (
	"math/bits"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/bitmap"
	"skein/internal/exec/kernel"
	"skein/internal/exec/vec"
)

// rowSeed is the same for all tables, so that a hash can stay with its row from one operator to the next.
var rowSeed = NewSeed()

// RowHasher hashes the keys of groups. A value has one hash in all encodings, within one
// process. The zero value is ready.
type RowHasher struct {
	hashes, words []uint64
	codes         []int32
	dicts         []entryHashes // by column
}

// HashesRows reports whether a RowHasher takes keys of these types.
func HashesRows(types []arrow.DataType) bool { return comparesByColumn(types) }

// TakesHashes reports whether a Grouper with keys of these types uses the hashes of a RowHasher.
func TakesHashes(types []arrow.DataType) bool {
	return HashesRows(types) && (len(types) > 1 || !vec.ExactPrefixes(types[0]))
}

// Hash returns the hash of the keys in each of some rows. It is valid until the next call.
func (h *RowHasher) Hash(keys []*columnar.Vector, rows []int32) []uint64 {
	h.hashes, h.words, h.dicts = vec.Resize(h.hashes, len(rows)), vec.Resize(h.words, len(rows)), kernel.Sized(h.dicts, len(keys))
	clear(h.hashes)
	for c, v := range keys {
		some, valid := rows, []byte(nil)
		if v.Const {
			some = rows[:min(1, len(rows))]
		} else if vec.MayHaveNulls(v) {
			valid = v.Valid
		}
		words := h.words[:len(some)]
		switch width := columnar.Width(v.Type); {
		case vec.AllNull(v):
		case !v.Const && width == 8:
			mixValues(h.hashes, columnar.Values[int64](v), valid, rows)
			continue
		case !v.Const && width == 4:
			mixValues(h.hashes, columnar.Values[int32](v), valid, rows)
			continue
		case v.Dict != nil:
			if entries := h.dicts[c].of(v.Dict, len(some)); len(entries) > 0 && !v.Const {
				mixEntries(h.hashes, entries, v.Codes, valid, rows)
				continue
			}
			h.loadCodes(v, some)
			hashTexts(words, v.Dict, h.codes)
		case width == 0 && v.Const:
			hashTexts(words, v, vec.Rows(nil, len(some)))
		case width == 0:
			hashTexts(words, v, some)
		case width == 16:
			hashWideColumn(words, v, some, func(x vec.Word128) uint64 { return x[0] ^ Mix64(x[1], rowSeed.word) })
		default:
			LoadWords(words, v, some)
		}
		hashNulls(words, v, some)
		hashes, seed, mask := h.hashes, rowSeed.word, kernel.RowMask(v)
		for i, hash := range hashes {
			hashes[i] = mixWord(hash, words[i&mask], seed)
		}
	}
	return h.hashes
}

// mixValues adds some rows of a column to their hashes. valid may be nil.
func mixValues[T int32 | int64](hashes []uint64, values []T, valid []byte, rows []int32) {
	seed := rowSeed.word
	if rows = rows[:len(hashes)]; valid == nil {
		for i, row := range rows {
			hashes[i] = mixWord(hashes[i], uint64(values[row]), seed)
		}
		return
	}
	for i, row := range rows {
		hashes[i] = mixWord(hashes[i], orNull(uint64(values[row]), valid, row), seed)
	}
}

// mixEntries is mixValues for a dictionary whose entries are hashed.
func mixEntries(hashes, entries []uint64, codes []int32, valid []byte, rows []int32) {
	seed := rowSeed.word
	if rows = rows[:len(hashes)]; valid == nil {
		for i, row := range rows {
			hashes[i] = mixWord(hashes[i], entries[codes[row]], seed)
		}
		return
	}
	for i, row := range rows {
		word := uint64(NullHash)
		if bitmap.At(valid, row) != 0 {
			word = entries[codes[row]]
		}
		hashes[i] = mixWord(hashes[i], word, seed)
	}
}

func mixWord(hash, word, seed uint64) uint64 { return Mix64(bits.RotateLeft64(hash, 23)^word, seed) }

func orNull(word uint64, valid []byte, row int32) uint64 {
	return NullHash ^ (NullHash^word)&-uint64(bitmap.At(valid, row))
}

// loadCodes fills h.codes. A NULL gets the code of any entry.
func (h *RowHasher) loadCodes(v *columnar.Vector, rows []int32) {
	h.codes = vec.Resize(h.codes, len(rows))
	codes, from, last, mask := h.codes[:len(rows)], v.Codes, uint32(v.Dict.Len-1), int32(kernel.RowMask(v))
	for i, row := range rows {
		codes[i] = int32(min(uint32(from[row&mask]), last))
	}
}
