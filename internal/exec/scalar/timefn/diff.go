package timefn

import (
	"skein/catalog"
	"skein/internal/base/i128"
	"skein/internal/exec/calendar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/internal/exec/scalar/casts"
)

func init() {
	scalar.Register(
		&scalar.Function{Name: "date_diff", Aliases: []string{"datediff"}, MayBeNull: true, Properties: scalar.CountsPeriods,
			Overloads: differenceForms(boundariesBetween),
			Doc:       "The number of boundaries of a unit between a start and an end. Weeks are counted as 7 days."},
		&scalar.Function{Name: "date_sub", Aliases: []string{"datesub"}, MayBeNull: true, Overloads: differenceForms(unitsBetween),
			Doc: "The number of complete units between a start and an end."})
}

func differenceForms(count func(unit casts.Unit, from, to moment) i128.Int) []scalar.Overload {
	build := func(site *kernel.CallSite) (kernel.Func, error) {
		starts, ends, units := newMomentArg(site, 1, 3), newMomentArg(site, 2, 3), lastUsed[casts.Unit]{compile: unitOf}
		general := NullIfInfinite(perRow(func(f *kernel.Frame, i int) (int64, error) {
			unit, err := units.of(f.Args[0].BytesAt(i))
			if err != nil {
				return 0, err
			}
			if starts.kind == scalar.Time && unit.Nanos == 0 {
				return 0, unsupportedField(unit.Name, catalog.Time)
			}
			from, err := starts.at(f, i)
			if err != nil {
				return 0, err
			}
			to, err := ends.at(f, i)
			if err != nil {
				return 0, err
			}
			return toBigInt(count(unit, from, to))
		}))
		if site.Name == "date_diff" {
			return denseDifference(site, general), nil
		}
		return general, nil
	}
	var forms []scalar.Overload
	for _, k := range []scalar.Kind{scalar.Date, scalar.Timestamp, scalar.TimestampTZ, scalar.Time} {
		forms = append(forms, form(catalog.BigInt, build, scalar.Text, k, k))
	}
	return append(forms, form(catalog.BigInt, build, scalar.Text, scalar.TimestampTZ, scalar.TimestampTZ, scalar.Text))
}

// monthNumber counts months from January of the year 0.
func monthNumber(days int64) int64 {
	y, m, _ := calendar.Civil(days)
	return y*12 + int64(m) - 1
}

func boundariesBetween(unit casts.Unit, from, to moment) i128.Int {
	switch {
	case unit.Months != 0:
		return i128.From64(calendar.FloorDiv(monthNumber(to.days), unit.Months) - calendar.FloorDiv(monthNumber(from.days), unit.Months))
	case unit.Days != 0:
		return i128.From64((to.days - from.days) / unit.Days)
	}
	from.nanos -= from.nanos % unit.Nanos
	to.nanos -= to.nanos % unit.Nanos
	return unitsBetween(unit, from, to)
}

func unitsBetween(unit casts.Unit, from, to moment) (n i128.Int) {
	switch {
	case unit.Nanos != 0:
		n, _ = to.epochNanos().Sub(from.epochNanos()).DivMod64(uint64(unit.Nanos))
		return n
	case unit.Days != 0:
		n, _ = to.localNanos().Sub(from.localNanos()).DivMod64(uint64(unit.Days * calendar.NanosPerDay))
		return n
	case to.localNanos().Less(from.localNanos()):
		return unitsBetween(unit, to, from).Neg()
	}
	months := monthNumber(to.days) - monthNumber(from.days)
	from.days = calendar.AddMonths(from.days, months)
	if to.localNanos().Less(from.localNanos()) {
		months--
	}
	return i128.From64(months / unit.Months)
}
