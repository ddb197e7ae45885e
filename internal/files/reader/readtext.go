package reader

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"regexp"
	"slices"

	"skein/columnar"
	"skein/internal/files/source"
	"skein/internal/files/textcol"
	"skein/internal/files/textrows"
	"skein/sqlstate"
)

// smallFile is the size up to which a text file is not worth goroutines.
const smallFile = 256 << 10

// textBatches reads a CSV or JSON file, or a workbook.
type textBatches struct {
	*request
	stream interface {
		io.Closer
		notice(*Layout) string
	}
	scanner textrows.Scanner
	span    *span // nil for a whole file
	blocks  *pipeline[*conversion]
	nulls   []int64 // by output: values that were NULL by a detected spelling
	totals  int64   // the line of the last row, if it looks like totals
	ended   bool
}

func openText(ctx context.Context, r *request) (source.Batches, error) {
	l := r.layout
	if !l.scannable() || l.Format == CSV && l.Shape.Width <= 0 && r.file.Size() > 0 {
		return nil, sqlstate.New(sqlstate.ProtocolViolation, "the layout is incomplete")
	}
	span, err := l.spanOf(r.file, r.Parts)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	scanner, stream, err := openScanner(ctx, r.file, l, span, len(r.outputs))
	if err != nil {
		cancel()
		return nil, err
	}
	t := &textBatches{request: r, stream: stream, scanner: scanner, span: span, nulls: make([]int64, len(r.outputs))}
	t.ended = r.Parts != nil && len(r.Parts) == 0
	t.blocks = newPipeline(ctx, t.scanner, parallelismFor(r.file, r.Parallelism), func() (*conversion, error) { return newConversion(r) })
	t.blocks.cancel = cancel // also ends a read that waits for a store
	return t, nil
}

func parallelismFor(f source.File, allowed int) int {
	if f.Size() <= smallFile {
		return 1
	}
	return allowed
}

// scannable reports whether a layout from another process has what a scanner needs.
func (l *Layout) scannable() bool {
	return l.MaxRow > 0 && l.MaxRow <= textrows.LargestMaxRow && (l.Format == JSON || l.Dialect.Delimiter != "")
}

func (l *Layout) scanner(text *textStream, shape textrows.Shape, columns int) textrows.RangeScanner {
	if l.Format == JSON {
		return textrows.NewJSON(text, l.Form, columns, l.MaxRow)
	}
	return textrows.NewCSV(text, l.Dialect, shape, l.MaxRow)
}

// Next implements source.Batches.
func (t *textBatches) Next() (*columnar.Batch, error) {
	for !t.ended {
		c, block, err := t.blocks.next()
		if err != nil {
			return nil, inFile(t.file, t.layout.explain(err))
		}
		if block == nil {
			t.ended = true
			if t.sendNotices(); t.span != nil {
				return nil, t.span.checkEnd(t.file, t.scanner.(textrows.RangeScanner).Position())
			}
			break
		}
		if c.wrongGuess {
			return nil, ErrWrongGuess
		}
		if n := len(block.Rows); n > 0 && t.layout.Format == CSV && t.layout.Shape.Width > 1 {
			t.totals = 0
			if totalsLabel.Match(block.Fields(block.Rows[n-1])[0].Text(block.Data)) {
				t.totals = block.Rows[n-1].Line
			}
		}
		if err := c.reportAll(block); err != nil {
			return nil, err
		}
		for i, converter := range c.converters {
			if converter != nil {
				t.nulls[i], converter.Nulls = t.nulls[i]+converter.Nulls, 0
			}
		}
		if c.batch.Len > 0 {
			return &c.batch, nil
		}
	}
	return nil, nil
}

// explain is withHint for an error that may be a cancellation.
func (l *Layout) explain(err error) error {
	if sqlstate.CodeOf(err) == sqlstate.InternalError {
		return err
	}
	return l.withHint(err)
}

// reportAll reports the bad rows of a block in the order of their lines.
func (c *conversion) reportAll(block *textrows.Block) error {
	type bad struct {
		textrows.Row
		column string
		err    error
	}
	var all []bad
	for _, b := range block.Bad {
		all = append(all, bad{b.Row, "", b.Err})
	}
	for _, f := range c.failures {
		all = append(all, bad{block.Rows[f.row], f.column, f.err})
	}
	slices.SortFunc(all, func(x, y bad) int { return cmp.Compare(x.Line, y.Line) })
	for _, b := range all {
		if err := c.report(b.Line, b.column, b.err, block.Raw(b.Row)); err != nil {
			return err
		}
	}
	return nil
}

var totalsLabel = regexp.MustCompile(`(?i)^\s*((grand )?totals?|sum|summe|gesamt):?\s*$`)

// sendNotices sends the notices that depend on the whole file.
func (t *textBatches) sendNotices() {
	l, option := t.layout, t.layout.Conventions.Syntax.Option
	t.notice(t.stream.notice(l))
	for i, n := range t.nulls {
		if n > 0 {
			t.noticeCount(fmt.Sprintf("column %q: %s with a spelling such as NA or NULL read as NULL; %s overrides this",
				t.outputs[i].Name, counted(n, "value"), option("null", "")))
		}
	}
	csv, ok := t.scanner.(*textrows.CSV)
	if !ok {
		return
	}
	if hasLastRow := t.span == nil || t.span.Stop == t.file.Size(); t.totals > 0 && hasLastRow {
		t.notice(fmt.Sprintf("line %d looks like totals, but is loaded as a row", t.totals))
	}
	if n := csv.SkippedRows; n > 0 {
		t.noticeCount(fmt.Sprintf("%s without any value ignored; %s loads such rows as NULLs", counted(n, "row"), option("skip_empty", "false")))
	}
	if n := csv.EmptyRows; n > 0 {
		t.noticeCount(fmt.Sprintf("%s without any value read as NULLs; %s ignores such rows", counted(n, "row"), option("skip_empty", "true")))
	}
}

// noticeCount sends a notice that has the form of partialNotice.
func (t *textBatches) noticeCount(text string) {
	if t.span != nil {
		text += fmt.Sprintf(partialMark, t.span.From.Offset)
	}
	t.notice(text)
}

func counted(n int64, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

// Close implements source.Batches.
func (t *textBatches) Close() error {
	t.blocks.close()
	return t.stream.Close()
}

// conversion turns blocks into batches.
type conversion struct {
	assembly
	converters []*textcol.Converter // by output; nil for a constant
	json       *jsonCells           // nil for CSV
	wrongGuess bool
}

func newConversion(r *request) (*conversion, error) {
	c := &conversion{assembly: assembly{request: r}, converters: make([]*textcol.Converter, len(r.outputs))}
	if r.layout.Format == JSON {
		c.json = newJSONCells(r.outputs, r.layout.Rows)
	}
	for i, out := range r.outputs {
		if out.constant != nil {
			continue
		}
		var err error
		c.converters[i], err = textcol.NewConverter(out.Name, out.Type, out.from.Spelling, &r.layout.Conventions)
		if err != nil {
			return nil, err
		}
		c.converters[i].Places = out.from.places(out.Type)
	}
	return c, nil
}

func (c *conversion) run(b *textrows.Block) {
	width := c.layout.Shape.Width
	if c.json != nil {
		c.json.fill(b)
		width = len(c.outputs)
	}
	if c.begin(len(b.Rows)); len(b.Rows) == 0 {
		return
	}
	for i := range c.outputs {
		out := &c.outputs[i]
		var v *columnar.Vector
		if field := out.from.Field; field >= 0 {
			if c.json != nil {
				field = i
			}
			if seen := out.from.guessedFrom; seen != nil {
				var p textcol.Profile
				if p.AddColumn(b, field, width, &c.layout.Conventions); !seen.Covers(&p) {
					c.wrongGuess = true
					return
				}
			}
			v = c.converters[i].Convert(b, field, width, c.fail(out.Name))
		}
		c.add(out, v)
	}
	for _, field := range c.layout.Blank {
		c.checkBlank(b, field)
	}
	c.finish()
}

func (c *conversion) checkBlank(b *textrows.Block, field int) {
	for row := range b.Rows {
		text := b.Cells[row*c.layout.Shape.Width+field].Text(b.Data)
		if len(bytes.TrimSpace(text)) == 0 {
			continue
		}
		c.wrongGuess = c.layout.guessed
		if !c.fail("")(row, sqlstate.New(sqlstate.BadCopyFormat, "field %d belongs to no column, but has the value %.80q", field+1, text)) {
			return
		}
	}
}
