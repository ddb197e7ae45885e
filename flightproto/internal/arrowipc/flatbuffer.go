package arrowipc

import "encoding/binary"

// table is a flatbuffer table: the positions of it and of its vtable, both
// within the bytes.
type table struct {
	raw           []byte
	at, vtable    int
	vtableEntries int
}

func rootTable(raw []byte) (table, bool) { return tableAt(raw, 0) }

// tableAt follows the offset at a position to a table.
func tableAt(raw []byte, position int) (t table, ok bool) {
	if position < 0 || position+4 > len(raw) {
		return t, false
	}
	at := position + int(binary.LittleEndian.Uint32(raw[position:]))
	if at < 0 || at+4 > len(raw) {
		return t, false
	}
	vtable := at - int(int32(binary.LittleEndian.Uint32(raw[at:])))
	if vtable < 0 || vtable+4 > len(raw) {
		return t, false
	}
	size := int(binary.LittleEndian.Uint16(raw[vtable:]))
	// Other readers would accept a slot that begins in the last byte of an odd-sized vtable, so reject such a size.
	if size < 4 || size%2 != 0 || vtable+size > len(raw) {
		return t, false
	}
	return table{raw: raw, at: at, vtable: vtable, vtableEntries: (size - 4) / 2}, true
}

// field is the position of a field of some bytes, false if it is absent.
func (t table) field(index, size int) (int, bool) {
	if index >= t.vtableEntries {
		return 0, false
	}
	offset := int(binary.LittleEndian.Uint16(t.raw[t.vtable+4+2*index:]))
	at := t.at + offset
	return at, offset != 0 && at+size <= len(t.raw)
}
