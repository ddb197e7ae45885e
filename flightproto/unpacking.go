package flightproto

import (
	"encoding/binary"
	"unsafe"

	"skein/columnar"
)

// unpacker holds a partly unpacked body: memory of the full size, in which the integers listed in later are not yet
// filled in.
type unpacker struct {
	body   []byte
	memory *[]byte // of body, from bodyPool
	later  []packedColumn
}

// unpackBody decodes a packed body, except for the integers, which unpack decodes. size is the unpacked size.
func unpackBody(packed []byte, size uint64) (unpacker, error) {
	if size > maxUnpackRatio*uint64(len(packed)) {
		return unpacker{}, damagedPacking()
	}
	u := unpacker{memory: bodyPool.Get(int(size))}
	u.body = (*u.memory)[:0:size]
	err := u.fill(packed)
	return u, err
}

// fill fills the capacity of the body.
func (u *unpacker) fill(packed []byte) error {
	for len(packed) > 0 {
		form := packed[0]
		length, n := binary.Uvarint(packed[1:])
		if n <= 0 || length > uint64(cap(u.body)-len(u.body)) {
			return damagedPacking()
		}
		packed = packed[1+n:]
		at := len(u.body)
		u.body = u.body[:at+int(length)]
		used := 0
		if to := u.body[at:]; form>>4 != 0 {
			used = u.postpone(to, packed, int(form>>4), int(form&15))
		} else if used = copy(to, packed); used < len(to) {
			used = -1
		}
		if used < 0 {
			return damagedPacking()
		}
		packed = packed[used:]
	}
	if len(u.body) != cap(u.body) {
		return damagedPacking()
	}
	return nil
}

// postpone records integers to unpack later, and returns how many bytes they take, or -1 if the sizes are inconsistent.
func (u *unpacker) postpone(to, packed []byte, size, width int) int {
	if size != 4 && size != 8 || width != 1 && width != 2 && width != 4 || len(to)%size != 0 || len(packed) < 8 {
		return -1
	}
	end := 8 + len(to)/size*width
	if len(packed) < end || uintptr(unsafe.Pointer(unsafe.SliceData(to)))%uintptr(size) != 0 {
		return -1
	}
	packing := columnar.Packing{Base: int64(binary.LittleEndian.Uint64(packed)), Width: width}
	u.later = append(u.later, packedColumn{to: to, packed: packed[8:end], size: size, packing: packing})
	return end
}

// unpack fills in all integers that were not taken.
func (u *unpacker) unpack() {
	for _, c := range u.later {
		switch v := (&columnar.Vector{Data: c.to}); {
		case c.taken:
		case c.size == 4:
			columnar.Unpack(columnar.Values[int32](v), c.packed, c.packing)
		default:
			columnar.Unpack(columnar.Values[int64](v), c.packed, c.packing)
		}
	}
	u.later = nil
}

// take returns the packed values of the column with the given memory and value size, and leaves unpacking them to the
// caller. It returns the zero value if there are none. Wide integers may have been packed as twice as many narrow ones.
func (u *unpacker) take(data []byte, size int) packedColumn {
	for i, c := range u.later {
		if c.size == size && unsafe.SliceData(c.to) == unsafe.SliceData(data) && len(c.to) == len(data) {
			u.later[i].taken = true
			return c
		}
	}
	return packedColumn{}
}
