package sorting

import (
	"context"
	"math/bits"
	"slices"

	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/execerr"
	"skein/internal/exec/mem"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/vec"
	"skein/planner"
)

// Permutation returns the row numbers of a store in stable sorted order. It reserves the
// result's memory from acct.
func Permutation(ctx context.Context, store *rowstore.Store, coder *KeyEncoder, acct *mem.Account) ([]int32, error) {
	s := rowSorter{coder: coder, acct: acct}
	defer s.free()
	if err := s.sort(ctx, store, nil, coder.keys); err != nil {
		return nil, err
	}
	order := s.order
	s.order = nil
	return order, nil
}

// rowSorter orders the rows of stores, one store after another, in the same memory.
//
// It works in rounds. A round packs as many bits of the keys as fit into one word beside a row's
// position, and sorts those words. The next round takes the rows that have tied.
type rowSorter struct {
	coder *KeyEncoder // of all keys
	acct  *mem.Account
	order []int32 // the result

	// By position in the round: the row, its place in order, and the run of ties that it is in.
	// The first round has all rows, and neither places nor runs.
	rows, places, runs []int32
	packed, words      []uint64
	fields             fields
	radix              wordSorter
}

func (s *rowSorter) free() {
	s.order, s.rows = mem.Free(s.acct, s.order), mem.Free(s.acct, s.rows)
	s.places, s.runs = mem.Free(s.acct, s.places), mem.Free(s.acct, s.runs)
	s.packed, s.words = mem.Free(s.acct, s.packed), mem.Free(s.acct, s.words)
}

// resize gives *s n unspecified elements.
func resize[T any](acct *mem.Account, s *[]T, n int) (err error) {
	*s, err = mem.Grow(acct, (*s)[:0], n)
	if err == nil {
		*s = (*s)[:n]
	}
	return err
}

// sort sets order to the rows by group and keys. groups has a number for each row, or is nil. It
// stands for those of the coder's first keys that keys omits.
func (s *rowSorter) sort(ctx context.Context, store *rowstore.Store, groups []int32, keys []planner.SortKey) error {
	n := store.Len()
	if err := resize(s.acct, &s.order, n); err != nil {
		return err
	}
	s.order = vec.AppendRange(s.order[:0], 0, n)
	if n < 2 {
		return nil
	}
	if err := resize(s.acct, &s.words, n); err != nil {
		return err
	}
	s.radix.cancelChecker = paceOf(ctx)
	for len(keys) > 0 && s.presorted(store, keys[len(keys)-1]) {
		keys = keys[:len(keys)-1]
	}
	s.places, s.runs = s.places[:0], s.runs[:0]
	if s.fields.start(store, groups, keys); s.fields.kind == noField {
		return execerr.Canceled(ctx)
	}
	if err := resize(s.acct, &s.rows, n); err != nil {
		return err
	}
	if err := resize(s.acct, &s.packed, n); err != nil {
		return err
	}
	copy(s.rows, s.order)
	for {
		positionBits := s.round()
		if err := execerr.Canceled(ctx); err != nil || s.fields.kind == noField {
			return err
		}
		if err := s.keepTies(positionBits); err != nil || len(s.rows) == 0 {
			return err
		}
		if s.fields.kind == encodedField {
			return s.sortEncoded(ctx, store)
		}
	}
}

// presorted sorts order by one key if that takes no more than reversing it, and reports whether it has.
// The sort is stable, so the key then needs no further attention.
func (s *rowSorter) presorted(store *rowstore.Store, key planner.SortKey) bool {
	col := store.Cols[key.Column]
	if col.Valid() != nil || !vec.ExactPrefixes(col.Type()) {
		return false
	}
	values, words := columnar.Vector{Type: col.Type(), Data: col.Fixed()}, s.words[:len(s.order)]
	var rises, falls uint64
	for lo, hi := 0, 0; lo < len(words); lo = hi {
		hi = min(lo+min(lo+64, radixStep), len(words)) // most keys fail on the first rows
		vec.Prefixes(words[lo:hi], &values, s.order[lo:hi], key.Descending, 0)
		last := words[max(lo-1, 0)]
		for _, word := range words[lo:hi] {
			_, rise := bits.Sub64(last, word, 0)
			_, fall := bits.Sub64(word, last, 0)
			rises, falls, last = rises|rise, falls|fall, word
		}
		if rises&falls != 0 || !s.radix.proceed(hi-lo) {
			return false
		}
	}
	if falls != 0 {
		for lo, hi := 0, 1; lo < len(words); hi++ {
			if hi == len(words) || words[hi] != words[lo] {
				slices.Reverse(s.order[lo:hi]) // so that ties keep their order
				lo = hi
			}
		}
		slices.Reverse(s.order)
	}
	return true
}

// round sorts the rows by their runs and by the next bits of their keys. It returns the number of
// bits that hold the positions in packed.
func (s *rowSorter) round() (positionBits int) {
	n, f := len(s.rows), &s.fields
	packed, words := s.packed[:n], s.words[:n]
	positionBits = bits.Len(uint(n - 1))
	free := 64 // the bits from here on are taken
	if len(s.runs) == 0 {
		for i := range packed {
			packed[i] = uint64(i)
		}
	} else {
		free -= bits.Len32(uint32(s.runs[n-1]))
		for i, run := range s.runs {
			packed[i] = uint64(run)<<(free&63) | uint64(i)
		}
	}
	for free > positionBits && f.kind < encodedField && !s.radix.stopped {
		f.load(words, s.rows, &s.radix.cancelChecker)
		width := min(f.top-f.zeros, free-positionBits)
		f.top, free = f.top-width, free-width
		if width > 0 {
			addBits(packed, words, f.low, f.top, width, free)
		}
		if f.top == f.zeros {
			f.advance()
		}
	}
	s.radix.low = free
	if s.radix.sort(packed, words); s.radix.stopped {
		return positionBits
	}
	mask, rows, order := uint64(1)<<positionBits-1, s.rows, s.order
	if len(s.places) == 0 {
		for i, word := range packed {
			order[i] = rows[word&mask]
		}
	}
	for i, place := range s.places {
		order[place] = rows[packed[i]&mask]
	}
	return positionBits
}

// addBits copies width bits of each word less low, from bit from on, to packed from bit to on.
//
//go:noinline
func addBits(packed, words []uint64, low uint64, from, width, to int) {
	packed = packed[:len(words)]
	mask := (uint64(1)<<width - 1) << to
	for i, word := range words {
		packed[i] |= bits.RotateLeft64(word-low, to-from) & mask
	}
}

// keepTies makes the rows that the last round could not tell apart those of the next one.
func (s *rowSorter) keepTies(positionBits int) error {
	packed, limit := s.packed[:len(s.rows)], uint64(1)<<positionBits
	i := 1
	for i < len(packed) && packed[i]^packed[i-1] >= limit {
		i++
	}
	if i == len(packed) {
		s.rows = s.rows[:0]
		return nil
	}
	if len(s.places) == 0 {
		if err := resize(s.acct, &s.places, len(packed)); err != nil {
			return err
		}
		if err := resize(s.acct, &s.runs, len(packed)); err != nil {
			return err
		}
		s.places = vec.AppendRange(s.places[:0], 0, len(packed))
	}
	places, runs := s.places, s.runs
	n, run, last := 0, int32(-1), -1
	for ; i < len(packed); i++ {
		if packed[i]^packed[i-1] >= limit {
			continue
		}
		if last != i-1 {
			run++
			places[n], runs[n] = places[i-1], run
			n++
		}
		places[n], runs[n], last = places[i], run, i
		n++
	}
	s.rows, s.places, s.runs = s.rows[:n], places[:n], runs[:n]
	for i, place := range s.places {
		s.rows[i] = s.order[place]
	}
	return nil
}

// sortEncoded orders each run by the encoded keys of its rows.
func (s *rowSorter) sortEncoded(ctx context.Context, store *rowstore.Store) error {
	if len(s.order) > threshold.CachedSortRows.Int() {
		s.packed, s.words = mem.Free(s.acct, s.packed), mem.Free(s.acct, s.words)
	}
	var keys Keys
	defer keys.Free(s.acct)
	if err := s.encode(ctx, store, &keys); err != nil {
		return err
	}
	work := sortSpace{acct: s.acct}
	defer work.free()
	if err := work.alloc(len(s.rows)); err != nil {
		return err
	}
	for i, run := range s.runs {
		work.entries[i] = sortEntry{word: uint64(run), row: int32(i)}
	}
	sorter := entrySorter{keys: &keys, cancelChecker: paceOf(ctx)}
	sorter.ties(work.entries, work.scratch, 0)
	for i, place := range s.places {
		s.order[place] = s.rows[work.entries[i].row]
	}
	return execerr.Canceled(ctx)
}

// encode appends the keys of the round's rows.
func (s *rowSorter) encode(ctx context.Context, store *rowstore.Store, keys *Keys) (err error) {
	vectors := make([]*columnar.Vector, len(store.Cols))
	var cols []*rowstore.Column
	size := 0
	for _, c := range s.coder.columns {
		vectors[c], cols = &columnar.Vector{}, append(cols, store.Cols[c])
		size += len(s.rows) * (store.Cols[c].Width() + keyOverhead)
	}
	// Doubling would take up to three times the size of the keys.
	keys.data, err = mem.Grow(s.acct, keys.data, size+rowstore.StoredBytes(cols, s.rows))
	if err != nil {
		return err
	}
	keys.ends, err = mem.Grow(s.acct, keys.ends, len(s.rows))
	if err != nil {
		return err
	}
	for rest := s.rows; len(rest) > 0; {
		if err := execerr.Canceled(ctx); err != nil {
			return err
		}
		rows := rowstore.BatchRows(cols, rest)
		for i, c := range s.coder.columns {
			cols[i].Gather(rows, vectors[c])
		}
		if err := s.coder.Encode(keys, vectors, nil, len(rows), s.acct); err != nil {
			return err
		}
		rest = rest[len(rows):]
	}
	return nil
}
