package storage

import (
	"context"
	"encoding/binary"
	"errors"
	"slices"

	"github.com/cespare/xxhash/v2"
	"github.com/dgraph-io/badger/v4"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/wire"
	"skein/storage/internal/disk"
	"skein/storage/internal/kv"
	"skein/storage/internal/manifest"
	"skein/storage/internal/segment"
)

// A secondary index is a hash index for each segment. Every replica builds its own in the
// background. Each page is correct by itself, and a scan that finds none reads the segment.
const (
	// minIndexedRows is the size below which a segment is scanned as fast as it is looked up.
	minIndexedRows = 1024
	// rowsPerIndexProbe is how many rows are scanned in about the time of one probe.
	rowsPerIndexProbe = 1024
	// maxSingleRows is up to how many matches in a segment are read one by one, not in blocks.
	maxSingleRows = 16
	// indexTurnRows is how many rows a tablet indexes before the next one has its turn.
	indexTurnRows = 2 << 20
)

// hashKey is a list of columns that segments have hash indexes on.
type hashKey struct {
	id       uint64 // derived from the columns' ids
	ordinals []int
}

// hashKeys returns all columns of each index, and then its first column alone.
func hashKeys(table *catalog.Table) (keys []hashKey) {
	add := func(ids []int) {
		var text []byte
		for _, id := range ids {
			text = binary.AppendUvarint(text, uint64(id))
		}
		if id := xxhash.Sum64(text); !slices.ContainsFunc(keys, func(k hashKey) bool { return k.id == id }) {
			keys = append(keys, hashKey{id, table.Ordinals(ids)})
		}
	}
	for _, x := range table.Indexes {
		add(x.Columns)
		add(x.Columns[:1])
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
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(append(make([]byte, 0, 19), keyIndexPage), x.segment), x.key)
}

func (x segmentIndex) pageKey(page int) []byte {
	return binary.BigEndian.AppendUint16(x.prefix(), uint16(page))
}

// builtIndexes counts the stored pages of each hash index of one tablet state.
type builtIndexes struct {
	instance uint64
	pages    map[segmentIndex]int
}

// buildIndexes builds missing hash indexes and deletes those that are no longer needed. It
// reports whether none is left to build. The caller holds compactMu.
func (t *Tablet) buildIndexes(stop <-chan struct{}) (done bool, err error) {
	v, table := t.view.Load(), t.Table()
	if err := t.listIndexes(v); err != nil {
		return false, err
	}
	wanted, rows := map[segmentIndex]bool{}, 0
	done = true
	for _, key := range hashKeys(table) {
		for _, seg := range v.manifest {
			x := segmentIndex{seg.ID, key.id}
			if wanted[x] = key.covers(table, seg.Meta); !wanted[x] || t.indexes.pages[x] == segment.HashPages(seg.Meta.Rows) {
				continue
			}
			if done = done && rows < indexTurnRows && !kv.Stopped(stop); !done {
				continue
			}
			if err := t.buildIndex(v, table, seg, key); err != nil {
				return false, err
			}
			rows += seg.Meta.Rows
		}
	}
	for x := range t.indexes.pages {
		if wanted[x] {
			continue
		}
		if err := t.store.db.DeleteKeys(context.Background(), v.space.Key(x.prefix()), nil); err != nil {
			return false, err
		}
		delete(t.indexes.pages, x)
	}
	return done, nil
}

// listIndexes finds the stored pages, once for each state of the tablet.
func (t *Tablet) listIndexes(v *view) error {
	if t.indexes.pages != nil && t.indexes.instance == v.instance {
		return nil
	}
	txn, pages := t.store.db.Badger().NewTransaction(false), map[segmentIndex]int{}
	defer txn.Discard()
	err := v.space.ScanKeys(txn, []byte{keyIndexPage}, func(key []byte) error {
		r := wire.NewReader(key[1:])
		pages[segmentIndex{r.BigEndian64(), r.BigEndian64()}]++
		return r.Err()
	})
	if err == nil {
		t.indexes = builtIndexes{v.instance, pages}
	}
	return err
}

func (t *Tablet) buildIndex(v *view, table *catalog.Table, seg *manifest.Entry, key hashKey) error {
	r := &chunkReader{store: t.store, table: table, tablet: t.id, space: v.space, instance: v.instance, read: t.store.db.Read}
	columns, err := r.decodeColumns(seg.ID, seg.Meta, key.ordinals)
	if err != nil {
		return err
	}
	pages := segment.BuildHashIndex(catalog.EncodeKeys(columns, seg.Meta.Rows), func(row int) bool {
		return slices.ContainsFunc(columns, func(c *columnar.Vector) bool { return c.IsNull(row) })
	})
	x, batch := segmentIndex{seg.ID, key.id}, t.store.db.NewBulkBatch()
	defer batch.Discard()
	t.indexes.pages[x] = 0 // A failure may leave some pages behind.
	for i, page := range pages {
		if err := batch.Set(v.space.Key(x.pageKey(i)), page); err != nil {
			return disk.WrapError(err, "indexing segment %d", seg.ID)
		}
	}
	if err := batch.Commit(); err != nil {
		return disk.WrapError(err, "indexing segment %d", seg.ID)
	}
	t.indexes.pages[x] = len(pages)
	return nil
}

// indexLookup is the keys that a scan's filters allow in one index. The zero value has none.
type indexLookup struct {
	key    hashKey
	probes []segment.KeyProbe
}

// chooseIndex prefers the index with the most columns, and then the one with the fewest probes.
func chooseIndex(table *catalog.Table, filters []segment.Filter) (best indexLookup) {
	for _, key := range hashKeys(table) {
		probes, more := segment.Probes(key.ordinals, filters), len(key.ordinals)-len(best.key.ordinals)
		if probes != nil && (more > 0 || more == 0 && len(probes) < len(best.probes)) {
			best = indexLookup{key, probes}
		}
	}
	return best
}

// appendUnits appends the rows of a segment that may have one of the keys. It returns false if
// the segment must be scanned instead.
func (l indexLookup) appendUnits(units []*scanUnit, r *chunkReader, seg *manifest.Entry) (_ []*scanUnit, ok bool, err error) {
	count := seg.Meta.Rows
	if l.probes == nil || len(l.probes)*rowsPerIndexProbe > count || !l.key.covers(r.table, seg.Meta) {
		return units, false, nil
	}
	var rows []int
	for _, probe := range l.probes {
		key := segmentIndex{seg.ID, l.key.id}.pageKey(segment.HashPageOf(probe.Hash, count))
		err := r.read(r.space.Key(key), func(page []byte) (err error) {
			rows, err = segment.AppendHashMatches(rows, page, probe.Hash, count)
			return err
		})
		if errors.Is(err, badger.ErrKeyNotFound) || len(rows) > count/sparseShare {
			return units, false, nil
		}
		if err != nil {
			return nil, false, r.failed(seg.ID, "a hash index", err)
		}
	}
	if len(rows) > maxSingleRows {
		skip := slices.Repeat([]bool{true}, (count+segment.BlockRows-1)/segment.BlockRows)
		for _, row := range rows {
			skip[row/segment.BlockRows] = false
		}
		return append(units, newScanUnit(seg, 0, count, skip)), true, nil
	}
	slices.Sort(rows)
	for _, row := range slices.Compact(rows) {
		units = append(units, newScanUnit(seg, row, row+1, nil))
	}
	return units, true, nil
}
