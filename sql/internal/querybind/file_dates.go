package querybind

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/base/compat"
	"skein/internal/exec/scalar/dateorder"
	"skein/planner"
	"skein/sql/internal/bindenv"
)

// Keys in the metadata of the columns of files.
const (
	// DateOrderKey has the order that was detected for a date, or that the option date_format gives to a text.
	DateOrderKey = "date_order"
	// NumberDoubtKey and ZoneDoubtKey have the notice for a cast of a text to a number, and to a timestamp.
	NumberDoubtKey = "number_doubt"
	ZoneDoubtKey   = "zone_doubt"
)

// Mark returns the value of a key for an output column of a scan, or "". A redacted scan has no notices, because they quote values.
func (b *FileBinder) Mark(scan *planner.Scan, column int, key string) string {
	at := slices.IndexFunc(b.Opened, func(o OpenedFiles) bool { return o.set == scan.Files })
	if at < 0 || scan.Files.Redacted && key != DateOrderKey {
		return ""
	}
	value, _ := b.Opened[at].schema.Field(scan.Projection[column]).Metadata.GetValue(key)
	return value
}

// HasMark reports whether a column of the statement's files has one of some keys.
func (b *FileBinder) HasMark(keys ...string) bool {
	isMarked := func(f arrow.Field) bool {
		return slices.ContainsFunc(keys, func(key string) bool { return f.Metadata.FindKey(key) >= 0 })
	}
	return slices.ContainsFunc(b.Opened, func(o OpenedFiles) bool { return slices.ContainsFunc(o.schema.Fields(), isMarked) })
}

// dateOrder returns FileRequest.DateOrder. Only a request that declares types needs one.
func (b *FileBinder) dateOrder(r bindenv.FileRequest) string {
	declaresTypes := r.Columns != nil || slices.ContainsFunc(r.Options, func(o bindenv.FileOption) bool {
		return slices.Contains([]string{"types", "column_types", "dtypes", "columns"}, o.Name)
	})
	switch {
	case !r.DuckDB || !declaresTypes || !b.FollowsVersion(compat.DayFirstDates):
		return ""
	case b.types.Dates.Varies && b.session.DateOrder != "":
		return b.session.DateOrder
	}
	return string(dateorder.Auto)
}
