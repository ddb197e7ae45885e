package backupstore

import (
	"bufio"
	"cmp"
	"context"
	"io"
	"sync/atomic"

	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/ipc"
)

// fileMagic is the length of what precedes the stream in an Arrow IPC file.
const fileMagic = 8

type rowReader struct {
	*ipc.Reader
	file     *checkedFile
	retained atomic.Int64
	err      error
}

// OpenRows reads the rows of a file, without the deleted ones. If a checksum does not match, the reader ends with an error,
// so an ingest stores nothing. The caller must Release it.
func (s *Store) OpenRows(ctx context.Context, f File, p *Progress) (_ array.RecordReader, err error) {
	var deleted []bool
	if f.Deleted != nil {
		deleted, err = s.readFlags(ctx, f, p)
		if err != nil {
			return nil, err
		}
	}
	r, err := s.openStored(ctx, f, p)
	switch {
	case err != nil:
		return nil, err
	case f.Deleted == nil:
		return r, nil
	}
	return &liveReader{rowReader: r, deleted: deleted}, nil
}

// openStored reads all stored rows of a file.
func (s *Store) openStored(ctx context.Context, f File, p *Progress) (*rowReader, error) {
	checked, err := s.openChecked(ctx, f, p)
	if err != nil {
		return nil, err
	}
	r := &rowReader{file: checked}
	var plain io.Reader = bufio.NewReaderSize(checked, int(min(f.Bytes, bufferBytes)))
	if f.Encrypted() {
		plain, err = s.keys.decrypt(s.root+f.Path, plain)
	}
	if err == nil {
		_, err = io.CopyN(io.Discard, plain, fileMagic)
	}
	if err == nil {
		r.Reader, err = ipc.NewReader(plain)
	}
	if err != nil {
		defer checked.Close()
		return nil, cmp.Or(checked.finish(), err)
	}
	return r, nil
}

func (r *rowReader) Next() bool {
	if r.Reader.Next() {
		return true
	}
	r.err = cmp.Or(r.file.finish(), r.Reader.Err())
	return false
}

func (r *rowReader) Err() error { return r.err }

func (r *rowReader) Retain() { r.retained.Add(1) }

func (r *rowReader) Release() {
	if r.retained.Add(-1) == -1 {
		r.Reader.Release()
		r.file.Close()
	}
}
