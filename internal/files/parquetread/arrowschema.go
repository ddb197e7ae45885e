package parquetread

import (
	"bytes"
	"encoding/base64"

	"github.com/apache/arrow-go/v18/arrow"
	flatbuffers "github.com/google/flatbuffers/go"
)

// arrowField is a field of the Arrow schema that Arrow's writers store in the footer. It records what Parquet's types
// cannot: durations, seconds and the time zone of INT96.
//
// The methods read the flatbuffer in place, because arrow-go's decoder allocates by unchecked counts. They panic on
// corrupt data. The zero value is an absent field.
type arrowField struct {
	table    flatbuffers.Table
	children int // the slot that lists the children
}

// Members of the union Type in Arrow's Schema.fbs.
const (
	arrowTimestamp = 10
	arrowDuration  = 18
)

// storedSchema returns the schema as a field whose children are the columns.
func storedSchema(encoded []byte) (arrowField, error) {
	if len(encoded) == 0 {
		return arrowField{}, nil
	}
	data, err := base64.RawStdEncoding.AppendDecode(nil, bytes.TrimRight(encoded, "="))
	if err != nil {
		return arrowField{}, err
	}
	data = bytes.TrimPrefix(data, []byte{0xff, 0xff, 0xff, 0xff})[4:] // continuation marker and length
	message := flatbuffers.Table{Bytes: data, Pos: flatbuffers.GetUOffsetT(data)}
	return arrowField{subtable(message, 2), 1}, nil
}

func vtableOffset(slot int) flatbuffers.VOffsetT { return flatbuffers.VOffsetT(4 + 2*slot) }

// slotOffset returns the position of a slot's value within its table, or 0.
func slotOffset(t flatbuffers.Table, slot int) flatbuffers.UOffsetT {
	if t.Bytes == nil {
		return 0
	}
	return flatbuffers.UOffsetT(t.Offset(vtableOffset(slot)))
}

func subtable(t flatbuffers.Table, slot int) (sub flatbuffers.Table) {
	if at := slotOffset(t, slot); at != 0 {
		t.Union(&sub, at)
	}
	return sub
}

func stringSlot(t flatbuffers.Table, slot int) string {
	if at := slotOffset(t, slot); at != 0 {
		return string(t.ByteVector(t.Pos + at))
	}
	return ""
}

func (f arrowField) child(i int) arrowField {
	at := slotOffset(f.table, f.children)
	if at == 0 || i >= f.table.VectorLen(at) {
		return arrowField{}
	}
	position := f.table.Indirect(f.table.Vector(at) + flatbuffers.UOffsetT(4*i))
	return arrowField{flatbuffers.Table{Bytes: f.table.Bytes, Pos: position}, 5}
}

// member returns child i if it has the name. A tool that rewrites a file may copy a
// schema that no longer applies.
func (f arrowField) member(i int, name string) arrowField {
	if c := f.child(i); stringSlot(c.table, 0) == name {
		return c
	}
	return arrowField{}
}

// temporalType returns the type of a timestamp or duration field, and nil for others.
func (f arrowField) temporalType() arrow.DataType {
	details := subtable(f.table, 3)
	if details.Bytes == nil {
		return nil
	}
	unit := func(absent arrow.TimeUnit) arrow.TimeUnit {
		return arrow.TimeUnit(details.GetInt16Slot(vtableOffset(0), int16(absent)) & 3)
	}
	switch f.table.GetByteSlot(vtableOffset(2), 0) {
	case arrowTimestamp:
		return &arrow.TimestampType{Unit: unit(arrow.Second), TimeZone: stringSlot(details, 1)}
	case arrowDuration:
		return &arrow.DurationType{Unit: unit(arrow.Millisecond)}
	}
	return nil
}
