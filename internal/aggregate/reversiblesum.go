package aggregate

import (
	"encoding/binary"
	"math"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/mem"
)

// ReversibleSum adds floats exactly, and rounds only its result. SignedSum also takes a BIGINT, and removes the value
// if that is negative. Each merges the states of the other.
//
// Materialized views store these states, so a new encoding needs another stateVersion in package viewdelta.
const (
	ReversibleSum = "reversible_sum"
	SignedSum     = "signed_sum"
)

func init() {
	float := Param{Accepts: isNumeric, Convert: func(dt arrow.DataType) arrow.DataType {
		if dt.ID() == arrow.FLOAT32 {
			return dt
		}
		return catalog.Double
	}}
	for name, params := range map[string][]Param{ReversibleSum: {float}, SignedSum: {float, exactParam(catalog.BigInt)}} {
		register(Func{
			Name: name, Internal: true, Params: params, Result: always(catalog.Double), State: opaqueState,
			New: func(in Input) (Accumulator, error) {
				return &reversibleSumState{in: in, rests: sliceState[superaccumulator]{acct: in.Account}}, nil
			},
		})
	}
}

// reversibleSumState keeps each sum in two floats. A value that those cannot add exactly goes to the group's superaccumulator.
type reversibleSumState struct {
	in      Input
	pairs   []floatPair
	rests   sliceState[superaccumulator] // none or one for each group
	present NonNull
}

// floatPair is a rounded sum and the sum of its rounding errors.
type floatPair struct {
	sum, lost float64
	seen      bool
}

func (s *reversibleSumState) Reserve(n int) error {
	if err := s.rests.Reserve(n); err != nil {
		return err
	}
	return mem.Extend(s.in.Account, &s.pairs, n)
}

func (s *reversibleSumState) Free() {
	s.rests.Free()
	s.pairs = mem.Free(s.in.Account, s.pairs)
}

func (s *reversibleSumState) CanReturn(dt arrow.DataType) bool { return dt.ID() == arrow.FLOAT64 }

func (s *reversibleSumState) Update(b *columnar.Batch, ids []int32) error {
	defer s.rests.charge()
	switch v := b.Cols[s.in.Columns[0]]; {
	case s.in.Merge:
		return forEachState(v, b, ids, s.merge)
	case v.Type.ID() == arrow.FLOAT32:
		addReversibly[float32](s, v, b, ids)
	default:
		addReversibly[float64](s, v, b, ids)
	}
	return nil
}

func addReversibly[T float32 | float64](s *reversibleSumState, v *columnar.Vector, b *columnar.Batch, ids []int32) {
	if len(s.in.Columns) > 1 {
		signs := b.Cols[s.in.Columns[1]]
		rows, groups := s.present.Select(v, b, ids)
		for i, row := range rows {
			if !signs.IsNull(int(row)) {
				s.add(groups[i], float64(fixedAt[T](v, int(row))), fixedAt[int64](signs, int(row))>>63|1)
			}
		}
		return
	}
	values := columnar.Values[T](v)
	at, groups := s.present.positions(v, b, ids)
	for i := 0; i < len(at); i++ {
		if i += addToPairs(s.pairs, values, at[i:], groups[i:]); i < len(at) {
			s.add(groups[i], float64(values[at[i]]), 1)
		}
	}
}

// addToPairs adds values until one would be rounded, and returns their number.
func addToPairs[T float32 | float64](pairs []floatPair, values []T, at, ids []int32) int {
	for i, id := range ids[:len(at)] {
		p := &pairs[id]
		sum := twoSum(p.sum, float64(values[at[i]]))
		lost := twoSum(p.lost, sum.lo)
		if lost.lo != 0 { // It is NaN after an overflow, and for a value that is not finite.
			return i
		}
		p.sum, p.lost, p.seen = sum.hi, lost.hi, true
	}
	return len(at)
}

// add adds x, or removes it if sign is -1.
func (s *reversibleSumState) add(id int32, x float64, sign int64) {
	if addToPairs(s.pairs, []float64{x * float64(sign)}, []int32{0}, []int32{id}) == 0 {
		rest := s.restOf(id)
		rest.add(x, sign)
		rest.carry()
	}
}

func (s *reversibleSumState) restOf(id int32) *superaccumulator {
	if s.pairs[id].seen = true; s.rests.vals[id] == nil {
		s.rests.set(id, make([]superaccumulator, 1))
	}
	return &s.rests.vals[id][0]
}

// The 8-byte words of a state. Without a superaccumulator it ends before aboveWord.
const (
	sumWord = iota
	lostWord
	aboveWord
	belowWord
	fromWord
	digitWords
)

func (s *reversibleSumState) merge(state []byte, id int32) bool {
	words, word := len(state)/8, func(i int) uint64 { return binary.LittleEndian.Uint64(state[8*i:]) }
	if words < aboveWord {
		return false
	}
	s.add(id, math.Float64frombits(word(sumWord)), 1)
	s.add(id, math.Float64frombits(word(lostWord)), 1)
	if words < digitWords {
		return len(state) == 8*aboveWord
	}
	from, digits := int(min(word(fromWord), floatDigits+1)), words-digitWords
	if from+digits > floatDigits {
		return false
	}
	rest := s.restOf(id)
	rest.above, rest.below = rest.above+int64(word(aboveWord)), rest.below+int64(word(belowWord))
	for i := range digits {
		rest.digits[from+i] += int64(word(digitWords + i))
		rest.use(from+i, from+i+1)
	}
	rest.carry()
	return true
}

func (s *reversibleSumState) EmitState(lo, hi int, out []*columnar.Vector) {
	v := out[0]
	ResetVector(v)
	for g := lo; g < hi; g++ {
		if !s.pairs[g].seen {
			appendNull(v)
			continue
		}
		v.Data = append(v.Data, columnar.Bytes([]float64{s.pairs[g].sum, s.pairs[g].lost})...)
		if s.rests.vals[g] != nil {
			rest := &s.rests.vals[g][0]
			v.Data = append(v.Data, columnar.Bytes([]int64{rest.above, rest.below, int64(rest.from)})...)
			v.Data = append(v.Data, columnar.Bytes(rest.digits[rest.from:rest.to])...)
		}
		endValue(v)
	}
}

func (s *reversibleSumState) EmitResult(lo, hi int, out *columnar.Vector) error {
	ResetVector(out)
	for g := lo; g < hi; g++ {
		switch p := s.pairs[g]; {
		case !p.seen:
			appendNull(out)
		case s.rests.vals[g] == nil:
			appendFixed(out, p.sum+p.lost)
		default:
			total := s.rests.vals[g][0]
			total.add(p.sum, 1)
			total.add(p.lost, 1)
			appendFixed(out, total.rounded())
		}
	}
	return nil
}
