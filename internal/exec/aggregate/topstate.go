package aggregate

import (
	"encoding/binary"
	"math"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/i128"
	"skein/internal/base/simd"
	"skein/internal/base/threshold"
	"skein/internal/exec/kernel"
	"skein/internal/exec/mem"
	"skein/internal/exec/vec"
	"skein/internal/types/coltype"
)

// topState is the accumulator of min(x, n) and its relatives. It converts between vectors and the rows of topHeaps.
//
// A partial state is the array of values, in order, and their keys. The keys begin with the limit in 4 bytes and the
// tailKind in one. Each key has a word of 8 bytes unless the kind isText, and if it sendsTails, a length of 4 bytes
// and the tail.
type topState struct {
	topHeaps
	in      Input
	order   []SortKey
	element arrow.DataType // the physical type of the values that arrive
	width   int            // of a value; 0 if it varies
	text    bool           // a value is a string
	kind    tailKind
	// tiesAreAlike means that the order of arrival cannot show in the result.
	tiesAreAlike bool

	values, keys NonNull
	words        []uint64
	candidates   []int32
	roots        []int32 // of the candidates' heaps, in entries
	tail, packed []byte
	pivot        []byte // the start of the first string key that is not empty
}

// tailKind says what orders the rows whose words are equal. It is part of the wire format.
type tailKind uint8

const (
	noTail      tailKind = iota
	valueTail            // the value, which is a string and is not stored again
	textTail             // the key, which is a string
	encodedTail          // all sort keys, from appendSortKey
)

func (k tailKind) isText() bool     { return k == valueTail || k == textTail }
func (k tailKind) sendsTails() bool { return k >= textTail }

const topKeysHeader = 5

// newTopState returns a topState that orders by one of the arguments.
func newTopState(in Input, key SortKey) (Accumulator, error) {
	s := &topState{topHeaps: topHeaps{acct: in.Account}, in: in, element: in.Types[0]}
	s.order = append([]SortKey{{Column: in.Columns[key.Column], Descending: key.Descending}}, in.Order...)
	switch keyType := in.Types[key.Column]; {
	case in.Merge:
		list, ok := in.Types[0].(*arrow.ListType)
		if !ok || in.Types[1].ID() != arrow.BINARY {
			return nil, invalidState()
		}
		s.element = list.Elem()
	case len(in.Order) > 0 || !vec.HasPrefixes(keyType) || columnar.Width(keyType) > 8:
		s.kind = encodedTail
	case vec.ExactPrefixes(keyType):
	case key.Column == 0:
		s.kind = valueTail
	default:
		s.kind = textTail
	}
	s.width, s.text = columnar.Width(s.element), coltype.LayoutOf(s.element) == coltype.Bytes
	s.tiesAreAlike = key.Column == 0 && s.kind != encodedTail && !arrow.IsFloating(s.element.ID())
	return s, nil
}

// configure sets what only the first row or the first partial state tells.
func (s *topState) configure(limit int, kind tailKind) {
	s.limit, s.kind, s.tails = limit, kind, kind != noTail
	s.inline = !s.tails && s.width > 0 && s.width <= 8
	s.reversed = s.order[0].Descending && kind != encodedTail
}

func (s *topState) CanReturn(dt arrow.DataType) bool {
	return supportsArrays([]arrow.DataType{s.element}, dt)
}

func (s *topState) Update(b *columnar.Batch, ids []int32) error {
	v, key := b.Cols[s.in.Columns[0]], b.Cols[s.order[0].Column]
	rows, ids := s.values.Select(v, b, ids)
	if s.in.Merge {
		return s.mergeAll(v, vec.TextOf(b.Cols[s.in.Columns[1]]), rows, ids)
	}
	if key != v && len(rows) > 0 {
		rows, ids = s.keys.Select(key, &columnar.Batch{Len: b.Len, Sel: rows}, ids)
	}
	if len(rows) == 0 {
		return nil
	}
	if s.limit == 0 {
		s.configure(topLimit(b.Cols[s.in.Columns[len(s.in.Columns)-1]], int(rows[0])), s.kind)
	}
	text := vec.TextOf(key)
	for _, i := range s.admitted(key, rows, ids) {
		g, word, row := &s.groups[ids[i]], s.words[i], int(rows[i])
		if !g.admits(word) {
			continue
		}
		var tail []byte
		if s.kind == encodedTail {
			s.tail = appendSortKey(s.tail[:0], b, s.order, row)
			tail = s.tail
		} else if s.tails {
			tail = text.At(row)
		}
		if s.takes(g, word, tail) {
			if err := s.add(g, word, tail, v, row); err != nil {
				return err
			}
		}
	}
	return nil
}

// admitted fills words, and returns the positions of the rows that their groups admit.
func (s *topState) admitted(key *columnar.Vector, rows, ids []int32) []int32 {
	s.words, s.candidates = vec.Resize(s.words, len(rows)), vec.Resize(s.candidates, len(rows))
	if s.kind.isText() {
		text := vec.TextOf(key)
		for i, row := range rows {
			s.words[i] = s.textWord(text.At(int(row)))
		}
	} else if vec.HasPrefixes(key.Type) {
		vec.Prefixes(s.words, key, rows, s.order[0].Descending, 0)
	} else {
		clear(s.words)
	}
	simd.Prefetch(s.groups, ids)
	groups, candidates, n := s.groups, s.candidates, 0
	for i, word := range s.words { // without a branch, cache misses overlap
		candidates[n] = int32(i)
		n += kernel.BoolToInt(groups[ids[i]].admits(word))
	}
	s.roots = vec.Resize(s.roots, n)
	for k, i := range candidates[:n] {
		s.roots[k] = int32(min(groups[ids[i]].at, math.MaxInt32))
	}
	simd.PrefetchWhole(s.entries, s.roots)
	return candidates[:n]
}

// textWord returns the offset-value code of a string key: where it departs from the pivot, and its next 6 bytes.
// The first bytes would not tell keys with a common prefix apart.
func (s *topState) textWord(key []byte) (word uint64) {
	const maxPivot = 1 << 10
	if len(key) > 0 {
		if s.pivot == nil {
			s.pivot = slices.Clone(key[:min(len(key), maxPivot)])
		}
		offset := vec.CommonPrefix(key, s.pivot)
		next := vec.WordAt(key, offset)
		if offset < len(key) && next >= vec.WordAt(s.pivot, offset) { // Above the pivot, the key that departs first is greater.
			offset = math.MaxUint16 - offset
		}
		word = uint64(offset)<<48 | next>>16
	}
	if s.reversed {
		return ^word
	}
	return word
}

// add stores a row that its group takes.
func (s *topState) add(g *topGroup, word uint64, tail []byte, v *columnar.Vector, row int) error {
	if v.Const {
		row = 0
	}
	var value []byte
	switch {
	case s.inline:
		return s.insert(g, word, integerAt(v.Data, s.width, row).Lo)
	case s.kind == valueTail:
	case s.width > 0:
		value = v.Data[row*s.width:][:s.width]
	case s.text:
		value = v.BytesAt(row)
	default:
		s.packed = pack(s.packed[:0], v, row)
		value = s.packed
	}
	return s.insertRecord(g, word, tail, value)
}

func (s *topState) mergeAll(lists *columnar.Vector, keys vec.Text, rows, ids []int32) error {
	for i, row := range rows {
		at := int(row) & kernel.RowMask(lists)
		if err := s.merge(&s.groups[ids[i]], lists.Children[0], int(lists.Offsets[at]), int(lists.Offsets[at+1]), keys.At(int(row))); err != nil {
			return err
		}
	}
	return nil
}

// merge adds the partial state that has values [lo, hi).
func (s *topState) merge(g *topGroup, values *columnar.Vector, lo, hi int, keys []byte) error {
	if len(keys) < topKeysHeader {
		return invalidState()
	}
	limit, kind := int(binary.LittleEndian.Uint32(keys)), tailKind(keys[4])
	if s.limit == 0 {
		s.configure(limit, kind)
	}
	if limit != s.limit || kind != s.kind || limit == 0 || limit > math.MaxInt32 || kind > encodedTail || kind == valueTail && !s.text {
		return invalidState()
	}
	keys = keys[topKeysHeader:]
	for row := lo; row < hi; row++ {
		var word uint64
		var tail []byte
		if !kind.isText() {
			if len(keys) < 8 {
				return invalidState()
			}
			word, keys = binary.LittleEndian.Uint64(keys), keys[8:]
		}
		if kind == valueTail {
			tail = values.BytesAt(row)
		} else if kind.sendsTails() {
			if len(keys) < 4 || int(binary.LittleEndian.Uint32(keys)) > len(keys)-4 {
				return invalidState()
			}
			tail, keys = splitPick(keys)
		}
		if kind.isText() {
			word = s.textWord(tail)
		}
		if !g.admits(word) || !s.takes(g, word, tail) {
			break // The other rows sort later still.
		}
		if err := s.add(g, word, tail, values, row); err != nil {
			return err
		}
	}
	return nil
}

func (s *topState) BatchEnd(lo, hi int) (int, error) {
	const entryBytes = 24 // bounds a word and an inline value in the output
	size, most := 0, threshold.BatchBytes.Int()
	for g := lo; g < hi; g++ {
		entries := s.entriesOf(&s.groups[g])
		size += entryBytes * len(entries)
		for i := 0; i < len(entries) && !s.inline; i++ {
			size += s.recordBytes(&entries[i])
		}
		if size <= most {
			continue
		}
		if limit := mem.ValueLimit(mem.BudgetOf(s.acct)); g == lo && size > limit {
			return 0, mem.ValueTooLarge("an array of the first values of a group", limit)
		}
		return max(g, lo+1), nil
	}
	return hi, nil
}

func (s *topState) EmitState(lo, hi int, out []*columnar.Vector) {
	_ = s.EmitResult(lo, hi, out[0]) // It fails only in a canceled query, and still fills the vector.
	keys := out[1]
	ResetVector(keys)
	for g := lo; g < hi; g++ {
		entries := s.entriesOf(&s.groups[g])
		if len(entries) == 0 {
			appendNull(keys)
			continue
		}
		keys.Data = append(binary.LittleEndian.AppendUint32(keys.Data, uint32(s.limit)), byte(s.kind))
		for _, e := range slices.Backward(entries) {
			if !s.kind.isText() {
				keys.Data = binary.LittleEndian.AppendUint64(keys.Data, e.word)
			}
			if s.kind.sendsTails() {
				tail, _ := s.record(&e)
				keys.Data = append(binary.LittleEndian.AppendUint32(keys.Data, uint32(len(tail))), tail...)
			}
		}
		endValue(keys)
	}
}

func (s *topState) EmitResult(lo, hi int, out *columnar.Vector) (failed error) {
	ResetVector(out)
	elements := out.Children[0]
	width := columnar.Width(elements.Type)
	for g := lo; g < hi; g++ {
		entries, err := s.lastToFirst(&s.groups[g])
		if err != nil {
			failed = err
		}
		for i := len(entries) - 1; i >= 0; i-- {
			s.appendValue(elements, width, &entries[i])
		}
		if len(entries) == 0 {
			appendNull(out)
		} else {
			endValue(out)
		}
	}
	return failed
}

// appendValue appends an entry's value to a vector without NULLs, whose values have the given width.
func (s *topState) appendValue(out *columnar.Vector, width int, e *topEntry) {
	if s.inline {
		out.Data = append(out.Data, columnar.Bytes([]i128.Int{i128.From64(int64(e.value))})[:width]...)
		out.Len++
		return
	}
	switch tail, value := s.record(e); {
	case s.kind == valueTail:
		appendBytes(out, tail)
	case width > s.width: // A list holds a 64-bit decimal in 128 bits.
		appendInteger(out, i128.From64(int64(binary.LittleEndian.Uint64(value))))
	case width > 0 || s.text:
		appendBytes(out, value)
	default:
		appendPacked(out, value)
	}
}

// WinningOrder lets a scan read the best rows first, so that few rows replace others.
func (s *topState) WinningOrder() (SortKey, bool) { return s.order[0], s.tiesAreAlike }
