package backup

import (
	"bufio"
	"context"
	"fmt"
	"io"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/ipc"
	"golang.org/x/sync/errgroup"

	"skein/catalog"
	"skein/internal/app/cli/client"
)

// fileMagic is the length of what precedes the stream in an Arrow IPC file.
const fileMagic = 8

// loadRows appends each file to its staged table, exactly once.
func (r *restore) loadRows(ctx context.Context) error {
	_, total := totals(r.files())
	meter := r.startMeter("restore", total)
	defer meter.Stop()
	retry := client.Retry{Elapsed: r.Retry, Notify: func(err error) { meter.Note(fmt.Sprintf("trying again after: %q", err)) }}
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(r.Jobs)
	for _, t := range r.tables {
		for _, f := range r.manifest.filesOf(func(id catalog.TableID) bool { return id == t.ID }) {
			group.Go(func() error {
				n, err := client.IngestOnce(ctx, r.Dial, client.Table{Schema: r.staging(t.Schema), Name: t.Name}, client.FailOnConflict, retry,
					func() (array.RecordReader, error) { return r.from.openRows(ctx, f, t, meter) })
				if err == nil && n != f.Rows {
					err = fmt.Errorf("%d rows were stored instead of %d", n, f.Rows)
				}
				if err != nil {
					return fmt.Errorf("loading %s%s into table %s: %w", r.from.root, f.Path, t.QualifiedName(), err)
				}
				meter.rows.Add(n)
				return nil
			})
		}
	}
	return group.Wait()
}

// fileRows reads a data file without its generated columns. If the checksum does not match,
// it ends with an error, so the ingest stores nothing.
type fileRows struct {
	*ipc.Reader
	file    *checkedFile
	rest    io.Reader
	schema  *arrow.Schema
	columns []int
	batch   arrow.RecordBatch
	err     error
}

func (l *location) openRows(ctx context.Context, f file, t *catalog.Table, m *meter) (array.RecordReader, error) {
	checked, err := l.openChecked(ctx, f, m)
	if err != nil {
		return nil, err
	}
	buffered := bufio.NewReaderSize(checked, bufferBytes)
	r := &fileRows{file: checked, rest: buffered}
	if _, err = buffered.Discard(fileMagic); err == nil {
		r.Reader, err = ipc.NewReader(buffered)
	}
	if err != nil {
		checked.Close()
		return nil, err
	}
	var fields []arrow.Field
	for i, field := range r.Reader.Schema().Fields() {
		if at := t.Column(field.Name); at < 0 || t.Columns[at].Generated == "" {
			fields, r.columns = append(fields, field), append(r.columns, i)
		}
	}
	r.schema = arrow.NewSchema(fields, nil)
	return r, nil
}

func (r *fileRows) Next() bool {
	if !r.Reader.Next() {
		if _, r.err = io.Copy(io.Discard, r.rest); r.err == nil {
			r.err = r.Reader.Err()
		}
		return false
	}
	read := r.Reader.RecordBatch()
	columns := make([]arrow.Array, len(r.columns))
	for i, at := range r.columns {
		columns[i] = read.Column(at)
	}
	r.releaseBatch()
	r.batch = array.NewRecordBatch(r.schema, columns, read.NumRows())
	return true
}

func (r *fileRows) releaseBatch() {
	if r.batch != nil {
		r.batch.Release()
		r.batch = nil
	}
}

func (r *fileRows) Schema() *arrow.Schema          { return r.schema }
func (r *fileRows) RecordBatch() arrow.RecordBatch { return r.batch }
func (r *fileRows) Record() arrow.RecordBatch      { return r.batch }
func (r *fileRows) Err() error                     { return r.err }

func (r *fileRows) Release() {
	r.releaseBatch()
	r.Reader.Release()
	r.file.Close()
}
