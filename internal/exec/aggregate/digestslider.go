package aggregate

import (
	"math"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/exec/vec"
	"skein/internal/types/coltype"
)

// digestSlider computes approx_quantile over frames. Its result is that of a digest that is never compressed, so each
// value is a centroid.
type digestSlider struct {
	rankTree
	fraction columnar.Vector // the same for all rows
}

func slideDigest(all Groups) (Slider, error) {
	s := &digestSlider{}
	if len(all.Order) > 0 {
		all.Args[1].Gather(all.Order[:1], &s.fraction)
	}
	return s, s.init(all)
}

// value returns the argument of a row. It is not finite if a digest skips the row.
func (s *digestSlider) value(row int32) float64 {
	values := s.all.Args[0]
	if values.Type().ID() == arrow.FLOAT64 {
		return vec.BytesAs[float64](values.Fixed())[row]
	}
	if coltype.IsNumeric(values.Type()) {
		return digestValue(values.BytesAt(int(row)))
	}
	x := integerAt(values.Fixed(), values.Width(), int(row))
	if coltype.InfinitySign(values.Type(), int64(x.Lo)) != 0 {
		return math.NaN()
	}
	return fromInteger(x).hi
}

func (s *digestSlider) Add(rank int, count int32) bool {
	return isFinite(s.value(s.all.Order[rank])) && s.rankTree.Add(rank, count)
}

func (s *digestSlider) AppendResult(out *columnar.Vector) error {
	if s.n == 0 {
		appendNull(out)
		return nil
	}
	return forEachFraction(&s.fraction, 0, 0, out, func(f float64, out *columnar.Vector) error {
		rank, share := math.Modf(max(f*float64(s.n)-0.5, 0))
		x := s.value(s.nth(int(rank)))
		if next := int(rank) + 1; next < s.n {
			x = between(x, s.value(s.nth(next)), share)
		}
		appendRounded(out, x)
		return nil
	})
}
