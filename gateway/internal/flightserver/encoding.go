package flightserver

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/fnv"
	"io"

	"github.com/apache/arrow-go/v18/arrow/flight"

	"skein/internal/base/wire"
)

// maxInline bounds the SQL text, parameters and rows in one handle.
// A FlightInfo can hold two handles and must stay below gRPC's default limit of 4 MiB.
const maxInline = 1 << 20

// encoder builds the payload of a handle from varints and length-prefixed strings.
type encoder []byte

func (e encoder) number(n uint64) encoder { return binary.AppendUvarint(e, n) }
func (e encoder) bytes(b []byte) encoder  { return wire.AppendBytes(e, b) }
func (e encoder) text(s string) encoder   { return wire.AppendString(e, s) }

func (e encoder) flag(set bool) encoder {
	if set {
		return e.number(1)
	}
	return e.number(0)
}

// recording encodes the messages of an Arrow stream for a handle.
type recording struct {
	encoded encoder // nil once size exceeds maxInline
	size    int
}

var errNotInline = errors.New("the stream does not fit into a handle")

// Send implements flight.DataStreamWriter. It fails once the stream is too large.
func (r *recording) Send(m *flight.FlightData) error {
	r.size += len(m.GetDataHeader()) + len(m.GetDataBody())
	if r.size > maxInline {
		r.encoded = nil
		return errNotInline
	}
	r.encoded = r.encoded.bytes(m.GetDataHeader()).bytes(m.GetDataBody())
	return nil
}

// playback returns the messages of a recording.
type playback struct{ record *wire.Reader }

func newPlayback(encoded []byte) *playback { return &playback{wire.NewReader(encoded)} }

// Recv implements flight.DataStreamReader.
func (p *playback) Recv() (*flight.FlightData, error) {
	if p.record.Done() == nil {
		return nil, io.EOF
	}
	// The copies are aligned, as Arrow's buffers must be.
	m := &flight.FlightData{DataHeader: bytes.Clone(p.record.Bytes()), DataBody: bytes.Clone(p.record.Bytes())}
	if p.record.Err() != nil {
		return nil, io.ErrUnexpectedEOF
	}
	return m, nil
}

func (e encoder) hash() uint64 {
	h := fnv.New64a()
	h.Write(e)
	return h.Sum64()
}
