package shred

import (
	"bytes"
	"errors"
	"math"

	"skein/internal/base/wire"
)

// The remainder of an object lists the members whose keys have no fields. Each has:
//
//	uvarint  the number of members with fields since the previous one of the remainder
//	uvarint  the size of its text
//	bytes    that text: the key as JSON, the colon and the value

var errRemainder = errors.New("the infrequent keys of a document are malformed")

func appendMember(remainder []byte, skipped int, text []byte) []byte {
	return append(appendCounts(doubled(remainder, len(text)), skipped, len(text)), text...)
}

// cutMember splits off the first member of a remainder. Its text is nil if it is malformed.
func cutMember(remainder []byte) (skipped int, text, rest []byte) {
	if len(remainder) >= 2 && remainder[0]|remainder[1] < 0x80 {
		if end := 2 + int(remainder[1]); end <= len(remainder) {
			return int(remainder[0]), remainder[2:end], remainder[end:]
		}
	}
	r := wire.NewReader(remainder)
	if skipped, text = r.Count(math.MaxInt32), r.Bytes(); r.Err() != nil {
		return 0, nil, nil
	}
	return skipped, text, r.Rest()
}

// findMember returns the value after a key and its colon, or nil.
func findMember(remainder, label []byte) (text []byte, _ error) {
	for len(remainder) > 0 {
		if _, text, remainder = cutMember(remainder); text == nil {
			return nil, errRemainder
		}
		if bytes.HasPrefix(text, label) {
			return text[len(label):], nil
		}
	}
	return nil, nil
}

// appendMerged appends the members of a remainder and some others, which have the given sizes. Each ends with a separator.
func appendMerged(dst, remainder, others []byte, sizes []int) ([]byte, error) {
	for len(remainder) > 0 {
		skipped, text, rest := cutMember(remainder)
		if text == nil || skipped > len(sizes) {
			return dst, errRemainder
		}
		if n := 0; skipped > 0 {
			for _, size := range sizes[:skipped] {
				n += size
			}
			if uint(n) > uint(len(others)) {
				return dst, errRemainder
			}
			dst, others, sizes = append(dst, others[:n]...), others[n:], sizes[skipped:]
		}
		dst, remainder = append(append(dst, text...), separator[0], separator[1]), rest
	}
	return append(dst, others...), nil
}
