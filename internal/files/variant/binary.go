package variant

import (
	"unicode/utf8"

	"skein/internal/base/jsondoc"
	"skein/sqlstate"
)

// The basic types, which are the two low bits of a value's first byte. The other six bits are its header.
const (
	basicPrimitive = iota
	basicShortString
	basicObject
	basicArray
)

var (
	errTruncated = damaged("a part lies outside its bytes")
	errOverlap   = damaged("its parts overlap")
)

// numbers is a sequence of unsigned little-endian integers of one width.
type numbers struct {
	data  []byte
	width int
}

// cutNumbers splits count numbers off the start of data.
func cutNumbers(data []byte, count, width int) (_ numbers, rest []byte, _ error) {
	if count > len(data)/width {
		return numbers{}, nil, errTruncated
	}
	return numbers{data[:count*width], width}, data[count*width:], nil
}

// cutNumber splits one number off the start of data.
func cutNumber(data []byte, width int) (n int, rest []byte, _ error) {
	if len(data) < width {
		return 0, nil, errTruncated
	}
	return numbers{data, width}.at(0), data[width:], nil
}

func (s numbers) at(i int) (n int) {
	for k, b := range s.data[i*s.width:][:s.width] {
		n |= int(b) << (8 * k)
	}
	return n
}

// sequence is a number of items, and the offsets of their starts and of their end.
type sequence struct {
	count   int
	offsets numbers
	data    []byte
}

func parseSequence(data []byte, count, offsetWidth int) (sequence, error) {
	offsets, data, err := cutNumbers(data, count+1, offsetWidth)
	if err != nil || offsets.at(count) > len(data) {
		return sequence{}, errTruncated
	}
	return sequence{count, offsets, data[:offsets.at(count)]}, nil
}

// from returns the bytes from the start of an item on. The values of an object may be stored in any order.
func (s *sequence) from(i int) ([]byte, error) {
	start := s.offsets.at(i)
	if start > len(s.data) {
		return nil, errTruncated
	}
	return s.data[start:], nil
}

// dictionary has the object keys of one row.
type dictionary struct{ sequence }

func parseDictionary(metadata []byte) (dictionary, error) {
	const knownVersion = 1
	if len(metadata) == 0 {
		return dictionary{}, damaged("its metadata is empty")
	}
	if version := metadata[0] & 15; version != knownVersion {
		return dictionary{}, sqlstate.New(sqlstate.FeatureNotSupported, "version %d of the encoding of variants is not supported", version)
	}
	width := int(metadata[0]>>6) + 1
	count, rest, err := cutNumber(metadata[1:], width)
	if err != nil || count == 0 { // Some writers give an empty dictionary no offset.
		return dictionary{}, err
	}
	keys, err := parseSequence(rest, count, width)
	return dictionary{keys}, err
}

func (k *dictionary) key(id int) ([]byte, error) {
	if id >= k.count {
		return nil, damaged("its metadata lacks key %d", id)
	}
	start, end := k.offsets.at(id), k.offsets.at(id+1)
	if start > end || end > len(k.data) {
		return nil, errTruncated
	}
	return k.data[start:end], nil
}

// use counts bytes of the current binary value as read.
func (d *Decoder) use(n int) error {
	d.unread -= n
	if d.unread < 0 {
		return errOverlap
	}
	return nil
}

// writeBinary writes the value at the start of data.
func (d *Decoder) writeBinary(data []byte) error {
	if len(data) == 0 {
		return errTruncated
	}
	switch header := int(data[0] >> 2); data[0] & 3 {
	case basicPrimitive:
		return d.writePrimitive(header, data[1:])
	case basicShortString:
		if header >= len(data) {
			return errTruncated
		}
		if err := d.use(1 + header); err != nil {
			return err
		}
		return d.writeString(data[1 : 1+header])
	case basicObject:
		return d.writeObject(data)
	}
	return d.writeArray(data)
}

func (d *Decoder) writeString(text []byte) error {
	if !utf8.Valid(text) {
		return damaged("the string %.80q is not valid UTF-8", text)
	}
	if err := d.checkRoom(len(text)); err != nil {
		return err
	}
	d.text = jsondoc.AppendString(d.text, text)
	return nil
}

// countWidth returns the width of the count of an array or an object, by its flag is_large.
func countWidth(isLarge byte) int { return 1 + 3*int(isLarge&1) }

func (d *Decoder) writeArray(data []byte) error {
	header := data[0] >> 2
	count, rest, err := cutNumber(data[1:], countWidth(header>>2))
	if err != nil {
		return err
	}
	elements, err := parseSequence(rest, count, int(header&3)+1)
	if err != nil {
		return err
	}
	if err := d.use(len(data) - len(rest) + len(elements.offsets.data)); err != nil {
		return err
	}
	if err := d.open('['); err != nil {
		return err
	}
	for i := range count {
		element, err := elements.from(i)
		if err != nil {
			return err
		}
		if err := d.writeBinary(element); err != nil {
			return err
		}
		if err := d.endItem(); err != nil {
			return err
		}
	}
	d.close(']')
	return nil
}

func (d *Decoder) writeObject(data []byte) error {
	below := len(d.members)
	members, err := d.pushMembers(data)
	if err != nil {
		return err
	}
	if err := d.open('{'); err != nil {
		return err
	}
	for _, m := range members {
		if err := d.writeMember(m); err != nil {
			return err
		}
	}
	d.close('}')
	d.members = d.members[:below]
	return nil
}

// pushMembers adds the members of the object at the start of data to the stack, and returns them in order.
func (d *Decoder) pushMembers(data []byte) ([]member, error) {
	header := data[0] >> 2
	count, rest, err := cutNumber(data[1:], countWidth(header>>4))
	if err != nil {
		return nil, err
	}
	if count > d.keys.count {
		return nil, damaged("an object has more keys than its metadata")
	}
	ids, rest, err := cutNumbers(rest, count, int(header>>2&3)+1)
	if err != nil {
		return nil, err
	}
	values, err := parseSequence(rest, count, int(header&3)+1)
	if err != nil {
		return nil, err
	}
	if err := d.use(len(data) - len(rest) + len(values.offsets.data)); err != nil {
		return nil, err
	}
	below, keyBytes := len(d.members), 0
	for i := range count {
		var m member
		m.key, err = d.keys.key(ids.at(i))
		if err != nil {
			return nil, err
		}
		m.value, err = values.from(i)
		if err != nil {
			return nil, err
		}
		d.members, keyBytes = append(d.members, m), keyBytes+len(m.key)
	}
	if err := d.checkRoom(keyBytes); err != nil { // This bounds the work of sorting.
		return nil, err
	}
	return d.members[below:], sortMembers(d.members[below:])
}

func (d *Decoder) writeMember(m member) error {
	if err := d.writeString(m.key); err != nil {
		return err
	}
	d.text = append(d.text, ':')
	if err := d.writeBinary(m.value); err != nil {
		return err
	}
	return d.endItem()
}
