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

// Badger verifies small values, which lie in its tables and logs, but not the
// large ones of its value log. Those carry a CRC-32C of their own at the end,
// which the entry's user byte says.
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

// itemValue passes an item's value to read, which must not keep it; whole asks
// for the checksum of parts, too.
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

// rawValue passes an item's value to read as it is stored. Stored values are never
// empty. On damaged files Badger answers with nothing, panics, or meets a memory
// fault; all of these become errors.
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
