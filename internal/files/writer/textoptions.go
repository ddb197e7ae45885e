package writer

import (
	"cmp"
	"strings"
	"unicode/utf8"

	"skein/internal/exec/scalar/timefn"
	"skein/sqlstate"
)

// NoQuote is the Quote of a CSV file whose fields are written as they are.
const NoQuote = "none"

// TextOptions fit a CSV or JSON file to its receiver. Release 0.6 has none of them.
type TextOptions struct {
	// DateFormat and TimestampFormat are formats of strftime. A timestamp with a zone is then printed in Zone.
	DateFormat, TimestampFormat, Zone string
	// Array makes a JSON file one array, instead of one object for each line.
	Array bool

	// These apply to CSV and TSV.
	Quote   string // one ASCII character or NoQuote; "" is the double quote
	Escape  string // what precedes a quote in a field; "" doubles the quote
	LineEnd string // "" is a line feed
}

// TextOptionNames are the names that Set takes.
var TextOptionNames = []string{"date_format", "timestamp_format", "quote", "escape", "line_end", "array"}

// Set sets an option by one of TextOptionNames. It fails with 22023, or with the error of a bad format.
func (o *TextOptions) Set(name, value string) error {
	switch word := strings.ToLower(value); name {
	case "date_format":
		o.DateFormat = value
		return checkTimeFormat(name, value)
	case "timestamp_format":
		o.TimestampFormat = value
		return checkTimeFormat(name, value)
	case "quote":
		if value == "" || word == NoQuote {
			o.Quote = NoQuote
			return nil
		}
		o.Quote = value
		return checkCharacter(name, value)
	case "escape":
		if value == "" || word == NoQuote {
			return nil
		}
		o.Escape = value
		return checkCharacter(name, value)
	case "line_end":
		o.LineEnd = map[string]string{"lf": "\n", `\n`: "\n", "\n": "\n", "crlf": "\r\n", `\r\n`: "\r\n", "\r\n": "\r\n", "cr": "\r", `\r`: "\r", "\r": "\r"}[word]
		if o.LineEnd == "" {
			return oneOf(name, value, "lf", "crlf", "cr")
		}
		return nil
	case "array":
		o.Array = word == "true" || word == "on" || word == "1"
		return oneOf(name, word, "true", "false", "on", "off", "1", "0")
	}
	return oneOf("option", name, TextOptionNames...)
}

func checkTimeFormat(name, value string) error {
	if !strings.Contains(value, "%") {
		return sqlstate.New(sqlstate.InvalidParameter, "%s %q is not a format of strftime", name, value).WithHint("Write a format such as %s.", "'%d.%m.%Y'")
	}
	_, err := timefn.NewLayout(value)
	return err
}

func checkCharacter(name, value string) error {
	if len(value) != 1 || value[0] >= utf8.RuneSelf || value[0] <= ' ' {
		return sqlstate.New(sqlstate.InvalidParameter, "%s %q must be one ASCII character other than white space", name, value)
	}
	return nil
}

// quote returns the character around fields, or "" for none.
func (o *TextOptions) quote() string {
	if o.Quote == NoQuote {
		return ""
	}
	return cmp.Or(o.Quote, `"`)
}

// checkText fails if a text option does not fit the other options.
func (o Options) checkText() error {
	isCSV := o.Format == CSV || o.Format == TSV
	quotes := o.Quote != "" || o.Escape != "" || o.ForceQuote != nil
	switch {
	case !isCSV && (quotes || o.LineEnd != ""):
		return sqlstate.New(sqlstate.InvalidParameter, "quote, escape, force_quote and line_end apply to CSV, not to format %s", o.Format)
	case o.Format.Binary() && (o.DateFormat != "" || o.TimestampFormat != ""):
		return sqlstate.New(sqlstate.InvalidParameter, "date_format and timestamp_format apply to text, not to format %s", o.Format)
	case o.Array && o.Format != JSON:
		return sqlstate.New(sqlstate.InvalidParameter, "array applies to JSON, not to format %s", o.Format)
	case o.Quote == NoQuote && (o.Escape != "" || o.ForceQuote != nil):
		return sqlstate.New(sqlstate.InvalidParameter, "escape and force_quote need a quote character")
	case quotes && (strings.ContainsAny(o.delimiter(), o.quote()+o.Escape) || strings.ContainsAny(o.Null, o.quote())):
		return sqlstate.New(sqlstate.InvalidParameter, "the delimiter and null must not contain the quote or its escape")
	}
	return nil
}
