package timefn

import (
	"cmp"
	"math"
	"math/bits"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/calendar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/internal/exec/vec"
	"skein/internal/types/coltype"
	"skein/internal/types/numeric"
	"skein/internal/types/numericvec"
)

// This file has dense loops for dates and for timestamps in microseconds, with constant
// units and without a time zone. Each leaves a batch with extreme values to the general kernel.

// ordinary bounds the microseconds that the loops take: some 36,000 years around 1970.
const ordinary = 1 << 60

// midnight is whole days that make an ordinary timestamp positive.
const midnight = (ordinary/calendar.MicrosPerDay + 1) * calendar.MicrosPerDay

func isOrdinary(t int64) bool { return uint64(t+ordinary) < 2*ordinary }

func inMicros(dt arrow.DataType) bool {
	return dt.ID() == arrow.TIMESTAMP && calendar.UnitsPerSecond(dt) == 1e6
}

// constantField returns the field that the first argument names, if that is constant.
func constantField(site *kernel.CallSite) (datetimeField, bool) {
	c := site.Consts[0]
	if c == nil || c.IsNull(0) {
		return 0, false
	}
	field, err := fieldOf(string(c.BytesAt(0)))
	return field, err == nil
}

// binned rounds the second argument down to origin plus a multiple of step.
func binned(step, origin int64, general kernel.Func) kernel.Func {
	if step <= 0 || !isOrdinary(step) || !isOrdinary(origin) {
		return general
	}
	// t - first is positive, and first is the start of a bin.
	first, width := -ordinary-calendar.FloorMod(-ordinary-origin, step), uint64(step)
	reciprocal := ^uint64(0) / width
	return kernel.Speculate(1, kernel.PerPeriod(step, origin, func(a, out []int64) bool {
		out, seen := out[:len(a)], uint64(0)
		for i, t := range a {
			n := uint64(t - first)
			q, _ := bits.Mul64(n, reciprocal) // at most 1 too low
			past := n - q*width
			out[i], seen = t-int64(min(past, past-width)), seen|uint64(t+ordinary)
		}
		return seen < 2*ordinary
	}), general)
}

// binnedByInterval is binned for a call whose first argument is the width. The third, if
// there is one, is the origin.
func binnedByInterval(site *kernel.CallSite, general kernel.Func) kernel.Func {
	origin := int64(defaultOrigin * calendar.MicrosPerDay)
	if len(site.Args) > 2 {
		if site.Consts[2] == nil || !inMicros(site.Args[2]) {
			return general
		}
		origin = kernel.At[int64](site.Consts[2], 0)
	}
	if site.Consts[0] == nil || !inMicros(site.Args[1]) {
		return general
	}
	nanos, err := binWidth(kernel.At[monthDayNano](site.Consts[0], 0))
	if err != nil || nanos%1000 != 0 {
		return general
	}
	return binned(nanos/1000, origin, general)
}

// denseTrunc speeds up date_trunc.
func denseTrunc(site *kernel.CallSite, general kernel.Func) kernel.Func {
	field, ok := constantField(site)
	if !ok || !inMicros(site.Args[1]) {
		return general
	}
	if field <= fieldDay {
		return binned([...]int64{1, 1e3, 1e6, 60e6, 3600e6, calendar.MicrosPerDay}[field], 0, general)
	}
	first := firstDayOf(field)
	return byDay(site, 1, func(days int64) int64 { return first(days) * calendar.MicrosPerDay }, general)
}

// byDay computes a function of the day of an argument. It remembers the results of some
// eleven years.
func byDay[R any](site *kernel.CallSite, arg int, fn func(days int64) R, general kernel.Func) kernel.Func {
	var dense kernel.Func
	return func(f *kernel.Frame) error {
		switch {
		case dense != nil:
		case len(vec.Rows(f.Sel, f.N)) < threshold.CachedDayRows.Int():
			return general(f)
		case site.Args[arg].ID() == arrow.DATE32:
			dense = kernel.Speculate(arg, dayLoop[int32](fn), general)
		default:
			dense = kernel.Speculate(arg, kernel.PerPeriod(calendar.MicrosPerDay, 0, dayLoop[int64](fn)), general)
		}
		return dense(f)
	}
}

func dayLoop[A int32 | int64, R any](fn func(days int64) R) func([]A, []R) bool {
	type entry struct {
		key   uint64 // 0 is unused
		value R
	}
	const size, firstDay = 4096, -1 << 24
	known := new([size]entry)
	_, stamps := any(A(0)).(int64)
	return func(a []A, out []R) bool {
		for i, t := range a {
			key := uint64(int64(t) - firstDay)
			if stamps {
				key = uint64(int64(t)-firstDay*calendar.MicrosPerDay) / calendar.MicrosPerDay
			}
			e := &known[key%size]
			if key-1 >= -2*firstDay {
				return false
			} else if e.key != key {
				*e = entry{key, fn(int64(key) + firstDay)}
			}
			out[i] = e.value
		}
		return true
	}
}

// denseField speeds up the extraction of a whole field from argument arg.
func denseField[R int64 | float64](site *kernel.CallSite, arg int, field datetimeField, general kernel.Func) kernel.Func {
	stamps, x := inMicros(site.Args[arg]), dayField(field)
	switch {
	case x != nil && field != fieldJulian && (stamps || scalar.KindOf(site.Args[arg]) == scalar.Date):
		return byDay(site, arg, func(days int64) R { return R(x(days, 0, monthDayNano{})) }, general)
	case !stamps || field != fieldHour && field != fieldMinute:
		return general
	}
	width := int64(60e6)
	if field == fieldHour {
		width *= 60
	}
	return kernel.Speculate(arg, kernel.PerPeriod(width, 0, func(a []int64, out []R) bool {
		out, seen := out[:len(a)], uint64(0)
		for i, t := range a {
			if seen |= uint64(t + ordinary); field == fieldHour {
				out[i] = R(uint32(uint64(t+midnight)/3600e6) % 24)
			} else {
				out[i] = R(int64(uint64(t+midnight) / 60e6 % 60))
			}
		}
		return seen < 2*ordinary
	}), general)
}

// denseExtract speeds up extract and extract_fraction.
func denseExtract(site *kernel.CallSite, fraction bool, general kernel.Func) kernel.Func {
	switch field, ok := constantField(site); {
	case !ok || field.fractional() != fraction:
		return general
	case field == fieldEpoch:
		return denseEpoch(site, general)
	case len(site.Args) > 2:
		return general
	case coltype.IsNumeric(site.Result):
		return denseNumericField(site, field, general)
	default:
		return denseField[int64](site, 1, field, general)
	}
}

// denseNumericField is denseField for a field of the day whose type is numeric.
func denseNumericField(site *kernel.CallSite, field datetimeField, general kernel.Func) kernel.Func {
	x := dayField(field)
	if x == nil || field == fieldJulian || !inMicros(site.Args[1]) && site.Args[1].ID() != arrow.DATE32 {
		return general
	}
	words := byDay(site, 1, func(days int64) int64 { return x(days, 0, monthDayNano{}) + numeric.Bias(0) }, general)
	return func(f *kernel.Frame) error {
		f.Out.Offsets = numericvec.WordOffsets(f.N)
		return words(f)
	}
}

// denseDatePart speeds up date_part.
func denseDatePart(site *kernel.CallSite, general kernel.Func) kernel.Func {
	switch field, ok := constantField(site); {
	case ok && field == fieldEpoch:
		return denseSeconds(site, 1, general)
	case !ok || len(site.Args) > 2:
		return general
	default:
		return denseField[float64](site, 1, field, general)
	}
}

// periodNumbers returns a loop that divides timestamps by a width, and rounds down. The width divides a day.
func periodNumbers(micros int64) func(a, out []int64) bool {
	width, before := uint64(micros), midnight/micros
	reciprocal := ^uint64(0) / width
	return kernel.PerPeriod(micros, 0, func(a, out []int64) bool {
		out, seen := out[:len(a)], uint64(0)
		for i, t := range a {
			n := uint64(t + midnight)
			q, _ := bits.Mul64(n, reciprocal) // at most 1 too low
			out[i], seen = int64(q)+int64(kernel.BoolToInt(n-q*width >= width))-before, seen|uint64(t+ordinary)
		}
		return seen < 2*ordinary
	})
}

// denseDifference speeds up date_diff. It numbers the periods of both arguments.
func denseDifference(site *kernel.CallSite, general kernel.Func) kernel.Func {
	if site.Consts[0] == nil || site.Consts[0].IsNull(0) || len(site.Args) > 3 {
		return general
	}
	unit, err := unitOf(string(site.Consts[0].BytesAt(0)))
	dates := site.Args[1].ID() == arrow.DATE32
	if err != nil || unit.Nanos%1000 != 0 || dates && unit.Nanos != 0 || !dates && !(inMicros(site.Args[1]) && inMicros(site.Args[2])) {
		return general
	}
	periods := periodNumbers(cmp.Or(unit.Nanos/1000, calendar.MicrosPerDay))
	var numbers [2][]int64
	return func(f *kernel.Frame) error {
		if f.Sel != nil && 8*len(f.Sel) < f.N {
			return general(f)
		}
		for k, v := range f.Args[1:] {
			numbers[k] = kernel.Sized(numbers[k], max(1, f.N&kernel.RowMask(v)))
			own := numbers[k]
			if dates && HasInfinity(v) || !dates && !periods(columnar.Values[int64](v)[:len(own)], own) {
				return general(f)
			}
			if dates {
				for i, d := range columnar.Values[int32](v)[:len(own)] {
					own[i] = int64(d)
				}
			}
			if unit.Months != 0 {
				day, number := int64(math.MinInt64), int64(0)
				for i, d := range own {
					if d != day {
						day, number = d, calendar.FloorDiv(monthNumber(d), unit.Months)
					}
					own[i] = number
				}
			}
		}
		out, from, to := kernel.FixedOut[int64](f), kernel.RowMask(f.Args[1]), kernel.RowMask(f.Args[2])
		for i := range out {
			out[i] = numbers[1][i&to] - numbers[0][i&from]
			if unit.Days > 1 {
				out[i] /= unit.Days
			}
		}
		return nil
	}
}

// periodKeys numbers the periods of local time into which the timestamps of an argument fall. A
// period has so many seconds, which divide a day. See newMomentArg for zoneIndex.
func periodKeys(site *kernel.CallSite, index, zoneIndex int, seconds int64) kernel.KeyFunc {
	if inMicros(site.Args[index]) && zoneIndex >= len(site.Args) {
		loop := periodNumbers(seconds * 1e6)
		return func(f *kernel.Frame, keys []int64) bool {
			return loop(columnar.Values[int64](f.Args[index])[:len(keys)], keys)
		}
	}
	arg, perDay := newMomentArg(site, index, zoneIndex), calendar.SecondsPerDay/seconds
	return func(f *kernel.Frame, keys []int64) bool {
		for _, i := range vec.Rows(f.Sel, f.N) {
			if f.Args[index].IsNull(int(i)) {
				continue
			}
			m, err := arg.at(f, int(i))
			if err != nil || m.infinity != 0 {
				return false
			}
			keys[i] = m.days*perDay + int64(uint32(m.nanos/1e9)/uint32(seconds))
		}
		return true
	}
}

// denseShift speeds up the sum of a timestamp and a constant interval without months.
func denseShift(site *kernel.CallSite, sign int64, general kernel.Func) kernel.Func {
	const near, mostDays = 1 << 56, 1 << 18 // some 2,000 and 700 years, so the sum is in range
	if site.Consts[1] == nil || !inMicros(site.Args[0]) {
		return general
	}
	iv := kernel.At[monthDayNano](site.Consts[1], 0)
	if iv.Months != 0 || iv.Nanoseconds%1000 != 0 || iv.Days < -mostDays || iv.Days > mostDays {
		return general
	}
	shift := sign * (int64(iv.Days)*calendar.MicrosPerDay + iv.Nanoseconds/1000)
	return kernel.Speculate(0, func(a, out []int64) bool {
		out, seen := out[:len(a)], uint64(0)
		for i, t := range a {
			out[i], seen = t+shift, seen|uint64(t+near)
		}
		return seen < 2*near
	}, general)
}
