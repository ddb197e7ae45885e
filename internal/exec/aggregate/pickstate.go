package aggregate

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"math/bits"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/mem"
	"skein/internal/exec/vec"
	"skein/internal/types/coltype"
)

// pickState keeps the value of the first or the last row of each group, in a stable sort order.
//
// A row's sort key has a head, which is a fixed-width prefix of the first key column, and a tail with the remainder.
// The head rejects most rows. Tails and values are read only for rows that have their group's best head at the end of a
// batch.
type pickState struct {
	in       Input
	order    []SortKey
	required []int // columns in which a NULL rules out the row
	last     bool
	width    int // of the value; 0 if it varies

	heads  []pickHead
	values []byte // of fixed width
	// rest holds for each group the length of the tail, the tail, and a packed value of
	// variable width. It is empty if there are neither.
	rest    sliceState[byte]
	hasRest bool

	words      []uint64 // by selected row: its head
	tags       []uint8
	candidates []int32
	tail       []byte
}

// pickHead orders rows by tag and then by word. The greater head wins.
type pickHead struct {
	word  uint64
	tag   uint8
	stale bool // the tail and the value are those of a row with a lower head
	null  bool // the value of fixed width
}

const (
	noRow = iota
	losingNull
	someValue
	winningNull
)

// headBytes is the size of the tag and the word, with which the key of a partial state begins.
const headBytes = 9

// largePickState is a pickState whose states vary in size.
type largePickState struct{ *pickState }

func (s largePickState) BatchEnd(lo, hi int) (int, error) { return s.rest.BatchEnd(lo, hi) }

// newPickState returns a pickState. Its partial state may be the value alone, if order
// reads no other column.
func newPickState(in Input, order []SortKey, required []int, last bool) Accumulator {
	if in.Merge {
		required = in.Columns[len(in.Columns)-1:]
	}
	s := &pickState{in: in, order: order, required: required, last: last, width: columnar.Width(in.Types[0])}
	s.rest.acct = in.Account
	// A key column that is no argument has an unknown type.
	exact := len(order) == 0
	if len(order) == 1 {
		at := slices.Index(in.Columns, order[0].Column)
		exact = at >= 0 && vec.ExactPrefixes(in.Types[at])
	}
	s.hasRest = s.width == 0 || in.Merge || !exact
	if s.hasRest {
		return largePickState{s}
	}
	return s
}

func (s *pickState) CanReturn(dt arrow.DataType) bool { return arrow.TypeEqual(dt, s.in.Types[0]) }

func (s *pickState) WinningOrder() (SortKey, bool) {
	if len(s.order) == 0 {
		return SortKey{}, false
	}
	key := s.order[0]
	return SortKey{Column: key.Column, Descending: key.Descending != s.last, NullsFirst: key.NullsFirst != s.last}, true
}

// hasKeys reports whether the input is partial states with their keys.
func (s *pickState) hasKeys() bool { return s.in.Merge && len(s.in.Columns) > 1 }

func (s *pickState) Reserve(n int) error {
	err := cmp.Or(mem.Extend(s.in.Account, &s.heads, n), mem.Extend(s.in.Account, &s.values, n*s.width))
	if err != nil || !s.hasRest {
		return err
	}
	return s.rest.Reserve(n)
}

func (s *pickState) Free() {
	s.heads, s.values = mem.Free(s.in.Account, s.heads), mem.Free(s.in.Account, s.values)
	s.rest.Free()
}

func (s *pickState) Update(b *columnar.Batch, ids []int32) error {
	rows := vec.Rows(b.Sel, b.Len)
	tails := s.loadHeads(b, rows)
	heads, tags, candidates, n := s.heads, s.tags[:len(s.words)], vec.Resize(s.candidates, len(s.words)), 0
	for i, word := range s.words { // without a branch, cache misses overlap
		h := &heads[groupAt(ids, i)]
		_, lower := bits.Sub64(word, h.word, 0)
		_, lower = bits.Sub64(uint64(tags[i]), uint64(h.tag), lower)
		candidates[n] = int32(i)
		n += 1 - int(lower)
	}
	s.candidates = candidates[:0]
	v := b.Cols[s.in.Columns[0]]
	plain := !tails && s.width == 8 && !v.Const && v.Valid == nil // copying costs less than waiting
	for _, i := range candidates[:n] {
		id := groupAt(ids, int(i))
		h, word, tag := &heads[id], s.words[i], tags[i]
		wins := tag > h.tag || tag == h.tag && word > h.word
		if tag == noRow || !wins && (tag != h.tag || word != h.word || !tails && !s.last) {
			continue
		}
		h.word, h.tag = word, tag
		if plain {
			h.null = false
			*(*[8]byte)(s.values[int(id)*8:]) = [8]byte(v.Data[int(rows[i])*8:])
		} else {
			h.stale = h.stale || wins
			s.candidates = append(s.candidates, i)
		}
	}
	for _, i := range s.candidates {
		id := groupAt(ids, int(i))
		if h := &heads[id]; h.word == s.words[i] && h.tag == tags[i] {
			s.offer(b, int(rows[i]), id, tails)
		}
	}
	s.rest.charge()
	return nil
}

// loadHeads fills words and tags. It reports whether the rows have tails.
func (s *pickState) loadHeads(b *columnar.Batch, rows []int32) (tails bool) {
	if cap(s.words) < len(rows) {
		s.words, s.tags = make([]uint64, len(rows)), make([]uint8, len(rows))
	}
	words, tags := s.words[:len(rows)], s.tags[:len(rows)]
	s.words, s.tags = words, tags
	if s.hasKeys() {
		keys := vec.TextOf(b.Cols[s.in.Columns[1]])
		for i, row := range rows {
			if key := keys.At(int(row)); len(key) < headBytes {
				tags[i] = noRow
			} else {
				tags[i], words[i] = key[0], binary.BigEndian.Uint64(key[1:])
				tails = tails || len(key) > headBytes
			}
		}
		return tails
	}
	for i := range tags {
		tags[i] = someValue
	}
	if clear(words); len(s.order) > 0 {
		key := s.order[0]
		v, null := b.Cols[key.Column], uint8(losingNull)
		if vec.HasPrefixes(v.Type) {
			vec.Prefixes(words, v, b.Sel, key.Descending == s.last, 0)
		}
		if key.NullsFirst != s.last {
			null = winningNull
		}
		s.tagNulls(v, rows, null)
		tails = len(s.order) > 1 || !vec.ExactPrefixes(v.Type)
	}
	for _, c := range s.required {
		s.tagNulls(b.Cols[c], rows, noRow)
	}
	return tails
}

func (s *pickState) tagNulls(v *columnar.Vector, rows []int32, tag uint8) {
	if !vec.MayHaveNulls(v) {
		return
	}
	for i, row := range rows {
		if v.IsNull(int(row)) {
			s.words[i], s.tags[i] = 0, tag
		}
	}
}

// offer stores a row whose head equals its group's, unless its tail sorts worse.
func (s *pickState) offer(b *columnar.Batch, row int, id int32, tails bool) {
	h, v := &s.heads[id], b.Cols[s.in.Columns[0]]
	var tail []byte
	if tails {
		tail = s.tailOf(b, row)
		if best, _ := splitPick(s.rest.vals[id]); !h.stale && (bytes.Compare(tail, best) < 0) == s.last {
			return
		}
	}
	h.stale = false
	if tails || s.width == 0 {
		rest := s.rest.vals[id][:0]
		if rest == nil {
			rest = make([]byte, 0, 32)
		}
		if rest = append(binary.LittleEndian.AppendUint32(rest, uint32(len(tail))), tail...); s.width == 0 {
			rest = pack(rest, v, row)
		}
		s.rest.set(id, rest)
	}
	h.null = v.IsNull(row)
	if h.null || s.width == 0 {
		return
	}
	if v.Const {
		row = 0
	}
	copy(s.values[int(id)*s.width:][:s.width], v.Data[row*s.width:])
}

// tailOf returns bytes that sort as rows with equal heads do. They are valid until the next call.
func (s *pickState) tailOf(b *columnar.Batch, row int) []byte {
	if s.hasKeys() {
		return b.Cols[s.in.Columns[1]].BytesAt(row)[headBytes:]
	}
	s.tail = appendSortKey(s.tail[:0], b, s.order, row)
	return s.tail
}

// appendSortKey appends bytes that sort as the row does in an order.
func appendSortKey(key []byte, b *columnar.Batch, order []SortKey, row int) []byte {
	for _, k := range order {
		switch null := b.Cols[k.Column].IsNull(row); {
		case null && k.NullsFirst:
			key = append(key, 0)
		case null:
			key = append(key, 0xff)
		default: // the tag of a value lies between 0 and 0xff
			start := len(key)
			key = catalog.AppendKey(key, b.Cols[k.Column:k.Column+1], row)
			if coltype.HasNumeric(b.Cols[k.Column].Type) { // Its key can be a prefix of a greater one.
				key = append(key, 0)
			}
			for i := start; k.Descending && i < len(key); i++ {
				key[i] ^= 0xff
			}
		}
	}
	return key
}

func splitPick(rest []byte) (tail, value []byte) {
	if rest == nil {
		return nil, nil
	}
	end := 4 + binary.LittleEndian.Uint32(rest)
	return rest[4:end], rest[end:]
}

func (s *pickState) EmitState(lo, hi int, out []*columnar.Vector) {
	if s.emitValues(lo, hi, out[0]); len(out) == 1 {
		return
	}
	keys := out[1]
	ResetVector(keys)
	keys.Len = hi - lo
	for i, h := range s.heads[lo:hi] {
		if h.tag == noRow {
			vec.SetNull(keys, i)
		} else {
			keys.Data = binary.BigEndian.AppendUint64(append(keys.Data, h.tag), h.word)
			if s.hasRest {
				tail, _ := splitPick(s.rest.vals[lo+i])
				keys.Data = append(keys.Data, tail...)
			}
		}
		keys.Offsets = append(keys.Offsets, int32(len(keys.Data)))
	}
}

func (s *pickState) emitValues(lo, hi int, out *columnar.Vector) {
	if s.width == 0 {
		ResetVector(out)
		for _, rest := range s.rest.vals[lo:hi] {
			_, value := splitPick(rest)
			appendPacked(out, value)
		}
		return
	}
	copy(vec.FixedOutput(out, hi-lo).Data, s.values[lo*s.width:hi*s.width])
	for i, h := range s.heads[lo:hi] {
		if h.tag == noRow || h.null {
			vec.SetNull(out, i)
		}
	}
}

func (s *pickState) EmitResult(lo, hi int, out *columnar.Vector) error {
	s.emitValues(lo, hi, out)
	return nil
}
