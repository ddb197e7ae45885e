package aggregate

import (
	"cmp"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/i128"
	"skein/internal/base/threshold"
	"skein/internal/exec/mem"
	"skein/internal/exec/numericmath"
	"skein/internal/exec/vec"
	"skein/internal/types/coltype"
	"skein/internal/types/numeric"
	"skein/internal/types/numericvec"
)

// exactMomentsType is the partial state of numerics: the encodings of the count, the sum and the sum of squares.
// They may exceed the limits of the type numeric.
var exactMomentsType = arrow.ListOf(catalog.Bytea)

// exactMoments holds the exact sums of numerics and of their squares.
type exactMoments struct {
	n int64
	// The sums of the latest words, which have one scale. flush moves them to sum and squares.
	wordScale            int
	wordSum, wordSquares i128.Int
	sum, squares         numeric.Value
}

func (m *exactMoments) flush() {
	if m.wordScale != 0 || !m.wordSquares.IsZero() {
		m.sum = m.sum.Plus(numeric.FromInt128(m.wordSum, m.wordScale))
		m.squares = m.squares.Plus(numeric.FromInt128(m.wordSquares, 2*m.wordScale))
		m.wordScale, m.wordSum, m.wordSquares = 0, i128.Int{}, i128.Int{}
	}
}

func (m *exactMoments) merge(o *exactMoments) {
	o.flush()
	m.n, m.sum, m.squares = m.n+o.n, m.sum.Plus(o.sum), m.squares.Plus(o.squares)
}

// heapBytes estimates the memory of wide sums.
func (m *exactMoments) heapBytes() int64 {
	if _, small := m.squares.Small(); small || !m.squares.IsFinite() {
		return 0
	}
	return int64(128 + m.squares.Big().BitLen()/5)
}

// exactResult has the scale of a quotient, as in PostgreSQL. Equal values give 0 without places.
func (s statistic) exactResult(m *exactMoments, out *columnar.Vector) error {
	degrees := m.n
	if s.sample {
		degrees--
	}
	if degrees <= 0 {
		appendNull(out)
		return nil
	}
	m.flush()
	n := numeric.FromInt64(m.n, 0)
	result := n.Times(m.squares).Plus(m.sum.Times(m.sum).Neg())
	if result.IsZero() {
		result = numeric.Value{}
	} else if result.IsFinite() {
		divisor := n.Times(numeric.FromInt64(degrees, 0))
		if result = result.DivAt(divisor, numeric.QuotientScale(result, divisor)); s.root {
			result = numericmath.SqrtAt(result, result.Scale())
		}
	}
	result, err := result.Checked()
	appendNumeric(out, result)
	return err
}

// exactVariance is the accumulator of a variance or deviation of numerics.
type exactVariance struct {
	stat    statistic
	in      Input
	groups  []exactMoments
	charged int64 // for wide sums
	present NonNull
	reader  numericvec.Reader
}

func (s *exactVariance) Reserve(n int) error {
	if n > 1 && s.charged > vec.BatchBytes {
		if err := checkOverdraft(s.in.Account); err != nil {
			return err
		}
	}
	return mem.Extend(s.in.Account, &s.groups, n)
}

func (s *exactVariance) Free() {
	s.in.Account.Release(s.charged)
	s.groups, s.charged = mem.Free(s.in.Account, s.groups), 0
}

func (s *exactVariance) CanReturn(dt arrow.DataType) bool { return coltype.IsNumeric(dt) }

func (s *exactVariance) Update(b *columnar.Batch, ids []int32) (err error) {
	v := b.Cols[s.in.Columns[0]]
	rows, ids := s.present.positions(v, b, ids)
	if s.in.Merge {
		return s.mergeStates(v, rows, ids)
	}
	if words, ok := s.reader.Read(v, rows, len(rows)); ok {
		return s.addWords(words, ids)
	}
	for i := 0; i < len(rows) && err == nil; i++ {
		x := numericvec.At(v, int(rows[i]))
		err = s.add(&s.groups[ids[i]], exactMoments{n: 1, sum: x, squares: x.Times(x)})
	}
	return err
}

func (s *exactVariance) addWords(words numericvec.Scaled, ids []int32) error {
	for i, id := range ids {
		m, x := &s.groups[id], words.Values[i]-words.Bias
		if nearOverflow := m.wordSquares.Hi >= 1<<62; nearOverflow || m.wordScale != words.Scale && m.n > 0 {
			if err := s.add(m, exactMoments{}); err != nil {
				return err
			}
		}
		m.n, m.wordScale = m.n+1, words.Scale
		m.wordSum, m.wordSquares = m.wordSum.Add(i128.From64(x)), m.wordSquares.Add(i128.Mul64(x, x))
	}
	return nil
}

// add flushes a group and merges o into it. It charges the growth even if the budget is full, so that Reserve fails.
func (s *exactVariance) add(m *exactMoments, o exactMoments) error {
	before := m.heapBytes()
	m.flush()
	m.merge(&o)
	if growth := m.heapBytes() - before; growth > 0 {
		mem.Charge(s.in.Account, growth)
		s.charged += growth
	}
	return s.interruptIfSlow(m)
}

// interruptIfSlow checks for a cancellation at a group whose sums have thousands of digits.
func (s *exactVariance) interruptIfSlow(m *exactMoments) error {
	if m.heapBytes() < 1<<10 {
		return nil
	}
	return mem.Interrupted(s.in.Account)
}

func (s *exactVariance) mergeStates(states *columnar.Vector, rows, ids []int32) (err error) {
	for i := 0; i < len(rows) && err == nil; i++ {
		from, to := states.Elements(int(rows[i]))
		if to-from != 3 {
			return invalidState()
		}
		part := func(k int) numeric.Value { return numeric.Decode(states.Children[0].BytesAt(from + k)) }
		n, _ := part(0).Small()
		err = s.add(&s.groups[ids[i]], exactMoments{n: int64(n.Lo), sum: part(1), squares: part(2)})
	}
	return err
}

func (s *exactVariance) BatchEnd(lo, hi int) (int, error) {
	room := int64(threshold.BatchBytes.Int())
	for g := lo; g < hi && s.charged > 0; g++ {
		if room -= s.groups[g].heapBytes(); room < 0 && g > lo {
			return g, nil
		}
	}
	return hi, nil
}

func (s *exactVariance) EmitState(lo, hi int, out []*columnar.Vector) {
	ResetVector(out[0])
	for _, m := range s.groups[lo:hi] {
		m.flush()
		for _, part := range [...]numeric.Value{numeric.FromInt64(m.n, 0), m.sum, m.squares} {
			appendNumeric(out[0].Children[0], part)
		}
		endValue(out[0])
	}
}

func (s *exactVariance) EmitResult(lo, hi int, out *columnar.Vector) error {
	ResetVector(out)
	for _, m := range s.groups[lo:hi] {
		if err := cmp.Or(s.stat.exactResult(&m, out), s.interruptIfSlow(&m)); err != nil {
			return err
		}
	}
	return nil
}

// SlideFrames reserves memory as it goes, because one wide value widens the sums of all frames that contain it.
func (s *exactVariance) SlideFrames(first int, frame FrameFunc) error {
	var failed error
	merge := func(m, o *exactMoments) {
		if failed != nil {
			return
		}
		m.merge(o)
		if size := m.heapBytes(); size > 0 {
			if failed = s.in.Account.Reserve(size); failed == nil {
				s.charged, failed = s.charged+size, s.interruptIfSlow(m)
			}
		}
	}
	err := slideStates(s.in.Account, s.groups, merge, first, frame)
	return cmp.Or(err, failed)
}
