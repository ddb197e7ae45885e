package arrowipc

import (
	"encoding/binary"
	"math"

	"github.com/apache/arrow-go/v18/arrow/flight"

	"skein/sqlstate"
)

// Limits of an untrusted IPC message.
const (
	maxBatchRows  = 1 << 26
	maxIPCFields  = 1 << 16
	maxIPCNesting = 64
)

// The layout of the flatbuffers of Arrow's IPC format (Message.fbs and Schema.fbs): table slots, message kinds, the
// type that has a vector, and the sizes of vector elements.
const (
	slotHeaderType, slotHeader                = 1, 2
	slotVersion, slotMessageMetadata          = 0, 4
	slotSchemaFields, slotSchemaMetadata      = 1, 2
	slotName, slotType, slotTypeTable         = 0, 2, 3
	slotDictionary                            = 4
	slotChildren, slotFieldMetadata           = 5, 6
	dictionaryID, dictionaryData              = 0, 1
	batchLength, batchNodes, batchBuffers     = 0, 1, 2
	batchCompression, batchVariadic           = 3, 4
	compressionCodec, codecZstd               = 0, 1
	unionMode, unionIDs, timezone             = 0, 1, 1
	metadataKey, metadataValue                = 0, 1
	kindSchema, kindDictionary                = 1, 2
	typeTimestamp, typeUnion, typeRunEnds     = 10, 14, 22
	typeBinaryView, typeTextView              = 23, 24
	version5                                  = 4
	sizeOffset, sizeInt, sizeLong, sizeStruct = 4, 4, 8, 16
	sizeByte, sizeShort, sizePair             = 1, 2, 32 // sizePair is two string headers in memory
)

// DataCheck checks the messages of one stream, in order.
type DataCheck struct {
	limit        int64
	rows         needs // of the newest schema
	dictionaries map[int64]needs
}

// NewDataCheck returns a check that allows each message limit bytes of names, metadata and decompressed buffers.
func NewDataCheck(limit int64) *DataCheck {
	return &DataCheck{limit: limit, dictionaries: map[int64]needs{}}
}

// Check validates the sizes by which arrow-go allocates memory without checking them: the declared numbers of fields,
// rows and buffers, and the bytes to copy or decompress. Call it before arrow-go reads the message. Errors are 08P01,
// or 54000 above a limit.
func (s *DataCheck) Check(d *flight.FlightData) error {
	if len(d.GetDataHeader()) == 0 {
		return nil // only metadata
	}
	c := &ipcCheck{stream: s, buf: d.GetDataHeader(), body: d.GetDataBody(), limit: s.limit}
	message, ok := rootTable(c.buf)
	if !ok {
		return c.bad()
	}
	kindAt, ok := message.field(slotHeaderType, 1)
	if !ok {
		return c.bad()
	}
	header, ok := c.inner(message, slotHeader)
	if !ok {
		return c.bad()
	}
	if err := c.metadata(message, slotMessageMetadata); err != nil {
		return err
	}
	switch c.buf[kindAt] {
	case kindSchema:
		return c.schema(header)
	case kindDictionary:
		id := int64(0)
		if at, ok := header.field(dictionaryID, sizeLong); ok {
			id = c.long(at)
		}
		want, known := s.dictionaries[id]
		if data, ok := c.inner(header, dictionaryData); ok && known {
			return c.batch(data, want)
		}
	case KindRecordBatch:
		want := s.rows
		if at, ok := message.field(slotVersion, sizeShort); !ok || binary.LittleEndian.Uint16(c.buf[at:]) < version5 {
			want.buffers += want.before5
		}
		return c.batch(header, want)
	}
	return c.bad()
}

// ipcCheck reads a flatbuffer without trusting it.
type ipcCheck struct {
	stream    *DataCheck
	buf, body []byte
	limit     int64
	made      int64 // bytes that a reader would allocate; at most limit
	fields    int
}

func (c *ipcCheck) bad() error {
	return sqlstate.New(sqlstate.ProtocolViolation, "a message of the stream is not a valid Arrow IPC message")
}

func (c *ipcCheck) tooLarge(what string, n, limit int64) error {
	return sqlstate.New(sqlstate.ProgramLimitExceeded, "a message has %d %s, the limit is %d", n, what, limit).
		WithHint("Send smaller batches.")
}

// inner is the table that a table's slot leads to.
func (c *ipcCheck) inner(t table, slot int) (table, bool) {
	at, ok := t.field(slot, sizeOffset)
	if !ok {
		return table{}, false
	}
	return tableAt(c.buf, at)
}

// vector is the start and the length of a table's vector of elements of a size,
// which is empty if the table has none.
func (c *ipcCheck) vector(t table, slot, size int) (start, length int, ok bool) {
	at, has := t.field(slot, sizeOffset)
	if !has {
		return 0, 0, true
	}
	start = at + int(binary.LittleEndian.Uint32(c.buf[at:]))
	if start > len(c.buf)-4 {
		return 0, 0, false
	}
	length = int(binary.LittleEndian.Uint32(c.buf[start:]))
	start += 4
	return start, length, length <= (len(c.buf)-start)/size
}

// copied checks a vector that a reader copies. Many offsets may point to the same data, so a small message can cause
// any number of bytes to be copied.
func (c *ipcCheck) copied(t table, slot, size int) error {
	_, length, ok := c.vector(t, slot, size)
	if !ok {
		return c.bad()
	}
	return c.takes(int64(length * size))
}

// takes counts bytes that a reader allocates.
func (c *ipcCheck) takes(size int64) error {
	if size > c.limit-c.made {
		return c.tooLarge("bytes when decoded, or more", c.limit+1, c.limit)
	}
	c.made += size
	return nil
}

// metadata checks a vector of keys and values.
func (c *ipcCheck) metadata(t table, slot int) error {
	start, length, ok := c.vector(t, slot, sizeOffset)
	if !ok {
		return c.bad()
	}
	if err := c.takes(int64(length * sizePair)); err != nil {
		return err
	}
	for i := range length {
		pair, ok := tableAt(c.buf, start+sizeOffset*i)
		if !ok {
			return c.bad()
		}
		if err := c.copied(pair, metadataKey, sizeByte); err != nil {
			return err
		}
		if err := c.copied(pair, metadataValue, sizeByte); err != nil {
			return err
		}
	}
	return nil
}

func (c *ipcCheck) schema(t table) error {
	if err := c.metadata(t, slotSchemaMetadata); err != nil {
		return err
	}
	clear(c.stream.dictionaries)
	var err error
	c.stream.rows, err = c.children(t, slotSchemaFields, 0)
	return err
}

// children checks a vector of fields and returns what columns of them need.
func (c *ipcCheck) children(t table, slot, depth int) (all needs, err error) {
	start, length, ok := c.vector(t, slot, sizeOffset)
	if !ok {
		return all, c.bad()
	}
	// Many offsets may point to the same field, so a small message can declare any number of fields.
	c.fields += length
	if c.fields > maxIPCFields {
		return all, c.tooLarge("fields", int64(c.fields), maxIPCFields)
	}
	if depth > maxIPCNesting {
		return all, c.tooLarge("levels of nested types", int64(depth), maxIPCNesting)
	}
	for i := range length {
		field, ok := tableAt(c.buf, start+sizeOffset*i)
		if !ok {
			return all, c.bad()
		}
		one, err := c.field(field, depth)
		if err != nil {
			return all, err
		}
		all.add(one)
	}
	return all, nil
}

func (c *ipcCheck) field(t table, depth int) (needs, error) {
	if err := c.copied(t, slotName, sizeByte); err != nil {
		return needs{}, err
	}
	if err := c.metadata(t, slotFieldMetadata); err != nil {
		return needs{}, err
	}
	n, err := c.column(t)
	if err != nil {
		return needs{}, err
	}
	inner, err := c.children(t, slotChildren, depth+1)
	n.add(inner)
	return c.coded(t, n), err
}

// long is a number at a place that is known to be within the bytes.
func (c *ipcCheck) long(at int) int64 { return int64(binary.LittleEndian.Uint64(c.buf[at:])) }

// batch checks the header of a record batch against its body and what a reader takes.
func (c *ipcCheck) batch(t table, want needs) error {
	if at, ok := t.field(batchLength, sizeLong); ok {
		rows := c.long(at)
		if rows < 0 {
			return c.bad()
		}
		if rows > maxBatchRows {
			return c.tooLarge("rows", rows, maxBatchRows)
		}
	}
	nodes, n, ok := c.vector(t, batchNodes, sizeStruct)
	if !ok || n < want.nodes {
		return c.bad()
	}
	for i := range n {
		length := c.long(nodes + sizeStruct*i)
		if length < 0 {
			return c.bad()
		}
		// A list may have many more elements than the batch has rows.
		if length > math.MaxInt32 {
			return c.tooLarge("values in a column", length, math.MaxInt32)
		}
	}
	buffers, n, ok := c.vector(t, batchBuffers, sizeStruct)
	if !ok {
		return c.bad()
	}
	variadic, views, ok := c.vector(t, batchVariadic, sizeLong)
	if !ok || views < want.views {
		return c.bad()
	}
	left := int64(n - want.buffers)
	for i := range want.views {
		of := c.long(variadic + sizeLong*i)
		if of < 0 || of > left {
			return c.bad()
		}
		left -= of
	}
	if left < 0 {
		return c.bad()
	}
	_, compressed := t.field(batchCompression, sizeOffset)
	compression, ok := c.inner(t, batchCompression)
	if compressed && !ok {
		return c.bad()
	}
	codec, named := compression.field(compressionCodec, sizeByte)
	zstd := named && c.buf[codec] == codecZstd
	for i := range n {
		offset := c.long(buffers + sizeStruct*i)
		length := c.long(buffers + sizeStruct*i + sizeLong)
		if offset < 0 || length < 0 || offset > int64(len(c.body)) || length > int64(len(c.body))-offset {
			return c.bad()
		}
		if !compressed || length < sizeLong {
			continue
		}
		size := int64(binary.LittleEndian.Uint64(c.body[offset:]))
		if size < -1 { // -1 stands for a buffer that is not compressed
			return c.bad()
		}
		if err := c.takes(max(size, 0)); err != nil {
			return err
		}
		if zstd && size >= 0 && zstdWindow(c.body[offset+sizeLong:offset+length]) > uint64(c.limit) {
			return c.tooLarge("bytes in the window of its compression, or more", c.limit+1, c.limit)
		}
	}
	return nil
}
