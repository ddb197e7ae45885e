package scalar

import (
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"pgregory.net/rapid"

	"skein/catalog"
)

// Samples are texts of values, edges included, from which random columns are
// drawn by casting.
func Samples(dt arrow.DataType) []string {
	switch KindOf(dt) {
	case Bool:
		return []string{"true", "false"}
	case Int2:
		return []string{"0", "1", "-1", "7", "32767", "-32768"}
	case Int4:
		return []string{"0", "1", "-1", "3", "12", "2147483647", "-2147483648"}
	case Int8:
		return []string{"0", "1", "-1", "3", "100000", "9223372036854775807", "-9223372036854775808"}
	case Real, Double:
		return []string{"0", "-0", "1", "-1.5", "2.5", "1e30", "NaN", "Infinity", "-Infinity"}
	case Decimal:
		return []string{"0", "1", "-1.25", "0.05", "12.34", "99.99", "-99.99"}
	case Numeric:
		return []string{"0", "1", "1.00", "-1.25", "0.05", "12.34", "0.33333333333333333333", "-1e40", "NaN", "Infinity", "-Infinity"}
	case Text:
		return []string{"", "a", "abc", "ABC", "héllo wörld", "a%c", "%b%", "_", "year", "day", "  x  ", "hour", "a://b:1/c?a=%41#d"}
	case Bytea:
		return []string{"", "ab", `\x00ff`}
	case Date:
		return []string{"1970-01-01", "1994-02-28", "2024-02-29", "1999-12-31", "0001-01-01 BC", "2262-04-12"}
	case Time:
		return []string{"00:00:00", "12:34:56.789", "23:59:59.999999"}
	case TimeTZ:
		return []string{"00:00:00+15:59:59", "10:00:00+00", "12:00:00+02", "12:34:56.789-03:30", "24:00:00-08"}
	case Timestamp, TimestampTZ:
		return []string{"1970-01-01 00:00:00", "1969-12-31 23:59:59", "2024-02-29 12:34:56", "1900-01-01 00:00:01"}
	case Interval:
		return []string{"0 days", "1 mon", "-1 year 2 days", "30 days", "25:00:00", "1 day -00:00:01"}
	case JSON, JSONB:
		return []string{"null", "1.50", `"a"`, "[]", `[1, "a", null]`, `{"a": {"abc": null}, "day": [2]}`}
	case Inet:
		return []string{"0.0.0.0/0", "10.1.2.3", "10.1.2.3/8", "255.255.255.255", "::1", "2001:db8::1/64"}
	case CIDR:
		return []string{"0.0.0.0/0", "10.0.0.0/8", "10.1.2.3/32", "2001:db8::/32"}
	case UUID:
		return []string{"00000000-0000-0000-0000-000000000000", "ffffffff-0000-0000-0000-000000000001"}
	}
	return nil
}

// typesFor are the concrete types a parameter is tried with.
func typesFor(k Kind) []arrow.DataType {
	short, long := catalog.Decimal(4, 2), catalog.Decimal(22, 3)
	numbers := []arrow.DataType{catalog.SmallInt, catalog.Integer, catalog.BigInt, catalog.Real, catalog.Double, short, long, TypeOfKind(Numeric)}
	switch k {
	case Number:
		return numbers
	case Same, Compared, Any, Printable:
		return append(numbers, catalog.Boolean, catalog.Text, catalog.Bytea, catalog.Date, catalog.Time,
			catalog.Timestamp, catalog.Interval, catalog.UUID, TypeOfKind(Inet), TypeOfKind(TimeTZ))
	case Decimal:
		return []arrow.DataType{short, long}
	case Timestamp:
		seconds, _ := catalog.TimestampOf(0, false)
		return []arrow.DataType{catalog.Timestamp, seconds}
	}
	return []arrow.DataType{TypeOfKind(k)}
}

func functionNames() []string {
	names := []string{}
	for name, f := range functions() {
		if f.Volatility == Volatile {
			continue // no oracle knows what they draw
		}
		if name == f.Name {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// DrawTypes chooses types for an overload's parameters.
func (o SampledOverload) DrawTypes(t *rapid.T) []arrow.DataType {
	params := slices.Clone(o.Params)
	if o.Variadic && rapid.Bool().Draw(t, "more") {
		params = append(params, params[len(params)-1])
	}
	var types []arrow.DataType
	for i, p := range params {
		dt := rapid.SampledFrom(typesFor(p)).Draw(t, "type")
		if i > 0 && p.unifies() && p != Number {
			dt = types[0] // most pairs of types do not compare
		}
		types = append(types, dt)
	}
	return types
}

// SampleTypes returns the types that have samples.
func SampleTypes() []arrow.DataType { return append(typesFor(Any), catalog.TimestampTZ) }

// SampledOverload is one signature of a registered function.
type SampledOverload struct {
	Name  string
	Index int
	*Overload
}

// Functions lists all functions by name, also the volatile and the internal ones.
func Functions() (all []*Function) {
	for name, f := range functions() {
		if name == f.Name {
			all = append(all, f)
		}
	}
	slices.SortFunc(all, func(a, b *Function) int { return strings.Compare(a.Name, b.Name) })
	return all
}

// Overloads lists the signatures of all functions that are not volatile.
func Overloads() []SampledOverload {
	var all []SampledOverload
	for _, name := range functionNames() {
		f := functions()[name]
		for i := range f.Overloads {
			all = append(all, SampledOverload{name, i, &f.Overloads[i]})
		}
	}
	return all
}
