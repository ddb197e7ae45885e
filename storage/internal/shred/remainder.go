package shred

import (
	"bytes"
	"errors"

	"skein/internal/base/wire"
)

// The remainder of an object lists the members whose keys have no fields. Each has:
//
//	uvarint  the number of members with fields since the previous one of the remainder
//	bytes    the key as JSON, behind its length
//	bytes    the value as JSON, behind its length

var errRemainder = errors.New("the infrequent keys of a document are malformed")

func appendMember(remainder []byte, skipped int, key, value []byte) []byte {
	return wire.AppendBytes(wire.AppendBytes(appendCounts(remainder, skipped), key), value)
}

// findMember returns the value of a key, or nil.
func findMember(remainder, key []byte) ([]byte, error) {
	for r := wire.NewReader(remainder); r.Len() > 0; {
		_, found, value := r.Uvarint(), r.Bytes(), r.Bytes()
		if r.Err() != nil {
			return nil, errRemainder
		}
		if bytes.Equal(found, key) {
			return value, nil
		}
	}
	return nil, nil
}

// appendMerged appends the members of a remainder and those of text, which have the given sizes. Each ends with a separator.
func appendMerged(dst, remainder, text []byte, sizes []int) ([]byte, error) {
	for r := wire.NewReader(remainder); r.Len() > 0; {
		skipped, key, value, n := r.Count(uint64(len(sizes))), r.Bytes(), r.Bytes(), 0
		for _, size := range sizes[:skipped] {
			n += size
		}
		if r.Err() != nil || uint(n) > uint(len(text)) {
			return dst, errRemainder
		}
		dst = append(append(append(append(append(dst, text[:n]...), key...), colon...), value...), separator...)
		text, sizes = text[n:], sizes[skipped:]
	}
	return append(dst, text...), nil
}
