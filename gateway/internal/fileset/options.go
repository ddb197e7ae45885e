package fileset

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/sqllex"
	"skein/internal/exec/scalar/dateorder"
	"skein/internal/files/reader"
	"skein/internal/files/textcol"
	"skein/internal/types/coltype"
	"skein/sql/bind"
	"skein/sqlstate"
)

// aliases maps DuckDB's names of options to the reader's.
var aliases = map[string]string{
	"delim": "delimiter", "sep": "delimiter", "nullstr": "null", "dateformat": "date_format", "all_varchar": "all_text",
	"hive_partitioning": "hive", "decimal_separator": "decimal", "new_line": "line_end", "column_names": "names",
	"column_types": "types", "dtypes": "types", "max_line_size": "max_row_size", "maximum_object_size": "max_row_size",
}

// implied lists options of DuckDB and PostgreSQL with the values that the reader applies anyway.
var implied = map[string][]string{
	"union_by_name": {"true"}, "auto_detect": {"true"}, "sample_size": {"-1"}, "ignore_errors": {"false"}, "empty_as_varchar": {"true"},
	"on_error": {"stop"}, "freeze": {"false"}, "compression": {"auto", "snappy", "uncompressed"},
	"format": {"auto"}, "records": {"auto"},
}

// jsonFormats are the values of DuckDB's option format that say how a JSON file arranges its rows.
var jsonFormats = []string{"array", "newline_delimited", "nd", "unstructured"}

// refused has a hint for each option of DuckDB and PostgreSQL that the reader lacks.
var refused = map[string]string{
	"on_error": rejectsHint, "log_verbosity": rejectsHint, "store_rejects": rejectsHint, "rejects_table": rejectsHint,
	"rejects_scan": rejectsHint, "rejects_limit": rejectsHint, "rejects_line_size_limit": rejectsHint,
	"auto_type_candidates": typesHint, "hive_types_autocast": typesHint, "binary_as_string": typesHint, "schema": typesHint,
	"convert_strings_to_integers": typesHint, "maximum_depth": typesHint, "map_inference_threshold": typesHint, "field_appearance_threshold": typesHint,
	"buffer_size": omitHint, "files_to_sniff": omitHint, "maximum_sample_files": omitHint, "freeze": omitHint,
	"strict_mode":        "null_padding => true accepts short and long rows, quote => 'none' accepts stray quotes, and ignore_errors => true skips bad rows.",
	"allow_quoted_nulls": "A quoted field of a text column is a value. Use nullif(name, '') to make it NULL.",
	"file_row_number":    "Select row_number() OVER () - 1.",
	"force_null":         nullsHint, "force_not_null": nullsHint,
	"default":          "Leave the column out of the file.",
	"union_by_name":    "The columns of several files are always matched by name.",
	"empty_as_varchar": "A column without values is always text.",
}

const (
	rejectsHint = "The option ignore_errors skips bad rows and counts them. `skein load --rejects FILE` keeps them aside."
	typesHint   = "State the types, as in types = {'zip': 'VARCHAR'}."
	omitHint    = "Leave the option out."
	nullsHint   = "Use INSERT ... SELECT over read_csv, with nullif or coalesce."
)

// repeatable are the options that take several values.
var repeatable = []string{"null", "true", "false", "types", "member"}

// options are the reader's options for a request.
type options struct {
	reader.Options
	given      map[string][]string // by the reader's name
	duckDB     bool                // the statement follows DuckDB
	undetected bool                // auto_detect is off
}

// value returns the value of an option that has one, or "".
func (o *options) value(name string) string { return strings.Join(o.given[name], "") }

// hasJSONRowOptions reports whether an option about the rows of JSON files is given that release 0.6 refuses.
func (o *options) hasJSONRowOptions() bool {
	return o.given["records"] != nil || o.given["array"] != nil || strings.EqualFold(o.value("format"), "unstructured")
}

func optionsOf(r bind.FileRequest) (*options, error) {
	o := &options{Options: reader.Options{Zone: r.Zone, Syntax: reader.Arguments, Table: tableSchema(r.Columns, r.StoredTypes)}, given: map[string][]string{}}
	o.PreserveNames, o.LeadingNames = r.PreserveNames, r.Columns == nil
	o.duckDB, o.KeepEmpty, o.Structs = r.DuckDB, r.DuckDB, r.DuckDB && r.Columns == nil
	o.Times, o.PreviewRows = r.Times, r.PreviewRows
	o.RawVariants = !r.Variants
	o.OpenDates = dateorder.Order(r.DateOrder)
	o.Nested = textcol.Nested{Lists: r.NestedLists, Times: r.NestedTimes}
	if r.Columns != nil { // The nested values are profiled only to tell what their strings mean.
		takesJSON := func(c catalog.Column) bool {
			return coltype.HasJSON(c.Type) && (r.NestedLists || r.StoredTypes[c.Name] != nil)
		}
		o.Structs = slices.ContainsFunc(r.Columns, takesJSON)
		o.Nested.Lists = o.Structs
	}
	o.NoLines = r.AsLastRelease
	if r.Columns != nil {
		o.Syntax, o.PostgreSQL = textcol.Copy, r.PostgreSQL
	} else {
		o.Verify = true // A query may end before the file does.
	}
	if r.Format != "" && r.Format != "auto" {
		if err := o.Set("format", r.Format); err != nil {
			return nil, err
		}
	}
	if strings.HasPrefix(r.Function, "read_ndjson") {
		if err := o.Set("array", "false"); err != nil {
			return nil, err
		}
	}
	for _, option := range r.Options {
		if option.Name == "ignore_errors" && o.Format == reader.XLSX {
			option.Name = "errors_as_null"
		}
		option.Name = cmp.Or(extendedAliases[option.Name], option.Name)
		option.Name = cmp.Or(aliases[option.Name], option.Name)
		if err := o.add(option); err != nil {
			return nil, err
		}
	}
	if err := o.finishExtended(); err != nil {
		return nil, err
	}
	if r.Columns != nil && strings.EqualFold(o.value("format"), "csv") && o.given["delimiter"] == nil {
		if err := o.Set("delimiter", ","); err != nil {
			return nil, err
		}
	}
	// PostgreSQL and DuckDB express doubled quotes by setting the escape character to the quote.
	if o.value("escape") == cmp.Or(o.value("quote"), `"`) {
		return o, o.Set("escape", "none")
	}
	return o, nil
}

func (o *options) add(option bind.FileOption) error {
	name, values := option.Name, option.Values
	if _, twice := o.given[name]; twice && !slices.Contains(repeatable, name) {
		return sqlstate.New(sqlstate.SyntaxError, "option %s is given twice", name)
	}
	o.given[name] = values
	if known, err := o.extend(option); known {
		return err
	}
	if name == "names" && (len(values) > 1 || option.List && o.PreserveNames) {
		values = []string{nameList(values)}
	}
	if len(values) != 1 && !slices.Contains(repeatable, name) && refused[name] == "" {
		return sqlstate.New(sqlstate.InvalidParameter, "option %s takes one value", name)
	}
	switch value := strings.ToLower(o.value(name)); {
	case slices.Contains(implied[name], value):
		return nil
	case name == "format" && slices.Contains(jsonFormats, value):
		return o.Set("array", strconv.FormatBool(value == "array"))
	case refused[name] != "":
		return sqlstate.New(sqlstate.FeatureNotSupported, "this value of the option %s is not supported", name).WithHint("%s", refused[name])
	case name == "format" && (value == "text" || value == "binary"):
		return sqlstate.New(sqlstate.FeatureNotSupported, "PostgreSQL's format %s is not supported", value).WithHint("Export the rows with FORMAT csv.")
	case name == "header" && value == headerMatch && o.Table != nil:
		values = []string{"true"}
	case !slices.Contains(readerOptions(), name):
		return sqlstate.New(sqlstate.InvalidParameter, "unknown option %q", name).WithHint("The options are %s, %s.", extendedNames, strings.Join(readerOptions(), ", "))
	}
	for _, v := range values {
		if err := o.Set(name, v); err != nil {
			return err
		}
	}
	return nil
}

func readerOptions() (names []string) {
	for _, option := range reader.AllOptions() {
		names = append(names, option.Name)
	}
	return names
}

// nameList formats names as the value of the option "names".
func nameList(names []string) string {
	quoted := make([]string, len(names))
	for i, name := range names {
		quoted[i] = sqllex.QuoteName(name)
	}
	return strings.Join(quoted, ",")
}

// tableSchema describes columns to the reader, which reports a NULL or a long text with
// its line. It returns nil for no columns.
func tableSchema(columns []catalog.Column, storedTypes map[string]arrow.DataType) *arrow.Schema {
	if columns == nil {
		return nil
	}
	fields := make([]arrow.Field, len(columns))
	for i, c := range columns {
		fields[i] = arrow.Field{Name: c.Name, Type: c.Type, Nullable: c.Nullable}
		if c.MaxLength > 0 {
			fields[i].Metadata = arrow.NewMetadata([]string{reader.MaxLengthKey}, []string{strconv.Itoa(c.MaxLength)})
		} else if c.Declared.Plain {
			fields[i].Metadata = arrow.NewMetadata([]string{reader.PlainNumericKey}, []string{"true"})
		} else if stored := storedTypes[c.Name]; stored != nil {
			fields[i].Metadata = reader.DocumentMetadata(stored)
		}
	}
	return arrow.NewSchema(fields, nil)
}
