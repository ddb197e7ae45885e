package reader

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"golang.org/x/sync/errgroup"

	"skein/internal/files/source"
	"skein/internal/files/textcol"
	"skein/internal/files/textrows"
)

// SkipBadRows makes the layouts of a dataset skip the rows that cannot be read, and puts their number first among its
// notices. It converts all values once. The number is therefore known before a query's first row, and depends neither on
// its columns and its LIMIT, nor on the workers and their retries.
func SkipBadRows(ctx context.Context, files []source.File, d *Dataset) error {
	found := make([]badRows, len(d.Layouts))
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(concurrentFiles)
	for i, l := range d.Layouts {
		group.Go(func() (err error) {
			defer recovered(&err)
			return found[i].find(ctx, files[i], d.Schema, l, runtime.GOMAXPROCS(0)/len(files))
		})
	}
	if err := group.Wait(); err != nil {
		return err
	}
	var all badRows
	affected := 0
	for _, bad := range found {
		if bad.rows > 0 {
			all = badRows{all.rows + bad.rows, all.lines + bad.lines, cmp.Or(all.first, bad.first)}
			affected++
		}
	}
	if affected == 0 {
		return nil
	}
	text := "ignore_errors skipped " + counted(all.rows, "row")
	if all.lines > all.rows {
		text += fmt.Sprintf(" (%d lines)", all.lines)
	}
	if affected > 1 {
		text += fmt.Sprintf(" in %d files", affected)
	}
	d.Notices = slices.Insert(d.Notices, 0, text+"; the first is "+all.first)
	return nil
}

type badRows struct {
	rows, lines int64
	first       string // its place and its error
}

// find counts the bad rows of a file, and records in its layout which columns reveal them.
func (b *badRows) find(ctx context.Context, f source.File, schema *arrow.Schema, l *Layout, parallelism int) error {
	for i := range l.Columns {
		l.Columns[i].NotNull = false // A violated constraint fails the statement, when the row is written.
		// As in DuckDB, N/A is a bad value of a declared type.
		l.Columns[i].Spelling.Strict = !l.Columns[i].Spelling.Inferred
	}
	failed := map[string]bool{}
	reject := func(r Rejected) error {
		// An ambiguous value may be a good one. A malformed record in a JSON sequence may contain any number of others.
		if errors.Is(r.Err, textcol.ErrUndecided) || l.Form == textrows.Sequence && r.Column == "" {
			return l.at(f, r.Line, r.Column, r.Err)
		}
		if b.rows++; b.rows == 1 {
			b.first = l.at(f, r.Line, r.Column, r.Err).Err.Message
		}
		b.lines += 1 + int64(cmp.Or(bytes.Count(r.Text, []byte("\n")), bytes.Count(r.Text, []byte("\r"))))
		failed[r.Column] = true
		return nil
	}
	rows, err := Open(ctx, f, schema, l, ReadOptions{Parallelism: parallelism, Reject: reject})
	if err != nil {
		return err
	}
	batch, err := rows.Next()
	for batch != nil {
		batch, err = rows.Next()
	}
	if err = cmp.Or(err, rows.Close()); err != nil {
		return err
	}
	l.SkipBad = b.rows > 0
	for i := range l.Columns {
		// A JSON record may be bad as a whole because of one key.
		l.Columns[i].Checked = failed[schema.Field(i).Name] || l.Format == JSON && failed[""]
	}
	return nil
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
