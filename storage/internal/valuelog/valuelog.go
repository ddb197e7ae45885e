// Package valuelog gives the store the access to Badger's value log that it needs
// to collect garbage itself.
//
// Badger's own collector does not suit the store. It learns of garbage only when
// the LSM tree is compacted, which large values hardly ever trigger. It also moves
// values under their old versions, which a rollback cannot undo.
//
// This package uses five unexported fields of Badger. Its test covers each of
// them, so an upgrade of Badger that changes one fails there.
package valuelog

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"unsafe"

	"github.com/dgraph-io/badger/v4"
	"github.com/dgraph-io/badger/v4/y"
)

const (
	valuePointerBit = 1 << 1 // in an item's meta byte
	fileHeaderBytes = 20
	// endMarkerBytes of zeros end a log file for Badger's reader.
	endMarkerBytes = 22
)

var (
	itemMeta, _    = reflect.TypeFor[badger.Item]().FieldByName("meta")
	itemPointer, _ = reflect.TypeFor[badger.Item]().FieldByName("vptr")
)

// Locate returns the file that holds an item's value, and the bytes that the value
// takes there. It returns false for a value that is stored in the LSM tree.
func Locate(item *badger.Item) (file uint32, bytes int64, ok bool) {
	v := reflect.ValueOf(item).Elem()
	if v.FieldByIndex(itemMeta.Index).Uint()&valuePointerBit == 0 {
		return 0, 0, false
	}
	pointer := v.FieldByIndex(itemPointer.Index).Bytes()
	return binary.NativeEndian.Uint32(pointer), int64(binary.NativeEndian.Uint32(pointer[4:])), true
}

// WaitForReaders returns once every transaction that reads below version has
// ended. It may also wait for transactions that read at version.
func WaitForReaders(ctx context.Context, db *badger.DB, version uint64) error {
	return field(db, "orc", "readMark").(*y.WaterMark).WaitForMark(ctx, version)
}

// Remove deletes a file that no transaction can read any more. The file must not be
// the one that Badger appends to. Badger unlinks it when no iterator is open.
// A call must not overlap another one or a commit: Badger's collector reads the
// memtable's version without synchronization.
func Remove(db *badger.DB, file uint32) error {
	// Only Badger's collector unmaps and forgets a file. It finds nothing to move
	// in an emptied file, and it picks the file with the most discarded bytes.
	if err := empty(filepath.Join(db.Opts().ValueDir, fmt.Sprintf("%06d.vlog", file))); err != nil {
		return err
	}
	stats := field(db, "vlog", "discardStats").(interface {
		Update(file uint32, discarded int64) int64
		MaxDiscard() (file uint32, discarded int64)
	})
	stats.Update(file, 1<<50)
	if picked, _ := stats.MaxDiscard(); picked != file {
		stats.Update(file, -1)
		return fmt.Errorf("the discard statistics rank value log file %d before %d", picked, file)
	}
	err := db.RunValueLogGC(0.5)
	stats.Update(file, -1)
	return err
}

// EndFile makes Badger start another file after the next commit. A call must not overlap a commit.
func EndFile(db *badger.DB) {
	settable(db, "vlog", "numEntriesWritten").SetUint(uint64(db.Opts().ValueLogMaxEntries) + 1)
}

// ResetStatistics deletes the discard statistics of a database that is not open.
// They have no checksum, and Remove must not meet those of an earlier run.
func ResetStatistics(dir string) error { return os.RemoveAll(filepath.Join(dir, "DISCARD")) }

// empty makes a file end before its first entry. The size stays, since the file is
// mapped.
func empty(path string) error {
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(make([]byte, endMarkerBytes), fileHeaderBytes)
	return errors.Join(err, f.Close())
}

// field returns the unexported field db.outer.inner.
func field(db *badger.DB, outer, inner string) any { return settable(db, outer, inner).Interface() }

func settable(db *badger.DB, outer, inner string) reflect.Value {
	f := reflect.Indirect(reflect.ValueOf(db).Elem().FieldByName(outer)).FieldByName(inner)
	return reflect.NewAt(f.Type(), unsafe.Pointer(f.UnsafeAddr())).Elem()
}
