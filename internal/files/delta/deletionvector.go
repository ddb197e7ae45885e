package delta

import (
	"encoding/binary"
	"fmt"
	"math"
	"strconv"
	"strings"

	"skein/internal/files/lake"
)

// vectorDescriptor says where the deletion vector of a file is.
type vectorDescriptor struct {
	StorageType, PathOrInlineDv string
	Offset                      *int64
	SizeInBytes, Cardinality    int64
}

// id is the protocol's unique id of a vector. It is empty for nil.
func (d *vectorDescriptor) id() string {
	switch {
	case d == nil:
		return ""
	case d.Offset == nil:
		return d.StorageType + d.PathOrInlineDv
	}
	return fmt.Sprintf("%s%s@%d", d.StorageType, d.PathOrInlineDv, *d.Offset)
}

const (
	// encodedUUID is the length of a UUID in Z85.
	encodedUUID = 20
	// frameBytes are the length and the checksum around a vector in a file.
	frameBytes = 8
)

func (s *segment) vector(d *vectorDescriptor) (v *lake.Vector, err error) {
	v = &lake.Vector{Rows: d.Cardinality, Offset: 1, Length: d.SizeInBytes + frameBytes} // A file starts with a version byte.
	if d.Offset != nil {
		v.Offset = *d.Offset
	}
	text := d.PathOrInlineDv
	switch d.StorageType {
	case "i":
		if content, ok := decodeZ85(text); ok && d.SizeInBytes > 0 && d.SizeInBytes <= int64(len(content)) {
			return &lake.Vector{Rows: d.Cardinality, Inline: content[:d.SizeInBytes]}, nil
		}
	case "u":
		prefix := text[:max(len(text)-encodedUUID, 0)]
		if id, ok := decodeZ85(text[len(prefix):]); ok && len(id) == 16 {
			if prefix != "" {
				prefix += "/"
			}
			v.File.URL = fmt.Sprintf("%s%sdeletion_vector_%x-%x-%x-%x-%x.bin", s.table, prefix, id[:4], id[4:6], id[6:8], id[8:10], id[10:])
			return v, nil
		}
	case "p":
		v.File.URL, err = s.locate(s.table, text)
		return v, err
	default:
		return nil, s.unsupported("deletion vectors of the storage type " + strconv.Quote(d.StorageType))
	}
	return nil, s.damaged("the deletion vector %.50q is malformed", text)
}

const z85 = "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ.-:+=^!/*?&<>()[]{}@%$#"

// decodeZ85 decodes ZeroMQ's base 85, in which five characters give four bytes.
func decodeZ85(text string) (out []byte, ok bool) {
	for ; len(text) >= 5; text = text[5:] {
		var group uint64
		for _, c := range []byte(text[:5]) {
			digit := strings.IndexByte(z85, c)
			if group = group*85 + uint64(digit); digit < 0 || group > math.MaxUint32 {
				return nil, false
			}
		}
		out = binary.BigEndian.AppendUint32(out, uint32(group))
	}
	return out, text == ""
}
