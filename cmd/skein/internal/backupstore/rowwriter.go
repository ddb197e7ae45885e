package backupstore

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"hash"
	"io"
	"slices"

	"filippo.io/age"
	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/ipc"

	"skein/internal/files/store"
)

// RowWriter writes one File. Batches pass through encoder and cipher to upload.
type RowWriter struct {
	file    File
	schema  *arrow.Schema
	encoder *ipc.FileWriter
	cipher  io.WriteCloser // nil without recipients
	upload  *summedUpload
}

// CreateRows starts a file whose path is stem with a suffix. The caller must call Commit or Abort.
func (s *Store) CreateRows(ctx context.Context, stem string, schema *arrow.Schema, p *Progress) (*RowWriter, error) {
	w, err := s.BufferRows(ctx, stem, schema, p)
	if err != nil {
		return nil, err
	}
	if w.upload.start(); w.upload.err != nil {
		return nil, w.upload.err
	}
	return w, nil
}

// BufferRows is CreateRows for a file that may end in a bundle. It leaves the store alone until the file outgrows its buffer.
func (s *Store) BufferRows(ctx context.Context, stem string, schema *arrow.Schema, p *Progress) (_ *RowWriter, err error) {
	w := &RowWriter{file: File{Path: stem + rowsSuffix}, schema: schema}
	if s.keys.Encrypts() {
		w.file.Path += encryptedSuffix
	}
	create := func() (store.Upload, error) { return s.files.Create(ctx, s.root+w.file.Path) }
	w.upload = &summedUpload{create: create, sum: sha256.New(), progress: cmp.Or(p, &Progress{})}
	var plain io.Writer = w.upload
	if s.keys.Encrypts() {
		w.cipher, err = age.Encrypt(w.upload, s.keys.recipients...)
		plain = w.cipher
	}
	if err == nil {
		w.encoder, err = ipc.NewFileWriter(plain, ipc.WithSchema(schema), ipc.WithZstd())
	}
	if err != nil {
		w.Abort()
		return nil, err
	}
	return w, nil
}

// Write appends a batch that has the types of the file's schema, under any names. It ignores any further columns.
func (w *RowWriter) Write(batch arrow.RecordBatch) error {
	named := array.NewRecordBatch(w.schema, batch.Columns()[:w.schema.NumFields()], batch.NumRows())
	defer named.Release()
	if err := w.encoder.Write(named); err != nil {
		return err
	}
	f := &w.file
	f.Rows += batch.NumRows()
	w.upload.progress.Rows.Add(batch.NumRows())
	if !f.Encrypted() { // The marks would reveal values, and every release that decrypts knows infinity.
		f.Infinite = f.Infinite || slices.ContainsFunc(named.Columns(), hasInfinity)
		f.InfiniteInterval = f.InfiniteInterval || slices.ContainsFunc(named.Columns(), hasInfiniteInterval)
	}
	return nil
}

// Rows returns how many rows have been written.
func (w *RowWriter) Rows() int64 { return w.file.Rows }

// Commit makes the file durable and visible.
func (w *RowWriter) Commit() (File, error) {
	defer w.Abort()
	if err := w.finish(); err != nil {
		return File{}, err
	}
	return w.file, w.upload.commit()
}

// CommitIfLarge is Commit, but returns the bytes of a file of BufferRows that still fits into its buffer, for a Bundle.
func (w *RowWriter) CommitIfLarge() (_ File, small []byte, _ error) {
	defer w.Abort()
	if err := w.finish(); err != nil {
		return File{}, nil, err
	}
	if w.upload.started == nil {
		return w.file, w.upload.buffer.Bytes(), nil
	}
	return w.file, nil, w.upload.commit()
}

func (w *RowWriter) finish() error {
	err := w.encoder.Close()
	if err == nil && w.cipher != nil {
		err = w.cipher.Close()
	}
	w.file.Bytes, w.file.SHA256 = w.upload.bytes, hex.EncodeToString(w.upload.sum.Sum(nil))
	return cmp.Or(w.upload.err, err)
}

// Abort discards the file. It does nothing after Commit.
func (w *RowWriter) Abort() {
	if w.upload.started != nil {
		w.upload.started.Abort()
	}
}

// summedUpload counts, hashes and buffers the stored bytes of a file.
type summedUpload struct {
	create   func() (store.Upload, error)
	started  store.Upload
	buffer   bytes.Buffer
	err      error // the first, which every later write repeats
	bytes    int64
	sum      hash.Hash
	progress *Progress
}

func (u *summedUpload) Write(p []byte) (int, error) {
	if u.buffer.Len()+len(p) > bufferBytes {
		u.flush()
	}
	switch {
	case u.err != nil:
	case len(p) > bufferBytes:
		_, u.err = u.started.Write(p)
	default:
		u.buffer.Write(p)
	}
	if u.err != nil {
		return 0, u.err
	}
	u.sum.Write(p)
	u.bytes += int64(len(p))
	u.progress.Bytes.Add(int64(len(p)))
	return len(p), nil
}

func (u *summedUpload) start() {
	if u.err == nil && u.started == nil {
		u.started, u.err = u.create()
	}
}

func (u *summedUpload) flush() {
	if u.start(); u.err == nil {
		_, u.err = u.buffer.WriteTo(u.started)
	}
}

func (u *summedUpload) commit() error {
	if u.flush(); u.err != nil {
		return u.err
	}
	return u.started.Commit()
}
