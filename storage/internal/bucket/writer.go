package bucket

import (
	"context"
	"encoding/binary"
	"fmt"
)

// writeBytes is how much a Writer passes to its upload at once.
const writeBytes = 16 * pageBytes

// Writer writes one object. The caller must call Commit or Abort.
type Writer struct {
	client  *Client
	object  Object
	id      identity
	upload  Upload
	buffer  []byte // whole frames, and then the content of an open one
	flushed int64
}

// Create starts to write an object, whose size the caller has computed with StoredSize.
func (c *Client) Create(ctx context.Context, o Object) (*Writer, error) {
	w := &Writer{client: c, object: o, id: identityOf(o.Name), buffer: make([]byte, 0, min(o.Size, writeBytes))}
	if c.backend == nil {
		return nil, w.failed(errNoBucket)
	}
	var err error
	w.upload, err = c.backend.Create(ctx, o.Name)
	if err != nil {
		return nil, w.failed(err)
	}
	w.buffer = append(w.buffer, magic...)
	return w, nil
}

// Append adds to the object's content.
func (w *Writer) Append(content []byte) error {
	for len(content) > 0 {
		n := min(len(content), contentBytes-len(w.buffer)%frameBytes)
		w.buffer, content = append(w.buffer, content[:n]...), content[n:]
		if len(w.buffer)%frameBytes == contentBytes {
			w.endFrame()
		}
		if len(w.buffer) < writeBytes {
			continue
		}
		if err := w.flush(); err != nil {
			return err
		}
	}
	return nil
}

func (w *Writer) endFrame() {
	start := len(w.buffer) / frameBytes * frameBytes
	w.buffer = binary.LittleEndian.AppendUint64(w.buffer, w.id.checksum(w.flushed+int64(start), w.buffer[start:]))
}

func (w *Writer) flush() error {
	if _, err := w.upload.Write(w.buffer); err != nil {
		return w.failed(err)
	}
	w.flushed, w.buffer = w.flushed+int64(len(w.buffer)), w.buffer[:0]
	return nil
}

// Commit makes the object durable.
func (w *Writer) Commit() error {
	if len(w.buffer)%frameBytes > 0 {
		w.endFrame()
	}
	if err := w.flush(); err != nil {
		return err
	}
	if w.flushed != w.object.Size {
		return fmt.Errorf("object %s was to have %d bytes, and has %d", w.object.Name, w.object.Size, w.flushed)
	}
	if err := w.upload.Commit(); err != nil {
		return w.failed(err)
	}
	w.client.usage.uploaded(w.flushed)
	return nil
}

// Abort discards the object, unless it is committed.
func (w *Writer) Abort() { w.upload.Abort() }

func (w *Writer) failed(cause error) error {
	return w.client.usage.failed(unavailable("write", w.object.Name, cause), cause)
}
