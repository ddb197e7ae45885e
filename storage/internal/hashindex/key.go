package hashindex

import (
	"encoding/binary"
	"log/slog"
	"slices"

	"github.com/cespare/xxhash/v2"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/types/coltype"
	"skein/internal/types/fixednumeric"
	"skein/storage/internal/chunks"
	"skein/storage/internal/hashrun"
	"skein/storage/internal/manifest"
	"skein/storage/internal/segment"
)

// Key is a list of columns, or a computed key, whose hashes are indexed.
type Key struct {
	// ID names the key's pages and runs. It is derived from the columns' ids.
	ID uint64
	// Columns are the ordinals of a key that is not computed.
	Columns  []int
	index    string // the name of the first index that needs the key
	computed *ComputedKey
}

// plainKey returns the key of some columns, by their ids.
func plainKey(table *catalog.Table, ids []int) Key {
	var text []byte
	for _, id := range ids {
		text = binary.AppendUvarint(text, uint64(id))
		switch c := &table.Columns[table.ColumnByID(id)]; {
		case coltype.HasNumeric(c.Type) && !fixednumeric.SameKeys(c.Type):
			text = append(text, 0) // Pages from the column's time as a decimal have other keys.
		case c.WasShortDecimal:
			text = append(text, 0, 0) // So have those from its time as a short one.
		}
	}
	return Key{ID: xxhash.Sum64(text), Columns: table.Ordinals(ids)}
}

func appendNew(keys []Key, key Key, index string) []Key {
	key.index = index
	if slices.ContainsFunc(keys, func(k Key) bool { return k.ID == key.ID }) {
		return keys
	}
	return append(keys, key)
}

// hashKeys returns all columns of each plain index, and then its first column alone.
func hashKeys(table *catalog.Table) (keys []Key) {
	for _, x := range table.Indexes {
		if !x.Computed() && !x.Keyless() {
			keys = appendNew(appendNew(keys, plainKey(table, x.Columns), x.Name), plainKey(table, x.Columns[:1]), x.Name)
		}
	}
	return keys
}

// UniqueKeys returns the keys that get runs: the primary key, and those of the unique indexes. Among the computed keys
// of an index, the one with all its parts must come first.
func UniqueKeys(table *catalog.Table, computed []ComputedKey) (keys []Key) {
	if len(table.PrimaryKey) > 0 {
		keys = append(keys, Key{ID: hashrun.PrimaryKey, Columns: table.PrimaryKey})
	}
	for _, x := range table.Indexes {
		switch at := slices.IndexFunc(computed, func(k ComputedKey) bool { return k.Index == x.Name }); {
		case x.Unique && !x.Computed():
			keys = appendNew(keys, plainKey(table, x.Columns), x.Name)
		case x.Unique && at >= 0:
			keys = appendNew(keys, Key{ID: computed[at].ID, computed: &computed[at]}, x.Name)
		}
	}
	return keys
}

func (k Key) inSegment(table *catalog.Table, m *segment.Meta) bool {
	return !slices.ContainsFunc(k.Columns, func(at int) bool { return m.ColumnIndex(table.ColumnID(at)) < 0 })
}

// hasPages reports whether a segment gets a hash index on the key, unless runs cover it.
func (k Key) hasPages(table *catalog.Table, m *segment.Meta) bool {
	return m.Rows >= minIndexedRows && k.ID != hashrun.PrimaryKey && k.inSegment(table, m)
}

// Readable reports whether a segment has the key's columns, with types that this version of the table knows.
func (k Key) Readable(table *catalog.Table, m *segment.Meta) bool {
	return k.inSegment(table, m) && m.WithStoredTypes(table) == table
}

// HashFunc returns the xxHash64 of a row's key, unless the key has a NULL.
type HashFunc = func(row int) (hash uint64, indexed bool)

// Hashes reads the keys of a segment. It returns nil if they cannot be computed, so that lookups scan the segment.
func (k Key) Hashes(r *chunks.Reader, seg *manifest.Entry, log *slog.Logger, yield func()) (HashFunc, error) {
	if k.computed != nil {
		return k.computed.hashes(r, seg, log, yield)
	}
	columns, err := r.For(seg.Meta).DecodeColumns(seg.ID, seg.Meta, k.Columns)
	if err != nil {
		return nil, err
	}
	defer yield()
	return HashColumns(columns, seg.Meta.Rows), nil
}

// HashColumns hashes the keys that consist of some columns.
func HashColumns(columns []*columnar.Vector, rows int) HashFunc {
	keys := catalog.EncodeKeys(columns, rows)
	return func(row int) (uint64, bool) {
		return xxhash.Sum64(keys.Key(row)), !slices.ContainsFunc(columns, func(c *columnar.Vector) bool { return c.IsNull(row) })
	}
}

// IsCold reports whether a segment has one of the key's columns in the bucket.
func (k Key) IsCold(table *catalog.Table, m *segment.Meta) bool {
	columns := k.Columns
	if k.computed != nil {
		columns = k.computed.Columns
	}
	return m.Cold != nil && slices.ContainsFunc(columns, func(c int) bool {
		at := m.ColumnIndex(table.ColumnID(c))
		return at >= 0 && m.Columns[at].Chunk.IsCold()
	})
}
