package flightserver

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/fnv"
	"io"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/flight"
)

// maxInline bounds the SQL text, parameters and rows in one handle. Any valid text fits alone.
// A FlightInfo can hold two handles and must stay below gRPC's default limit of 4 MiB.
const maxInline = 1 << 20

// encoder builds the payload of a handle from varints and length-prefixed strings.
type encoder []byte

func (e encoder) number(n uint64) encoder { return binary.AppendUvarint(e, n) }
func (e encoder) bytes(b []byte) encoder  { return append(e.number(uint64(len(b))), b...) }
func (e encoder) text(s string) encoder   { return append(e.number(uint64(len(s))), s...) }

func (e encoder) flag(set bool) encoder {
	if set {
		return e.number(1)
	}
	return e.number(0)
}

// decoder reads what an encoder wrote. After a failure it returns zero values.
type decoder struct {
	rest   []byte
	failed bool
}

func (d *decoder) number() uint64 {
	n, size := binary.Uvarint(d.rest)
	if size <= 0 {
		*d = decoder{failed: true}
		return 0
	}
	d.rest = d.rest[size:]
	return n
}

func (d *decoder) bytes() []byte {
	n := d.number()
	if n > uint64(len(d.rest)) {
		*d = decoder{failed: true}
		return nil
	}
	b := d.rest[:n:n]
	d.rest = d.rest[n:]
	return b
}

func (d *decoder) text() string { return string(d.bytes()) }
func (d *decoder) flag() bool   { return d.number() != 0 }

// done reports whether the whole payload was read without a failure.
func (d *decoder) done() bool { return !d.failed && len(d.rest) == 0 }

// recording encodes the messages of an Arrow stream for a handle.
type recording struct {
	encoded encoder // nil once size exceeds maxInline
	size    int
}

var errNotInline = errors.New("the stream does not fit into a handle")

// Send implements flight.DataStreamWriter. It fails once the stream is too large.
func (r *recording) Send(m *flight.FlightData) error {
	if r.size += len(m.GetDataHeader()) + len(m.GetDataBody()); r.size > maxInline {
		r.encoded = nil
		return errNotInline
	}
	r.encoded = r.encoded.bytes(m.GetDataHeader()).bytes(m.GetDataBody())
	return nil
}

// playback returns the messages of a recording.
type playback struct{ decoder }

func newPlayback(encoded []byte) *playback { return &playback{decoder{rest: encoded}} }

// Recv implements flight.DataStreamReader.
func (p *playback) Recv() (*flight.FlightData, error) {
	if p.done() {
		return nil, io.EOF
	}
	// The copies are aligned, as Arrow's buffers must be.
	m := &flight.FlightData{DataHeader: bytes.Clone(p.bytes()), DataBody: bytes.Clone(p.bytes())}
	if p.failed {
		return nil, io.ErrUnexpectedEOF
	}
	return m, nil
}

// fingerprint hashes the names, types and nullability of a schema's fields.
func fingerprint(schema *arrow.Schema) uint64 {
	var e encoder
	for i := range schema.NumFields() {
		f := schema.Field(i)
		e = e.text(f.Name).text(f.Type.String()).flag(f.Nullable)
	}
	return e.hash()
}

func (e encoder) hash() uint64 {
	h := fnv.New64a()
	h.Write(e)
	return h.Sum64()
}
