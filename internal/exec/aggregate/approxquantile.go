package aggregate

import (
	"cmp"
	"math"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/i128"
	"skein/internal/exec/kernel"
	"skein/internal/types/coltype"
	"skein/internal/types/numeric"
)

func init() {
	register(Func{
		Name: "approx_quantile",
		Params: []Param{
			{Accepts: func(dt arrow.DataType) bool { return isNumeric(dt) || isInstant(dt) }, Untyped: catalog.Double, Convert: estimatedType},
			fractionParam,
		},
		Result: quantileResult,
		State: []StateColumn{
			opaqueState[0],
			{Suffix: "_fraction", Type: func(args []arrow.DataType) arrow.DataType { return args[1] }, Nullable: true},
		},
		Slide: &Sliding{New: slideDigest, Key: &SortKey{}},
		New: func(in Input) (Accumulator, error) {
			fraction := Input{Columns: in.Columns[1:], Types: in.Types[1:], Account: in.Account}
			return &tDigest{
				sliceState: sliceState[centroid]{acct: in.Account}, in: in,
				fractions: newPickState(fraction, nil, fraction.Columns, false), fraction: columnar.Vector{Type: in.Types[1]},
			}, nil
		},
	})
}

func estimatedType(dt arrow.DataType) arrow.DataType {
	if coltype.IsNumeric(dt) { // An estimate does not keep a declared scale.
		return coltype.Numeric
	}
	return widenReal(dt)
}

// digestValue converts an encoded numeric. One that is too large for a float counts as the largest float.
func digestValue(encoded []byte) float64 {
	x, inRange := numeric.Decode(encoded).Float(64)
	if !inRange {
		return max(-math.MaxFloat64, min(x, math.MaxFloat64))
	}
	return x
}

const (
	maxCentroids = 1024 // a digest of this size is compressed; a power of 2
	compression  = 400  // a compressed digest has about half as many centroids
)

// centroid stands for weight neighbouring values.
type centroid struct{ mean, weight float64 }

// tDigest estimates quantiles with a merging t-digest per group. It skips infinities and
// NaNs. Decimals are unscaled.
type tDigest struct {
	sliceState[centroid]
	in        Input
	fractions Accumulator     // the second argument of each group
	fraction  columnar.Vector // scratch
}

func (s *tDigest) Reserve(n int) error {
	return cmp.Or(s.sliceState.Reserve(n), s.fractions.Reserve(n))
}

func (s *tDigest) Free() {
	s.sliceState.Free()
	s.fractions.Free()
}

func (s *tDigest) BatchEnd(lo, hi int) (int, error) {
	if lists, ok := s.fractions.(BatchLimiter); ok {
		var err error
		if hi, err = lists.BatchEnd(lo, hi); err != nil {
			return 0, err
		}
	}
	return s.sliceState.BatchEnd(lo, hi)
}

func (s *tDigest) CanReturn(dt arrow.DataType) bool {
	return (dt.ID() == arrow.LIST) == (s.fraction.Type.ID() == arrow.LIST)
}

func (s *tDigest) Update(b *columnar.Batch, ids []int32) error {
	defer s.charge()
	if err := s.fractions.Update(b, ids); err != nil {
		return err
	}
	v := b.Cols[s.in.Columns[0]]
	switch width := columnar.Width(v.Type); {
	case s.in.Merge:
		return forEachState(v, b, ids, s.merge)
	case v.Type.ID() == arrow.FLOAT64:
		vals := columnar.Values[float64](v)
		forEachValue(v, b, ids, func(row int, id int32) { s.add(id, centroid{vals[row], 1}) })
	case coltype.IsNumeric(v.Type):
		forEachValue(v, b, ids, func(row int, id int32) { s.add(id, centroid{digestValue(v.BytesAt(row)), 1}) })
	default:
		forEachValue(v, b, ids, func(row int, id int32) {
			if x := integerAt(v.Data, width, row); coltype.InfinitySign(v.Type, int64(x.Lo)) == 0 {
				s.add(id, centroid{fromInteger(x).hi, 1})
			}
		})
	}
	return nil
}

func (s *tDigest) merge(state []byte, id int32) bool {
	var c [1]centroid
	for image := columnar.Bytes(c[:]); len(state) >= len(image); {
		state = state[copy(image, state):]
		s.add(id, c[0])
	}
	return len(state) == 0
}

func (s *tDigest) add(id int32, c centroid) {
	if !isFinite(c.mean) {
		return
	}
	digest := s.vals[id]
	if len(digest) >= maxCentroids {
		presort((*[maxCentroids]centroid)(digest))
		digest = compress(digest)
	}
	s.set(id, append(digest, c))
}

// sortCentroids sorts a digest and returns its weight.
func sortCentroids(digest []centroid) (total float64) {
	slices.SortFunc(digest, func(a, b centroid) int { return cmp.Compare(a.mean, b.mean) })
	for _, c := range digest {
		total += c.weight
	}
	return total
}

// presort sorts a full digest faster than sortCentroids does. It changes nothing if unequal centroids have the same
// mean, because the estimates depend on their order.
func presort(digest *[maxCentroids]centroid) {
	if hasTies(digest) {
		return
	}
	from, to := new(*digest), new([maxCentroids]centroid)
	for run := 1; run < maxCentroids; run, from, to = 2*run, to, from {
		for at := 0; at < maxCentroids; at += 2 * run {
			mergeHalves(to[at:][:2*run], from[at:][:2*run])
		}
	}
	if !hasTies(from) {
		*digest = *from
	}
}

// hasTies reports whether two unequal neighbours have the same mean.
func hasTies(digest *[maxCentroids]centroid) bool {
	for i, b := range digest[1:] {
		if a := digest[i]; a.mean == b.mean && (a.weight != b.weight || math.Signbit(a.mean) != math.Signbit(b.mean)) {
			return true
		}
	}
	return false
}

// mergeHalves merges two sorted halves of equal length. It works from both ends, and does not branch on the values.
func mergeHalves(dst, src []centroid) {
	half := len(src) / 2
	if half > 2 && src[half-1].mean <= src[half].mean {
		copy(dst, src)
		return
	}
	left, right, lastLeft, lastRight := 0, half, half-1, len(src)-1
	for i := range half {
		less := kernel.BoolToInt(src[right].mean < src[left].mean)
		dst[i] = src[left+(right-left)*less]
		left, right = left+1-less, right+less
		less = kernel.BoolToInt(src[lastRight].mean < src[lastLeft].mean)
		dst[len(dst)-1-i] = src[lastRight+(lastLeft-lastRight)*less]
		lastLeft, lastRight = lastLeft-less, lastRight-1+less
	}
}

// compress merges neighbouring centroids. The limit on their weight shrinks towards the
// tails. It is 0 at both ends, so the minimum and the maximum stay exact.
func compress(digest []centroid) []centroid {
	total := sortCentroids(digest)
	out, before := digest[:1], 0.0
	for _, c := range digest[1:] {
		last := &out[len(out)-1]
		weight := last.weight + c.weight
		tail := min(before, total-before-weight)
		if weight <= 2*math.Pi/compression*math.Sqrt(tail*(total-tail)) {
			*last = centroid{between(last.mean, c.mean, c.weight/weight), weight}
		} else {
			before += last.weight
			out = append(out, c)
		}
	}
	return out
}

// between interpolates from a to b, where a <= b. It does not overflow.
func between(a, b, share float64) float64 { return min(max(a*(1-share)+b*share, a), b) }

// estimateQuantile interpolates between the middles of the sorted centroids around rank.
func estimateQuantile(digest []centroid, rank float64) float64 {
	rank -= digest[0].weight / 2
	for i, next := range digest[1:] {
		gap := (digest[i].weight + next.weight) / 2
		if rank < gap {
			return between(digest[i].mean, next.mean, max(rank, 0)/gap)
		}
		rank -= gap
	}
	return digest[len(digest)-1].mean
}

func (s *tDigest) EmitState(lo, hi int, out []*columnar.Vector) {
	s.sliceState.EmitState(lo, hi, out)
	s.fractions.EmitState(lo, hi, out[1:])
}

func (s *tDigest) EmitResult(lo, hi int, out *columnar.Vector) error {
	ResetVector(out)
	if err := s.fractions.EmitResult(lo, hi, &s.fraction); err != nil {
		return err
	}
	for i, digest := range s.vals[lo:hi] {
		if digest == nil {
			appendNull(out)
			continue
		}
		total := sortCentroids(digest)
		if err := forEachFraction(&s.fraction, i, 0, out, func(f float64, out *columnar.Vector) error {
			appendRounded(out, estimateQuantile(digest, f*total))
			return nil
		}); err != nil {
			return err
		}
	}
	return nil
}

// appendRounded appends the value of out's type that is nearest to x.
func appendRounded(out *columnar.Vector, x float64) {
	if out.Type.ID() == arrow.FLOAT64 {
		appendFixed(out, x)
		return
	}
	if coltype.IsNumeric(out.Type) {
		appendNumeric(out, numeric.FromFloat(x, 64))
		return
	}
	largest := i128.From64(math.MaxInt64)
	if decimal, ok := out.Type.(arrow.DecimalType); ok {
		largest = i128.Pow10[decimal.GetPrecision()].Sub(i128.From64(1))
	}
	rounded := truncate(math.RoundToEven(math.Abs(x)))
	if largest.Less(rounded) {
		rounded = largest
	}
	if x < 0 {
		rounded = rounded.Neg()
	}
	appendInteger(out, rounded)
}
