package jsonfn

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/timetz"
	"skein/internal/base/walltime"
	"skein/internal/exec/calendar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/internal/exec/scalar/casts"
	"skein/sqlstate"
)

func init() {
	o := form(text, localTimes, nil, text)
	o.Result = scalar.ResultRule{Name: "any", Of: func(args []arrow.DataType) (arrow.DataType, error) { return localType(args[0]), nil }}
	lowered("json_local_times", "Implements the session's time zone for JSON: each timestamptz in a value becomes ISO 8601 text in a constant zone.", o)
	forDuckDB("json_local_times", "The same with DuckDB's text of a timestamptz.", o)
}

// localType returns dt with text in place of each timestamptz.
func localType(dt arrow.DataType) arrow.DataType {
	switch scalar.KindOf(dt) {
	case scalar.TimestampTZ:
		return text
	case scalar.List:
		return arrow.ListOf(localType(dt.(*arrow.ListType).Elem()))
	case scalar.Struct:
		fields := dt.(*arrow.StructType).Fields()
		for i := range fields {
			fields[i].Type = localType(fields[i].Type)
		}
		return arrow.StructOf(fields...)
	}
	return dt
}

func localTimes(c *call) error {
	if !c.Args[1].Const {
		return sqlstate.New(sqlstate.FeatureNotSupported, "%s with a time zone that is not a constant is not supported", c.name)
	}
	zone, err := casts.NewZone(string(c.bytes(1, 0)))
	if err == nil {
		*c.Out = *c.localVector(c.Args[0], zone)
	}
	return err
}

// localVector converts v to its localType. The result shares v's other values.
func (c *call) localVector(v *columnar.Vector, zone *casts.Zone) *columnar.Vector {
	out := *v
	out.Type, out.Children = localType(v.Type), nil
	for _, child := range v.Children {
		out.Children = append(out.Children, c.localVector(child, zone))
	}
	if scalar.KindOf(v.Type) != scalar.TimestampTZ {
		return &out
	}
	per, values := calendar.UnitsPerSecond(v.Type), columnar.Values[int64](v)
	out.Data, out.Offsets = nil, []int32{0}
	for _, t := range values[:min(len(values), v.Len)] {
		local, err := zone.Local(t, per)
		if err != nil {
			local = t // at the ends of the range, the same instant is written in UTC
		}
		start := len(out.Data)
		out.Data = appendTimestamp(out.Data, local, v.Type, (local-t)/per)
		if c.asDuckDB {
			out.Data = out.Data[:start+len(toDuckDBTime(out.Data[start:], true))]
		}
		out.Offsets = append(out.Offsets, int32(len(out.Data)))
	}
	return &out
}

// zonedParser returns the cast from text to the timestamptz type dt in a constant zone.
func zonedParser(dt arrow.DataType, zone *columnar.Vector) (kernel.Func, error) {
	if zone == nil || zone.IsNull(0) {
		return nil, zoneNotConstant()
	}
	site := &kernel.CallSite{Name: "text_timestamptz", Args: []arrow.DataType{text, text}, Result: dt, Consts: []*columnar.Vector{nil, zone}}
	parse, err := scalar.Lookup(site.Name).Bind(site)
	return func(f *kernel.Frame) error {
		f.Args = append(f.Args[:1], zone)
		return parse.Kernel(f)
	}, err
}

// timeTZParser returns the cast from text to timetz in a constant zone.
func timeTZParser(zone *columnar.Vector) (kernel.Func, error) {
	if zone == nil || zone.IsNull(0) {
		return nil, zoneNotConstant()
	}
	z, err := casts.NewZone(string(zone.BytesAt(0)))
	return casts.TimeTZKernel(func(f *kernel.Frame, i int) (timetz.Value, error) {
		return casts.ParseTimeTZ(f.Args[0].BytesAt(i), z, walltime.Now().Unix())
	}), err
}

func zoneNotConstant() error {
	return invalidArgument("the time zone of a JSON record must be a constant")
}
