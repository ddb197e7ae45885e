package flightproto

import (
	"context"
	"encoding/binary"
	"errors"
	"io"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/flight"
	"github.com/apache/arrow-go/v18/arrow/ipc"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"google.golang.org/grpc/metadata"

	"skein/catalog"
	"skein/columnar"
	"skein/flightproto/internal/arrowipc"
	"skein/flightproto/internal/wire"
	"skein/flightproto/pb"
	"skein/internal/base/nullslot"
	"skein/internal/types/coltype"
	"skein/sqlstate"
)

// PhysicalSchema maps every field to its physical type (catalog.PhysicalType),
// the form in which nodes exchange batches.
func PhysicalSchema(s *arrow.Schema) *arrow.Schema {
	fields := s.Fields()
	for i := range fields {
		fields[i].Type = catalog.PhysicalType(fields[i].Type)
	}
	return arrow.NewSchema(fields, nil)
}

// BatchWriter sends batches as a Flight stream. It is used by one goroutine.
type BatchWriter struct {
	schema   *arrow.Schema
	payloads *payloadWriter
	small    coalescer
	codes    bool          // text may be sent dictionary-encoded
	dicts    *dictionaries // nil unless the stream sends dictionaries
	packs    bool          // integers may be sent in fewer bytes
	unpacked columnar.Unpacker
	divert   func(arrow.RecordBatch) error // takes the records instead of payloads
	runs     *pendingRuns                  // of an upload for several tablets
	rows     int64
	usage    *pb.Usage // see SetUsage
}

// NewBatchWriter starts a stream of batches of the given physical schema. The descriptor, if not nil, is sent with the
// first message.
func NewBatchWriter(to flight.DataStreamWriter, schema *arrow.Schema, descriptor *flight.FlightDescriptor) *BatchWriter {
	encoded := NewStreamSchema(schema)
	encoded.private = true
	return NewStreamWriter(to, encoded, descriptor)
}

// NewStreamWriter is NewBatchWriter with a schema that was encoded before.
func NewStreamWriter(to flight.DataStreamWriter, schema *StreamSchema, descriptor *flight.FlightDescriptor) *BatchWriter {
	return &BatchWriter{schema: schema.schema, payloads: newPayloadWriter(to, schema, descriptor)}
}

// SendDictionaries keeps dictionary-encoded text encoded on the wire. The reader must support that
// (Ticket.dictionaries). Call it before the first Write. Such a stream carries no metadata, and does not coalesce small
// batches, because that would decode them.
func (w *BatchWriter) SendDictionaries() { w.codes = true }

// Divert passes each record that would be a message to f, which must not keep it. The writer then
// sends nothing, and takes only Write and Close.
func (w *BatchWriter) Divert(f func(arrow.RecordBatch) error) {
	w.divert, w.payloads.schemaSent = f, true
}

// Pack enables integer packing where it saves many bytes. The reader must support that (Ticket.packed).
func (w *BatchWriter) Pack() { w.packs, w.payloads.packs = true, true }

// NewPullWriter starts the response to a pull, which EndPull ends. It sends no schema, because the reader has it, and
// holds back the last batch until the end.
func NewPullWriter(to flight.DataStreamWriter, schema *StreamSchema) *BatchWriter {
	w := NewStreamWriter(to, schema, nil)
	w.payloads.schemaSent, w.payloads.holds = true, true
	return w
}

// NewLocalWriter starts the response of a LocalPuller. It sends no schema.
func NewLocalWriter(to flight.DataStreamWriter, schema *StreamSchema) *BatchWriter {
	if rows, ok := to.(*bufferedRows); ok {
		rows.schema = schema.schema
	}
	w := NewStreamWriter(to, schema, nil)
	w.payloads.schemaSent = true
	return w
}

// Write sends the selected rows of a batch, in several messages if it is large, and keeps no reference to it. It
// buffers and coalesces small batches, which Close, WriteMetadata and Forward flush. It returns transport errors
// unchanged.
func (w *BatchWriter) Write(b *columnar.Batch) error {
	w.rows += int64(b.Rows())
	if w.codes || !w.small.takes(b, w.schema) {
		if err := w.flush(); err != nil {
			return err
		}
		return w.write(b, nil)
	}
	if w.small.full() {
		if err := w.flush(); err != nil {
			return err
		}
	}
	if w.small.add(b, w.schema); w.small.enough() {
		return w.flush()
	}
	return nil
}

// Gather declares that few rows will follow, and soon, so that even the first ones may be buffered.
func (w *BatchWriter) Gather() { w.small.sent = max(w.small.sent, largeRows) }

// ForClient declares that the messages go to a client, for which each costs more than for a node. The batches of a
// large result then share messages.
func (w *BatchWriter) ForClient() { w.small.forClient = true }

// flush sends the buffered batches.
func (w *BatchWriter) flush() error {
	b := w.small.take()
	if b == nil {
		return nil
	}
	w.payloads.zeroCopy = w.small.columns // they fit one message
	err := w.write(b, nil)
	w.small.columns, w.payloads.zeroCopy = w.payloads.zeroCopy, nil
	return err
}

// WriteLast is Write for the last rows of a page. It flushes at once, and the last message carries the metadata.
func (w *BatchWriter) WriteLast(b *columnar.Batch, metadata []byte) error {
	if err := w.flush(); err != nil {
		return err
	}
	return w.write(b, metadata)
}

func (w *BatchWriter) write(b *columnar.Batch, metadata []byte) error {
	w.small.sent += b.Rows()
	schema := w.schema
	if w.codes && w.dicts == nil && !w.payloads.schemaSent {
		w.dicts = newDictionaries(b, schema, w.payloads)
	}
	if w.dicts != nil {
		var err error
		if b, err = w.dicts.coded(b); err != nil {
			return err
		}
		schema = w.dicts.schema
	}
	record, err := columnar.ToArrow(b, schema)
	if err != nil {
		return err
	}
	defer record.Release()
	if !w.payloads.schema.private && !w.codes && !w.packs { // Only nodes take dictionaries and packed integers.
		record = nullslot.Clear(record, w.payloads.zeroCopy != nil) // The writer owns coalesced rows, so it may clear them in place.
		defer record.Release()
	}
	if len(w.payloads.ready) > 0 && recordBytes(record) > targetMessageBytes {
		return errLong
	}
	return w.writeRecord(record, metadata)
}

// writeRecord sends a record in one or more messages. The last one carries the metadata.
func (w *BatchWriter) writeRecord(record arrow.RecordBatch, metadata []byte) error {
	riding, err := w.runs.take()
	parts := SplitRecord(record)
	for i, part := range parts {
		if i == len(parts)-1 && metadata != nil {
			riding = metadata
		}
		switch {
		case err != nil:
		case w.divert != nil:
			err = w.divert(part)
		case w.dicts != nil:
			err = w.dicts.write(part, riding)
		default:
			err = w.payloads.sendRecord(part, riding)
		}
		part.Release()
		riding = nil
	}
	return err
}

// WriteMetadata sends a message without rows.
func (w *BatchWriter) WriteMetadata(metadata []byte) error {
	if err := w.flush(); err != nil {
		return err
	}
	message := &flight.FlightData{AppMetadata: metadata}
	w.payloads.sent.addData(message)
	return w.payloads.to.Send(message)
}

// Close ends the stream; the schema is sent even when no batch was.
func (w *BatchWriter) Close() error {
	if err := w.flush(); err != nil {
		return err
	}
	return w.payloads.sendSchema()
}

// Trailer returns the end marker of a closed stream. It follows the messages, and lets Stream and Forwarder verify that
// all of them arrived. Forwarded messages do not count.
func (w *BatchWriter) Trailer() metadata.MD { return w.payloads.sent.trailer() }

// Rows returns the number of rows that Write was given.
func (w *BatchWriter) Rows() int64 { return w.rows }

// BatchReader receives a Flight stream of batches in a physical schema. It is
// used by one goroutine.
type BatchReader struct {
	schema   *arrow.Schema
	expect   expectation
	from     *countingReader
	reader   *flight.Reader
	importer columnar.Importer
	metadata []byte
	done     bool

	batch *columnar.PackedBatch // for a stream that may be packed: the last batch received
	at    int                   // how many of its rows were returned
	rows  columnar.Unpacker     // holds the rows returned last
}

// NewBatchReader reads batches of the given physical schema. Nothing is
// received before the first Next.
func NewBatchReader(from flight.DataStreamReader, schema *arrow.Schema) *BatchReader {
	plain := true
	for _, f := range schema.Fields() {
		plain = plain && columnar.Width(f.Type) > 0
	}
	return &BatchReader{schema: schema, from: &countingReader{from: from, check: arrowipc.NewDataCheck(wire.MaxMessageBytes), plain: plain}}
}

// countingReader counts the messages that it passes on, and unpacks packed ones. It rejects a message for which Arrow's
// reader would allocate more than the size limit.
type countingReader struct {
	from    flight.DataStreamReader
	check   *arrowipc.DataCheck
	came    tally
	unpacks bool // bodies may be packed
	plain   bool // all columns have a fixed width, so Arrow's reader does not read their values
	// The buffers of the last packed batch. The next batch reuses them, because by then the caller is done with this
	// one.
	packed   []byte
	unpacked unpacker
}

// Recv implements flight.DataStreamReader.
func (c *countingReader) Recv() (*flight.FlightData, error) {
	c.free()
	data, err := c.from.Recv()
	if err != nil {
		return nil, err
	}
	c.came.addData(data)
	if data.FlightDescriptor != nil && c.unpacks {
		if err := c.unpack(data); err != nil {
			return nil, err
		}
	}
	if err := c.check.Check(data); err != nil {
		return nil, err
	}
	return data, nil
}

func (c *countingReader) unpack(data *flight.FlightData) error {
	command := data.FlightDescriptor.Cmd
	size, n := binary.Uvarint(command)
	if n != len(command) {
		return damagedPacking()
	}
	c.packed, data.FlightDescriptor = data.DataBody, nil
	var err error
	c.unpacked, err = unpackBody(c.packed, size)
	if !c.plain {
		c.unpacked.unpack()
	}
	data.DataBody = c.unpacked.body
	return err
}

// free gives the memory of the last packed message back.
func (c *countingReader) free() {
	if c.packed == nil {
		return
	}
	if c.unpacked.memory != nil {
		bodyPool.Put(c.unpacked.memory)
	}
	bodyPool.Put(new(c.packed))
	c.packed, c.unpacked = nil, unpacker{}
}

// ReceivedBytes is the size of the messages received so far.
func (r *BatchReader) ReceivedBytes() int64 { return int64(r.from.came.bytes) }

// Schema is the physical schema.
func (r *BatchReader) Schema() *arrow.Schema { return r.schema }

// Metadata is the app_metadata of the newest message, nil if it had none.
func (r *BatchReader) Metadata() []byte {
	if r.batch != nil && r.at < r.batch.Len {
		return nil // the metadata applies only after the remaining rows
	}
	return r.metadata
}

// Next returns the next batch, or nil at the end of the stream. The caller may keep the batch, unless the stream may be
// packed: then it is valid until the next call. Transport errors are returned unchanged. A stream with another schema
// is a sqlstate.ProtocolViolation.
func (r *BatchReader) Next() (*columnar.Batch, error) {
	if r.done {
		return nil, nil
	}
	if r.buffered() {
		return r.slice(), nil
	}
	if r.reader == nil {
		if err := r.open(); err != nil {
			return nil, r.end(err)
		}
	}
	for {
		record, err := r.reader.Read()
		if err != nil {
			return nil, r.end(err)
		}
		r.metadata = r.reader.LatestAppMetadata()
		if record.NumRows() == 0 {
			continue
		}
		if r.from.unpacks {
			if err := r.takePacked(record); err != nil {
				return nil, r.end(err)
			}
			return r.slice(), nil
		}
		batch, err := r.importer.FromRecord(record, r.schema)
		if err != nil {
			return nil, r.end(err)
		}
		return batch, nil
	}
}

// takePacked makes a record of a possibly packed stream the current batch. If no column is text, the integers that need
// no conversion stay packed until their rows are read.
func (r *BatchReader) takePacked(record arrow.RecordBatch) error {
	packed := make([]packedColumn, record.NumCols())
	for i, column := range record.Columns() {
		switch t := r.schema.Field(i).Type; t.ID() {
		case arrow.INT32, arrow.DATE32, arrow.INT64, arrow.DECIMAL64:
			data, size := column.Data(), columnar.Width(t)
			if values := data.Buffers()[1]; values != nil && arrow.TypeEqual(t, data.DataType()) && values.Len() >= size*data.Len() {
				packed[i] = r.from.unpacked.take(values.Bytes()[:size*data.Len()], size)
			}
		}
	}
	r.from.unpacked.unpack()
	batch, err := r.importer.FromRecord(record, r.schema)
	if err != nil {
		return err
	}
	r.batch, r.at = &columnar.PackedBatch{Batch: *batch, Packed: make([]columnar.Packing, len(packed))}, 0
	for i, c := range packed {
		r.batch.Packed[i] = c.packing
		if c.packing.Width > 0 {
			batch.Cols[i].Data = c.packed
		}
	}
	return nil
}

// buffered reports whether the current batch has rows left.
func (r *BatchReader) buffered() bool { return !r.done && r.batch != nil && r.at < r.batch.Len }

// slice returns the next rows of the current batch, one operator batch at a time, so that the unpacked values stay in
// the CPU cache.
func (r *BatchReader) slice() *columnar.Batch {
	from := r.at
	r.at = min(from+columnar.BatchRows, r.batch.Len)
	return r.rows.Rows(r.batch, from, r.at)
}

func (r *BatchReader) open() error {
	reader, err := flight.NewRecordReader(r.from, ipc.WithAllocator(memory.DefaultAllocator))
	if err != nil {
		return err
	}
	r.reader = reader
	if err := r.expect.check(reader.Schema()); err != nil {
		return err
	}
	return checkSchema(reader.Schema(), r.schema)
}

// end remembers that the stream is over; the end itself is no error.
func (r *BatchReader) end(err error) error {
	r.done = true
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

// Close releases the reader's memory. It does not close the transport's stream.
func (r *BatchReader) Close() {
	r.done = true
	r.from.free()
	if r.reader != nil {
		r.reader.Release()
		r.reader = nil
	}
}

// checkSchema compares only the types, by position, because the plan fixes names and nullability. Text may be
// dictionary-encoded.
func checkSchema(got, want *arrow.Schema) error {
	if got.NumFields() != want.NumFields() {
		return sqlstate.New(sqlstate.ProtocolViolation, "stream has %d columns, expected %d", got.NumFields(), want.NumFields())
	}
	for i := range want.NumFields() {
		g, w := got.Field(i), want.Field(i)
		w.Type = coltype.StorageType(w.Type)
		text := coltype.LayoutOf(w.Type) == coltype.Bytes
		if !arrow.TypeEqual(g.Type, w.Type) && !(text && arrow.TypeEqual(g.Type, codesOf(w.Type))) {
			return sqlstate.New(sqlstate.ProtocolViolation, "stream column %q is of type %s, expected %s", g.Name, g.Type, w.Type)
		}
	}
	return nil
}

// withContext runs a blocking step of a stream. If ctx is not the stream's own context, its end calls cancel.
func withContext(ctx context.Context, cancel context.CancelFunc, step func() error) error {
	if ctx.Done() == nil {
		return step()
	}
	stop := context.AfterFunc(ctx, cancel)
	defer stop()
	return step()
}
