package aggregate

import (
	"cmp"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/exec/mem"
	"skein/internal/exec/vec"
)

// orderedRows is the most values of a frame that are added in the order of the call, with the rounding of a group.
const orderedRows = 256

// orderedSumSlider computes the sum or the average of floats for a call with ORDER BY. Rounding after each addition
// would take time in proportion to the frame. So a long frame gets its exact sum, rounded once, which no order changes.
type orderedSumSlider struct {
	acct    *mem.Account
	average bool
	values  []float64 // by rank
	present RankSet
	n       int
	exact   superaccumulator
}

func slidingOrderedSum(average bool) *Sliding {
	return &Sliding{
		OrderedFloats: true,
		New: func(all Groups) (Slider, error) {
			s := &orderedSumSlider{acct: all.Account, average: average}
			if err := cmp.Or(mem.Extend(s.acct, &s.values, len(all.Order)), s.present.Init(len(all.Order), s.acct)); err != nil {
				return nil, err
			}
			column := all.Args[0]
			return s, mem.InChunks(s.acct, all.Order, func(from int, rows []int32) {
				if column.Type().ID() == arrow.FLOAT32 {
					gatherFloats(s.values[from:], vec.BytesAs[float32](column.Fixed()), rows)
				} else {
					gatherFloats(s.values[from:], vec.BytesAs[float64](column.Fixed()), rows)
				}
			})
		},
	}
}

func gatherFloats[T float32 | float64](dst []float64, values []T, rows []int32) {
	for i, row := range rows {
		dst[i] = float64(values[row])
	}
}

func (s *orderedSumSlider) Free() {
	s.values = mem.Free(s.acct, s.values)
	s.present.Free()
}

func (s *orderedSumSlider) Add(rank int, count int32) bool {
	s.present.Toggle(rank)
	s.n += int(count)
	s.exact.add(s.values[rank], int64(count))
	return true
}

func (s *orderedSumSlider) AppendResult(out *columnar.Vector) error {
	sum := 0.0
	switch {
	case s.n == 0:
		appendNull(out)
		return nil
	case s.n > orderedRows:
		sum = s.exact.rounded()
	default:
		for i, rank := 0, -1; i < s.n; i++ {
			rank = s.present.Next(rank + 1)
			sum += s.values[rank]
		}
	}
	if s.average {
		sum /= float64(s.n)
	}
	appendFixed(out, sum)
	return nil
}
