package kv

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"runtime/debug"

	"github.com/dgraph-io/badger/v4"

	"skein/internal/base/wire"
)

// Badger verifies the small values in its tables and logs, but not the large values in its value log. Those end with
// their own CRC-32C, which this flag in the entry's user byte indicates.
const valueSummed = 1

// entryOf is the entry that stores a value. It keeps the key, and the value if
// it is small.
func entryOf(key, value []byte) *badger.Entry {
	if len(value) < ValueThreshold {
		return badger.NewEntry(key, value)
	}
	summed := append(make([]byte, 0, len(value)+crc32.Size), value...)
	summed = binary.BigEndian.AppendUint32(summed, crc32.Checksum(value, wire.Castagnoli))
	return badger.NewEntry(key, summed).WithMeta(valueSummed)
}

// PartTag is the first byte of the keys of segment parts in a tablet's space. Point
// reads skip the checksum of these values, because each chunk has its own.
const PartTag = 'p'

// isPart reports whether a database key is that of a segment's part. Chunks in
// it have checksums, so that reading one need not read all of the part.
func isPart(key []byte) bool {
	return len(key) > len("dt")+16 && key[1] == byte(TabletSpace) && key[len("dt")+16] == PartTag
}

// itemValue calls read with an item's value, which read must not retain. With whole, it also verifies the checksum of a
// segment part.
func itemValue(item *badger.Item, whole bool, read func([]byte) error) error {
	return rawValue(item, func(value []byte) error {
		if item.UserMeta()&valueSummed != 0 {
			if len(value) <= crc32.Size {
				return wire.ErrChecksum
			}
			sum := binary.BigEndian.Uint32(value[len(value)-crc32.Size:])
			value = value[:len(value)-crc32.Size]
			if (whole || !isPart(item.Key())) && crc32.Checksum(value, wire.Castagnoli) != sum {
				return fmt.Errorf("the value in the value log: %w", wire.ErrChecksum)
			}
		}
		return read(value)
	})
}

// rawValue calls read with an item's stored bytes, which are never empty. On corrupt files Badger may return an empty
// value, panic or cause a memory fault, and rawValue turns each into an error.
func rawValue(item *badger.Item, read func([]byte) error) (err error) {
	reading := false
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		r := recover()
		if _, fault := r.(interface{ Addr() uintptr }); r != nil && reading && !fault {
			panic(r) // a bug in read
		}
		if r != nil {
			err = fmt.Errorf("the value log does not parse: %v", r)
		}
	}()
	return item.Value(func(value []byte) error {
		if len(value) == 0 {
			return errors.New("the value is missing from the value log")
		}
		reading = true
		return read(value)
	})
}
