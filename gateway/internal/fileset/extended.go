package fileset

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/exec/scalar/timefn"
	"skein/internal/files/reader"
	"skein/internal/files/store"
	"skein/internal/files/textcol"
	"skein/sql/bind"
	"skein/sqlstate"
)

// extendedAliases is aliases for the names that release 0.4 lacks.
var extendedAliases = map[string]string{
	"separator": "delimiter", "maximum_line_size": "max_row_size", "timestampformat": "timestamp_format", "hive_types": "types",
}

// extendedNames lists the options of extend that the reader's own list lacks.
const extendedNames = "columns, null_padding, ignore_errors, sample_size, auto_detect, normalize_names, timestamp_format"

// extend applies an option that sets reader.Extended, and reports whether it is one. Release 0.4 has none of them.
func (o *options) extend(option bind.FileOption) (known bool, err error) {
	name, value := option.Name, strings.Join(option.Values, ",")
	on, isFlag := reader.ParseFlag(value)
	flag := func(field *bool, to bool) (bool, error) {
		*field = to
		if !isFlag {
			return true, invalid(name, value, "true or false")
		}
		return true, nil
	}
	switch {
	case name == "columns":
		return true, o.setColumns(option)
	case name == "types" && (option.Keys != nil || option.List && len(option.Values) > 0 && isBareType(option.Values[0])):
		return true, o.setTypes(option)
	case option.Keys != nil && refused[name] == "":
		return true, sqlstate.New(sqlstate.InvalidParameter, "option %s takes no struct", name).WithHint("Only types and columns do.")
	}
	switch name {
	case "null_padding":
		return flag(&o.NullPadding, on)
	case "ignore_errors":
		return flag(&o.IgnoreErrors, on)
	case "normalize_names":
		return flag(&o.NormalizeNames, on)
	case "auto_detect":
		return flag(&o.undetected, !on)
	case "parallel": // It changes no result.
		return flag(new(bool), on)
	case "strict_mode", "hive_types_autocast":
		return on, nil
	case "sample_size":
		o.SampleRows, err = strconv.Atoi(value)
		if o.SampleRows == -1 {
			o.SampleRows = math.MaxInt
		} else if err != nil || o.SampleRows < 1 {
			return true, invalid(name, value, "a positive number of rows, or -1 for all")
		}
		return true, nil
	case "filename":
		if !isFlag && value != "" && !option.List {
			o.FilenameColumn = value
			return true, o.Set(name, "true")
		}
	case "date_format":
		// The order alone does not find a month's name beside a short year.
		if _, isOrder := textcol.ParseOrder(value); strings.Contains(value, "%") && (!isOrder || o.duckDB && strings.Contains(strings.ToLower(value), "%b")) {
			o.Patterns[textcol.DatePattern], err = timefn.NewLayout(value)
			return true, err
		}
		if pattern, err := timefn.NewLayout(value); err == nil && o.Nested.Times && strings.Contains(value, "%") {
			o.NestedDatePattern = pattern
		}
	case "timestamp_format":
		if !strings.Contains(value, "%") {
			return true, invalid(name, value, "a format of strptime, such as %d/%m/%Y %H:%M")
		}
		o.Patterns[textcol.TimestampPattern], err = timefn.NewLayout(value)
		return true, err
	}
	return false, nil
}

func invalid(name, value, want string) error {
	return sqlstate.New(sqlstate.InvalidParameter, "the option %s is %q, but must be %s", name, value, want)
}

// isBareType tells a type from a name with a type.
func isBareType(text string) bool {
	_, err := bind.ParseType(text)
	return err == nil || !strings.ContainsAny(text, ` "`)
}

// fieldsOf parses the types of a list or a struct.
func fieldsOf(option bind.FileOption) ([]arrow.Field, error) {
	fields := make([]arrow.Field, len(option.Values))
	for i, text := range option.Values {
		var err error
		fields[i].Type, err = bind.ParseType(text)
		if err != nil {
			return nil, sqlstate.New(sqlstate.InvalidParameter, "%q in the option %s is not a built-in type", text, option.Name).
				WithHint("Write a type such as VARCHAR, BIGINT, DOUBLE, DECIMAL(38,0), BOOLEAN, DATE or TIMESTAMP.")
		}
		if option.Keys != nil {
			fields[i].Name = option.Keys[i]
		}
	}
	return fields, nil
}

func (o *options) setColumns(option bind.FileOption) (err error) {
	if option.Keys == nil {
		return sqlstate.New(sqlstate.InvalidParameter, "the option columns takes a struct of names and types").
			WithHint("Write read_csv(path, columns = {'id': 'BIGINT', 'name': 'VARCHAR'}). COPY takes a column list after the table's name.")
	}
	o.Columns, err = fieldsOf(option)
	return err
}

func (o *options) setTypes(option bind.FileOption) error {
	fields, err := fieldsOf(option)
	if option.Keys != nil {
		o.AddTypes(fields...)
		return err
	}
	for _, f := range fields {
		o.LeadingTypes = append(o.LeadingTypes, f.Type)
	}
	return err
}

// finishExtended applies what depends on several options.
func (o *options) finishExtended() error {
	switch {
	case o.Columns != nil && (o.given["names"] != nil || o.LeadingTypes != nil):
		return sqlstate.New(sqlstate.InvalidParameter, "the option columns gives all names and types").WithHint("Leave out the options names and types.")
	case !o.undetected:
		return nil
	case o.Columns == nil && o.Table == nil:
		return sqlstate.New(sqlstate.InvalidParameter, "auto_detect => false needs the option columns").WithHint("Add columns = {'id': 'BIGINT', 'name': 'VARCHAR'}.")
	}
	for name, value := range map[string]string{"delimiter": ",", "quote": `"`, "escape": textcol.None, "header": "false", "skip": "0", "skip_space": "false"} {
		if o.given[name] != nil || name == "delimiter" && strings.EqualFold(o.value("format"), "tsv") {
			continue
		}
		if err := o.Set(name, value); err != nil {
			return err
		}
	}
	return nil
}

// asWritten returns the function that spells a file's URL with the folder that one of the paths has for it.
func asWritten(files *store.Store, paths []string) func(string) string {
	var folders [][2]string
	for _, path := range paths {
		plain := path[:strings.IndexAny(path+"*", "*?[{")]
		written := plain[:strings.LastIndexByte(plain, '/')+1]
		if url, err := files.Resolve(cmp.Or(written, ".")); err == nil { // The folder above a root has no URL.
			folders = append(folders, [2]string{strings.TrimSuffix(url, "/") + "/", written})
		}
	}
	slices.SortStableFunc(folders, func(a, b [2]string) int { return len(b[0]) - len(a[0]) })
	return func(url string) string {
		for _, folder := range folders {
			if rest, ok := strings.CutPrefix(url, folder[0]); ok {
				return folder[1] + rest
			}
		}
		return url
	}
}
