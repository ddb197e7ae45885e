package writer

import (
	"bytes"
	"cmp"
	"io"
	"slices"
	"unicode"
	"unicode/utf8"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/sqlstate"
)

const (
	byteOrderMark   = "\ufeff"
	usualDelimiters = ",;\t|"
)

// csvWriter writes CSV, TSV and Spreadsheet. NULL is never quoted, and a value with the
// same text always is.
type csvWriter struct {
	text
	delimiter, null, lineEnd string
	spreadsheet              bool
	special                  [256]bool // bytes that make a field need quotes
	plainNumbers             bool      // no number needs quotes
	rivals                   string    // further bytes that need quotes, in the first line only
	quote, escape            string    // one character each, or "" if no field gets quotes
	forced                   []bool    // by column: every value gets quotes
	field                    []byte
	err                      error // for the first field that needs the quotes that the file lacks
}

func newCSV(out io.Writer, schema *arrow.Schema, o Options) (Writer, error) {
	w := &csvWriter{text: text{out: out}, delimiter: o.delimiter(), null: o.Null, lineEnd: cmp.Or(o.LineEnd, "\n"), spreadsheet: o.Format == Spreadsheet}
	w.quote, w.escape = o.quote(), cmp.Or(o.Escape, o.quote())
	for _, f := range schema.Fields() {
		w.forced = append(w.forced, slices.Contains(o.ForceQuote, f.Name))
	}
	special := w.quote + "\r\n" + w.delimiter[:1]
	if w.spreadsheet {
		special += usualDelimiters // a spreadsheet might take these for the delimiter
	}
	for _, c := range []byte(special) {
		w.special[c] = true
	}
	if o.ShowDelimiter && o.Delimiter == "" {
		w.rivals = usualDelimiters
	}
	w.plainNumbers = w.null == "" && (w.delimiter == "," || w.delimiter == "\t") && !w.spreadsheet && o.Quote == ""
	return w, w.writeLines(1, func(dst []byte, _ int) []byte {
		if w.spreadsheet {
			// Without the mark, Excel assumes the system's legacy encoding.
			dst, w.lineEnd = append(dst, byteOrderMark...), "\r\n"
		}
		if o.NoHeader {
			return dst
		}
		for i, f := range schema.Fields() {
			if i > 0 {
				dst = append(dst, w.delimiter...)
			}
			dst = w.appendField(dst, []byte(f.Name), arrow.BinaryTypes.String, i)
		}
		w.rivals = ""
		return append(dst, w.lineEnd...)
	})
}

func (w *csvWriter) Write(b *columnar.Batch) error {
	cols := dense(b)
	printers := make([]Printer, len(cols))
	for i, v := range cols {
		print, err := NewPrinter(v)
		if err != nil {
			return err
		}
		printers[i] = print
		if !w.plainNumbers || w.forced[i] || !IsNumber(v.Type) && v.Type.ID() != arrow.DATE32 {
			printers[i] = func(dst []byte, row int) []byte {
				w.field = print(w.field[:0], row)
				return w.appendField(dst, w.field, v.Type, i)
			}
		}
	}
	return w.writeLines(b.Rows(), func(dst []byte, row int) []byte {
		for i, v := range cols {
			if i > 0 {
				dst = append(dst, w.delimiter...)
			}
			if v.IsNull(row) {
				dst = append(dst, w.null...)
			} else {
				dst = printers[i](dst, row)
			}
		}
		w.rivals = ""
		return append(dst, w.lineEnd...)
	})
}

func (w *csvWriter) writeLines(n int, line Printer) error {
	err := w.lines(n, line)
	return cmp.Or(err, w.err)
}

func (w *csvWriter) appendField(dst, field []byte, dt arrow.DataType, column int) []byte {
	if w.quote == "" {
		w.checkUnquoted(field)
		return append(dst, field...)
	}
	formula := w.spreadsheet && startsFormula(field) && !(IsNumber(dt) && isFinite(field))
	if !formula && !w.forced[column] && !w.needsQuotes(field, column == 0) {
		return append(dst, field...)
	}
	quote, escape := w.quote[0], w.escape[0]
	if dst = append(dst, quote); formula {
		dst = append(dst, '\'')
	}
	if escape == quote && bytes.IndexByte(field, quote) < 0 {
		return append(append(dst, field...), quote)
	}
	for _, c := range field {
		if c == quote || c == escape {
			dst = append(dst, escape)
		}
		dst = append(dst, c)
	}
	return append(dst, quote)
}

// checkUnquoted records an error if a field without quotes would shift the others. A file of one column may be any text.
func (w *csvWriter) checkUnquoted(field []byte) {
	if len(w.forced) > 1 && w.err == nil && (bytes.Contains(field, []byte(w.delimiter)) || bytes.ContainsAny(field, "\r\n")) {
		w.err = sqlstate.New(sqlstate.BadCopyFormat, "the value %.80q has the delimiter or a line end, but the file has no quotes", field).
			WithHint("Choose another delimiter, or leave out the option quote.")
	}
}

func (w *csvWriter) needsQuotes(field []byte, firstColumn bool) bool {
	if len(field) == 0 || string(field) == w.null || w.rivals != "" && bytes.ContainsAny(field, w.rivals) {
		return true
	}
	for _, c := range field {
		if w.special[c] {
			return true
		}
	}
	first, _ := utf8.DecodeRune(field)
	// PostgreSQL ends COPY data at \. and readers drop a byte order mark.
	return unicode.IsSpace(first) || string(field) == `\.` || firstColumn && first == '\ufeff'
}

// startsFormula reports whether a spreadsheet might evaluate a cell. Some trim blanks
// first, and some accept the full-width signs.
func startsFormula(field []byte) bool {
	if len(field) > 0 && (field[0] == '\t' || field[0] == '\r' || field[0] == '\n') {
		return true
	}
	switch first, _ := utf8.DecodeRune(bytes.TrimSpace(field)); first {
	case '=', '+', '-', '@', '＝', '＋', '－', '＠':
		return true
	}
	return false
}
