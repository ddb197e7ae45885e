package aggregate

import (
	"math"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/i128"
	"skein/internal/exec/calendar"
)

// intervalSum is the sum of n intervals. Its fields are wider than an interval's, so that
// an average never overflows. With an infinite term, months is one of the constants below.
type intervalSum struct {
	n, months, days int64
	nanos           i128.Int
}

const (
	infiniteMonths  = math.MaxInt64 // or its negation
	undefinedMonths = math.MinInt64 // the sum has both infinities
)

func (s *intervalSum) finite() bool { return s.months > -infiniteMonths && s.months < infiniteMonths }

// intervalTerm returns the sum of one interval times sign.
func intervalTerm(x arrow.MonthDayNanoInterval, sign int64) intervalSum {
	months := int64(x.Months)
	if infinity := calendar.IntervalSign(x); infinity != 0 {
		months = infinity * infiniteMonths
	}
	return intervalSum{1, sign * months, sign * int64(x.Days), i128.Mul64(sign, x.Nanoseconds)}
}

func (s *intervalSum) merge(o *intervalSum) {
	months := s.months
	switch {
	case s.finite() && o.finite():
		months += o.months
	case s.finite():
		months = o.months
	case !o.finite() && o.months != months:
		months = undefinedMonths
	}
	*s = intervalSum{s.n + o.n, months, s.days + o.days, s.nanos.Add(o.nanos)}
}

// quotient divides the sum. The remainder of each field moves to the next smaller one.
func (s *intervalSum) quotient(n int64) (arrow.MonthDayNanoInterval, error) {
	if s.months == undefinedMonths {
		return arrow.MonthDayNanoInterval{}, calendar.IntervalRangeError()
	} else if !s.finite() {
		return calendar.InfiniteInterval(s.months), nil
	}
	months, days, nanos := s.months, s.days, s.nanos
	if n > 1 {
		monthDays := months % n * 30
		rest := monthDays%n + days%n
		months, days = months/n, days/n+monthDays/n+rest/n
		micros, left := nanos.Add(i128.Mul64(rest%n, calendar.NanosPerDay)).DivMod64(uint64(n) * 1000)
		if twice := 2 * max(left, -left); twice > n*1000 || twice == n*1000 && micros.Lo&1 == 1 {
			micros = micros.Add(i128.From64(left>>63 | 1))
		}
		nanos, _ = micros.Mul(i128.From64(1000))
	}
	time, fits := nanos.Int64()
	if !fits { // more than 292 years
		var whole i128.Int
		whole, time = nanos.DivMod64(calendar.NanosPerDay)
		days += int64(whole.Lo)
	}
	if months != int64(int32(months)) || days != int64(int32(days)) {
		return arrow.MonthDayNanoInterval{}, calendar.IntervalRangeError()
	}
	return arrow.MonthDayNanoInterval{Months: int32(months), Days: int32(days), Nanoseconds: time}, nil
}

// intervalSumState is the state of SUM and AVG of intervals.
type intervalSumState struct{ fixedState[intervalSum] }

func newIntervalSum(in Input, average bool) Accumulator {
	return &intervalSumState{fixedState[intervalSum]{
		in: in, returns: arrow.INTERVAL_MONTH_DAY_NANO, merge: (*intervalSum).merge,
		add: func(groups []intervalSum, b *columnar.Batch, ids []int32) {
			v := b.Cols[in.Columns[0]]
			vals := columnar.Values[arrow.MonthDayNanoInterval](v)
			forEachValue(v, b, ids, func(row int, id int32) {
				term := intervalTerm(vals[row], 1)
				groups[id].merge(&term)
			})
		},
		result: func(s *intervalSum, out *columnar.Vector) error {
			if s.n == 0 {
				appendNull(out)
				return nil
			}
			divisor := int64(1)
			if average {
				divisor = s.n
			}
			result, err := s.quotient(divisor)
			appendFixed(out, result)
			return err
		},
	}}
}

// EmitState also fills the count column of AVG.
func (s *intervalSumState) EmitState(lo, hi int, out []*columnar.Vector) {
	s.fixedState.EmitState(lo, hi, out)
	if len(out) > 1 {
		ResetVector(out[1])
		for _, g := range s.groups[lo:hi] {
			appendFixed(out[1], g.n)
		}
	}
}
