package hashindex

import (
	"context"
	"encoding/binary"
	"log/slog"
	"slices"
	"sync/atomic"

	"github.com/cespare/xxhash/v2"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/coltype"
	"skein/internal/base/wire"
	"skein/internal/fixednumeric"
	"skein/storage/internal/chunks"
	"skein/storage/internal/disk"
	"skein/storage/internal/kv"
	"skein/storage/internal/manifest"
	"skein/storage/internal/segment"
)

// PageTag starts the keys of the pages, within the space of their tablet.
const PageTag = 'i'

const (
	// minIndexedRows is the size below which a segment is scanned as fast as it is looked up.
	minIndexedRows = 1024
	// rowsPerIndexProbe is how many rows are scanned in about the time of one probe.
	rowsPerIndexProbe = 1024
	// indexTurnRows is how many rows a tablet indexes before the next one has its turn.
	indexTurnRows = 2 << 20
)

// hashKey is a list of columns, or a computed key, that segments have hash indexes on.
type hashKey struct {
	id       uint64 // derived from the columns' ids
	index    string // the name of the first index that needs the key
	ordinals []int
	computed *ComputedKey // in place of ordinals
}

// hashKeys returns all columns of each plain index, and then its first column alone.
func hashKeys(table *catalog.Table) (keys []hashKey) {
	add := func(index string, ids []int) {
		var text []byte
		for _, id := range ids {
			text = binary.AppendUvarint(text, uint64(id))
			if dt := table.Columns[table.ColumnByID(id)].Type; coltype.HasNumeric(dt) && !fixednumeric.SameKeys(dt) {
				text = append(text, 0) // Pages from the column's time as a decimal have other keys.
			}
		}
		if id := xxhash.Sum64(text); !slices.ContainsFunc(keys, func(k hashKey) bool { return k.id == id }) {
			keys = append(keys, hashKey{id: id, index: index, ordinals: table.Ordinals(ids)})
		}
	}
	for _, x := range table.Indexes {
		if !x.Computed() {
			add(x.Name, x.Columns)
			add(x.Name, x.Columns[:1])
		}
	}
	return keys
}

// covers reports whether a segment gets a hash index on the key.
func (k hashKey) covers(table *catalog.Table, m *segment.Meta) bool {
	return m.Rows >= minIndexedRows && !slices.ContainsFunc(k.ordinals, func(at int) bool { return m.ColumnIndex(table.ColumnID(at)) < 0 })
}

// segmentIndex names one hash index.
type segmentIndex struct{ segment, key uint64 }

func (x segmentIndex) prefix() []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(append(make([]byte, 0, 19), PageTag), x.segment), x.key)
}

func (x segmentIndex) pageKey(page int) []byte {
	return binary.BigEndian.AppendUint16(x.prefix(), uint16(page))
}

// Tablet is one state of a tablet, whose segments get indexes.
type Tablet struct {
	DB    *kv.DB
	Space *kv.Space
	// Instance changes when the state is replaced as a whole.
	Instance uint64
	Segments []*manifest.Entry
	// Reader reads the segments. Its table says which indexes there are.
	Reader *chunks.Reader
	// Computed are the keys of that table's computed indexes.
	Computed []ComputedKey
	Log      *slog.Logger
	// Yield is called between the steps of a build.
	Yield func()
}

// Builder keeps the hash indexes of one tablet up to date. It counts the stored pages of
// each. The zero value is ready for use, by one goroutine at a time.
type Builder struct {
	instance uint64
	pages    map[segmentIndex]stored
	bytes    atomic.Pointer[map[string]int64]
}

// stored is the number and size of the pages of one hash index.
type stored struct {
	count int
	bytes int64
}

// Bytes returns the size of each index after the last Build. Any goroutine may call it, and none may change the result.
func (b *Builder) Bytes() map[string]int64 {
	if bytes := b.bytes.Load(); bytes != nil {
		return *bytes
	}
	return nil
}

// Build builds missing hash indexes and deletes those that are no longer needed. It
// reports whether none is left to build.
func (b *Builder) Build(t Tablet, stop <-chan struct{}) (done bool, err error) {
	table := t.Reader.Table()
	if err := b.list(t); err != nil {
		return false, err
	}
	wanted, rows := map[segmentIndex]bool{}, 0
	done = true
	keys := hashKeys(table)
	for _, key := range t.Computed {
		keys = append(keys, hashKey{id: key.ID, index: key.Index, computed: &key})
	}
	for _, key := range keys {
		for _, seg := range t.Segments {
			x := segmentIndex{seg.ID, key.id}
			if wanted[x] = key.covers(table, seg.Meta); !wanted[x] || b.pages[x].count == segment.HashPages(seg.Meta.Rows) {
				continue
			}
			if seg.Meta.WithNumerics(table) != table { // The new version of the table starts another build.
				continue
			}
			if done = done && rows < indexTurnRows && !kv.Stopped(stop); !done {
				continue
			}
			if err := b.build(t, seg, key); err != nil {
				return false, err
			}
			rows += seg.Meta.Rows
		}
	}
	bytes := map[string]int64{}
	for x, pages := range b.pages {
		if wanted[x] {
			bytes[keys[slices.IndexFunc(keys, func(k hashKey) bool { return k.id == x.key })].index] += pages.bytes
			continue
		}
		if err := t.DB.DeleteKeys(context.Background(), t.Space.Key(x.prefix()), nil); err != nil {
			return false, err
		}
		delete(b.pages, x)
	}
	b.bytes.Store(&bytes)
	return done, nil
}

// list finds the stored pages, once for each state of the tablet.
func (b *Builder) list(t Tablet) error {
	if b.pages != nil && b.instance == t.Instance {
		return nil
	}
	txn, pages := t.DB.Badger().NewTransaction(false), map[segmentIndex]stored{}
	defer txn.Discard()
	err := t.Space.ScanSizes(txn, []byte{PageTag}, func(key []byte, bytes int64) error {
		r := wire.NewReader(key[1:])
		x := segmentIndex{r.BigEndian64(), r.BigEndian64()}
		pages[x] = stored{pages[x].count + 1, pages[x].bytes + bytes}
		return r.Err()
	})
	if err == nil {
		b.instance, b.pages = t.Instance, pages
	}
	return err
}

func (k hashKey) pages(t Tablet, seg *manifest.Entry) ([][]byte, error) {
	if k.computed != nil {
		return computedPages(t, seg, k.computed)
	}
	columns, err := t.Reader.DecodeColumns(seg.ID, seg.Meta, k.ordinals)
	if err != nil {
		return nil, err
	}
	keys := catalog.EncodeKeys(columns, seg.Meta.Rows)
	t.Yield()
	return segment.BuildHashIndex(keys, func(row int) bool {
		return slices.ContainsFunc(columns, func(c *columnar.Vector) bool { return c.IsNull(row) })
	}), nil
}

func (b *Builder) build(t Tablet, seg *manifest.Entry, key hashKey) error {
	t.Yield()
	pages, err := key.pages(t, seg)
	if err != nil {
		return err
	}
	t.Yield()
	const bytesPerRow = 8 // about
	if err := t.DB.AdmitRewrite(int64(seg.Meta.Rows) * bytesPerRow); err != nil {
		return err
	}
	x, batch := segmentIndex{seg.ID, key.id}, t.DB.NewBulkBatch()
	defer batch.Discard()
	b.pages[x] = stored{}                                    // A failure may leave some pages behind.
	built := stored{count: segment.HashPages(seg.Meta.Rows)} // A key that could not be computed is not tried again.
	for i, page := range pages {
		built.bytes += int64(len(page))
		if err := batch.Set(t.Space.Key(x.pageKey(i)), page); err != nil {
			return disk.WrapError(err, "indexing segment %d", seg.ID)
		}
	}
	if err := batch.Commit(); err != nil {
		return disk.WrapError(err, "indexing segment %d", seg.ID)
	}
	b.pages[x] = built
	return nil
}
