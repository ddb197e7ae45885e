package kv

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"runtime/debug"

	"github.com/dgraph-io/badger/v4"

	"skein/internal/base/wire"
	"skein/storage/internal/disk"
	"skein/storage/internal/valuelog"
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

// copyOf is the entry that stores an item's value again. The copy of an unreadable value fails its checksum.
func copyOf(key []byte, item *badger.Item) (e *badger.Entry) {
	err := rawValue(item, func(value []byte) error {
		e = badger.NewEntry(key, bytes.Clone(value)).WithMeta(item.UserMeta())
		return nil
	})
	if err != nil {
		return badger.NewEntry(key, []byte{0}).WithMeta(valueSummed)
	}
	return e
}

// damagedValue returns the error for a corrupt value, with the name of its file.
func damagedValue(item *badger.Item, how string) error {
	place := "the value log"
	if file, _, ok := valuelog.Locate(item); ok {
		place = "file " + valuelog.FileName(file)
	}
	return fmt.Errorf("a value in %s %s: %w", place, how, wire.ErrChecksum)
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
		readsAll := whole || !isPart(item.Key())
		if readsAll {
			WillRead(value)
		}
		if item.UserMeta()&valueSummed != 0 {
			if len(value) <= crc32.Size {
				return damagedValue(item, "is cut short")
			}
			sum := value[len(value)-crc32.Size:] // Its page stays on disk unless it is needed.
			value = value[:len(value)-crc32.Size]
			if readsAll && crc32.Checksum(value, wire.Castagnoli) != binary.BigEndian.Uint32(sum) {
				return damagedValue(item, "has changed")
			}
		}
		return read(value)
	})
}

// rawValue calls read with an item's stored bytes, which are never empty. On corrupt files Badger may return an empty
// value, panic or cause a memory fault, and rawValue turns each into an error.
//
// read runs without Badger's read lock on the file. Reads nest, and the inner one would wait behind Badger's writer, which
// waits for the outer one in order to end the file. The item's transaction keeps the file from the collector.
func rawValue(item *badger.Item, read func([]byte) error) (err error) {
	reading := false
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		r := recover()
		if _, fault := r.(interface{ Addr() uintptr }); r != nil && reading && !fault {
			panic(r) // a bug in read
		}
		if r != nil {
			err = damagedValue(item, "does not parse")
		}
		if err != nil && !reading {
			valuelog.EndFailedRead(item, r != nil)
		}
	}()
	var value []byte
	err = item.Value(func(stored []byte) error {
		if len(stored) == 0 {
			return damagedValue(item, "is missing")
		}
		if value = stored; !disk.MapsStay() {
			value = bytes.Clone(stored)
		}
		return nil
	})
	if err != nil {
		return err
	}
	reading = true
	return read(value)
}
