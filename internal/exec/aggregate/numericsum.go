package aggregate

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/i128"
	"skein/internal/base/simd"
	"skein/internal/exec/kernel"
	"skein/internal/exec/mem"
	"skein/internal/exec/vec"
	"skein/internal/types/coltype"
	"skein/internal/types/numeric"
	"skein/internal/types/numericvec"
)

// numericSumState is the state of SUM and AVG of numerics. A group's sum is a 128-bit integer at the greatest scale of its
// values. Words cannot make that overflow, so they are added without a check.
type numericSumState struct {
	acct    *mem.Account
	col     int
	count   int // column of the counts to add up, -1: count the values
	average bool

	sums   []exactSum
	scales []int16
	// rest has the part of a sum that is too wide for sums, or is not finite. Few groups have one.
	rest      map[int32]numeric.Value
	restBytes int64

	present NonNull
	reader  numericvec.Reader
	scale   int // of the coefficients that load has returned
}

func (s *numericSumState) Reserve(n int) error {
	if n > 1 && s.restBytes > vec.BatchBytes {
		if err := checkOverdraft(s.acct); err != nil {
			return err
		}
	}
	if err := mem.Extend(s.acct, &s.scales, n); err != nil {
		return err
	}
	return mem.Extend(s.acct, &s.sums, n)
}

func (s *numericSumState) clear() {
	s.acct.Release(s.restBytes)
	s.sums, s.scales, s.rest, s.restBytes = s.sums[:0], s.scales[:0], nil, 0
}

func (s *numericSumState) Free() {
	s.clear()
	s.sums, s.scales = mem.Free(s.acct, s.sums), mem.Free(s.acct, s.scales)
}

func (s *numericSumState) CanReturn(dt arrow.DataType) bool { return coltype.IsNumeric(dt) }

func (s *numericSumState) total(id int32) numeric.Value {
	sum := numeric.FromInt128(s.sums[id].value(), int(s.scales[id]))
	if len(s.rest) > 0 {
		return sum.Plus(s.rest[id])
	}
	return sum
}

// add adds the sum of n values to a group.
func (s *numericSumState) add(id int32, x numeric.Value, n int64) {
	sum := &s.sums[id]
	if sum.n > 0 {
		x = x.Plus(numeric.FromInt128(sum.value(), int(s.scales[id])))
	}
	small, ok := x.Small()
	if !ok {
		s.addRest(id, x)
		small, x = i128.Int{}, numeric.Value{}
	}
	*sum, s.scales[id] = exactSum{small.Lo, small.Hi, sum.n + n}, int16(x.Scale())
}

func (s *numericSumState) addRest(id int32, x numeric.Value) {
	const entryBytes = 128
	if s.rest == nil {
		s.rest = make(map[int32]numeric.Value)
	}
	before, found := s.rest[id]
	s.rest[id] = before.Plus(x)
	growth := int64(max(s.rest[id].Big().BitLen()-before.Big().BitLen(), 0) / 8)
	if !found {
		growth += entryBytes
	}
	mem.Charge(s.acct, growth)
	s.restBytes += growth
}

func (s *numericSumState) Update(b *columnar.Batch, ids []int32) error {
	v := b.Cols[s.col]
	simd.Prefetch(s.sums, ids)
	rows, groups := s.present.Select(v, b, ids)
	words := numericvec.Words(v, b.Len)
	for i := 0; i < len(rows); i++ {
		if words != nil {
			if i += addWords(s.sums, s.scales, words, rows[i:], groups[i:]); i == len(rows) {
				break
			}
		}
		s.add(groups[i], numeric.Decode(v.BytesAt(int(rows[i]))), 1)
	}
	if s.count >= 0 { // Each partial sum was counted as one value.
		for i, row := range rows {
			s.sums[groups[i]].n += fixedAt[int64](b.Cols[s.count], int(row)) - 1
		}
	}
	return nil
}

// addWords stops at the first word that its group's scale does not suit, and returns its position.
func addWords(sums []exactSum, scales []int16, words []int64, rows, groups []int32) int {
	scales = scales[:len(sums)]
	for i, id := range groups[:len(rows)] {
		x, scale := numeric.SplitWord(words[rows[i]])
		sum := &sums[id]
		own := int(scales[id])
		own ^= (own ^ scale) & -kernel.BoolToInt(sum.n == 0) // The first value sets the scale. A branch would be unpredictable.
		if own != scale {
			const safeDigits = 9 // by which 32 bits can be scaled
			if uint(own-scale) > safeDigits || x != int64(int32(x)) {
				return i
			}
			x *= i128.Pow10Int64[own-scale]
		}
		scales[id] = int16(own)
		sum.add(x)
	}
	return len(rows)
}

func (s *numericSumState) input() (col int, counted bool) { return s.col, s.count >= 0 }

func (s *numericSumState) load(buffer *[]int64, v *columnar.Vector, rows []int32, n int) ([]int64, bool) {
	*buffer = vec.Resize(*buffer, n)
	out := *buffer
	words, ok := s.reader.Read(v, rows, n)
	s.scale = words.Scale
	if ok {
		words.Offset(out, 0)
	}
	return out, ok
}

func (s *numericSumState) addTotals(first int32, totals []simd.GroupSums, column int, counts []int64) bool {
	for g, count := range counts {
		if count > 0 {
			s.add(first+int32(g), numeric.FromInt64(totals[g].Total(column), s.scale), count)
		}
	}
	return true
}

// emitWords writes the sums of groups [lo, hi), if each is a word or NULL.
func (s *numericSumState) emitWords(lo, hi int, out *columnar.Vector) bool {
	ResetVector(out)
	out.Len, out.Data = hi-lo, mem.ReuseBytes(out.Data, (hi-lo)*numeric.WordBytes)
	out.Offsets = append(out.Offsets[:0], numericvec.WordOffsets(hi-lo)...)
	words, scales := columnar.Values[int64](out), s.scales[lo:hi]
	for i, sum := range s.sums[lo:hi] {
		x := int64(sum.lo)
		short := sum.hi == x>>63 && -numeric.WordLimit < x && x < numeric.WordLimit
		if !short || scales[i] > numeric.MaxWordScale {
			return false
		}
		words[i] = numeric.Bias(int(scales[i])) + x
		if sum.n == 0 {
			vec.SetNull(out, i)
		}
	}
	return len(s.rest) == 0
}

func (s *numericSumState) EmitState(lo, hi int, out []*columnar.Vector) {
	if !s.emitWords(lo, hi, out[0]) {
		ResetVector(out[0])
		for g := lo; g < hi; g++ {
			if s.sums[g].n == 0 {
				appendNull(out[0])
				continue
			}
			out[0].Data = s.total(int32(g)).Append(out[0].Data)
			endValue(out[0])
		}
	}
	if len(out) > 1 {
		counts := columnar.Values[int64](vec.FixedOutput(out[1], hi-lo))
		for i := range counts {
			counts[i] = s.sums[lo+i].n
		}
	}
}

func (s *numericSumState) EmitResult(lo, hi int, out *columnar.Vector) error {
	if !s.average && s.emitWords(lo, hi, out) {
		return nil
	}
	return emitNumericSums(s.sums[:hi], lo, s.total, s.average, out)
}

// emitNumericSums writes the sums or the averages of the groups from lo on.
func emitNumericSums(sums []exactSum, lo int, total func(id int32) numeric.Value, average bool, out *columnar.Vector) error {
	ResetVector(out)
	for g := lo; g < len(sums); g++ {
		if sums[g].n == 0 {
			appendNull(out)
			continue
		}
		x, err := total(int32(g)).Checked()
		if err == nil && average {
			x, err = x.Div(numeric.FromInt64(sums[g].n, 0))
		}
		if err != nil {
			return err
		}
		out.Data = x.Append(out.Data)
		endValue(out)
	}
	return nil
}

func (s *numericSumState) rowStates() RowStates {
	if s.count >= 0 {
		return nil
	}
	return func(b *columnar.Batch, out []*columnar.Vector) {
		*out[0] = *b.Cols[s.col]
		out[0].Type = coltype.Numeric
		if len(out) > 1 {
			countRows(b, s.col, out[1])
		}
	}
}

func (s *numericSumState) Accumulate(starts []bool) error {
	for i := int32(1); int(i) < len(starts); i++ {
		if !starts[i] {
			s.add(i, s.total(i-1), s.sums[i-1].n)
		}
	}
	return nil
}

func (s *numericSumState) KeepLast() {
	if last := len(s.sums) - 1; last > 0 {
		total, n := s.total(int32(last)), s.sums[last].n
		s.clear()
		s.sums, s.scales = append(s.sums, exactSum{}), append(s.scales, 0)
		s.add(0, total, n)
	}
}
