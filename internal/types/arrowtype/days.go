package arrowtype

import (
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
)

// daysKey marks an incoming field whose durations count each 24 hours as a day, as those of pandas do.
const daysKey = "skein.whole_days"

// SplitDays moves the whole days of intervals from their time to their days, if the field asks for that.
// The vector is the import of an array of that field.
func SplitDays(f arrow.Field, v *columnar.Vector) {
	if f.Metadata.FindKey(daysKey) >= 0 {
		splitDays(f.Type, v)
	}
}

// splitDays changes the vector in place. The import of a duration never shares the memory of its array.
func splitDays(sent arrow.DataType, v *columnar.Vector) {
	const day = int64(24 * time.Hour)
	switch t := sent.(type) {
	case *arrow.DictionaryType:
		splitDays(t.ValueType, v)
	case *arrow.DurationType:
		if v.Type.ID() != arrow.INTERVAL_MONTH_DAY_NANO {
			return
		}
		values := columnar.Values[arrow.MonthDayNanoInterval](v)
		for i, x := range values {
			values[i].Days, values[i].Nanoseconds = x.Days+int32(x.Nanoseconds/day), x.Nanoseconds%day
		}
	case arrow.NestedType:
		if len(v.Children) == t.NumFields() {
			for i, f := range t.Fields() {
				splitDays(f.Type, v.Children[i])
			}
		}
	}
}
