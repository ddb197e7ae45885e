package agg

import (
	"cmp"
	"math"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/i128"
	"skein/internal/base/threshold"
	"skein/internal/exec/aggregate"
	"skein/internal/exec/hashing"
	"skein/internal/exec/mem"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/vec"
	"skein/planner"
)

// listedScale is the greatest scale of a wide decimal whose values are expected to fit a word.
const listedScale = 9

// quantileSet computes all quantiles of one column from one list of words for each group. The words
// have the order of their values, or are the addresses of strings.
type quantileSet struct {
	col     int
	lists   valueLists
	calls   []*quantileCall
	present aggregate.NonNull
	words   []int64
	ranker  ranker
	texts   *textPool       // nil unless the values are strings
	text    columnar.Vector // scratch: one string
	// large holds the decimals that do not fit a word. In the lists, the minimum or maximum word stands for them.
	large  []largeDecimal
	sorted bool
	picked *rowstore.Column // the values of the last two ranks
}

type largeDecimal struct {
	value i128.Int
	group int32
}

// quantileCall is the accumulator of one call. The first call of a set does the work of all.
type quantileCall struct {
	set        *quantileSet
	descending bool
	rank       aggregate.RankFunc
	args       []*rowstore.Column
	result     columnar.Vector

	fractions *hashing.Grouper // numbers the distinct fractions; nil for a median
	// fractionOf has 1 + the number of each group's fraction, or -1 for several. It is empty while there is only one.
	fractionOf []int32
}

// listsQuantiles reports whether a quantileSet can compute a valid call.
func listsQuantiles(call planner.AggCall, schema *arrow.Schema) bool {
	f := aggregate.Get(call.Func)
	if f.Holistic == nil || f.Holistic.Ranks == nil || call.Distinct || call.OrderBy[0].Column != call.Arg {
		return false
	}
	dt := schema.Field(call.Arg).Type
	wide, ok := dt.(*arrow.Decimal128Type)
	return vec.ExactPrefixes(dt) || sortsByBytes(dt) || ok && wide.Scale <= listedScale
}

// sortsByBytes reports whether a type has strings that sort as their bytes do.
func sortsByBytes(dt arrow.DataType) bool { return vec.HasPrefixes(dt) && columnar.Width(dt) == 0 }

func newQuantileSet(col int, schema *arrow.Schema, acct *mem.Account) (*quantileSet, error) {
	s := &quantileSet{col: col, lists: valueLists{acct: acct}}
	s.ranker.lists = &s.lists
	if dt := schema.Field(col).Type; sortsByBytes(dt) {
		s.texts, s.text = newTextPool(acct), columnar.Vector{Type: dt, Len: 1, Offsets: make([]int32, 2)}
	}
	var err error
	s.picked, err = rowstore.NewColumn(schema.Field(col).Type, acct)
	return s, err
}

// add returns the accumulator of a further call.
func (s *quantileSet) add(call planner.AggCall, schema *arrow.Schema, out arrow.DataType) (aggregate.Accumulator, error) {
	c := &quantileCall{set: s, descending: call.OrderBy[0].Descending, rank: aggregate.Get(call.Func).Holistic.Ranks(), args: []*rowstore.Column{s.picked}}
	c.result.Type, s.calls = out, append(s.calls, c)
	if len(call.Args) > 0 {
		var err error
		c.fractions, err = hashing.NewGrouper(schema, call.Args, s.lists.acct)
		if err != nil {
			return nil, err
		}
		c.args = append(c.args, c.fractions.Keys().Cols[0])
	}
	return c, nil
}

func (c *quantileCall) Reserve(n int) error                    { return c.set.lists.reserve(n) }
func (c *quantileCall) CanReturn(dt arrow.DataType) bool       { return arrow.TypeEqual(dt, c.result.Type) }
func (c *quantileCall) EmitState(int, int, []*columnar.Vector) {} // There are no partial states.

func (c *quantileCall) Free() {
	s := c.set
	s.lists.free()
	s.ranker.free()
	if s.picked.Free(); s.texts != nil {
		s.texts.free()
	}
	s.large, c.fractionOf = mem.Free(s.lists.acct, s.large), mem.Free(s.lists.acct, c.fractionOf)
	if c.fractions != nil {
		c.fractions.Reset()
	}
}

func (c *quantileCall) Update(b *columnar.Batch, ids []int32) error {
	s := c.set
	if c != s.calls[0] {
		return nil
	}
	rows, ids := s.present.Select(b.Cols[s.col], b, ids)
	if len(rows) == 0 {
		return nil
	}
	for _, call := range s.calls {
		if err := call.noteFractions(b, rows, ids); err != nil {
			return err
		}
	}
	if err := s.encode(b.Cols[s.col], rows, ids); err != nil {
		return err
	}
	return s.lists.add(ids, s.words)
}

// noteFractions records the fractions of rows that are not yet in the lists.
func (c *quantileCall) noteFractions(b *columnar.Batch, rows, ids []int32) error {
	if c.fractions == nil {
		return nil
	}
	if b.Cols[c.fractions.KeyColumns()[0]].Const {
		rows = rows[:1]
	}
	numbers, err := c.fractions.Assign(&columnar.Batch{Cols: b.Cols, Len: b.Len, Sel: rows}, func(int) error { return nil })
	if err != nil || c.fractions.Len() == 1 {
		return err
	}
	lists, known := &c.set.lists, len(c.fractionOf)
	if err := mem.Extend(lists.acct, &c.fractionOf, len(lists.tails)); err != nil {
		return err
	}
	for g := known; g < len(c.fractionOf); g++ {
		c.fractionOf[g] = int32(min(lists.len(g), 1))
	}
	for i, id := range ids {
		if of, number := &c.fractionOf[id], numbers[min(i, len(numbers)-1)]+1; *of == 0 {
			*of = number
		} else if *of != number {
			*of = -1
		}
	}
	return nil
}

// flipNegative converts between the bits of a float and a word with its order.
func flipNegative(bits int64) int64 { return bits ^ bits>>63&math.MaxInt64 }

func floatWords[T float32 | float64](words []int64, values []T, rows []int32) {
	for i, row := range rows[:len(words)] {
		x := float64(values[row])
		if x != x {
			x = math.NaN()
		}
		words[i] = flipNegative(int64(math.Float64bits(x)))
	}
}

// encode fills s.words.
func (s *quantileSet) encode(v *columnar.Vector, rows, ids []int32) (err error) {
	s.words = vec.Resize(s.words, len(rows))
	if v.Const {
		rows = make([]int32, len(rows))
	}
	if s.texts != nil {
		return s.texts.addAll(s.words, v, rows)
	}
	switch v.Type.ID() {
	case arrow.FLOAT32:
		floatWords(s.words, columnar.Values[float32](v), rows)
	case arrow.FLOAT64:
		floatWords(s.words, columnar.Values[float64](v), rows)
	case arrow.DECIMAL128:
		values := columnar.Values[i128.Int](v)
		for i, row := range rows {
			x := values[row]
			s.words[i] = int64(x.Lo)
			if int64(x.Lo)>>62 == x.Hi && (x.Hi == 0 || x.Hi == -1) {
				continue
			}
			s.large, err = mem.Grow(s.lists.acct, s.large, 1)
			if err != nil {
				return err
			}
			s.words[i], s.large, s.sorted = x.Hi>>63^math.MaxInt64, append(s.large, largeDecimal{x, ids[i]}), false
		}
	default:
		hashing.LoadWords(vec.BytesAs[uint64](columnar.Bytes(s.words)), v, rows)
	}
	return nil
}

// pick writes the value of a rank to a row of s.picked.
func (s *quantileSet) pick(group, rank int, row int32) error {
	word, err := s.ranker.nth(rank)
	data, width := s.picked.Fixed(), s.picked.Width()
	switch s.picked.Type().ID() {
	case arrow.FLOAT32:
		vec.BytesAs[float32](data)[row] = float32(math.Float64frombits(uint64(flipNegative(word))))
	case arrow.FLOAT64:
		vec.BytesAs[int64](data)[row] = flipNegative(word)
	case arrow.DECIMAL128:
		value := i128.From64(word)
		if word == math.MinInt64 {
			value = s.large[s.largeBefore(group)+rank].value
		} else if word == math.MaxInt64 {
			value = s.large[s.largeBefore(group+1)-s.lists.len(group)+rank].value
		}
		vec.BytesAs[i128.Int](data)[row] = value
	default:
		for i := range width {
			data[int(row)*width+i] = byte(word >> (8 * i))
		}
	}
	return err
}

// pickText makes the string of a rank the only row of s.picked. Strings are never interpolated.
func (s *quantileSet) pickText(rank int) error {
	text, err := s.texts.nth(rank)
	if err != nil {
		return err
	}
	return s.setText(text)
}

// setText leaves an empty string if it fails, because the caller still reads the row.
func (s *quantileSet) setText(text []byte) error {
	s.picked.Reset()
	s.text.Data, s.text.Offsets[1] = text, int32(len(text))
	err := s.picked.Append(&s.text, nil, 1)
	s.text.Data = nil
	if err != nil && len(text) > 0 {
		return cmp.Or(s.setText(nil), err)
	}
	return err
}

// largeBefore sorts s.large, and counts its values that belong to earlier groups.
func (s *quantileSet) largeBefore(group int) int {
	if !s.sorted {
		s.sorted = true
		slices.SortFunc(s.large, func(a, b largeDecimal) int {
			return cmp.Or(cmp.Compare(a.group, b.group), cmp.Compare(a.value.Hi, b.value.Hi), cmp.Compare(a.value.Lo, b.value.Lo))
		})
	}
	at, _ := slices.BinarySearchFunc(s.large, group, func(x largeDecimal, group int) int { return cmp.Compare(int(x.group), group) })
	return at
}

// BatchEnd bounds the results by their lists of fractions, and by the longest string.
func (c *quantileCall) BatchEnd(lo, hi int) (int, error) {
	size := 16
	if c.set.texts != nil {
		size += c.set.texts.longest
	}
	if c.fractions != nil {
		size *= max(1, c.fractions.Keys().MaxRowBytes()/8)
	}
	return min(hi, lo+max(1, threshold.BatchBytes.Int()/size)), nil
}

// EmitResult must be called for the first call of the set before the others.
func (c *quantileCall) EmitResult(lo, hi int, out *columnar.Vector) (err error) {
	if c == c.set.calls[0] {
		err = c.set.compute(lo, hi)
	}
	*out = c.result
	return err
}

// compute fills the results of all calls, so that each list is read while it is in the cache.
func (s *quantileSet) compute(lo, hi int) (failed error) {
	if s.texts != nil {
		failed = s.setText(nil)
	} else if s.picked.Len() == 0 {
		if err := s.picked.Append(columnar.NewConst(s.picked.Type(), mem.ReuseBytes(nil, s.picked.Width()), 2), nil, 2); err != nil {
			return err
		}
	}
	var group, n, unchecked int
	var row int32
	var call *quantileCall
	nth := func(rank int) int32 {
		if call.descending {
			rank = n - 1 - rank
		}
		switch {
		case failed != nil:
		case s.texts != nil:
			failed = s.pickText(rank)
		default:
			row ^= 1
			failed = s.pick(group, rank, row)
		}
		return row
	}
	for _, c := range s.calls {
		aggregate.ResetVector(&c.result)
	}
	for group = lo; group < hi && failed == nil; group++ {
		n = s.lists.len(group)
		if s.texts == nil {
			s.ranker.start(group)
		} else if err := s.texts.start(&s.lists, group); err != nil {
			return err
		}
		for _, call = range s.calls {
			fraction := int32(1)
			if group < len(call.fractionOf) {
				fraction = call.fractionOf[group]
			}
			if fraction < 0 {
				return aggregate.FractionsDiffer()
			}
			if err := call.rank(call.args, fraction-1, n, nth, &call.result); err != nil {
				return cmp.Or(failed, err)
			}
		}
		if unchecked += n; unchecked*8 > mem.ChunkBytes {
			unchecked, failed = 0, cmp.Or(failed, mem.Interrupted(s.lists.acct))
		}
	}
	return failed
}
