package backup

import (
	"bufio"
	"context"
	"fmt"
	"io"

	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/ipc"

	"skein/catalog"
	"skein/internal/client"
)

// fileMagic is the length of what precedes the stream in an Arrow IPC file.
const fileMagic = 8

// loadRows appends each file to its staged table, exactly once.
func (r *restore) loadRows(ctx context.Context) error {
	type load struct {
		file
		into *catalog.Table
	}
	var jobs [][]load // Each loads its files one after the other.
	total := int64(0)
	for _, t := range r.rows() {
		into := r.placed[t.ID]
		for i, f := range t.Files {
			if i == 0 || !keepsOrder(r.source, into) || !keepsOrder(r.target, into) {
				jobs = append(jobs, nil)
			}
			jobs[len(jobs)-1], total = append(jobs[len(jobs)-1], load{f, into}), total+f.Bytes
		}
	}
	meter := r.startMeter("restore", total)
	defer meter.Stop()
	retry := client.Retry{Elapsed: r.Retry, Notify: func(err error) { meter.Note(fmt.Sprintf("trying again after: %q", err)) }}
	connect := func() (*client.Client, error) { return r.connect(ctx) }
	loadFile := func(ctx context.Context, l load) error {
		r.mu.Lock()
		skipped := r.skipped[l.into.ID] != ""
		r.mu.Unlock()
		if skipped {
			return nil
		}
		n, err := client.IngestOnce(ctx, connect, client.Table{Schema: r.staging(l.into.Schema), Name: l.into.Name}, client.FailOnConflict, retry,
			func() (array.RecordReader, error) { return r.from.openRows(ctx, l.file, meter) })
		if err == nil && n != l.Rows {
			err = fmt.Errorf("%d rows were stored instead of %d", n, l.Rows)
		}
		if err != nil {
			return r.tolerate(blame(ctx, l.into, fmt.Errorf("loading %s%s into %s: %w", r.from.root, l.Path, described(l.into), err)))
		}
		meter.rows.Add(n)
		return nil
	}
	return each(ctx, r.Jobs, jobs, func(ctx context.Context, loads []load) error {
		for _, l := range loads {
			if err := loadFile(ctx, l); err != nil {
				return err
			}
		}
		return nil
	})
}

// fileRows reads a data file. If the checksum does not match, it ends with an error, so the
// ingest stores nothing.
type fileRows struct {
	*ipc.Reader
	file *checkedFile
	rest io.Reader
	err  error
}

func (l *location) openRows(ctx context.Context, f file, m *meter) (array.RecordReader, error) {
	checked, err := l.openChecked(ctx, f, m)
	if err != nil {
		return nil, err
	}
	buffered := bufio.NewReaderSize(checked, int(min(f.Bytes, bufferBytes)))
	r := &fileRows{file: checked, rest: buffered}
	if _, err = buffered.Discard(fileMagic); err == nil {
		r.Reader, err = ipc.NewReader(buffered)
	}
	if err != nil {
		checked.Close()
		return nil, err
	}
	return r, nil
}

func (r *fileRows) Next() bool {
	if r.Reader.Next() {
		return true
	}
	if _, r.err = io.Copy(io.Discard, r.rest); r.err == nil {
		r.err = r.Reader.Err()
	}
	return false
}

func (r *fileRows) Err() error { return r.err }

func (r *fileRows) Release() {
	r.Reader.Release()
	r.file.Close()
}
