package aggregate

import (
	"cmp"
	"math"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/i128"
	"skein/internal/exec/mem"
)

func init() {
	result := always(catalog.Double)
	register(Func{
		Name: "entropy", Params: []Param{orderedParam}, Sorted: true, Result: result,
		Holistic: &Holistic{CountsValues: true, Supports: resultIs(result), Emit: emitEntropies}, Slide: &Sliding{New: slideEntropy},
	})
}

// addEntropy adds the term of a value that occurs in count of n rows.
func addEntropy(bits float64, count, n int) float64 {
	share := float64(count) / float64(n)
	return bits - share*math.Log2(share)
}

// emitEntropies writes the entropy of each group's values in bits.
func emitEntropies(groups Groups, out *columnar.Vector) error {
	ResetVector(out)
	var runs runScanner
	for g := range groups.len() {
		rows, n, count, bits := groups.rows(g), 0, 0, 0.0
		if len(rows) == 0 {
			appendNull(out)
			continue
		}
		for _, row := range rows {
			n += groups.count(row)
		}
		if err := runs.scan(&groups, rows, func(at, start int) {
			if at == start && at > 0 {
				bits, count = addEntropy(bits, count, n), 0
			}
			count += groups.count(rows[at])
		}); err != nil {
			return err
		}
		appendFixed(out, addEntropy(bits, count, n))
	}
	return nil
}

const (
	// summedValues is the most distinct values of a frame whose terms are added as in a group, with the same rounding.
	summedValues = 16
	// logOne is 1 as a logarithm in fixed point.
	logOne = 1 << 56
)

// entropySlider computes (n log n - Σ c log c) / n over the counts c of a frame's values. The
// sum is in fixed point, so rounding errors do not carry over between frames.
type entropySlider struct {
	acct      *mem.Account
	values    []int32 // by rank: the number of its value
	counts    []int32 // by value
	logs      []int64 // by count, up to the greatest that has occurred
	present   RankSet // of values
	n, unique int
	sum       i128.Int
}

func slideEntropy(all Groups) (Slider, error) {
	s, values, longest := &entropySlider{acct: all.Account}, 0, 0
	if err := mem.Extend(s.acct, &s.values, len(all.Order)); err != nil {
		return nil, err
	}
	err := new(runScanner).scan(&all, all.Order, func(at, start int) {
		if at == start {
			values++
		}
		s.values[at], longest = int32(values-1), max(longest, at-start+1)
	})
	if err := cmp.Or(err, mem.Extend(s.acct, &s.counts, values), mem.Extend(s.acct, &s.logs, longest+1), s.present.Init(values, s.acct)); err != nil {
		return nil, err
	}
	s.logs = s.logs[:1]
	return s, nil
}

func (s *entropySlider) Free() {
	s.values, s.counts, s.logs = mem.Free(s.acct, s.values), mem.Free(s.acct, s.counts), mem.Free(s.acct, s.logs)
	s.present.Free()
}

// fixedLog returns log2(n). Doubling n adds exactly 1, so shares that are powers of 2 give exact results.
func fixedLog(n int) int64 {
	fraction, exponent := math.Frexp(float64(n))
	return int64(exponent)*logOne + int64(math.Log2(fraction)*logOne)
}

func (s *entropySlider) Add(rank int, count int32) bool {
	value := s.values[rank]
	before, after := s.counts[value], s.counts[value]+count
	if int(after) == len(s.logs) {
		s.logs = append(s.logs, fixedLog(int(after)))
	}
	if before == 0 || after == 0 {
		s.present.Toggle(int(value))
		s.unique += int(count)
	}
	s.counts[value], s.n = after, s.n+int(count)
	s.sum = s.sum.Add(i128.Mul64(int64(after), s.logs[after])).Sub(i128.Mul64(int64(before), s.logs[before]))
	return true
}

func (s *entropySlider) AppendResult(out *columnar.Vector) error {
	switch {
	case s.n == 0:
		appendNull(out)
	case s.unique > summedValues:
		appendFixed(out, i128.Mul64(int64(s.n), fixedLog(s.n)).Sub(s.sum).Float64()/logOne/float64(s.n))
	default:
		bits, value := 0.0, -1
		for range s.unique {
			value = s.present.Next(value + 1)
			bits = addEntropy(bits, int(s.counts[value]), s.n)
		}
		appendFixed(out, bits)
	}
	return nil
}
