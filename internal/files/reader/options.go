package reader

import (
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/dustin/go-humanize"

	"skein/internal/files/textcol"
	"skein/internal/files/textenc"
	"skein/internal/files/textrows"
	"skein/internal/files/unpack"
	"skein/internal/files/xlsxtable"
	"skein/sqlstate"
)

// Syntax is how errors and notices write an option.
type Syntax = textcol.Syntax

// The syntaxes.
const (
	Flags     = textcol.Flags
	Arguments = textcol.Arguments
)

// Options say how to read files. The zero value detects everything.
type Options struct {
	Format Format
	// Table has the columns of an existing table, in public types. The columns of the files
	// get their names and types. Without it, Inspect reads all of each text file to infer
	// types. The metadata key MaxLengthKey of a field bounds its characters.
	Table  *arrow.Schema
	Zone   string // of timestamps without an offset; "" is UTC
	Syntax Syntax
	// SkipBad makes Inspect pass over malformed rows, for a caller that rejects them.
	SkipBad bool
	// Guess makes Inspect infer the types of CSV files from their first rows, which saves a
	// pass. Reading then fails with ErrWrongGuess at rows that could change a type. The
	// layouts must be opened in this process, and without ReadOptions.Reject.
	Guess bool
	// Verify makes Inspect check the checksums of compressed files and of members, for a
	// caller that uses rows before it has read them all.
	Verify bool
	// Alone says that the user has named one file. The folders above it then add no columns,
	// unless the option hive is given. Those inside an archive do.
	Alone bool
	// PostgreSQL says that a PostgreSQL client runs COPY. Detection then changes no text that PostgreSQL would store.
	PostgreSQL bool
	// NoLines refuses to read a file by lines, as release 0.6 does.
	NoLines bool
	// Workers, if not nil, inspect the large CSV and JSON Lines files, which then get Ranges. They exclude Guess.
	Workers Workers
	// RawVariants reads Parquet's variants as the structs that store them, and not as JSON.
	RawVariants bool
	Extended

	// The rest is set by Set. A nil pointer or an empty value leaves it to detection.
	conventions               textcol.Conventions
	compression, encoding     string
	delimiter, comment        string
	quote, escape             *byte
	header, bareCR, skipSpace *bool
	skipEmpty, index, hive    *bool
	records, array            *bool
	skip                      *int
	names                     []string
	types                     []arrow.Field
	allText, ignoreUnknown    bool
	maxRow                    int
	workbook                  xlsxtable.Given
	selected                  []string // members of archives
	maxExpansion              int64
	filename                  bool
}

// MaxLengthKey is the field metadata with the length of a VARCHAR(n).
const MaxLengthKey = "skein.max_length"

// PlainNumericKey is the field metadata of a decimal that refuses the values that it would round.
const PlainNumericKey = "skein.plain_numeric"

// Option describes an option of Set.
type Option struct {
	Name, Help string
	Boolean    bool
	want       string // what an error says that the value must be
	set        func(o *Options, value string) bool
}

const (
	boolean         = "true or false"
	expansionOption = "max_expansion"
)

var options = slices.Concat(commonOptions, jsonOptions, workbookOptions)

var commonOptions = []Option{
	{Name: "format", Help: "csv, json, parquet, arrow, avro or xlsx", want: "csv, json, parquet, arrow, avro or xlsx", set: func(o *Options, v string) (ok bool) {
		if v = strings.ToLower(v); v == "tsv" && o.delimiter == "" {
			o.delimiter = "\t"
		}
		o.Format, ok = extensions[v]
		return ok
	}},
	{Name: "compression", Help: "gzip, zstd, bzip2, xz or none", want: "gzip, zstd, bzip2, xz or none", set: func(o *Options, v string) bool {
		o.compression = strings.ToLower(v)
		return slices.Contains([]string{unpack.Gzip, unpack.Zstd, unpack.Bzip2, unpack.XZ, textcol.None}, o.compression)
	}},
	{Name: "member", Help: "name or glob of the files to read in a ZIP archive; repeatable", set: word(func(o *Options) *[]string { return &o.selected })},
	{Name: expansionOption, Help: "how many times its size a file may expand to, beyond 256MiB (default 200)", want: "a positive whole number", set: func(o *Options, v string) bool {
		n, err := strconv.ParseInt(v, 10, 64)
		o.maxExpansion = n
		return err == nil && n > 0
	}},
	{Name: "encoding", Help: "character encoding, such as utf-8, utf-16, windows-1252 or shift_jis", want: "the name of an encoding, such as windows-1252", set: func(o *Options, v string) (ok bool) {
		o.encoding, ok = textenc.Lookup(v)
		return ok
	}},
	{Name: "delimiter", Help: `text between CSV fields; \t or tab for a tab; none to read each line as one value`, want: "up to 8 bytes of text without line ends", set: func(o *Options, v string) bool {
		if v == textcol.None || v == "" || v == "\n" {
			o.delimiter = noDelimiter
			return !o.NoLines
		}
		o.delimiter = v
		if v == `\t` || strings.EqualFold(v, "tab") {
			o.delimiter = "\t"
		}
		return isMarker(v)
	}},
	{Name: "quote", Help: "character around CSV fields, or none", want: "one ASCII character, or none", set: character(func(o *Options) **byte { return &o.quote })},
	{Name: "escape", Help: `character before a quote in a quoted field, such as \; none if quotes are doubled`, want: "one ASCII character, or none", set: character(func(o *Options) **byte { return &o.escape })},
	{Name: "comment", Help: "ignore CSV lines that start with this text", want: "up to 8 bytes of text without line ends", set: func(o *Options, v string) bool {
		o.comment = v
		return v == "" || isMarker(v)
	}},
	{Name: "line_end", Help: "cr if a carriage return alone ends a line, otherwise lf or crlf", want: "lf, crlf or cr", set: func(o *Options, v string) bool {
		cr, ok := map[string]bool{"cr": true, `\r`: true, "lf": false, `\n`: false, "crlf": false, `\r\n`: false}[strings.ToLower(v)]
		o.bareCR = &cr
		return ok
	}},
	{Name: "skip", Help: "lines to ignore at the start of a CSV file or a sheet", want: "a number of lines", set: func(o *Options, v string) bool {
		n, err := strconv.Atoi(v)
		o.skip = &n
		return err == nil && n >= 0
	}},
	flag("header", "the first row of a CSV file or a sheet names the columns", func(o *Options, v bool) { o.header = &v }),
	flag("skip_space", "ignore spaces after a delimiter", func(o *Options, v bool) { o.skipSpace = &v }),
	flag("skip_empty", "ignore CSV rows in which every field is empty", func(o *Options, v bool) { o.skipEmpty = &v }),
	flag("index", "load an unnamed first column, such as the index of pandas", func(o *Options, v bool) { o.index = &v }),
	{Name: "names", Help: "names of the CSV columns, separated by commas", want: "a list of names", set: func(o *Options, v string) (ok bool) {
		o.names, ok = ParseNames(v)
		return ok
	}},
	{Name: "types", Help: "types that replace the inferred ones, as in 'zip text, price decimal(9,2)'", want: "a list of names and SQL types, as in 'zip text, price decimal(9,2)'", set: func(o *Options, v string) bool {
		fields, ok := parseTypes(v)
		o.AddTypes(fields...)
		return ok
	}},
	flag("all_text", "infer no types: every column is text", func(o *Options, v bool) { o.allText = v }),
	flag("ignore_unknown", "leave out the columns that the table lacks", func(o *Options, v bool) { o.ignoreUnknown = v }),
	{Name: "null", Help: "CSV field that stands for NULL, instead of an empty one; repeatable", set: word(func(o *Options) *[]string { return &o.conventions.Nulls })},
	{Name: "true", Help: "CSV field that stands for true; repeatable", set: word(func(o *Options) *[]string { return &o.conventions.True })},
	{Name: "false", Help: "CSV field that stands for false; repeatable", set: word(func(o *Options) *[]string { return &o.conventions.False })},
	{Name: "decimal", Help: "decimal mark: . or ,", want: "a point or a comma", set: func(o *Options, v string) bool {
		o.conventions.Decimal = v
		return v == "." || v == ","
	}},
	{Name: "thousands", Help: "mark between groups of digits: , . ' or a space, or none", want: "a comma, a point, an apostrophe, a space or none", set: func(o *Options, v string) bool {
		o.conventions.Thousands = v
		return slices.Contains([]string{",", ".", "'", " ", textcol.None}, v)
	}},
	{Name: "date_format", Help: "order in dates such as 03/04/2024: dmy, mdy or ymd", want: "dmy, mdy, ymd, or a pattern in one of these orders with separators, such as %d/%m/%Y", set: func(o *Options, v string) (ok bool) {
		o.conventions.DateOrder, ok = textcol.ParseOrder(v)
		return ok
	}},
	flag("hive", "take columns from folders named key=value", func(o *Options, v bool) { o.hive = &v }),
	flag("filename", "add the column filename, with the name of each row's file", func(o *Options, v bool) { o.filename = v }),
	{Name: "max_row_size", Help: "size of the longest CSV or JSON row (default 16MiB)", want: "a size from 1KiB to 200MiB", set: func(o *Options, v string) bool {
		n, err := humanize.ParseBytes(v)
		o.maxRow = int(n)
		return err == nil && n >= 1<<10 && n <= textrows.LargestMaxRow
	}},
}

// AllOptions lists the options of Set.
func AllOptions() []Option { return slices.Clone(options) }

// Set sets an option by its name in SQL. It fails with 22023.
func (o *Options) Set(name, value string) error {
	at := slices.IndexFunc(options, func(c Option) bool { return c.Name == name })
	if at < 0 {
		names := make([]string, len(options))
		for i, c := range options {
			names[i] = c.Name
		}
		return sqlstate.New(sqlstate.InvalidParameter, "unknown option %q", name).WithHint("The options are %s.", strings.Join(names, ", "))
	}
	if !options[at].set(o, value) {
		return sqlstate.New(sqlstate.InvalidParameter, "%s is %q, but must be %s", o.Syntax.Option(name, ""), value, options[at].want)
	}
	return nil
}

// check refuses options that contradict each other.
func (o *Options) check() error {
	clash := func(a, b string) error {
		return sqlstate.New(sqlstate.InvalidParameter, "%s and %s must differ", o.Syntax.Option(a, ""), o.Syntax.Option(b, ""))
	}
	switch c := &o.conventions; {
	case c.Decimal != "" && c.Decimal == c.Thousands:
		return clash("decimal", "thousands")
	case o.delimiter != noDelimiter && strings.IndexByte(o.delimiter, orElse(o.quote, '"')) >= 0:
		return clash("delimiter", "quote")
	case slices.ContainsFunc(c.True, func(w string) bool { return slices.Contains(c.False, w) }):
		return clash("true", "false")
	}
	return nil
}

func orElse[T any](p *T, otherwise T) T {
	if p != nil {
		return *p
	}
	return otherwise
}

func isMarker(s string) bool {
	return s != "" && len(s) <= 8 && utf8.ValidString(s) && !strings.ContainsAny(s, "\r\n\x00")
}

// ParseFlag reads the value of a boolean option.
func ParseFlag(text string) (on, ok bool) {
	on, ok = map[string]bool{"true": true, "t": true, "on": true, "yes": true, "1": true, "false": false, "f": false, "off": false, "no": false, "0": false}[strings.ToLower(text)]
	return on, ok
}

func flag(name, help string, set func(*Options, bool)) Option {
	return Option{Name: name, Help: help, Boolean: true, want: boolean, set: func(o *Options, v string) bool {
		b, ok := ParseFlag(v)
		set(o, b)
		return ok
	}}
}

func character(field func(*Options) **byte) func(*Options, string) bool {
	return func(o *Options, v string) bool {
		var c byte
		if len(v) == 1 {
			c = v[0]
		}
		*field(o) = &c
		return v == "" || v == textcol.None || c > 0 && c < utf8.RuneSelf && c != '\r' && c != '\n' && c != ' '
	}
}

func word(field func(*Options) *[]string) func(*Options, string) bool {
	return func(o *Options, v string) bool {
		*field(o) = append(slices.Clip(*field(o)), v)
		return true
	}
}
