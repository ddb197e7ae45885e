package ingest

import (
	"bytes"
	"cmp"
	"errors"
	"io"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/ipc"

	"skein/gateway/internal/replay"
)

// replayed is a Reader that can start over once it has a log. It keeps each batch as an IPC stream of its own.
type replayed struct {
	Reader
	log *replay.Log // may be nil

	decoded *ipc.Reader // has the current batch if that comes from the log, and is nil otherwise
	encoded bytes.Buffer
	ended   bool // the client has sent its last batch
	err     error
}

// Next implements Reader.
func (r *replayed) Next() bool {
	r.releaseDecoded()
	message, err := r.log.Next()
	switch {
	case err == nil:
		r.err = r.decode(message)
	case err != io.EOF:
		r.err = err
	case r.ended || !r.Reader.Next():
		r.ended = true
		return false
	case r.log != nil:
		r.err = r.record(r.Reader.RecordBatch())
	}
	return r.err == nil
}

func (r *replayed) decode(message []byte) (err error) {
	r.decoded, err = ipc.NewReader(bytes.NewReader(message))
	if err != nil {
		return err
	}
	if !r.decoded.Next() {
		return cmp.Or(r.decoded.Err(), io.ErrUnexpectedEOF)
	}
	return nil
}

func (r *replayed) record(batch arrow.RecordBatch) error {
	r.encoded.Reset()
	w := ipc.NewWriter(&r.encoded, ipc.WithSchema(batch.Schema()))
	if err := errors.Join(w.Write(batch), w.Close()); err != nil {
		return err
	}
	r.log.Append(r.encoded.Bytes())
	return nil
}

// RecordBatch implements Reader.
func (r *replayed) RecordBatch() arrow.RecordBatch {
	if r.decoded != nil {
		return r.decoded.RecordBatch()
	}
	return r.Reader.RecordBatch()
}

// Err implements Reader.
func (r *replayed) Err() error { return cmp.Or(r.err, r.Reader.Err()) }

func (r *replayed) releaseDecoded() {
	if r.decoded != nil {
		r.decoded.Release()
		r.decoded = nil
	}
}

func (r *replayed) close() {
	r.releaseDecoded()
	r.log.Close()
}
