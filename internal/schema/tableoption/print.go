package tableoption

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
)

// OfTable lists the entries that recreate a table, or the table that holds a materialized view. The layout comes first.
func OfTable(t *catalog.Table) []Entry {
	layout := printAll(t, func(o *Option) bool { return o.Layout })
	others := printAll(t, func(o *Option) bool { return !o.Layout && o.For != Views })
	return append(layout, others...)
}

// OfView lists the entries of the statement that creates a view or a materialized view. It leaves the number of tablets
// and replicas to the cluster, unless the view has a replica on every worker.
func OfView(v *catalog.Table) []Entry {
	entries := printAll(v, func(o *Option) bool { return !o.Layout && o != Replicas })
	if v.AllReplicas {
		entries = append(entries, Replicas.Print(v)...)
	}
	return entries
}

// OfPlainView lists the entries of the options that only a view without stored rows has.
func OfPlainView(v *catalog.Table) []Entry {
	return printAll(v, func(o *Option) bool { return o.For == Views })
}

func printAll(t *catalog.Table, wanted func(*Option) bool) (entries []Entry) {
	for _, o := range All {
		if o.Print != nil && wanted(o) {
			entries = append(entries, o.Print(t)...)
		}
	}
	return entries
}

// text returns an entry whose value SQL writes in quotes.
func text(name, value string) Entry { return Entry{Name: name, Value: value, IsText: true} }

// literal returns an entry whose value is a number or a boolean.
func literal(name, value string) Entry { return Entry{Name: name, Value: value} }

// formatLength is formatDuration with days of 24 hours.
func formatLength(d time.Duration) string {
	const day = 24 * time.Hour
	return formatDuration(arrow.MonthDayNanoInterval{Days: int32(d / day), Nanoseconds: int64(d % day)})
}

// formatDuration writes an interval without negative parts in words, such as "1 hour 30 minutes".
func formatDuration(iv arrow.MonthDayNanoInterval) string {
	var words []string
	add := func(n float64, unit string) {
		if n != 1 {
			unit += "s"
		}
		if n != 0 {
			words = append(words, fmt.Sprint(strconv.FormatFloat(n, 'f', -1, 64), " ", unit))
		}
	}
	d := time.Duration(iv.Nanoseconds)
	add(float64(iv.Months/12), "year")
	add(float64(iv.Months%12), "month")
	add(float64(iv.Days), "day")
	add(float64(d/time.Hour), "hour")
	add(float64(d%time.Hour/time.Minute), "minute")
	add(float64(d%time.Minute)/1e9, "second")
	if words == nil {
		return "0"
	}
	return strings.Join(words, " ")
}
