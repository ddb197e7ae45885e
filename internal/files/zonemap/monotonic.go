package zonemap

import (
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/exec/scalar"
	"skein/planner"
)

// cycles has the fields of a date that grow within a period, with a layout that names the period.
var cycles = map[string]string{"quarter": "2006", "month": "2006", "doy": "2006", "day": "2006-01", "hour": time.DateOnly}

// monotonicColumn returns the column that e reads, and a test for the parts in which e keeps the
// column's order. The test is nil if there is no such column.
func monotonicColumn(e planner.Expr) (int, func(bounds, arrow.DataType) bool) {
	switch e := e.(type) {
	case *planner.Column:
		return e.Index, func(b bounds, _ arrow.DataType) bool { return b.bounded }
	case *planner.Cast:
		from, to := e.Arg.Type().ID(), e.DataType.ID()
		if isNumber(from) && isNumber(to) || isInstant(from) && isInstant(to) {
			return monotonicColumn(e.Arg)
		}
	case *planner.Call:
		properties := scalar.PropertiesOf(e.Func)
		if !properties.Has(scalar.PrunesFiles) {
			break
		}
		if properties.Has(scalar.Increasing) && len(e.Args) == 1 && isInstant(e.Args[0].Type().ID()) {
			return monotonicColumn(e.Args[0])
		}
		// A third argument is a time zone, whose clocks may be set back.
		if len(e.Args) != 2 || !isInstant(e.Args[1].Type().ID()) {
			break
		}
		field, extracts := strings.ToLower(textOf(e.Args[0])), properties.Has(scalar.ExtractsField)
		if properties.Has(scalar.BucketsTime) && field != "" || extracts && field == "year" {
			return monotonicColumn(e.Args[1])
		}
		if c, ok := e.Args[1].(*planner.Column); ok && extracts && cycles[field] != "" {
			return c.Index, func(b bounds, dt arrow.DataType) bool { return b.bounded && inOnePeriod(b, dt, cycles[field]) }
		}
	}
	return 0, nil
}

func inOnePeriod(b bounds, dt arrow.DataType, layout string) bool {
	period := func(value any) string {
		if t, ok := dt.(*arrow.TimestampType); ok {
			return arrow.Timestamp(value.(int64)).ToTime(t.Unit).Format(layout)
		}
		return time.Unix(value.(int64)*24*60*60, 0).UTC().Format(layout)
	}
	low, high := b.extremes()
	return period(low) == period(high)
}

// textOf returns the value of a text constant, or "".
func textOf(e planner.Expr) (text string) {
	if l, ok := e.(*planner.Literal); ok {
		text, _ = l.Value.(string)
	}
	return text
}

func isNumber(t arrow.Type) bool {
	return arrow.IsInteger(t) || arrow.IsFloating(t) || arrow.IsDecimal(t)
}

func isInstant(t arrow.Type) bool { return t == arrow.DATE32 || t == arrow.TIMESTAMP }
