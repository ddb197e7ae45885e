package arrowipc

import (
	"encoding/binary"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/flight"
	"github.com/apache/arrow-go/v18/arrow/memory"
)

// FixedRecord decodes a record batch of a known schema whose columns all have a fixed width in whole bytes, as
// statement parameters often do. It avoids creating a stream reader. The record references the message's body, and the
// caller releases it. For any other message, well-formed or not, it returns nil, and the caller falls back to a reader.
func FixedRecord(schema *arrow.Schema, m *flight.FlightData) arrow.RecordBatch {
	raw, body := m.GetDataHeader(), m.GetDataBody()
	kind, rows, err := ReadHeader(raw)
	if err != nil || kind != KindRecordBatch || rows < 0 || rows > int64(len(body)) {
		return nil
	}
	message, _ := rootTable(raw)
	at, ok := message.field(2, 4)
	if !ok {
		return nil
	}
	batch, ok := tableAt(raw, at)
	if !ok {
		return nil
	}
	if _, compressed := batch.field(3, 4); compressed {
		return nil
	}
	fields := schema.NumFields()
	nodes, ok := batch.structs(1, fields, 16)
	if !ok {
		return nil
	}
	buffers, ok := batch.structs(2, 2*fields, 16)
	if !ok {
		return nil
	}
	columns := make([]arrow.Array, 0, fields)
	defer func() {
		for _, c := range columns {
			c.Release()
		}
	}()
	for i := range fields {
		node := nodes[16*i:]
		dt, width := schema.Field(i).Type, 0
		if fixed, ok := dt.(arrow.FixedWidthDataType); ok && arrow.IsPrimitive(dt.ID()) {
			width = fixed.BitWidth()
		}
		length, nulls := int64(binary.LittleEndian.Uint64(node)), int64(binary.LittleEndian.Uint64(node[8:]))
		if width < 8 || width%8 != 0 || length != rows || nulls < 0 || nulls > rows {
			return nil
		}
		var validity *memory.Buffer // ignored if there are no NULLs
		if nulls > 0 {
			if validity = bufferOf(buffers[32*i:], body, (rows+7)/8); validity == nil {
				return nil
			}
		}
		values := bufferOf(buffers[32*i+16:], body, rows*int64(width/8))
		if values == nil {
			return nil
		}
		data := array.NewData(dt, int(rows), []*memory.Buffer{validity, values}, nil, int(nulls), 0)
		columns = append(columns, array.MakeFromData(data))
		data.Release()
	}
	return array.NewRecordBatch(schema, columns, rows)
}

// bufferOf returns the buffer that entry locates in body, or nil if it is invalid or shorter than least.
func bufferOf(entry, body []byte, least int64) *memory.Buffer {
	offset, length := int64(binary.LittleEndian.Uint64(entry)), int64(binary.LittleEndian.Uint64(entry[8:]))
	if offset < 0 || length < least || offset > int64(len(body)) || length > int64(len(body))-offset {
		return nil
	}
	return memory.NewBufferBytes(body[offset : offset+length : offset+length])
}

// structs are the bytes of a vector of exactly n structs of some size.
func (t table) structs(index, n, size int) ([]byte, bool) {
	at, ok := t.field(index, 4)
	if !ok {
		return nil, false
	}
	at += int(binary.LittleEndian.Uint32(t.raw[at:]))
	if at < 0 || at+4 > len(t.raw) || int(binary.LittleEndian.Uint32(t.raw[at:])) != n || at+4+n*size > len(t.raw) {
		return nil, false
	}
	return t.raw[at+4 : at+4+n*size], true
}
