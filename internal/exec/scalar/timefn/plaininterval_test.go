package timefn

import (
	"math"
	"testing"

	"skein/internal/exec/calendar"
	"skein/internal/types/coltype"
)

func TestPlainIntervalsEqualTheCalendar(t *testing.T) {
	intervals := []monthDayNano{calendar.InfiniteInterval(1), calendar.InfiniteInterval(-1), {Months: 1}}
	for _, days := range []int32{0, 1, -1, 1<<18 - 1, 1 - 1<<18, math.MaxInt32} {
		for _, nanos := range []int64{0, 1, -1500, 1000, -1e9, 3600e9, math.MaxInt64 / 1000 * 1000, math.MinInt64} {
			intervals = append(intervals, monthDayNano{Days: days, Nanoseconds: nanos})
		}
	}
	for _, iv := range intervals {
		for _, factor := range []float64{0, 1, -1, 0.5, 1.5, -2.5, 1e-7, 1732206349000167, 9.3e15, 1e300, math.Inf(1), math.NaN()} {
			want, wantErr := calendar.ScaleInterval(iv, factor)
			if got, err := scaleInterval(iv, factor); got != want || (err == nil) != (wantErr == nil) {
				t.Errorf("%v * %v = %v, %v; want %v, %v", iv, factor, got, err, want, wantErr)
			}
		}
		for _, stamp := range []int64{0, -1, 1732206349000167, 1<<56 - 1, 1 - 1<<56, coltype.InfiniteTimestamp - 1, -coltype.InfiniteTimestamp} {
			for _, c := range []struct{ sign, perSecond int64 }{{1, 1e6}, {-1, 1e6}, {1, 1e9}} {
				want, wantErr := calendar.AddInterval(stamp, iv, c.sign, c.perSecond)
				if got, err := addInterval(stamp, iv, c.sign, c.perSecond); got != want || (err == nil) != (wantErr == nil) {
					t.Errorf("%d and %v with %v: %d, %v; want %d, %v", stamp, iv, c, got, err, want, wantErr)
				}
			}
		}
	}
}

func BenchmarkEpochPlusMicroseconds(b *testing.B) {
	for name, c := range map[string]struct {
		scale func(monthDayNano, float64) (monthDayNano, error)
		add   func(int64, monthDayNano, int64, int64) (int64, error)
	}{"calendar": {calendar.ScaleInterval, calendar.AddInterval}, "plain": {scaleInterval, addInterval}} {
		b.Run(name, func(b *testing.B) {
			for n := 1732206349000167.0; b.Loop(); n++ {
				iv, err := c.scale(monthDayNano{Nanoseconds: 1000}, n)
				if err == nil {
					_, err = c.add(0, iv, 1, 1e6)
				}
				if err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
