package hashindex

import (
	"context"
	"encoding/binary"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"skein/internal/base/wire"
	"skein/storage/internal/bucket"
	"skein/storage/internal/chunks"
	"skein/storage/internal/disk"
	"skein/storage/internal/hashrun"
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
	// coldPause is how long cold segments are left out after a failure of the bucket, so that the others get their pages.
	coldPause = 30 * time.Second
)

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
	// Runs take the place of pages for the segments that they cover.
	Runs hashrun.Directory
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

	coldAfter    time.Time // see coldPause
	awaitsBucket bool
}

// AwaitsBucket reports whether the last Build has left out cold segments that it could not read.
func (b *Builder) AwaitsBucket() bool { return b.awaitsBucket }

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
	done, b.awaitsBucket = true, false
	keys := hashKeys(table)
	for _, key := range t.Computed {
		keys = append(keys, Key{ID: key.ID, index: key.Index, computed: &key})
	}
	for _, key := range keys {
		for _, seg := range t.Segments {
			x := segmentIndex{seg.ID, key.ID}
			wanted[x] = key.hasPages(table, seg.Meta) && !t.Runs[key.ID].Covers(seg)
			if !wanted[x] || b.pages[x].count == key.pageCount(seg) {
				continue
			}
			if seg.Meta.WithStoredTypes(table) != table { // The new version of the table starts another build.
				continue
			}
			if seg.Meta.Cold != nil && time.Now().Before(b.coldAfter) {
				b.awaitsBucket = true
				continue
			}
			if done = done && rows < indexTurnRows && !kv.Stopped(stop); !done {
				continue
			}
			if err := b.build(t, seg, key); bucket.IsError(err) {
				t.Log.Warn("indexing cold rows failed, will retry", "table", table.QualifiedName(), "error", err)
				b.coldAfter, b.awaitsBucket = time.Now().Add(coldPause), true
			} else if err != nil {
				return false, err
			}
			rows += seg.Meta.Rows
		}
	}
	bytes := map[string]int64{}
	for _, key := range keys {
		bytes[key.index] += t.Runs[key.ID].Bytes()
	}
	for x, pages := range b.pages {
		if wanted[x] {
			bytes[keys[slices.IndexFunc(keys, func(k Key) bool { return k.ID == x.key })].index] += pages.bytes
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

func (k Key) ngrams() bool { return k.computed != nil && k.computed.Ngrams }

func (k Key) pageCount(seg *manifest.Entry) int {
	if k.ngrams() {
		return blocksOf(seg)
	}
	return segment.HashPages(seg.Meta.Rows)
}

func (k Key) pages(t Tablet, seg *manifest.Entry) ([][]byte, error) {
	if k.ngrams() {
		return k.computed.ngramPages(t, seg)
	}
	hashOf, err := k.Hashes(t.Reader, seg, t.Log, t.Yield)
	if hashOf == nil {
		return nil, err
	}
	return segment.BuildHashPages(seg.Meta.Rows, hashOf), nil
}

func (b *Builder) build(t Tablet, seg *manifest.Entry, key Key) error {
	t.Yield()
	pages, err := key.pages(t, seg)
	if err != nil {
		return err
	}
	t.Yield()
	built := stored{count: key.pageCount(seg)} // A key that could not be computed is not tried again.
	for _, page := range pages {
		built.bytes += int64(len(page))
	}
	if err := t.DB.AdmitRewrite(built.bytes * 3 / 2); err != nil { // with the keys
		return err
	}
	x, batch := segmentIndex{seg.ID, key.ID}, t.DB.NewBulkBatch()
	defer batch.Discard()
	b.pages[x] = stored{} // A failure may leave some pages behind.
	for i, page := range pages {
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
