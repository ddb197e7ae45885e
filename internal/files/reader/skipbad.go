package reader

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"runtime"
	"slices"

	"golang.org/x/sync/errgroup"

	"skein/internal/files/source"
	"skein/internal/files/textcol"
	"skein/internal/files/textrows"
)

// SkipBadRows makes the layouts of a dataset skip the rows that cannot be read, and puts their number first among its
// notices. It converts all values once. The number is therefore known before a query's first row, and depends neither on
// its columns and its LIMIT, nor on the workers and their retries. workers are those of the inspection.
func SkipBadRows(ctx context.Context, files []source.File, d *Dataset, workers Workers) error {
	found, division := make([]*badRows, len(d.Layouts)), newDivision(workers, files)
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(concurrentFiles)
	for i, l := range d.Layouts {
		group.Go(func() (err error) {
			defer recovered(&err)
			p := &pass{file: files[i], layout: l, schema: d.Schema, parallelism: runtime.GOMAXPROCS(0) / len(files)}
			if l.Ranges != nil { // The text about the first bad row needs exact lines.
				p.division = division
			}
			found[i], err = p.findBadRows(ctx)
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return err
	}
	var all badRows
	affected := 0
	for _, bad := range found {
		if bad.Rows > 0 {
			all.count(bad)
			affected++
		}
	}
	if affected == 0 {
		return nil
	}
	text := "ignore_errors skipped " + counted(all.Rows, "row")
	if all.Lines > all.Rows {
		text += fmt.Sprintf(" (%d lines)", all.Lines)
	}
	if affected > 1 {
		text += fmt.Sprintf(" in %d files", affected)
	}
	d.Notices = slices.Insert(d.Notices, 0, text+"; the first is "+all.First)
	return nil
}

// badRows is the survey that converts all values.
type badRows struct {
	Rows, Lines int64
	First       string          // its place and its error
	Failed      map[string]bool // by column; "" stands for a row that is bad as a whole

	pass       *pass
	conversion *conversion
	err        error // fails the statement
}

func (*badRows) kind() string { return "bad rows" }

func (*badRows) empty(p *pass) survey { return &badRows{pass: p, Failed: map[string]bool{}} }

func (b *badRows) run(block *textrows.Block) {
	b.Rows, b.Lines, b.First = 0, 0, ""
	if p := b.pass; b.conversion == nil {
		var r *request
		r, b.err = newRequest(p.file, p.schema, p.layout, ReadOptions{Reject: b.reject})
		if b.err == nil {
			b.conversion, b.err = newConversion(r)
		}
	}
	if b.err == nil {
		b.conversion.run(block)
		b.err = b.conversion.reportAll(block)
	}
}

func (b *badRows) reject(r Rejected) error {
	f, l := b.pass.file, b.pass.layout
	// An ambiguous value may be a good one. A malformed record in a JSON sequence may contain any number of others.
	if errors.Is(r.Err, textcol.ErrUndecided) || l.Format == JSON && l.Form != textrows.Lines && r.Column == "" {
		return l.at(f, r.Line, r.Column, r.Err)
	}
	b.Rows++
	if b.Rows == 1 {
		b.First = l.at(f, r.Line, r.Column, r.Err).Err.Message
	}
	b.Lines += 1 + int64(cmp.Or(bytes.Count(r.Text, []byte("\n")), bytes.Count(r.Text, []byte("\r"))))
	b.Failed[r.Column] = true
	return nil
}

func (b *badRows) add(later survey, _ int64) error {
	o := later.(*badRows)
	b.count(o)
	maps.Copy(b.Failed, o.Failed)
	return o.err
}

func (b *badRows) count(later *badRows) {
	b.Rows, b.Lines, b.First = b.Rows+later.Rows, b.Lines+later.Lines, cmp.Or(b.First, later.First)
}

// findBadRows counts the bad rows of a file, and records in its layout which columns reveal them.
func (p *pass) findBadRows(ctx context.Context) (*badRows, error) {
	defer hold(p.file)()
	l := p.layout
	for i := range l.Columns {
		l.Columns[i].NotNull = false // A violated constraint fails the statement, when the row is written.
		// As in DuckDB, N/A is a bad value of a declared type.
		l.Columns[i].Spelling.Strict = !l.Columns[i].Spelling.Inferred
	}
	bad, _, err := surveyFile(ctx, p, new(badRows))
	if _, placed := errors.AsType[*RowError](err); placed {
		return nil, err
	} else if err != nil {
		return nil, inFile(p.file, l.explain(err))
	}
	l.SkipBad = bad.Rows > 0
	for i := range l.Columns {
		// A JSON record may be bad as a whole because of one key.
		l.Columns[i].Checked = bad.Failed[p.schema.Field(i).Name] || l.Format == JSON && bad.Failed[""]
	}
	return bad, nil
}

// skipBad makes a request drop bad rows. It adds the columns that reveal them, which the batches then leave out.
func (r *request) skipBad() {
	r.Reject, r.Columns = func(Rejected) error { return nil }, slices.Clone(r.Columns)
	for c, from := range r.layout.Columns {
		if from.Checked && !slices.Contains(r.Columns, c) {
			r.Columns, r.hidden = append(r.Columns, c), r.hidden+1
		}
	}
}
