package spill

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/ipc"

	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/execerr"
	"skein/internal/exec/hashing"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/vec"
	"skein/internal/types/coltype"
)

// BufferSize is the size of a file's read or write buffer.
const BufferSize = 32 << 10

// File is a temporary file of rows, in Arrow IPC format with LZ4 compression. The caller
// writes it, finishes it and reads it once.
type File struct {
	space    *mem.SpillSpace
	operator string
	schema   *arrow.Schema
	file     *os.File
	buffer   *bufio.Writer
	writer   *ipc.Writer
	rows     int64
	size     int64
	failed   error        // a disk or quota error, which the IPC writer would hide
	acct     *mem.Account // of the buffer
}

// Create returns an empty file in s. operator names the owner in errors.
func Create(s *mem.SpillSpace, operator string, schema *arrow.Schema) (*File, error) {
	file, err := s.CreateTemp(operator)
	if err != nil {
		return nil, err
	}
	f := &File{space: s, operator: operator, schema: schema, file: file, acct: mem.NewWorkingAccount(s.Budget(), operator)}
	mem.Charge(f.acct, BufferSize)
	f.buffer = bufio.NewWriterSize((*spillSink)(f), BufferSize)
	f.writer = ipc.NewWriter(f.buffer, ipc.WithSchema(coltype.StorageSchema(schema)), ipc.WithLZ4())
	return f, nil
}

// spillSink counts what a file writes against the limit.
type spillSink File

func (s *spillSink) Write(p []byte) (int, error) {
	s.failed = s.space.Reserve(s.operator, len(p))
	if s.failed != nil {
		return 0, s.failed
	}
	s.size += int64(len(p))
	n, err := s.file.Write(p)
	if err != nil {
		s.failed = mem.SpillError(s.operator, err)
	}
	return n, err
}

// Rows returns the number of rows written.
func (f *File) Rows() int64 { return f.rows }

// Write appends the selected rows of a batch.
func (f *File) Write(b *columnar.Batch) error {
	if b.Rows() == 0 {
		return nil
	}
	rec, err := columnar.ToArrow(b, f.schema)
	if err != nil {
		return fmt.Errorf("spilling %s: %w", f.operator, err)
	}
	defer rec.Release()
	f.rows += int64(b.Rows())
	return f.check(f.writer.Write(rec))
}

func (f *File) check(err error) error {
	if err == nil {
		return nil
	}
	if f.failed != nil {
		return f.failed
	}
	return fmt.Errorf("spilling %s: %w", f.operator, err)
}

// Finish flushes the file and releases its write buffer.
func (f *File) Finish() error {
	if f.writer == nil {
		return nil
	}
	err := f.check(f.writer.Close())
	if e := f.check(f.buffer.Flush()); err == nil {
		err = e
	}
	f.writer, f.buffer = nil, nil
	f.acct.Close()
	return err
}

// Close deletes the file and releases its disk space. It accepts a nil or closed file.
func (f *File) Close() error {
	if f == nil || f.file == nil {
		return nil
	}
	f.space.Release(f.size)
	f.acct.Close()
	err := f.file.Close()
	f.file, f.writer, f.buffer = nil, nil, nil
	return err
}

// Open returns an operator that reads the finished file and closes it.
func (f *File) Open() (operator.Operator, error) {
	if _, err := f.file.Seek(0, io.SeekStart); err != nil {
		return nil, fmt.Errorf("reading what %s spilled: %w", f.operator, err)
	}
	reader, err := ipc.NewReader(bufio.NewReaderSize(f.file, BufferSize))
	if err != nil {
		return nil, fmt.Errorf("reading what %s spilled: %w", f.operator, err)
	}
	return &spillReader{file: f, reader: reader}, nil
}

// spillReader emits a file's batches.
type spillReader struct {
	file   *File
	reader *ipc.Reader
}

func (r *spillReader) Schema() *arrow.Schema { return r.file.schema }

func (r *spillReader) Close() error {
	if r.reader != nil {
		r.reader.Release()
		r.reader = nil
	}
	return r.file.Close()
}

func (r *spillReader) Next(ctx context.Context) (*columnar.Batch, error) {
	if err := execerr.Canceled(ctx); err != nil {
		return nil, err
	}
	if r.reader == nil || !r.reader.Next() {
		if r.reader != nil && r.reader.Err() != nil && !errors.Is(r.reader.Err(), io.EOF) {
			return nil, fmt.Errorf("reading what %s spilled: %w", r.file.operator, r.reader.Err())
		}
		return nil, nil
	}
	b, err := columnar.FromRecord(r.reader.RecordBatch(), r.file.schema)
	if err != nil {
		return nil, fmt.Errorf("reading what %s spilled: %w", r.file.operator, err)
	}
	return b, nil
}

// NewWriter returns a writer for one goroutine.
func (s *Partitions) NewWriter() *Writer {
	return &Writer{set: s, hasher: hashing.PartitionHasher{Keys: s.keys}}
}

// Add writes the selected rows of a batch to their partitions.
func (f *Writer) Add(b *columnar.Batch) error {
	for p := range f.sels {
		f.sels[p] = f.sels[p][:0]
	}
	// Rows may have been routed by the hash itself before: mix it anew at every
	// depth.
	seed := hashing.Mix64(uint64(f.set.depth)+1, hashing.NullHash) | 1
	for i, h := range f.hasher.Hash(b) {
		p := hashing.Mix64(h, seed) >> 60
		f.sels[p] = append(f.sels[p], int32(vec.RowAt(b.Sel, i)))
	}
	for p, sel := range f.sels {
		if len(sel) == 0 {
			continue
		}
		if err := f.set.append(p, b, sel); err != nil {
			return err
		}
	}
	return nil
}

func (s *Partitions) append(p int, b *columnar.Batch, sel []int32) error {
	s.mu[p].Lock()
	defer s.mu[p].Unlock()
	if err := s.stores[p].Append(b.Cols, sel, len(sel)); err != nil {
		return err
	}
	if s.stores[p].Len() < threshold.SpilledRows.Int() && s.stores[p].Size() < spillGatherBytes {
		return nil
	}
	return s.flush(p)
}

func (s *Partitions) flush(p int) error {
	store := s.stores[p]
	if store.Len() == 0 {
		return nil
	}
	out := vec.ForSchema(s.schema)
	store.View(0, store.Len(), out)
	err := s.files[p].Write(&columnar.Batch{Cols: out, Len: store.Len()})
	if store.Held() > 4*spillGatherBytes {
		store.Free() // it grew for a large row
	}
	store.Reset()
	return err
}

// Finish writes the buffered rows and finishes all files.
func (s *Partitions) Finish() error {
	for p := range s.files {
		if err := s.flush(p); err != nil {
			return err
		}
		s.stores[p].Free()
		if err := s.files[p].Finish(); err != nil {
			return err
		}
	}
	return nil
}

// Close deletes all files and releases the buffers. It accepts a nil receiver.
func (s *Partitions) Close() error {
	if s == nil {
		return nil
	}
	mem.Register(s.budget, mem.Spillers, -1)
	s.budget = nil
	var first error
	for p, f := range s.files {
		if s.stores[p] != nil {
			s.stores[p].Free()
		}
		if err := f.Close(); err != nil && first == nil {
			first = err
		}
	}
	return first
}

// Open returns an operator that reads partition p once. Finish must have been called.
func (s *Partitions) Open(p int) (operator.Operator, error) { return s.files[p].Open() }

// NextDepth returns the depth at which to process partition p. It returns MaxDepth if
// skewed keys make further partitioning useless.
func (s *Partitions) NextDepth(p int) int {
	total := int64(0)
	for _, f := range s.files {
		total += f.rows
	}
	if s.depth > 0 && float64(s.files[p].rows) > skewFactor*float64(total) {
		return MaxDepth
	}
	return s.depth + 1
}

// AddStore adds all rows of a store.
func (f *Writer) AddStore(ctx context.Context, store *rowstore.Store) error {
	out := vec.ForSchema(f.set.schema)
	for lo, hi := 0, 0; lo < store.Len(); lo = hi {
		if err := execerr.Canceled(ctx); err != nil {
			return err
		}
		hi = rowstore.BatchEnd(store.Cols, lo, store.Len())
		store.View(lo, hi, out)
		if err := f.Add(&columnar.Batch{Cols: out, Len: hi - lo}); err != nil {
			return err
		}
	}
	return nil
}
