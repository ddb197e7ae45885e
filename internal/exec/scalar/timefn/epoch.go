package timefn

import (
	"math"
	"math/bits"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/exec/calendar"
	"skein/internal/exec/kernel"
	"skein/internal/types/coltype"
	"skein/internal/types/numeric"
	"skein/internal/types/numericvec"
)

// This file has dense loops between times and their seconds since 1970. Each leaves a batch with extreme values to the general kernel.

// denseEpoch speeds up extract(epoch FROM x), whose result is a numeric or a decimal with six places.
func denseEpoch(site *kernel.CallSite, general kernel.Func) kernel.Func {
	dt, asWords := site.Args[1], coltype.IsNumeric(site.Result)
	var dense kernel.Func
	switch {
	case dt.ID() == arrow.DATE32 && asWords: // This numeric has no places.
		dense = kernel.Speculate(1, epochLoop[int32](calendar.SecondsPerDay, numeric.Bias(0)), general)
	case dt.ID() == arrow.DATE32:
		return kernel.Speculate(1, epochLoop[int32](calendar.MicrosPerDay, 0), general)
	case dt.ID() != arrow.TIMESTAMP || calendar.UnitsPerSecond(dt) > 1e6:
		return general
	case asWords:
		dense = kernel.Speculate(1, epochLoop[int64](1e6/calendar.UnitsPerSecond(dt), numeric.Bias(6)), general)
	default:
		return kernel.Speculate(1, epochLoop[int64](1e6/calendar.UnitsPerSecond(dt), 0), general)
	}
	return func(f *kernel.Frame) error {
		f.Out.Offsets = numericvec.WordOffsets(f.N)
		return dense(f)
	}
}

// epochLoop multiplies times by a factor, and adds a bias. It takes those whose product fits a numeric's word, and no infinity.
func epochLoop[A int32 | int64](factor, bias int64) func(a []A, out []int64) bool {
	limit := min(numeric.WordLimit/2>>bits.Len64(uint64(factor-1)), -int64(kernel.MinOf[A]()/2))
	return func(a []A, out []int64) bool {
		out, seen := out[:len(a)], uint64(0)
		for i, t := range a {
			out[i], seen = int64(t)*factor+bias, seen|uint64(int64(t)+limit)
		}
		return seen < uint64(2*limit)
	}
}

// denseSeconds speeds up the epoch of argument arg as a double.
func denseSeconds(site *kernel.CallSite, arg int, general kernel.Func) kernel.Func {
	switch dt := site.Args[arg]; {
	case dt.ID() == arrow.DATE32:
		return kernel.Speculate(arg, secondsLoop[int32](calendar.MicrosPerDay), general)
	case dt.ID() == arrow.TIMESTAMP && calendar.UnitsPerSecond(dt) <= 1e6:
		return kernel.Speculate(arg, secondsLoop[int64](1e6/calendar.UnitsPerSecond(dt)), general)
	}
	return general
}

// secondsLoop takes times in units of some microseconds, as long as a double holds their microseconds exactly.
func secondsLoop[A int32 | int64](micros int64) func(a []A, out []float64) bool {
	limit := uint64(1) << (53 - bits.Len64(uint64(micros-1)))
	return func(a []A, out []float64) bool {
		out, seen := out[:len(a)], uint64(0)
		for i, x := range a {
			t := int64(x)
			out[i], seen = float64(t*micros)/1e6, seen|uint64(max(t, -t))
		}
		return seen < limit
	}
}

// makeTimestampOfEpoch makes the kernel of to_timestamp for seconds since 1970.
func makeTimestampOfEpoch(*kernel.CallSite) (kernel.Func, error) {
	const near = 2e11 // some 6,000 years
	return kernel.Speculate(0, func(a []float64, out []int64) bool {
		for i, seconds := range a {
			if !(seconds > -near && seconds < near) {
				return false
			}
			whole := int64(seconds)
			out[i] = whole * 1e6
			if seconds != float64(whole) {
				out[i] += int64(math.RoundToEven((seconds - float64(whole)) * 1e6))
			}
		}
		return true
	}, kernel.PerRow(timestampOfEpoch)), nil
}
