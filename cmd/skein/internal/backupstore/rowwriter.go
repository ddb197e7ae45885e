package backupstore

import (
	"bufio"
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

// RowWriter writes one File. Batches pass through encoder, cipher and buffer to upload.
type RowWriter struct {
	file    File
	schema  *arrow.Schema
	encoder *ipc.FileWriter
	cipher  io.WriteCloser // nil without recipients
	buffer  *bufio.Writer
	upload  *summedUpload
}

// CreateRows starts a file whose path is stem with a suffix. The caller must call Commit or Abort.
func (s *Store) CreateRows(ctx context.Context, stem string, schema *arrow.Schema, p *Progress) (*RowWriter, error) {
	w := &RowWriter{file: File{Path: stem + rowsSuffix}, schema: schema}
	if s.keys.Encrypts() {
		w.file.Path += encryptedSuffix
	}
	upload, err := s.files.Create(ctx, s.root+w.file.Path)
	if err != nil {
		return nil, err
	}
	w.upload = &summedUpload{Upload: upload, sum: sha256.New(), progress: cmp.Or(p, &Progress{})}
	w.buffer = bufio.NewWriterSize(w.upload, bufferBytes)
	var plain io.Writer = w.buffer
	if s.keys.Encrypts() {
		w.cipher, err = age.Encrypt(w.buffer, s.keys.recipients...)
		plain = w.cipher
	}
	if err == nil {
		w.encoder, err = ipc.NewFileWriter(plain, ipc.WithSchema(schema), ipc.WithZstd())
	}
	if err != nil {
		upload.Abort()
		return nil, err
	}
	return w, nil
}

// Write appends a batch that has the types of the file's schema, under any names.
func (w *RowWriter) Write(batch arrow.RecordBatch) error {
	named := array.NewRecordBatch(w.schema, batch.Columns(), batch.NumRows())
	defer named.Release()
	if err := w.encoder.Write(named); err != nil {
		return err
	}
	f := &w.file
	f.Rows += batch.NumRows()
	w.upload.progress.Rows.Add(batch.NumRows())
	if !f.Encrypted() { // The marks would reveal values, and every release that decrypts knows infinity.
		f.Infinite = f.Infinite || slices.ContainsFunc(batch.Columns(), hasInfinity)
		f.InfiniteInterval = f.InfiniteInterval || slices.ContainsFunc(batch.Columns(), hasInfiniteInterval)
	}
	return nil
}

// Rows returns how many rows have been written.
func (w *RowWriter) Rows() int64 { return w.file.Rows }

// Commit makes the file durable and visible.
func (w *RowWriter) Commit() (File, error) {
	defer w.Abort()
	err := w.encoder.Close()
	if err == nil && w.cipher != nil {
		err = w.cipher.Close()
	}
	if err == nil {
		err = w.buffer.Flush()
	}
	if err != nil {
		return File{}, err
	}
	w.file.Bytes, w.file.SHA256 = w.upload.bytes, hex.EncodeToString(w.upload.sum.Sum(nil))
	return w.file, w.upload.Commit()
}

// Abort discards the file. It does nothing after Commit.
func (w *RowWriter) Abort() { w.upload.Abort() }

// summedUpload counts and hashes the stored bytes of a file.
type summedUpload struct {
	store.Upload
	bytes    int64
	sum      hash.Hash
	progress *Progress
}

func (u *summedUpload) Write(p []byte) (int, error) {
	n, err := u.Upload.Write(p)
	u.sum.Write(p[:n])
	u.bytes += int64(n)
	u.progress.Bytes.Add(int64(n))
	return n, err
}
