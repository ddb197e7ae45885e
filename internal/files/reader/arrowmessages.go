package reader

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/apache/arrow-go/v18/arrow/flight"
	"github.com/apache/arrow-go/v18/arrow/ipc"
	"github.com/apache/arrow-go/v18/arrow/memory"
	flatbuffers "github.com/google/flatbuffers/go"

	"skein/flightproto"
	"skein/internal/files/source"
	"skein/sqlstate"
)

// Bounds of a message of an Arrow file.
const (
	maxArrowHeader = 64 << 20
	maxArrowBody   = 2 << 30 // after decompression
)

// arrowMessages is the ipc.MessageReader of a file. Arrow's own readers allocate whatever a
// damaged count or length asks for, so each message is checked first.
type arrowMessages struct {
	check *flightproto.DataCheck
	next  func() (header, body []byte, err error) // io.EOF at the end
}

func (*arrowMessages) Retain()  {}
func (*arrowMessages) Release() {}

func (m *arrowMessages) Message() (*ipc.Message, error) {
	header, body, err := m.next()
	if err != nil {
		return nil, err
	}
	if err := m.check.Check(&flight.FlightData{DataHeader: header, DataBody: body}); sqlstate.CodeOf(err) == sqlstate.ProtocolViolation {
		return nil, errors.New("a message is malformed")
	} else if err != nil {
		return nil, err
	}
	return ipc.NewMessage(memory.NewBufferBytes(header), memory.NewBufferBytes(body)), nil
}

// streamMessages reads the messages of an IPC stream, up to its end marker.
func streamMessages(in *bufio.Reader, fileSize int64) *arrowMessages {
	return &arrowMessages{flightproto.NewDataCheck(maxArrowBody), func() ([]byte, []byte, error) { return readMessage(in, fileSize) }}
}

// readMessage reads one framed message.
func readMessage(in io.Reader, fileSize int64) (header, body []byte, err error) {
	var length int32
	if err = binary.Read(in, binary.LittleEndian, &length); err == nil && length == -1 { // the continuation marker
		if err = binary.Read(in, binary.LittleEndian, &length); err == io.EOF {
			err = errCutOff
		}
	}
	if err == nil && length == 0 {
		err = io.EOF
	}
	if err == nil {
		header, err = readBytes(in, int64(length), maxArrowHeader, fileSize)
	}
	if err == nil {
		size := ipc.NewMessage(memory.NewBufferBytes(header), memory.NewBufferBytes(nil)).BodyLen()
		body, err = readBytes(in, size, max(maxArrowBody, fileSize), fileSize)
	}
	return header, body, err
}

var errCutOff = errors.New("the file ends inside a message")

// readBytes reads n bytes. It allocates no more than the file's size before they arrive.
func readBytes(in io.Reader, n, limit, fileSize int64) ([]byte, error) {
	if n < 0 || n > limit {
		return nil, fmt.Errorf("a message has the length %d", n)
	}
	out := bytes.NewBuffer(make([]byte, 0, min(n, fileSize)+bytes.MinRead))
	_, err := io.CopyN(out, in, n)
	if err == io.EOF {
		err = errCutOff
	}
	return out.Bytes(), err
}

// fileMessages reads the messages that the footer of an IPC file lists. It panics if the
// footer is damaged.
func fileMessages(ctx context.Context, f source.File) (*arrowMessages, error) {
	within := func(offset, length int64) (io.ReadCloser, error) {
		if offset < 0 || length < 0 || length > f.Size()-offset {
			return nil, errors.New("the footer points outside the file")
		}
		return f.OpenRange(ctx, offset, length)
	}
	read := func(offset, length int64) ([]byte, error) {
		r, err := within(offset, length)
		if err != nil {
			return nil, err
		}
		return readHead(r, min(length, maxArrowHeader))
	}
	const tailBytes = int64(4 + len(arrowFileMagic))
	tail, err := read(f.Size()-tailBytes, tailBytes)
	if err == nil && string(tail[4:]) != arrowFileMagic {
		err = errors.New("the file has no footer")
	}
	if err != nil {
		return nil, err
	}
	length := int64(binary.LittleEndian.Uint32(tail))
	encoded, err := read(f.Size()-tailBytes-length, length)
	if err != nil {
		return nil, err
	}
	// The slots and the Block of File.fbs.
	const version, schema, dictionaries, batches, blockBytes = 4, 6, 8, 10, 24
	footer := flatbuffers.Table{Bytes: encoded, Pos: flatbuffers.GetUOffsetT(encoded)}
	var blocks []byte
	for _, slot := range []flatbuffers.VOffsetT{dictionaries, batches} {
		if at := flatbuffers.UOffsetT(footer.Offset(slot)); at != 0 {
			blocks = append(blocks, slices.Clip(encoded)[footer.Vector(at):][:blockBytes*footer.VectorLen(at)]...)
		}
	}
	first := schemaMessage(encoded, footer.GetInt16Slot(version, 0), footer.Indirect(footer.Pos+flatbuffers.UOffsetT(footer.Offset(schema))))
	return &arrowMessages{flightproto.NewDataCheck(maxArrowBody), func() (header, body []byte, err error) {
		if header, first = first, nil; header != nil {
			return header, nil, nil
		}
		if len(blocks) == 0 {
			return nil, nil, io.EOF
		}
		r, err := within(flatbuffers.GetInt64(blocks), int64(flatbuffers.GetInt32(blocks[8:]))+flatbuffers.GetInt64(blocks[16:]))
		if blocks = blocks[blockBytes:]; err != nil {
			return nil, nil, err
		}
		if header, body, err = readMessage(r, f.Size()); err == io.EOF {
			err = errCutOff
		}
		return header, body, errors.Join(err, r.Close())
	}}, nil
}

// schemaMessage returns a Message flatbuffer whose header is the schema inside a footer. Not
// every writer repeats the schema as a framed message.
func schemaMessage(footer []byte, version int16, schema flatbuffers.UOffsetT) []byte {
	head := []byte{
		16, 0, 0, 0, // the root table
		10, 0, 12, 0, 4, 0, 6, 0, 8, 0, 0, 0, // its vtable: two sizes, then version, header type and header
		12, 0, 0, 0, byte(version), 0, 1, 0, // the table: its vtable, the version, the type Schema,
		0, 0, 0, 0, 0, 0, 0, 0, // the offset of the header, and padding
	}
	binary.LittleEndian.PutUint32(head[24:], uint32(schema)+8)
	return append(head, footer...)
}
