package xlsx

import (
	"archive/zip"
	"bytes"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/klauspost/compress/flate"

	"skein/internal/exec/calendar"
	"skein/sqlstate"
)

// application names the program in the workbooks that a Writer makes.
const application = "Skein"

// MaxText is the length of the longest text in a cell, in UTF-16 code units.
const MaxText = 32767

// The number formats of a Writer.
const (
	General      = "General"
	DateFormat   = `yyyy\-mm\-dd`
	TimeFormat   = "hh:mm:ss"
	MomentFormat = DateFormat + `\ ` + TimeFormat
	// UTCFormat marks a moment as one in UTC, for people and for Rows.
	UTCFormat      = MomentFormat + `" UTC"`
	DurationFormat = "[h]:mm:ss"
)

// The styles that every Writer has. Text has the format @, so that it stays text when it is edited.
const (
	textStyle = 1 + iota
	headerStyle
	firstNumberStyle
)

// Column describes a column of a new sheet.
type Column struct {
	Name   string
	Format string // of its numbers
	Width  int    // in characters
}

// Writer streams a workbook with one sheet. The caller sets the cells of a row from left to
// right, and then ends the row. A cell that is not set stays empty.
type Writer struct {
	zip     *zip.Writer
	sheet   io.Writer
	buf     []byte
	formats []string
	styles  []int    // of each column's numbers
	letters []string // of each column
	rows    int      // that have ended
	row     []byte   // the number of the current row
	started bool     // the current row has its start tag
}

const (
	prologue    = `<?xml version="1.0" encoding="UTF-8" standalone="yes"?>` + "\n"
	mainSpace   = "http://schemas.openxmlformats.org/spreadsheetml/2006/main"
	linkSpace   = "http://schemas.openxmlformats.org/officeDocument/2006/relationships"
	linksStart  = `<Relationships xmlns="http://schemas.openxmlformats.org/package/2006/relationships">`
	contentType = "application/vnd.openxmlformats-officedocument.spreadsheetml"
)

// fixedParts are the same in every workbook.
var fixedParts = [][2]string{
	{"[Content_Types].xml", `<Types xmlns="http://schemas.openxmlformats.org/package/2006/content-types">` +
		`<Default Extension="rels" ContentType="application/vnd.openxmlformats-package.relationships+xml"/>` +
		`<Default Extension="xml" ContentType="application/xml"/>` +
		`<Override PartName="/xl/workbook.xml" ContentType="` + contentType + `.sheet.main+xml"/>` +
		`<Override PartName="/xl/worksheets/sheet1.xml" ContentType="` + contentType + `.worksheet+xml"/>` +
		`<Override PartName="/xl/styles.xml" ContentType="` + contentType + `.styles+xml"/></Types>`},
	{"_rels/.rels", linksStart + `<Relationship Id="rId1" Type="` + linkSpace + `/officeDocument" Target="xl/workbook.xml"/></Relationships>`},
	{"xl/workbook.xml", `<workbook xmlns="` + mainSpace + `" xmlns:r="` + linkSpace + `"><fileVersion appName="` + application + `"/>` +
		`<bookViews><workbookView/></bookViews><sheets><sheet name="Sheet1" sheetId="1" r:id="rId1"/></sheets></workbook>`},
	{"xl/_rels/workbook.xml.rels", linksStart + `<Relationship Id="rId1" Type="` + linkSpace + `/worksheet" Target="worksheets/sheet1.xml"/>` +
		`<Relationship Id="rId2" Type="` + linkSpace + `/styles" Target="styles.xml"/></Relationships>`},
}

// NewWriter starts a workbook. With header, its first row has the names of the columns.
func NewWriter(out io.Writer, columns []Column, header bool) (*Writer, error) {
	if len(columns) > MaxColumns {
		return nil, sqlstate.New(sqlstate.ProgramLimitExceeded, "the result has %d columns, but a sheet holds only %d", len(columns), MaxColumns)
	}
	w := &Writer{zip: zip.NewWriter(out), row: []byte("1")}
	w.zip.RegisterCompressor(zip.Deflate, func(out io.Writer) (io.WriteCloser, error) { return flate.NewWriter(out, flate.DefaultCompression) })
	w.buf = append(w.buf, `<worksheet xmlns="`+mainSpace+`">`...)
	if header {
		w.buf = append(w.buf, `<sheetViews><sheetView workbookViewId="0"><pane ySplit="1" topLeftCell="A2" activePane="bottomLeft" state="frozen"/></sheetView></sheetViews>`...)
	}
	var widths []byte
	for i, c := range columns {
		if !slices.Contains(w.formats, c.Format) {
			w.formats = append(w.formats, c.Format)
		}
		w.styles, w.letters = append(w.styles, firstNumberStyle+slices.Index(w.formats, c.Format)), append(w.letters, Place(i+1, 0))
		widths = fmt.Appendf(widths, `<col min="%d" max="%[1]d" width="%d" customWidth="1"/>`, i+1, 2+min(max(c.Width, utf8.RuneCountInString(c.Name)), 60))
	}
	if widths != nil {
		w.buf = fmt.Appendf(w.buf, "<cols>%s</cols>", widths)
	}
	w.buf = append(w.buf, "<sheetData>"...)
	for _, part := range slices.Concat(fixedParts, [][2]string{{"xl/styles.xml", w.styleSheet()}, {"xl/worksheets/sheet1.xml", ""}}) {
		var err error
		// The fixed time makes equal rows give equal files.
		w.sheet, err = w.zip.CreateHeader(&zip.FileHeader{Name: part[0], Method: zip.Deflate, Modified: time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)})
		if err != nil {
			return nil, err
		}
		if _, err := io.WriteString(w.sheet, prologue+part[1]); err != nil {
			return nil, err
		}
	}
	if !header {
		return w, nil
	}
	for i, c := range columns {
		if err := w.text(i, headerStyle, []byte(c.Name)); err != nil {
			return nil, err
		}
	}
	return w, w.EndRow()
}

func (w *Writer) styleSheet() string {
	const firstCustom, style = 164, `<xf numFmtId="%d" fontId="%d" fillId="0" borderId="0" xfId="0" applyNumberFormat="1" applyFont="1"/>`
	const font, textFormat = `<sz val="11"/><name val="Calibri"/></font>`, 49
	var formats, styles strings.Builder
	fmt.Fprintf(&styles, style+style+style, 0, 0, textFormat, 0, textFormat, 1)
	for i, code := range w.formats {
		fmt.Fprintf(&formats, `<numFmt numFmtId="%d" formatCode="%s"/>`, firstCustom+i, strings.ReplaceAll(code, `"`, "&quot;"))
		fmt.Fprintf(&styles, style, firstCustom+i, 0)
	}
	return fmt.Sprintf(`<styleSheet xmlns="%s"><numFmts count="%d">%s</numFmts><fonts count="2"><font>`+font+`<font><b/>`+font+`</fonts>`+
		`<fills count="2"><fill><patternFill patternType="none"/></fill><fill><patternFill patternType="gray125"/></fill></fills>`+
		`<borders count="1"><border><left/><right/><top/><bottom/><diagonal/></border></borders>`+
		`<cellStyleXfs count="1"><xf numFmtId="0" fontId="0" fillId="0" borderId="0"/></cellStyleXfs><cellXfs count="%d">%s</cellXfs>`+
		`<cellStyles count="1"><cellStyle name="Normal" xfId="0" builtinId="0"/></cellStyles></styleSheet>`,
		mainSpace, len(w.formats), &formats, firstNumberStyle+len(w.formats), &styles)
}

func (w *Writer) startRow() {
	if !w.started {
		w.buf, w.started = append(append(append(w.buf, `<row r="`...), w.row...), `">`...), true
	}
}

// startCell appends a cell's start tag, which rest ends. Columns count from 0.
func (w *Writer) startCell(column, style int, rest string) {
	w.startRow()
	w.buf = append(append(append(append(w.buf, `<c r="`...), w.letters[column]...), w.row...), `" s="`...)
	w.buf = append(strconv.AppendInt(w.buf, int64(style), 10), rest...)
}

// Number sets a cell to a finite number, as SQL prints it.
func (w *Writer) Number(column int, number []byte) {
	w.startCell(column, w.styles[column], `"><v>`)
	w.buf = append(append(w.buf, number...), "</v></c>"...)
}

// Boolean sets a cell to a boolean.
func (w *Writer) Boolean(column int, value bool) {
	w.startCell(column, 0, `" t="b"><v>0</v></c>`)
	if value {
		w.buf[len(w.buf)-len("0</v></c>")] = '1'
	}
}

// Moment sets a cell to a day since 1970 and a time. It does nothing and reports false unless
// all spreadsheets take the cell for that value. They disagree about the days before March 1900.
func (w *Writer) Moment(column int, days, micros int64) bool {
	return days+unixSerial > falseLeapDay && w.serial(column, days+unixSerial, micros)
}

// Duration is Moment for a time of day or a duration. Excel cannot show a negative one.
func (w *Writer) Duration(column int, micros int64) bool {
	return micros >= 0 && w.serial(column, micros/calendar.MicrosPerDay, micros%calendar.MicrosPerDay)
}

func (w *Writer) serial(column int, days, micros int64) bool {
	x := float64(days) + float64(micros)/calendar.MicrosPerDay
	if d, m := splitSerial(x, 1); d != days || m != micros || days >= endSerial {
		return false
	}
	var digits [32]byte
	w.Number(column, strconv.AppendFloat(digits[:0], x, 'f', -1, 64))
	return true
}

// Text sets a cell to a text, which no spreadsheet evaluates.
func (w *Writer) Text(column int, text []byte) error { return w.text(column, textStyle, text) }

func (w *Writer) text(column, style int, text []byte) error {
	if len(text) > MaxText {
		units := 0
		for _, r := range string(text) {
			units += utf16.RuneLen(r)
		}
		if units > MaxText {
			return sqlstate.New(sqlstate.StringTooLong, "the text for cell %s%s has %d characters, but a cell holds only %d", w.letters[column], w.row, units, MaxText).
				WithHint("Shorten it with left(value, %d), or write another format, such as Parquet.", MaxText)
		}
	}
	w.startCell(column, style, `" t="inlineStr"><is>`)
	// A text such as _x0041_ is divided into runs. Not all readers know the escape for it.
	if cut := runLength(text); cut == len(text) {
		w.buf = appendText(w.buf, text)
	} else {
		for ; len(text) > 0; cut = runLength(text) {
			w.buf, text = append(appendText(append(w.buf, "<r>"...), text[:cut]), "</r>"...), text[cut:]
		}
	}
	w.buf = append(w.buf, "</is></c>"...)
	return nil
}

// runLength returns the length of the longest start of text in which nothing looks like an escape.
func runLength(text []byte) int {
	for at := 0; ; {
		i := bytes.IndexByte(text[at:], '_')
		if at += i + 1; i < 0 || at+1 >= len(text) {
			return len(text)
		}
		if text[at]|0x20 == 'x' && strings.IndexByte("0123456789abcdefABCDEF", text[at+1]) >= 0 {
			return at
		}
	}
}

func appendText(dst, text []byte) []byte {
	if len(text) > 0 && (text[0] <= ' ' || text[len(text)-1] <= ' ') || bytes.IndexByte(text, '\n') >= 0 {
		dst = append(dst, `<t xml:space="preserve">`...)
	} else {
		dst = append(dst, "<t>"...)
	}
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '<':
			dst = append(dst, "&lt;"...)
		case c == '>':
			dst = append(dst, "&gt;"...)
		case c == '&':
			dst = append(dst, "&amp;"...)
		case c == '\r':
			dst = append(dst, "&#13;"...)
		case c < ' ' && c != '\t' && c != '\n': // XML has no such characters
			dst = fmt.Appendf(dst, "_x%04X_", c)
		case c == 0xef && (bytes.HasPrefix(text[i:], []byte("\ufffe")) || bytes.HasPrefix(text[i:], []byte("\uffff"))):
			r, size := utf8.DecodeRune(text[i:])
			dst, i = fmt.Appendf(dst, "_x%04X_", r), i+size-1
		default:
			dst = append(dst, c)
		}
	}
	return append(dst, "</t>"...)
}

// EndRow completes the current row.
func (w *Writer) EndRow() error {
	const flushBytes = 256 << 10
	w.rows++
	if w.rows > MaxRows {
		return sqlstate.New(sqlstate.ProgramLimitExceeded, "the result has more rows than a sheet, which holds %d with the header", MaxRows).
			WithHint("Write fewer rows, or another format, such as Parquet or CSV.")
	}
	w.startRow()
	w.buf, w.started, w.row = append(w.buf, "</row>"...), false, strconv.AppendInt(w.row[:0], int64(w.rows+1), 10)
	if len(w.buf) < flushBytes {
		return nil
	}
	_, err := w.sheet.Write(w.buf)
	w.buf = w.buf[:0]
	return err
}

// Close completes the workbook. It does not close the underlying writer.
func (w *Writer) Close() error {
	if _, err := w.sheet.Write(append(w.buf, "</sheetData></worksheet>"...)); err != nil {
		return err
	}
	return w.zip.Close()
}
