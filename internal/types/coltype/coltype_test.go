package coltype_test

import (
	"bytes"
	"math"
	"math/big"
	"math/rand/v2"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/types/coltype"
)

func TestCompareAgreesWithKeyEncoding(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	edges := []byte{0, 0, 0, 1, 0x7f, 0x80, 0xf0, 0xff}
	for _, dt := range []arrow.DataType{
		catalog.Boolean, catalog.SmallInt, catalog.Integer, catalog.BigInt, catalog.Real, catalog.Double,
		catalog.Date, catalog.Time, catalog.Timestamp, catalog.Interval, catalog.UUID, catalog.Text, catalog.Bytea,
		catalog.PhysicalType(catalog.Decimal(10, 2)), catalog.Decimal(38, 0),
	} {
		d := coltype.Of(dt)
		draw := func() (value, key []byte) {
			v := &columnar.Vector{Type: dt, Len: 1, Data: make([]byte, d.Width, 16)}
			if d.Layout == coltype.Bytes {
				v.Offsets = []int32{0, random.Int32N(4)}
				v.Data = v.Data[:v.Offsets[1]]
			}
			for i := range v.Data {
				v.Data[i] = edges[random.IntN(len(edges))]
			}
			return v.Data, catalog.AppendKey(nil, []*columnar.Vector{v}, 0)
		}
		for range 5000 {
			a, keyA := draw()
			b, keyB := draw()
			if got, want := d.Compare(a, b), bytes.Compare(keyA, keyB); got != want {
				t.Fatalf("%s: %x and %x compare as %d, their keys as %d", dt, a, b, got, want)
			}
		}
	}
}

func TestFloatKeyIsStable(t *testing.T) {
	for _, tc := range []struct {
		x    float64
		want int64
	}{
		{math.Inf(-1), ^0x7ff0000000000000}, {-1, ^0x3ff0000000000000}, {math.Copysign(0, -1), 0}, {0, 0},
		{1, 0x3ff0000000000000}, {math.Inf(1), 0x7ff0000000000000}, {math.NaN(), math.MaxInt64}, {-math.NaN(), math.MaxInt64},
	} {
		if got := coltype.FloatKey(tc.x); got != tc.want {
			t.Errorf("FloatKey(%v) = %#x, want %#x", tc.x, got, tc.want)
		}
	}
}

func TestIntervalKeyIsExact(t *testing.T) {
	counts := []int32{math.MinInt32, -30, -1, 0, 1, 30, math.MaxInt32}
	for _, months := range counts {
		for _, days := range counts {
			for _, nanos := range []int64{math.MinInt64, -1, 0, 1, math.MaxInt64} {
				want := big.NewInt(int64(months)*30 + int64(days))
				want.Mul(want, big.NewInt(86400e9)).Add(want, big.NewInt(nanos))
				hi, lo := coltype.IntervalKey(arrow.MonthDayNanoInterval{Months: months, Days: days, Nanoseconds: nanos})
				got := big.NewInt(hi)
				if got.Lsh(got, 64).Add(got, new(big.Int).SetUint64(lo)).Cmp(want) != 0 {
					t.Errorf("%d months %d days %d ns: got %v, want %v", months, days, nanos, got, want)
				}
			}
		}
	}
}
