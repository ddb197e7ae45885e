package agg

import (
	"cmp"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/aggregate"
	"skein/internal/exec/hashing"
	"skein/internal/exec/kernel"
	"skein/internal/exec/mem"
	"skein/internal/exec/vec"
)

// distinctCount is the state of count(DISTINCT x). It lists the values of each group, and
// removes the duplicates of one group at a time, in the cache.
//
// Wide values are listed by their numbers in a hash table. If that table outgrows the cache while the groups are small, short
// values are listed as pairs of words from then on. A value is thus either in lists or in pairs.
type distinctCount struct {
	col     int
	numbers *hashing.Grouper // numbers the values that are wider than a word; else nil
	lists   valueLists
	limit   int // number of words that triggers the next compaction
	present aggregate.NonNull
	words   []int64
	kept    []int32 // the groups of words
	unique  deduplicator

	pairs       *pairLists // nil while all values are in lists
	decided     bool       // whether to use pairs
	short       hashing.ShortValues
	uniquePairs pairDeduplicator
	rows, ids   []int32
	value       columnar.Vector
}

func newDistinctCount(col int, schema *arrow.Schema, acct *mem.Account) (aggregate.Accumulator, error) {
	s := &distinctCount{col: col, lists: valueLists{acct: acct}, unique: deduplicator{acct: acct}, uniquePairs: pairDeduplicator{acct: acct}}
	var err error
	if !vec.ExactPrefixes(schema.Field(col).Type) {
		s.numbers, err = hashing.NewGrouper(schema, []int{col}, acct)
	}
	return s, err
}

func (s *distinctCount) Reserve(n int) error {
	if s.pairs != nil {
		if err := s.pairs.reserve(n); err != nil {
			return err
		}
	}
	return s.lists.reserve(n)
}

func (s *distinctCount) CanReturn(dt arrow.DataType) bool       { return dt.ID() == arrow.INT64 }
func (s *distinctCount) EmitState(int, int, []*columnar.Vector) {} // There are no partial states.

func (s *distinctCount) Free() {
	s.lists.free()
	s.unique.free()
	s.uniquePairs.free()
	if s.pairs != nil {
		s.pairs.free()
	}
	s.pairs, s.decided = nil, false
	s.limit = 0
	if s.numbers != nil {
		s.numbers.Reset()
	}
}

func (s *distinctCount) Update(b *columnar.Batch, ids []int32) error {
	rows, ids := s.present.Select(b.Cols[s.col], b, ids)
	if s.pairs != nil && len(rows) > 0 {
		s.short.Load(b.Cols[s.col], rows)
		if err := s.pairs.add(pickInto(&s.ids, ids, s.short.Short), signed(s.short.Low), signed(s.short.High)); err != nil {
			return err
		}
		rows, ids = pickInto(&s.rows, rows, s.short.Long), pickInto(&s.ids, ids, s.short.Long)
	}
	if err := s.addWords(b, rows, ids); err != nil {
		return err
	}
	if !s.decided && s.numbers != nil && s.numbers.Len() > threshold.NumberedValues.Int() {
		s.decided = true
		if s.suitsPairs() {
			return s.beginPairs()
		}
	}
	if s.listed() < max(s.limit, threshold.DistinctWords.Int(), 8*len(s.lists.tails)) {
		return nil
	}
	return s.compact()
}

// pickInto returns the items at some positions, in the memory of buffer.
func pickInto(buffer *[]int32, items, positions []int32) []int32 {
	out := vec.Resize(*buffer, len(positions))
	for i, at := range positions {
		out[i] = items[at]
	}
	*buffer = out
	return out
}

func signed(words []uint64) []int64 { return vec.BytesAs[int64](columnar.Bytes(words)) }

// listed counts the words in all lists.
func (s *distinctCount) listed() int {
	if s.pairs == nil {
		return s.lists.words
	}
	return s.lists.words + 2*s.pairs.low.words
}

// addWords lists the values of some rows, or their numbers.
func (s *distinctCount) addWords(b *columnar.Batch, rows, ids []int32) error {
	if len(rows) == 0 {
		return nil
	}
	s.words = vec.Resize(s.words, len(rows))
	if s.numbers == nil {
		hashing.LoadWords(vec.BytesAs[uint64](columnar.Bytes(s.words)), b.Cols[s.col], rows)
	} else {
		numbers, err := s.numbers.Assign(&columnar.Batch{Cols: b.Cols, Len: b.Len, Sel: rows}, func(int) error { return nil })
		if err != nil {
			return err
		}
		for i, number := range numbers {
			s.words[i] = int64(number)
		}
	}
	s.kept = vec.Resize(s.kept, len(rows))
	n := dropRepeats(s.kept, ids, s.words)
	return s.lists.add(s.kept[:n], s.words[:n])
}

// dropRepeats removes the words that follow an equal one of the same group. It writes the groups of the others to kept,
// and returns their number.
func dropRepeats(kept, ids []int32, words []int64) (n int) {
	lastID, last := int32(-1), int64(0)
	for i, id := range ids[:len(words)] {
		word := words[i]
		kept[n], words[n] = id, word
		n += kernel.BoolToInt(int64(id^lastID)|(word^last) != 0)
		lastID, last = id, word
	}
	return n
}

// pairsBudget is the least memory limit for pairs. If the groups share their values, pairs take twice the memory of numbers.
const pairsBudget = 256 << 20

// suitsPairs reports whether most rows so far have brought a new value, and no group has half of them. The hash table is
// faster for values that repeat, and for one large group.
func (s *distinctCount) suitsPairs() bool {
	repeats := s.limit > 0 || s.lists.words > 2*s.numbers.Len()
	if repeats || !hashing.HasShortValues(s.numbers.Keys().Cols[0].Type()) || mem.Limit(mem.BudgetOf(s.lists.acct)) < pairsBudget {
		return false
	}
	for g := range s.lists.tails {
		if 2*s.lists.len(g) > s.lists.words {
			return false
		}
	}
	return true
}

// beginPairs replaces the numbers of the short values by pairs.
func (s *distinctCount) beginPairs() error {
	old := s.lists
	defer old.free()
	s.lists, s.pairs = valueLists{acct: old.acct}, newPairLists(old.acct)
	err := s.Reserve(len(old.tails))
	for g := 0; err == nil && g < len(old.tails); g++ {
		var failed error
		err = old.each(g, func(numbers []int64) {
			for i := 0; failed == nil && i < len(numbers); i++ {
				failed = s.relist(g, numbers[i:i+1])
			}
		})
		err = cmp.Or(err, failed)
	}
	return err
}

// relist adds a value, given by its number, to one of a group's lists.
func (s *distinctCount) relist(group int, number []int64) error {
	s.rows = append(s.rows[:0], int32(number[0]))
	s.numbers.Keys().Cols[0].Gather(s.rows, &s.value)
	if s.short.Load(&s.value, vec.Rows(nil, 1)); len(s.short.Long) > 0 {
		return s.lists.addAll(group, number)
	}
	return s.pairs.addAll(group, signed(s.short.Low), signed(s.short.High))
}

// compact removes the duplicates, so that the lists stay within a multiple of the distinct values.
func (s *distinctCount) compact() error {
	old, kept := s.lists, valueLists{acct: s.lists.acct}
	err := kept.reserve(len(old.tails))
	for g := 0; err == nil && g < len(old.tails); g++ {
		err = s.unique.each(&old, g, func(words []int64) error { return kept.addAll(g, words) })
	}
	s.lists = kept
	if old.free(); err == nil && s.pairs != nil {
		err = s.compactPairs()
	}
	// While memory is plentiful, the next pass may come much later.
	spare := min(int64(threshold.SpareDistinctWords.Int()), mem.Limit(mem.BudgetOf(old.acct))>>10)
	words := s.listed()
	s.limit = max(min(4*words, words+1<<28), min(64*words, int(spare)))
	return err
}

func (s *distinctCount) compactPairs() error {
	old := s.pairs
	defer old.free()
	s.pairs = newPairLists(s.lists.acct)
	err := s.pairs.reserve(len(s.lists.tails))
	for g := 0; err == nil && g < len(s.lists.tails); g++ {
		var low, high []int64
		if low, high, err = s.uniquePairs.distinct(old, g); err == nil {
			err = s.pairs.addAll(g, low, high)
		}
	}
	return err
}

func (s *distinctCount) EmitResult(lo, hi int, out *columnar.Vector) error {
	counts := columnar.Values[int64](vec.FixedOutput(out, hi-lo))
	for i := range counts {
		counts[i] = 0
		if s.pairs != nil {
			distinct, _, err := s.uniquePairs.distinct(s.pairs, lo+i)
			if err != nil {
				return err
			}
			counts[i] = int64(len(distinct))
		}
		if err := s.unique.each(&s.lists, lo+i, func(words []int64) error { counts[i] += int64(len(words)); return nil }); err != nil {
			return err
		}
	}
	return nil
}
