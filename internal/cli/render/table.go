package render

import (
	"bufio"
	"fmt"
	"io"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/jedib0t/go-pretty/v6/table"
	prettytext "github.com/jedib0t/go-pretty/v6/text"

	"skein/columnar"
	"skein/internal/files/writer"
)

// A page is laid out as one table, and ends at either limit. Its rows are held in memory,
// because the column widths depend on all of them.
const (
	pageRows  = 10_000
	pageBytes = 16 << 20
)

// eachRow passes the escaped cells of each row of a batch without a selection to visit.
func eachRow(b *columnar.Batch, visit func(cells []string) error) (err error) {
	printers := make([]writer.Printer, len(b.Cols))
	for i, v := range b.Cols {
		printers[i], err = writer.NewPrinter(v)
		if err != nil {
			return err
		}
	}
	cells := make([]string, len(b.Cols))
	var value []byte
	for row := 0; row < b.Len && err == nil; row++ {
		for i, v := range b.Cols {
			cells[i] = "NULL"
			if !v.IsNull(row) {
				value = printers[i](value[:0], row)
				cells[i] = Escape(string(value))
			}
		}
		err = visit(cells)
	}
	return err
}

// pageWriter is a writer that holds rows until their page is full, or until Close.
type pageWriter interface {
	writer.Writer
	hasRows() bool
}

func newPageWriter(out io.Writer, schema *arrow.Schema, format Format, fit func() Fit) pageWriter {
	if format == Table && fit().Width > 0 {
		return newFittedWriter(out, schema, fit)
	}
	return newTableWriter(out, schema, format)
}

// tableWriter writes Table and Markdown.
type tableWriter struct {
	out    io.Writer
	format Format
	page   table.Writer
	bytes  int // of the cells in page
	drawn  bool
}

func newTableWriter(out io.Writer, schema *arrow.Schema, format Format) *tableWriter {
	t := table.NewWriter()
	t.SetStyle(table.StyleLight)
	t.Style().Format.Header = prettytext.FormatDefault
	header := make(table.Row, schema.NumFields())
	columns := make([]table.ColumnConfig, schema.NumFields())
	for i, f := range schema.Fields() {
		header[i] = Escape(f.Name)
		columns[i] = table.ColumnConfig{Number: i + 1, Align: prettytext.AlignLeft}
		if writer.IsNumber(f.Type) {
			columns[i].Align, columns[i].AlignHeader = prettytext.AlignRight, prettytext.AlignRight
		}
	}
	t.AppendHeader(header)
	t.SetColumnConfigs(columns)
	return &tableWriter{out: out, format: format, page: t}
}

func (w *tableWriter) Write(b *columnar.Batch) error {
	return eachRow(b, func(cells []string) error {
		row := make(table.Row, len(cells))
		for i, cell := range cells {
			row[i], w.bytes = cell, w.bytes+len(cell)
		}
		if w.page.AppendRow(row); w.page.Length() < pageRows && w.bytes < pageBytes {
			return nil
		}
		return w.draw()
	})
}

func (w *tableWriter) hasRows() bool { return w.page.Length() > 0 }

func (w *tableWriter) Close() error {
	if w.drawn && !w.hasRows() {
		return nil
	}
	return w.draw()
}

func (w *tableWriter) draw() error {
	render := w.page.Render
	if w.format == Markdown {
		render = w.page.RenderMarkdown
	}
	_, err := fmt.Fprintln(w.out, render())
	w.page.ResetRows()
	w.bytes, w.drawn = 0, true
	return err
}

// expandedWriter writes a line per value, with the name in front.
type expandedWriter struct {
	out     *bufio.Writer
	names   []string // padded to one width
	newline string   // continues a value
	rows    int
}

func newExpandedWriter(out io.Writer, schema *arrow.Schema) *expandedWriter {
	w, width := &expandedWriter{out: bufio.NewWriterSize(out, 64<<10)}, 0
	for i, f := range schema.Fields() {
		w.names = append(w.names, EscapeName(f.Name))
		width = max(width, prettytext.StringWidthWithoutEscSequences(w.names[i]))
	}
	for i, name := range w.names {
		w.names[i] = prettytext.Pad(name, width, ' ')
	}
	w.newline = "\n" + strings.Repeat(" ", width) + " │ "
	return w
}

func (w *expandedWriter) Write(b *columnar.Batch) error {
	err := eachRow(b, func(cells []string) error {
		w.rows++
		_, err := fmt.Fprintf(w.out, "─[ %d ]─\n", w.rows)
		for i := 0; i < len(cells) && err == nil; i++ {
			_, err = fmt.Fprintf(w.out, "%s │ %s\n", w.names[i], strings.ReplaceAll(cells[i], "\n", w.newline))
		}
		return err
	})
	if err != nil {
		return err
	}
	return w.out.Flush()
}

func (*expandedWriter) Close() error { return nil }
