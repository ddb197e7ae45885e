package aggregate

import (
	"bytes"
	"math"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/execerr"
	"skein/internal/exec/kernel"
	"skein/internal/exec/mem"
	"skein/internal/exec/vec"
	"skein/internal/types/coltype"
	"skein/internal/types/numeric"
)

// MinTies and MaxTies count the rows that have the least or the greatest value. Their state is that value and the count.
// A state with a negative count removes rows. -0 is less than 0.
const (
	MinTies = "min_ties"
	MaxTies = "max_ties"
)

func init() {
	for _, name := range []string{MinTies, MaxTies} {
		register(Func{
			Name:        name,
			Internal:    true,
			Params:      []Param{{Accepts: HasCountableTies}},
			Result:      always(catalog.BigInt),
			ZeroIfEmpty: true,
			State:       []StateColumn{{Type: firstArg, Nullable: true}, {Suffix: "_count", Type: always(catalog.BigInt)}},
			New:         func(in Input) (Accumulator, error) { return newTies(in, name == MaxTies) },
		})
	}
}

// HasCountableTies reports whether MinTies and MaxTies take a type. The values that tie must be identical.
func HasCountableTies(dt arrow.DataType) bool {
	if t, ok := dt.(*coltype.NumericType); ok {
		return t.Precision > 0
	}
	return isNumeric(dt) || isInstant(dt) || dt.ID() == arrow.BOOL || dt.ID() == arrow.STRING || coltype.IsEnum(dt)
}

func newTies(in Input, largest bool) (Accumulator, error) {
	if in.Merge && in.Types[1].ID() != arrow.INT64 {
		return nil, invalidState()
	}
	wide := &wideTies{sliceState: sliceState[byte]{acct: in.Account}, in: in, largest: largest, compare: bytes.Compare}
	switch coltype.LayoutOf(in.Types[0]) {
	case coltype.Bool, coltype.Int16, coltype.Int32, coltype.Int64, coltype.Float32, coltype.Float64:
		return &wordTies{in: in, flip: math.MinInt64 ^ -int64(kernel.BoolToInt(!largest))}, nil
	case coltype.Int128:
		wide.compare = func(a, b []byte) int {
			return coltype.CompareInt128(vec.BytesAs[[2]uint64](a)[0], vec.BytesAs[[2]uint64](b)[0])
		}
		return wide, nil
	case coltype.Bytes:
		if coltype.IsNumeric(in.Types[0]) {
			wide.compare = numeric.Compare
		}
		return wide, nil
	}
	return nil, execerr.Malformed("the ties of type %s cannot be counted", in.Types[0])
}

// wordTies counts the ties of values of up to 8 bytes.
type wordTies struct {
	in      Input
	flip    int64 // turns a value into its rank, and back
	groups  []tie
	words   []int64
	present NonNull
}

// tie is the greatest rank in a group, and the number of its rows.
type tie struct {
	rank  uint64
	count int64
	seen  bool
}

// add has no branch that depends on a value.
func (t *tie) add(rank uint64, count int64) {
	kept := t.count
	if rank > t.rank {
		kept = 0
	}
	if rank < t.rank {
		count = 0
	}
	t.rank, t.count, t.seen = max(rank, t.rank), kept+count, true
}

func (s *wordTies) Reserve(n int) error              { return mem.Extend(s.in.Account, &s.groups, n) }
func (s *wordTies) Free()                            { s.groups = mem.Free(s.in.Account, s.groups) }
func (s *wordTies) CanReturn(dt arrow.DataType) bool { return dt.ID() == arrow.INT64 }

func (s *wordTies) Update(b *columnar.Batch, ids []int32) error {
	v := b.Cols[s.in.Columns[0]]
	at, groups := s.present.positions(v, b, ids)
	words := s.load(v, at)
	if !s.in.Merge {
		foldTies(s.groups, groups, words, s.flip)
		return nil
	}
	counts := b.Cols[s.in.Columns[1]]
	at, groups = s.present.counts(v, counts, b, ids)
	values := columnar.Values[int64](counts)
	for i, id := range groups {
		s.groups[id].add(uint64(words[i]^s.flip), values[at[i]])
	}
	return nil
}

//go:noinline
func foldTies(ties []tie, ids []int32, words []int64, flip int64) {
	for i, id := range ids[:len(words)] {
		ties[id].add(uint64(words[i]^flip), 1)
	}
}

// load returns integers that have the order of some values of v.
func (s *wordTies) load(v *columnar.Vector, at []int32) []int64 {
	s.words = vec.Resize(s.words, len(at))
	switch words := s.words; coltype.LayoutOf(v.Type) {
	case coltype.Bool:
		widen(words, v.Data, at)
	case coltype.Int16:
		widen(words, columnar.Values[int16](v), at)
	case coltype.Int32:
		widen(words, columnar.Values[int32](v), at)
	case coltype.Float32:
		orderFloats(words, columnar.Values[float32](v), at)
	case coltype.Float64:
		orderFloats(words, columnar.Values[float64](v), at)
	default:
		if !v.Const && len(at) == v.Len {
			return columnar.Values[int64](v)[:len(at)]
		}
		widen(words, columnar.Values[int64](v), at)
	}
	return s.words
}

func orderFloats[T float32 | float64](words []int64, values []T, at []int32) {
	for i, row := range at[:len(words)] {
		x := float64(values[row])
		if math.IsNaN(x) {
			x = math.NaN()
		}
		words[i] = reverseNegatives(int64(math.Float64bits(x)))
	}
}

// reverseNegatives turns the bits of a float into an integer with its order, and back.
func reverseNegatives(word int64) int64 { return word ^ word>>63&math.MaxInt64 }

func (s *wordTies) EmitState(lo, hi int, out []*columnar.Vector) {
	v, width := vec.FixedOutput(out[0], hi-lo), columnar.Width(out[0].Type)
	layout := coltype.LayoutOf(v.Type)
	for i, t := range s.groups[lo:hi] {
		word := int64(t.rank) ^ s.flip
		switch {
		case !t.seen:
			word = 0
			vec.SetNull(v, i)
		case layout == coltype.Float64:
			word = reverseNegatives(word)
		case layout == coltype.Float32:
			word = int64(math.Float32bits(float32(math.Float64frombits(uint64(reverseNegatives(word))))))
		}
		copy(v.Data[i*width:][:width], columnar.Bytes([]int64{word}))
	}
	_ = s.EmitResult(lo, hi, out[1])
}

func (s *wordTies) EmitResult(lo, hi int, out *columnar.Vector) error {
	counts := columnar.Values[int64](vec.FixedOutput(out, hi-lo))
	for i, t := range s.groups[lo:hi] {
		counts[i] = t.count
	}
	return nil
}

// wideTies counts the ties of strings, numerics and wide decimals.
type wideTies struct {
	sliceState[byte]
	in      Input
	largest bool
	compare func(a, b []byte) int
	counts  []int64
	present NonNull
}

func (s *wideTies) Reserve(n int) error {
	if err := s.sliceState.Reserve(n); err != nil {
		return err
	}
	return mem.Extend(s.acct, &s.counts, n)
}

func (s *wideTies) Free() {
	s.sliceState.Free()
	s.counts = mem.Free(s.acct, s.counts)
}

func (s *wideTies) CanReturn(dt arrow.DataType) bool { return dt.ID() == arrow.INT64 }

func (s *wideTies) Update(b *columnar.Batch, ids []int32) error {
	v, width := b.Cols[s.in.Columns[0]], columnar.Width(s.in.Types[0])
	rows, groups := s.present.Select(v, b, ids)
	for i, at := range rows {
		row, count := int(at), int64(1)
		if s.in.Merge {
			count = fixedAt[int64](b.Cols[s.in.Columns[1]], row)
		}
		if v.Const {
			row = 0
		}
		if width > 0 {
			s.add(groups[i], v.Data[row*width:][:width], count)
		} else {
			s.add(groups[i], v.BytesAt(row), count)
		}
	}
	s.charge()
	return nil
}

func (s *wideTies) add(id int32, x []byte, count int64) {
	best := s.vals[id]
	if best == nil {
		best = []byte{}
	} else if order := s.compare(x, best); order == 0 {
		s.counts[id] += count
		return
	} else if (order > 0) != s.largest {
		return
	}
	s.set(id, append(best[:0], x...))
	s.counts[id] = count
}

func (s *wideTies) EmitState(lo, hi int, out []*columnar.Vector) {
	s.sliceState.EmitState(lo, hi, out)
	_ = s.EmitResult(lo, hi, out[1])
}

func (s *wideTies) EmitResult(lo, hi int, out *columnar.Vector) error {
	copy(columnar.Values[int64](vec.FixedOutput(out, hi-lo)), s.counts[lo:hi])
	return nil
}
