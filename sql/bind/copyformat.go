package bind

import (
	"slices"
	"strings"

	"skein/internal/exec/scalar/textfn"
	"skein/sqlstate"
)

// CopyFormat describes the data that COPY exchanges with a PostgreSQL client. Without Binary and CSV it
// is PostgreSQL's text format.
type CopyFormat struct {
	Binary, CSV              bool
	Delimiter, Quote, Escape byte
	// Null is the text of NULL. Default, unless nil, is the text that stands for a column's default.
	Null    string
	Default *string
	// Header says that the first line has the names of the columns, which MatchHeader compares.
	Header, MatchHeader bool
	// Encoding names a single-byte encoding, or is "" for UTF-8.
	Encoding string
	// These have one entry for each column of the data.
	ForceQuote, ForceNull, ForceNotNull []bool
}

// copyOptionScopes says where each option applies: to COPY FROM and TO, and to text, CSV and binary.
var copyOptionScopes = map[string]struct{ from, to, text, binary bool }{
	"format":         {true, true, true, true},
	"encoding":       {true, true, true, true},
	"log_verbosity":  {true, true, true, true},
	"freeze":         {true, false, true, true},
	"on_error":       {true, false, true, true},
	"delimiter":      {true, true, true, false},
	"null":           {true, true, true, false},
	"header":         {true, true, true, true},
	"default":        {true, false, true, false},
	"quote":          {true, true, false, false},
	"escape":         {true, true, false, false},
	"force_quote":    {false, true, false, false},
	"force_null":     {true, false, false, false},
	"force_not_null": {true, false, false, false},
}

// copyFormat applies PostgreSQL's defaults and rules to the options of a COPY of some columns.
func (b *binder) copyFormat(options []copyOption, from bool, columns []string) (CopyFormat, error) {
	n := len(columns)
	f := CopyFormat{Delimiter: '\t', Null: `\N`, ForceQuote: make([]bool, n), ForceNull: make([]bool, n), ForceNotNull: make([]bool, n)}
	if at := slices.IndexFunc(options, func(o copyOption) bool { return o.name == "format" }); at >= 0 {
		switch name := strings.Join(options[at].values, ", "); strings.ToLower(name) {
		case "text":
		case "csv":
			f.CSV, f.Delimiter, f.Quote, f.Null = true, ',', '"', ""
		case "binary":
			f.Binary = true
		default:
			return f, b.ErrorAt(sqlstate.InvalidParameter, options[at].location, "COPY format %q not recognized", name).
				WithHint("STDIN and STDOUT have the formats text, csv and binary.")
		}
	}
	for _, o := range options {
		if err := f.set(o, from, columns); err != nil {
			return f, b.WithLocation(err, o.location)
		}
	}
	if f.Escape == 0 {
		f.Escape = f.Quote
	}
	return f, f.check()
}

func (f *CopyFormat) set(o copyOption, from bool, columns []string) error {
	name := strings.ToUpper(o.name)
	switch scope, known := copyOptionScopes[o.name]; {
	case !known:
		return sqlstate.New(sqlstate.SyntaxError, "option %q not recognized", o.name)
	case f.Binary && scope.text && !scope.binary:
		return sqlstate.New(sqlstate.SyntaxError, "cannot specify %s in BINARY mode", name)
	case !f.CSV && !scope.text:
		return sqlstate.New(sqlstate.FeatureNotSupported, "COPY %s requires CSV mode", name)
	case from && !scope.from:
		return sqlstate.New(sqlstate.FeatureNotSupported, "COPY %s cannot be used with COPY FROM", name)
	case !from && !scope.to:
		return sqlstate.New(sqlstate.InvalidParameter, "COPY %s cannot be used with COPY TO", name)
	}
	switch o.name {
	case "force_quote":
		return markColumns(f.ForceQuote, o, columns)
	case "force_null":
		return markColumns(f.ForceNull, o, columns)
	case "force_not_null":
		return markColumns(f.ForceNotNull, o, columns)
	}
	if len(o.values) != 1 || o.bare && o.name != "header" && o.name != "freeze" {
		return sqlstate.New(sqlstate.SyntaxError, "%s requires one value", o.name)
	}
	value := o.values[0]
	switch word := strings.ToLower(value); o.name {
	case "delimiter":
		return setByte(&f.Delimiter, o)
	case "quote":
		return setByte(&f.Quote, o)
	case "escape":
		return setByte(&f.Escape, o)
	case "null":
		f.Null = value
	case "default":
		f.Default = &value
	case "encoding":
		charset, err := textfn.Charset([]byte(value))
		if charset != nil {
			f.Encoding = value
		}
		return err
	case "header", "freeze": // FREEZE has no effect.
		on := word == "true" || word == "on" || word == "1"
		switch {
		case word == "match" && o.name == "header" && !from:
			return sqlstate.New(sqlstate.FeatureNotSupported, `cannot use "match" with HEADER in COPY TO`)
		case word == "match" && o.name == "header":
			f.Header, f.MatchHeader = true, true
		case !on && word != "false" && word != "off" && word != "0":
			return sqlstate.New(sqlstate.SyntaxError, "%s requires a Boolean value", o.name)
		case o.name == "header":
			f.Header = on
		}
	case "on_error", "log_verbosity":
		if o.name == "on_error" && word == "ignore" {
			return sqlstate.New(sqlstate.FeatureNotSupported, "COPY ON_ERROR ignore is not supported").WithHint("To keep bad rows aside, use `skein load --rejects`.")
		}
		if !slices.Contains([]string{"on_error stop", "log_verbosity default", "log_verbosity verbose"}, o.name+" "+word) {
			return sqlstate.New(sqlstate.InvalidParameter, "COPY %s %q not recognized", name, value)
		}
	}
	return nil
}

func setByte(to *byte, o copyOption) error {
	if len(o.values[0]) != 1 {
		return sqlstate.New(sqlstate.FeatureNotSupported, "COPY %s must be a single one-byte character", o.name)
	}
	*to = o.values[0][0]
	if *to == '\n' || *to == '\r' {
		return sqlstate.New(sqlstate.InvalidParameter, "COPY %s cannot be newline or carriage return", o.name)
	}
	return nil
}

// markColumns marks the columns that an option lists.
func markColumns(marks []bool, o copyOption, columns []string) error {
	if o.bare {
		return sqlstate.New(sqlstate.InvalidParameter, "argument to option %q must be a list of column names", o.name)
	}
	for _, name := range o.values {
		if name != "*" && !slices.Contains(columns, name) {
			return sqlstate.New(sqlstate.InvalidColumnReference, "%s column %q not referenced by COPY", strings.ToUpper(o.name), name)
		}
		for i, column := range columns {
			marks[i] = marks[i] || name == "*" || name == column
		}
	}
	return nil
}

// check refuses options with which the data would be ambiguous.
func (f *CopyFormat) check() error {
	markers := []string{f.Null}
	if f.Default != nil {
		markers = append(markers, *f.Default)
	}
	for i, marker := range markers {
		switch name := []string{"NULL", "DEFAULT"}[i]; {
		case strings.ContainsAny(marker, "\r\n"):
			return sqlstate.New(sqlstate.InvalidParameter, "COPY %s representation cannot use newline or carriage return", name)
		case strings.IndexByte(marker, f.Delimiter) >= 0:
			return sqlstate.New(sqlstate.InvalidParameter, "COPY delimiter character must not appear in the %s specification", name)
		case f.CSV && strings.IndexByte(marker, f.Quote) >= 0:
			return sqlstate.New(sqlstate.InvalidParameter, "CSV quote character must not appear in the %s specification", name)
		case i > 0 && marker == f.Null:
			return sqlstate.New(sqlstate.FeatureNotSupported, "NULL specification and DEFAULT specification cannot be the same")
		}
	}
	switch {
	case f.Binary && f.Header:
		return sqlstate.New(sqlstate.FeatureNotSupported, "cannot specify HEADER in BINARY mode")
	case f.CSV && f.Delimiter == f.Quote:
		return sqlstate.New(sqlstate.InvalidParameter, "COPY delimiter and quote must be different")
	case !f.CSV && strings.IndexByte(`\.abcdefghijklmnopqrstuvwxyz0123456789`, f.Delimiter) >= 0: // These characters have a meaning after a backslash.
		return sqlstate.New(sqlstate.InvalidParameter, "COPY delimiter cannot be %q", string(f.Delimiter))
	}
	return nil
}
