package writer

import (
	"path"
	"slices"
	"strings"
	"unicode/utf8"

	"skein/sqlstate"
)

// Format is a file format.
type Format string

// The formats.
const (
	Parquet Format = "parquet"
	Arrow   Format = "arrow"   // an Arrow IPC stream
	Feather Format = "feather" // an Arrow IPC file
	CSV     Format = "csv"
	TSV     Format = "tsv"  // CSV with tabs
	JSON    Format = "json" // JSON Lines
	// Spreadsheet is CSV in which no cell is a formula. It marks text with an apostrophe
	// where necessary, so it does not keep every value.
	Spreadsheet Format = "spreadsheet"
	XLSX        Format = "xlsx" // an Excel workbook
	// Iceberg is a table of Parquet files. Only COPY TO writes it, and New does not accept it.
	Iceberg Format = "iceberg"
)

// Formats lists all formats.
func Formats() []Format { return []Format{CSV, JSON, TSV, Parquet, Arrow, Feather, XLSX, Spreadsheet} }

// Binary reports whether files of the format are not text.
func (f Format) Binary() bool { return f == Parquet || f == Arrow || f == Feather || f == XLSX }

// Compression is a codec. Parquet and Feather compress inside the file. Other formats
// are compressed as a whole.
type Compression string

// The codecs.
const (
	None   Compression = "none"
	Gzip   Compression = "gzip"
	Zstd   Compression = "zstd"
	Snappy Compression = "snappy"
)

// Options describe a file. All but Format may be zero.
type Options struct {
	Format      Format
	Compression Compression // by default Snappy for Parquet, otherwise None
	// Parallelism is how many goroutines may encode Parquet columns. 0 and 1 start none.
	Parallelism int
	// Fields is nil, or has an entry for each column.
	Fields []Field

	// These apply to CSV, TSV and Spreadsheet. NoHeader also applies to XLSX.
	NoHeader  bool
	Delimiter string // one character
	Null      string // the text of NULL
	// ShowDelimiter quotes the fields of the first line that contain another usual delimiter,
	// so that a reader cannot take that one for the file's.
	ShowDelimiter bool
	// ForceQuote names the columns whose values get quotes even if they need none.
	ForceQuote []string
	TextOptions
}

// Field has the properties of a column, or of a part of one, that its SQL type lacks. ID and Required apply to Parquet.
type Field struct {
	ID int32
	// Required makes a NULL an error.
	Required bool
	// Map makes a list of entries a map in Parquet and Arrow, and an object in JSON.
	Map bool `json:",omitempty"`
	// Document makes a value of a JSON type part of a JSON file's line, and not a string.
	Document bool `json:",omitempty"`
	// Variant marks JSON that stands for a variant. The footer of a Parquet file lists those.
	Variant bool `json:",omitempty"`
	// TypeName, if not empty, names the SQL type of a column in an Arrow file, which has JSON as text.
	TypeName string  `json:",omitempty"`
	Children []Field // the fields of a struct, or the element of a list
}

// fieldAt returns the ith of fields, which may be nil.
func fieldAt(fields []Field, i int) Field {
	if i >= len(fields) {
		return Field{ID: -1}
	}
	return fields[i]
}

var (
	formatByExtension = map[string]Format{
		".parquet": Parquet, ".pq": Parquet, ".arrows": Arrow, ".arrow": Feather, ".feather": Feather, ".ipc": Feather,
		".csv": CSV, ".tsv": TSV, ".tab": TSV, ".json": JSON, ".jsonl": JSON, ".ndjson": JSON, ".xlsx": XLSX,
	}
	compressionByExtension = map[string]Compression{".gz": Gzip, ".gzip": Gzip, ".zst": Zstd, ".zstd": Zstd}
)

// OptionsFor returns the options that a file name implies, and whether it implies a
// format. Compression is set even if the format is unknown, as in "rows.gz".
func OptionsFor(name string) (Options, bool) {
	var o Options
	name = strings.ToLower(name)
	if c, ok := compressionByExtension[path.Ext(name)]; ok {
		o.Compression, name = c, strings.TrimSuffix(name, path.Ext(name))
	}
	o.Format = formatByExtension[path.Ext(name)]
	if o.Compression != "" && o.Format == Feather {
		o.Format = Arrow // only a stream can be read through a decompressor
	}
	return o, o.Format != ""
}

// Set sets an option by its name in SQL. It fails with 22023.
func (o *Options) Set(name, value string) error {
	word := strings.ToLower(value)
	switch strings.ToLower(name) {
	case "format":
		return o.SetFormat(value, Formats()...)
	case "compression":
		if word == "uncompressed" {
			word = string(None)
		}
		o.Compression = Compression(word)
		return oneOf("compression", o.Compression, None, Gzip, Zstd, Snappy)
	case "header":
		o.NoHeader = word == "false" || word == "off" || word == "0"
		return oneOf("header", word, "true", "false", "on", "off", "1", "0")
	case "delimiter":
		o.Delimiter = value
		if value == `\t` || word == "tab" {
			o.Delimiter = "\t"
		}
		if utf8.RuneCountInString(o.Delimiter) != 1 || strings.ContainsAny(o.Delimiter, "\"\r\n") {
			return sqlstate.New(sqlstate.InvalidParameter, "delimiter %q must be one character other than a quote or a line end", value)
		}
	case "null":
		o.Null = value
	default:
		return oneOf("option", name, "format", "compression", "header", "delimiter", "null")
	}
	return nil
}

// Check fails with 22023 if the options contradict each other. New calls it.
func (o Options) Check() error {
	if err := oneOf("format", o.Format, Formats()...); err != nil {
		return err
	}
	if (o.Format.Binary() || o.Format == JSON) && (o.NoHeader && o.Format != XLSX || o.Delimiter != "" || o.Null != "") {
		return sqlstate.New(sqlstate.InvalidParameter, "header, delimiter and null apply to CSV, not to format %s", o.Format)
	}
	if err := o.checkText(); err != nil {
		return err
	}
	if strings.ContainsAny(o.Null, "\"\r\n"+o.delimiter()) {
		return sqlstate.New(sqlstate.InvalidParameter, "null %q must not contain the delimiter, a quote or a line end", o.Null)
	}
	name := "for format " + string(o.Format) + ", compression"
	switch {
	case o.Compression == "" || o.Format == Parquet:
		return nil
	case o.Format == XLSX && o.Compression != None:
		return sqlstate.New(sqlstate.InvalidParameter, "a workbook is compressed already, so it takes no compression %s", o.Compression)
	case o.Format == Feather:
		return oneOf(name, o.Compression, None, Zstd)
	}
	return oneOf(name, o.Compression, None, Gzip, Zstd)
}

func (o Options) delimiter() string {
	switch {
	case o.Delimiter != "":
		return o.Delimiter
	case o.Format == TSV:
		return "\t"
	}
	return ","
}

// SetFormat sets the format by its name in SQL. It fails with 22023 unless that is one of the allowed ones.
func (o *Options) SetFormat(name string, allowed ...Format) error {
	o.Format = Format(strings.ToLower(name))
	if o.Format == "jsonl" || o.Format == "ndjson" {
		o.Format = JSON
	}
	return oneOf("format", o.Format, allowed...)
}

func oneOf[T ~string](name string, value T, allowed ...T) error {
	if slices.Contains(allowed, value) {
		return nil
	}
	words := make([]string, len(allowed))
	for i, a := range allowed {
		words[i] = string(a)
	}
	return sqlstate.New(sqlstate.InvalidParameter, "%s %q is not one of %s", name, value, strings.Join(words, ", "))
}
