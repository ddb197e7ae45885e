package reader

import (
	"bytes"
	"cmp"
	"errors"
	"slices"
	"unicode/utf8"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/files/source"
	"skein/internal/files/textcol"
	"skein/internal/files/textenc"
	"skein/internal/files/textrows"
	"skein/sqlstate"
)

type request struct {
	ReadOptions
	file    source.File
	layout  *Layout
	outputs []output
	hidden  int // how many of the last outputs are only checked
}

type output struct {
	arrow.Field
	from     Source
	constant *columnar.Vector // if the file has no field for it
}

func newRequest(f source.File, schema *arrow.Schema, l *Layout, o ReadOptions) (*request, error) {
	if len(l.Columns) != schema.NumFields() || slices.ContainsFunc(o.Columns, func(c int) bool { return c < 0 || c >= len(l.Columns) }) {
		return nil, sqlstate.New(sqlstate.ProtocolViolation, "the layout of %s does not match the columns", f.Name())
	}
	r := &request{ReadOptions: o, file: f, layout: l}
	if r.Columns == nil {
		r.Columns = upTo(len(l.Columns))
	}
	if l.SkipBad {
		r.skipBad()
	}
	for _, c := range r.Columns {
		out := output{Field: schema.Field(c), from: l.Columns[c]}
		if out.from.Field < 0 {
			var err error
			out.constant, err = constant(out.Field, out.from, l)
			if err != nil {
				return nil, inFile(f, err)
			}
		}
		r.outputs = append(r.outputs, out)
	}
	return r, nil
}

func upTo(n int) []int {
	all := make([]int, n)
	for i := range all {
		all[i] = i
	}
	return all
}

// constant returns the value of a column that a file lacks, as a constant vector.
func constant(column arrow.Field, from Source, l *Layout) (*columnar.Vector, error) {
	if from.Partition == nil {
		return columnar.NewNull(catalog.PhysicalType(column.Type), 1), nil
	}
	conventions := partitionConventions(l)
	c, err := textcol.NewConverter(column.Name, column.Type, from.Spelling, &conventions)
	if err != nil {
		return nil, err
	}
	value := []byte(*from.Partition)
	block := &textrows.Block{Data: value, Cells: []textrows.Cell{textrows.NewCell(textrows.Quoted, 0, len(value))}}
	v := c.Convert(block, 0, 1, func(_ int, cause error) bool { err = cause; return false })
	if err != nil {
		return nil, prefixed(withState(err, sqlstate.DataException), "partition column %q", column.Name)
	}
	if v, err = v.Flatten(); err != nil {
		return nil, err
	}
	v.Const = true
	return v, nil
}

func (r *request) notice(text string) {
	if r.Notice != nil && text != "" {
		r.Notice(r.file.Name() + ": " + text)
	}
}

// failure is a bad row of a batch.
type failure struct {
	row    int
	column string
	err    error
}

// assembly builds a batch, and collects its bad rows.
type assembly struct {
	*request
	batch    columnar.Batch
	failures []failure
}

func (a *assembly) begin(rows int) {
	a.batch = columnar.Batch{Len: rows, Cols: a.batch.Cols[:0]}
	a.failures = a.failures[:0]
}

// fail returns the function that records the bad values of a column. Without Reject, the
// first one is enough.
func (a *assembly) fail(column string) textcol.Fail {
	return func(row int, err error) bool {
		a.failures = append(a.failures, failure{row, column, err})
		return a.Reject != nil
	}
}

// add appends a column and checks its constraints. v is nil for a constant column, and
// after a conversion was stopped.
func (a *assembly) add(out *output, v *columnar.Vector) {
	if out.constant != nil {
		repeated := *out.constant
		repeated.Len, v = a.batch.Len, &repeated
	}
	a.batch.Cols = append(a.batch.Cols, v)
	if v != nil {
		out.from.Check(v, a.fail(out.Name))
	}
}

var errNull = sqlstate.New(sqlstate.NotNullViolation, "the value is NULL, but the column is NOT NULL")

// Check calls fail for each row that violates NotNull or MaxLength.
func (s *Source) Check(v *columnar.Vector, fail textcol.Fail) {
	limit := s.MaxLength
	if (!s.NotNull || v.Valid == nil) && limit == 0 {
		return
	}
	for row := range v.Len {
		var err error
		if v.IsNull(row) {
			if s.NotNull {
				err = errNull
			}
		} else if limit > 0 && len(v.BytesAt(row)) > limit && utf8.RuneCount(bytes.TrimRight(v.BytesAt(row), " ")) > limit {
			err = sqlstate.New(sqlstate.StringTooLong, "%.80q is too long for type varchar(%d)", v.BytesAt(row), limit)
		}
		if err != nil && !fail(row, err) {
			return
		}
	}
}

// finish removes the bad rows from the batch. It leaves the first failure of each in
// failures, ordered by row.
func (a *assembly) finish() {
	a.batch.Cols = a.batch.Cols[:len(a.batch.Cols)-a.hidden]
	if len(a.failures) == 0 {
		return
	}
	slices.SortStableFunc(a.failures, func(x, y failure) int { return cmp.Compare(x.row, y.row) })
	a.failures = slices.CompactFunc(a.failures, func(x, y failure) bool { return x.row == y.row })
	good, bad := make([]int32, 0, a.batch.Len), a.failures
	for row := range a.batch.Len {
		if len(bad) > 0 && bad[0].row == row {
			bad = bad[1:]
		} else {
			good = append(good, int32(row))
		}
	}
	a.batch.Len = len(good)
	if a.Reject == nil || len(good) == 0 {
		return
	}
	for i, v := range a.batch.Cols {
		a.batch.Cols[i] = columnar.Gather(v, good, nil)
	}
}

// report passes a bad row to Reject, or returns it as an error.
func (r *request) report(line int64, column string, cause error, text []byte) error {
	err := r.layout.withHint(cause)
	if r.Reject != nil {
		return r.Reject(Rejected{File: r.file.Name(), Line: line, Column: column, Err: err, Text: text})
	}
	return r.layout.at(r.file, line, column, err)
}

// at returns err with its place.
func (l *Layout) at(f source.File, line int64, column string, err *sqlstate.Error) *RowError {
	unit := "line"
	if l.Format.typed() || l.Format == XLSX {
		unit = "row"
	}
	if column == "" {
		return &RowError{prefixed(err, "%s, %s %d", f.Name(), unit, line)}
	}
	if err.Code == sqlstate.NotNullViolation {
		err = err.About(sqlstate.Object{Column: column})
	}
	return &RowError{prefixed(err, "%s, %s %d, column %q", f.Name(), unit, line, column)}
}

// RowError is the error for a row that would have been passed to ReadOptions.Reject.
type RowError struct{ Err *sqlstate.Error }

func (e *RowError) Error() string { return e.Err.Error() }

// Unwrap returns the error with its SQLSTATE.
func (e *RowError) Unwrap() error { return e.Err }

// withHint adds a hint with the option that may help to an error of a text file.
func (l *Layout) withHint(cause error) *sqlstate.Error {
	err, option := withState(cause, sqlstate.IOError), l.Conventions.Syntax.Option
	switch {
	case errors.Is(err, textrows.ErrWidth) && l.ByLines():
		return sqlstate.New(sqlstate.InvalidByteSequence, "the line has a NUL byte, which text cannot hold").WithHint("Remove such bytes, or skip bad rows.")
	case errors.Is(err, textrows.ErrWidth) && l.Shape.Width == 1:
		return err.WithHint("If the first line is a title, give %s. If each line is one value, give %s.", option("skip", "1"), option("delimiter", textcol.None))
	case errors.Is(err, textrows.ErrWidth) && l.Conventions.Syntax != Flags:
		return err.WithHint("%s fills short rows, and %s skips bad ones. The delimiter is %q. The options delimiter, skip and header override what was detected.",
			option("null_padding", "true"), option("ignore_errors", "true"), l.Dialect.Delimiter)
	case errors.Is(err, textrows.ErrWidth):
		return err.WithHint("The delimiter is %q. %s, %s and %s override what was detected.", l.Dialect.Delimiter, option("delimiter", ""), option("skip", ""), option("header", ""))
	case errors.Is(err, textrows.ErrUnclosed), errors.Is(err, textrows.ErrAfterQuote):
		return err.WithHint("If quotes are plain text in this file, give %s. If a backslash escapes them, give %s.", option("quote", textcol.None), option("escape", `\`))
	case errors.Is(err, textrows.ErrTooLong):
		return err.WithHint("%s raises the limit.", option("max_row_size", ""))
	case errors.Is(err, textrows.ErrEncoding), errors.Is(err, textenc.ErrUnknown):
		return err.WithHint("Name the file's encoding, as in %s.", option("encoding", textenc.Windows1252))
	}
	return err
}
