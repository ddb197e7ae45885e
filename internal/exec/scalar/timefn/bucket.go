package timefn

import (
	"skein/internal/exec/calendar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/sqlstate"
)

func init() {
	f := &scalar.Function{Name: "time_bucket", Properties: scalar.BucketsTime,
		Doc: "Rounds down to the start of a bucket, whose width may be in months. The third argument is an origin, an offset or a time zone."}
	add := func(params ...scalar.Kind) {
		params = append([]scalar.Kind{scalar.Interval}, params...)
		f.Overloads = append(f.Overloads, scalar.Overload{Params: params, Result: scalar.ReturnsArg(1), Make: makeTimeBucket})
	}
	for _, k := range datetimeKinds {
		add(k)
		add(k, k)
		add(k, scalar.Interval)
	}
	add(scalar.TimestampTZ, scalar.Text)
	scalar.Register(f)
}

// defaultOrigin is Monday, 2000-01-03, in days.
const defaultOrigin = 10_959

func makeTimeBucket(site *kernel.CallSite) (kernel.Func, error) {
	third, zoneIndex := scalar.None, len(site.Args)
	if len(site.Args) == 3 {
		third = scalar.KindOf(site.Args[2])
	}
	var origins *momentArg
	if third == scalar.Text {
		zoneIndex = 2
	} else if scalar.IsDatetime(third) {
		origins = newMomentArg(site, 2, zoneIndex)
	}
	values := newMomentArg(site, 1, zoneIndex)
	start := func(f *kernel.Frame, i int) (moment, error) {
		width, origin := kernel.At[monthDayNano](f.Args[0], i), moment{days: defaultOrigin}
		m, err := values.at(f, i)
		if err == nil && origins != nil {
			origin, err = origins.at(f, i)
		}
		switch {
		case err != nil, m.infinity != 0:
			return m, err
		case origin.infinity != 0, third == scalar.Interval && infinityAt(f.Args[2], i) != 0:
			return m, infiniteOriginError()
		case third == scalar.Text:
			return zonedBucketOf(width, m)
		case third == scalar.Interval:
			offset := kernel.At[monthDayNano](f.Args[2], i)
			m, err = bucketOf(width, m.add(offset, -1), origin)
			return m.add(offset, 1), err
		}
		return bucketOf(width, m, origin)
	}
	if values.kind == scalar.Date {
		return perRow(func(f *kernel.Frame, i int) (int32, error) {
			m, err := start(f, i)
			if err != nil {
				return 0, err
			}
			if m.infinity != 0 {
				return calendar.InfiniteDate(m.infinity), nil
			}
			return calendar.ToDate(m.days)
		}), nil
	}
	return binnedByInterval(site, perRow(func(f *kernel.Frame, i int) (int64, error) {
		m, err := start(f, i)
		if err != nil {
			return 0, err
		}
		if m.infinity != 0 {
			return calendar.InfiniteTimestamp(m.infinity, values.per)
		}
		return calendar.JoinDay(m.days, m.nanos/(1e9/values.per)-m.offset*values.per, values.per*calendar.SecondsPerDay)
	})), nil
}

// add moves the local clock by an interval.
func (m moment) add(iv monthDayNano, sign int64) moment {
	if iv.Months != 0 {
		m.days = calendar.AddMonths(m.days, sign*int64(iv.Months))
	}
	carry, nanos := calendar.SplitDay(m.nanos+sign*(iv.Nanoseconds%calendar.NanosPerDay), calendar.NanosPerDay)
	m.days, m.nanos = m.days+carry+sign*(int64(iv.Days)+iv.Nanoseconds/calendar.NanosPerDay), nanos
	return m
}

// bucketOf returns the start of the bucket of m. Buckets of months begin on the first.
func bucketOf(width monthDayNano, m, origin moment) (moment, error) {
	switch {
	case width.Months == 0, calendar.IntervalSign(width) != 0:
		stride, err := binWidth(width)
		if err != nil {
			return m, err
		}
		_, past := floorDiv(m.epochNanos().Sub(origin.epochNanos()), stride)
		return m.add(monthDayNano{Nanoseconds: past}, -1), nil
	case width.Months < 0 || width.Days != 0 || width.Nanoseconds != 0:
		return m, sqlstate.New(sqlstate.InvalidParameter, "a bucket width in months must be positive and have no days or time")
	}
	month := monthNumber(m.days)
	month -= calendar.FloorMod(month-monthNumber(origin.days), int64(width.Months))
	return moment{days: calendar.DaysOf(calendar.FloorDiv(month, 12), int(calendar.FloorMod(month, 12))+1, 1)}, nil
}

// zonedBucketOf counts days and months on the zone's clocks, and other widths in elapsed
// time from the origin's local midnight.
func zonedBucketOf(width monthDayNano, m moment) (moment, error) {
	z, origin := m.zone, moment{days: defaultOrigin, offset: m.offset}
	if width.Nanoseconds != 0 {
		origin.offset = z.AheadAt(defaultOrigin * calendar.SecondsPerDay)
		return bucketOf(width, m, origin)
	}
	m, err := bucketOf(width, m, origin)
	m.offset = z.AheadAt(m.days * calendar.SecondsPerDay)
	return m, err
}
