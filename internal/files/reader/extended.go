package reader

import (
	"cmp"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/exec/scalar/dateorder"
	"skein/internal/exec/scalar/timefn"
	"skein/internal/files/textcol"
	"skein/sqlstate"
)

// Extended has the options that only SQL offers. Most of them are DuckDB's.
type Extended struct {
	// Columns are all columns of a CSV file in their order, or the keys to read from JSON.
	Columns []arrow.Field
	// LeadingTypes are the types of the first columns.
	LeadingTypes []arrow.DataType
	// LeadingNames lets the option names cover only the first columns.
	LeadingNames bool
	// NullPadding reads the fields that a CSV row lacks as NULL.
	NullPadding bool
	// IgnoreErrors prepares the dataset for SkipBadRows.
	IgnoreErrors bool
	// SampleRows is how many rows of a CSV file define a good row, for IgnoreErrors. 0 is defaultSampleRows.
	SampleRows int
	Patterns   textcol.Patterns
	// PreserveNames keeps the case of a header, and numbers missing and repeated names as DuckDB does.
	PreserveNames bool
	// NormalizeNames turns a header into names that need no quotes.
	NormalizeNames bool
	// KeepEmpty reads a CSV row without values as NULLs, unless the option skip_empty is given.
	KeepEmpty bool
	// Structs infers structs for the nested objects of JSON.
	Structs bool
	// Times infers TIME for times of day.
	Times bool
	// OpenDates, unless "", reads the dates of a declared column if their values and date_format leave the order open.
	OpenDates dateorder.Order
	// Nested selects further types inside JSON values. With its Lists, ColumnDetails also has the maps of Parquet and Arrow files.
	Nested textcol.Nested
	// NestedDatePattern is a pattern of dates that only applies within JSON values. Columns take just its order. It may be nil.
	NestedDatePattern *timefn.Layout
	// PreviewRows, if positive, promises that only so many rows from the start are read. A sample may then decide the types.
	PreviewRows int
	// FilenameColumn renames the column of the option filename, and ShowPath rewrites its values. Both may be unset.
	FilenameColumn string
	ShowPath       func(string) string
}

// defaultSampleRows is DuckDB's, so that both skip the same rows.
const defaultSampleRows = 20480

func (e *Extended) sampleRows() int { return cmp.Or(e.SampleRows, defaultSampleRows) }

func (e *Extended) ragged() bool { return e.NullPadding || e.IgnoreErrors }

// AddTypes is the option types for parsed types.
func (o *Options) AddTypes(fields ...arrow.Field) { o.types = append(slices.Clip(o.types), fields...) }

// extend derives the other options from the extended ones.
func (o *Options) extend() {
	o.SkipBad, o.conventions.Patterns = o.SkipBad || o.IgnoreErrors, o.Patterns
	o.conventions.Structs, o.conventions.Times, o.conventions.Nested = o.Structs, o.Times, o.Nested
	if o.Columns == nil {
		return
	}
	o.names, o.LeadingNames, o.types = nil, false, slices.Concat(o.Columns, o.types)
	for _, f := range o.Columns {
		o.names = append(o.names, f.Name)
	}
}

// refuseExtended fails if an option would have no effect on a format.
func (o *Options) refuseExtended(format Format) error {
	var name string
	switch {
	case format == CSV:
		return nil
	case o.NullPadding:
		name = "null_padding"
	case o.NormalizeNames && format != XLSX:
		name = "normalize_names"
	case format == JSON:
		return nil
	case o.IgnoreErrors:
		name = "ignore_errors"
	case o.Columns != nil:
		name = "columns"
	case o.Patterns != textcol.Patterns{}:
		name = "date_format or timestamp_format"
	default:
		return nil
	}
	return sqlstate.New(sqlstate.InvalidParameter, "the option %s does not apply to the format %s", name, format).
		WithHint("Leave it out, and choose or convert the columns in the select list.")
}

// selected returns the keys that the option columns names. A key that no record has is NULL.
func (k *keyProfiles) selected(columns []arrow.Field) (out []*fileColumn) {
	for _, f := range columns {
		key := f.Name
		if at := slices.IndexFunc(k.Keys, func(name string) bool { return strings.EqualFold(name, key) }); at >= 0 && k.ByKey[key] == nil {
			key = k.Keys[at]
		}
		out = append(out, &fileColumn{name: f.Name, from: Source{Field: len(out), Key: key}, profile: k.of([]byte(key))})
	}
	return out
}
