package encoding

import (
	"encoding/binary"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/simd"
)

// This file reads a few rows of a chunk without decoding all of its dictionary. Entries are in the order of their first
// rows, so values such as the ids of sessions have neighbouring entries in neighbouring rows.

// ReadCodeDirectory is ReadDirectory, but leaves the entries of the dictionary to SetEntries. It returns nil unless the
// chunk has a dictionary of text whose entries decode separately.
func ReadCodeDirectory(dt arrow.DataType, rows, size int, ref DirectoryRef, read RangeFunc) (*Directory, error) {
	if !isText(dt) {
		return nil, nil
	}
	d, err := readDirectory(dt, rows, size, ref, read, func(d *Directory, src []byte) error {
		hasEntries := len(src) >= dictionaryHead+2 && src[0] == sharedDictionary
		if hasEntries && encoding(src[dictionaryHead]) != encBlocks && src[dictionaryHead+1] == 0 { // one block without flags
			d.dict = &columnar.Vector{Type: dt, Len: min(int(binary.LittleEndian.Uint32(src[1:])), maxDictionary)}
			d.shared = &shared{dict: d.dict}
		}
		return nil
	})
	if err != nil || !d.Coded() {
		return nil, err
	}
	return d, nil
}

// SetEntries gives a result of DecodeRange the entries that it needs, from a chunk that starts at an offset of stored. It
// reports false if those are too far apart.
func (d *Directory) SetEntries(v *columnar.Vector, stored *Buffer, at int) (bool, error) {
	const widestShare = 8
	if v == nil || v.Dict != d.dict {
		return false, nil
	}
	low, high := simd.MinMax(v.Codes)
	if int(high-low)*widestShare > d.dict.Len {
		return false, nil
	}
	from, to := d.sharedRange()
	src, err := stored.Slice(at+from+dictionaryHead, at+to)
	if err != nil {
		return false, err
	}
	for i := range v.Codes {
		v.Codes[i] -= low
	}
	v.Dict, err = decodeBlockRange(d.dt, d.dict.Len, src, nil, int(low), int(high)+1)
	return v.Dict != nil && v.Dict.Dict == nil && !v.Dict.Const, err
}
