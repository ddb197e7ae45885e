package render

import (
	"bufio"
	"fmt"
	"io"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/files/writer"
)

// Fit says how the format Table is fitted to a terminal. The zero value leaves tables as wide as their values.
type Fit struct {
	// Width is the number of the terminal's columns.
	Width int
	// Wrap wraps long values instead of truncating them, however many rows there are.
	Wrap bool
	// Hint ends the footer of a table that hides something. It says how to see everything.
	Hint string
}

// A result within these limits is wrapped even without Fit.Wrap, if all its columns are shown or a number would be lost.
const (
	smallRows       = 10
	smallBytes      = 64 << 10
	smallAddedLines = 50
)

// fittedWriter writes Table with no line wider than a terminal. Like tableWriter, it lays out each page by itself.
type fittedWriter struct {
	out     *bufio.Writer
	askFit  func() Fit
	fit     Fit // the last answer that had a width
	columns []column
	page    [][]string
	bytes   int // of the cells in page
	drawn   bool
}

func newFittedWriter(out io.Writer, schema *arrow.Schema, askFit func() Fit) *fittedWriter {
	columns := make([]column, schema.NumFields())
	for i, f := range schema.Fields() {
		_, temporal := f.Type.(arrow.TemporalWithUnit)
		columns[i] = column{
			name:     expandTabs(Escape(f.Name)),
			number:   writer.IsNumber(f.Type),
			temporal: temporal || f.Type.ID() == arrow.DATE32,
		}
	}
	return &fittedWriter{out: bufio.NewWriterSize(out, 64<<10), askFit: askFit, fit: askFit(), columns: columns}
}

func (w *fittedWriter) Write(b *columnar.Batch) error {
	return eachRow(b, func(cells []string) error {
		row := make([]string, len(cells))
		for i, cell := range cells {
			row[i] = expandTabs(cell)
			w.bytes += len(row[i])
			w.columns[i].valueWidth = max(w.columns[i].valueWidth, widestLine(row[i]))
		}
		w.page = append(w.page, row)
		if len(w.page) < pageRows && w.bytes < pageBytes {
			return nil
		}
		return w.draw()
	})
}

func (w *fittedWriter) hasRows() bool { return len(w.page) > 0 }

func (w *fittedWriter) Close() error {
	if w.drawn && !w.hasRows() {
		return nil
	}
	return w.draw()
}

// draw writes the page and starts the next.
func (w *fittedWriter) draw() error {
	if fit := w.askFit(); fit.Width > 0 {
		w.fit = fit
	}
	b := box{columns: w.columns, layout: newLayout(w.columns, w.fit)}
	b.wraps = w.fit.Wrap || w.isSmall(b)
	if len(b.layout) > 0 {
		b.draw(w.out, w.page)
	}
	if hidden := describeHidden(b); hidden != "" {
		_, _ = fmt.Fprintln(w.out, Wrap(hidden+" "+w.fit.Hint, w.fit.Width)) // Flush returns the error
	}
	w.page, w.bytes, w.drawn = nil, 0, true
	for i := range w.columns {
		w.columns[i].valueWidth = 0
	}
	return w.out.Flush()
}

// isSmall reports whether the page is the whole result, and wrapping it adds only a few lines.
// With hidden columns, that is worth doing only to show a number that does not fit.
func (w *fittedWriter) isSmall(truncated box) bool {
	hasFewValues := !w.drawn && len(w.page) <= smallRows && w.bytes <= smallBytes
	showsAllColumns := truncated.layout.shown() == len(w.columns)
	isWorthWrapping := showsAllColumns || truncated.layout.shrinksNumber(w.columns)
	if !hasFewValues || !isWorthWrapping {
		return false
	}
	wrapped := truncated
	wrapped.wraps = true
	return wrapped.height(w.page)-truncated.height(w.page) <= smallAddedLines
}

// describeHidden returns a sentence on what a drawn box does not show, or "".
func describeHidden(b box) string {
	shown, all := b.layout.shown(), len(b.columns)
	switch {
	case shown < all && b.lost:
		return fmt.Sprintf("%d of %d columns shown, long values cut.", shown, all)
	case shown < all:
		return fmt.Sprintf("%d of %d columns shown.", shown, all)
	case b.lost:
		return "Long values cut."
	}
	return ""
}
