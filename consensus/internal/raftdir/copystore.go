package raftdir

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/cespare/xxhash/v2"
	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/objstorage/objstorageprovider"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"
)

const (
	// currentFile names the manifest in format 1. Later formats have a file that begins with manifestMarker.
	currentFile    = "CURRENT"
	manifestMarker = "marker.manifest."
	// tableBytes is the size at which a table of a copy ends.
	tableBytes = 16 << 20
)

// summary describes the keys and values of a store.
type summary struct{ keys, bytes, hash uint64 }

// maxDiskBytes bounds the size of a copy, with its indexes and its manifest.
func (s summary) maxDiskBytes() uint64 { return s.bytes + s.bytes/32 + 32*s.keys + 1<<20 }

type openFunc func(store string) (*pebble.DB, error)

// openFormat1 opens a store in format 1 for reading.
func (d disk) openFormat1(store string) (*pebble.DB, error) {
	manifest, err := d.readFile(filepath.Join(store, currentFile))
	if err != nil {
		return nil, err
	}
	return disk{withMarkers{d.FS, strings.TrimSpace(string(manifest))}}.openReadOnly(store)
}

func (d disk) openReadOnly(store string) (*pebble.DB, error) {
	options := d.options()
	options.ReadOnly = true
	// The store may have moved since it recorded the path of its write-ahead logs.
	options.Unsafe.AllowMissingWALDirs = true
	return pebble.Open(store, options)
}

// options disable Pebble's background work, and keep it from ending the process on corruption, which it also returns as
// an error.
func (d disk) options() *pebble.Options {
	options := &pebble.Options{
		FS: d.FS, Logger: panicOnFatal{}, DisableAutomaticCompactions: true, DisableTableStats: true,
		EventListener: &pebble.EventListener{DataCorruption: func(pebble.DataCorruptionInfo) {}},
	}
	options.EnsureDefaults()
	return options
}

// withMarkers adds two marker files to directory listings, so that Pebble opens a store in format 1 as format 13. That
// format has the same manifest and logs, and its reader still supports the old tables. The markers are not written,
// because they would also assert that all tables have been rewritten or marked.
type withMarkers struct {
	vfs.FS
	manifest string
}

func (w withMarkers) List(dir string) ([]string, error) {
	names, err := w.FS.List(dir)
	return append(names, "marker.format-version.000001.013", manifestMarker+"000001."+w.manifest), err
}

// panicOnFatal is a logger that drops Pebble's reports. Pebble calls Fatalf when it cannot write its manifest.
type panicOnFatal struct{}

func (panicOnFatal) Infof(string, ...any)  {}
func (panicOnFatal) Errorf(string, ...any) {}
func (panicOnFatal) Fatalf(format string, args ...any) {
	panic(fmt.Errorf(format, args...))
}

// withStore opens a store for f. Pebble panics at some failed writes. The store then cannot be closed.
func withStore(store string, open openFunc, f func(*pebble.DB) error) (err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("pebble: %v", r)
		}
	}()
	db, err := open(store)
	if err != nil {
		return err
	}
	err = f(db)
	return errors.Join(err, db.Close())
}

// scan passes f an iterator at the first key of a store.
func scan(store string, open openFunc, f func(*pebble.Iterator) error) error {
	return withStore(store, open, func(db *pebble.DB) error {
		keys, err := db.NewIter(nil)
		if err != nil {
			return err
		}
		keys.First()
		err = f(keys)
		return errors.Join(err, keys.Close())
	})
}

func summarize(store string, open openFunc) (s summary, err error) {
	hash := xxhash.New()
	err = scan(store, open, func(keys *pebble.Iterator) error {
		var lengths [8]byte
		for ; keys.Valid(); keys.Next() {
			value, err := keys.ValueAndErr()
			if err != nil {
				return err
			}
			binary.BigEndian.PutUint64(lengths[:], uint64(len(keys.Key()))<<32|uint64(len(value)))
			for _, part := range [][]byte{lengths[:], keys.Key(), value} {
				_, _ = hash.Write(part) // never fails
			}
			s.keys++
			s.bytes += uint64(len(keys.Key()) + len(value))
		}
		return nil
	})
	s.hash = hash.Sum64()
	return s, err
}

// copyStore writes the contents of a store to a new one, durably, and verifies the copy. It ingests tables instead of
// writing keys, because Pebble retries a failed flush forever, for example on a full disk.
func (d disk) copyStore(from oldStore, to string) error {
	options := d.options()
	options.ErrorIfExists, options.DisableWAL = true, true
	create := func(store string) (*pebble.DB, error) { return pebble.Open(store, options) }
	err := withStore(to, create, func(target *pebble.DB) error {
		return scan(from.path, d.openFormat1, func(keys *pebble.Iterator) error {
			table := filepath.Join(to, "incoming")
			for keys.Valid() {
				if err := d.writeTable(table, options.MakeWriterOptions(0, target.TableFormat()), keys); err != nil {
					return err
				}
				if err := target.Ingest(context.Background(), []string{table}); err != nil {
					return err
				}
			}
			return nil
		})
	})
	if err != nil {
		return err
	}
	copied, err := summarize(to, d.openReadOnly)
	if err == nil && copied != from.contents {
		err = errors.New("the copy differs from the original")
	}
	return err
}

// writeTable writes keys to a table until it is full, and syncs it.
func (d disk) writeTable(path string, options sstable.WriterOptions, keys *pebble.Iterator) error {
	f, err := d.Create(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	table := sstable.NewWriter(objstorageprovider.NewFileWritable(f), options)
	for size := 0; err == nil && keys.Valid() && size < tableBytes; keys.Next() {
		var value []byte
		if value, err = keys.ValueAndErr(); err == nil {
			err = table.Set(keys.Key(), value)
			size += len(keys.Key()) + len(value)
		}
	}
	return errors.Join(err, table.Close())
}
