package hashindex

import (
	"log/slog"

	"github.com/cespare/xxhash/v2"

	"skein/catalog"
	"skein/columnar"
	"skein/storage/internal/chunks"
	"skein/storage/internal/manifest"
	"skein/storage/internal/segment"
)

// ComputedKey is the key of a partial, expression or trigram index. The store cannot evaluate SQL, so its
// owner supplies these.
type ComputedKey struct {
	// ID names the pages. Keys with one ID must have the same value for every row.
	ID uint64
	// Index is the name of the index.
	Index string
	// Ngrams says that Encode yields texts, which get a filter of n-grams in place of a hash index.
	Ngrams bool
	// Columns are the ordinals of the columns that Encode reads.
	Columns []int
	// Encode calls add with the encoded key of each indexed row. The batch has an entry for each column of the table.
	// It is nil for a column that is not in Columns, or was added after the rows were written.
	Encode func(rows *columnar.Batch, add func(row int, key []byte)) error
}

// ComputedLookup says that a scan wants only rows that have certain values in a ComputedKey.
type ComputedLookup struct {
	ID uint64
	// Parts has the types of the key's values. The Predicates refer to them as columns.
	Parts      []catalog.Column
	Predicates []segment.Predicate
}

// hashes is Key.Hashes.
func (key *ComputedKey) hashes(r *chunks.Reader, seg *manifest.Entry, log *slog.Logger, yield func()) (HashFunc, error) {
	hashes, indexed := make([]uint64, seg.Meta.Rows), make([]bool, seg.Meta.Rows)
	computed, err := key.each(r, seg, log, yield, func(row int, key []byte) { hashes[row], indexed[row] = xxhash.Sum64(key), true })
	if !computed {
		return nil, err
	}
	return func(row int) (uint64, bool) { return hashes[row], indexed[row] }, nil
}

// each calls add with the key of each indexed row of a segment, and reports whether all could be computed.
func (key *ComputedKey) each(r *chunks.Reader, seg *manifest.Entry, log *slog.Logger, yield func(), add func(int, []byte)) (_ bool, err error) {
	table := r.Table()
	rows := &columnar.Batch{Cols: make([]*columnar.Vector, len(table.Columns)), Len: seg.Meta.Rows}
	for _, at := range key.Columns {
		if seg.Meta.ColumnIndex(table.ColumnID(at)) < 0 {
			continue
		}
		rows.Cols[at], err = r.DecodeColumn(seg.ID, seg.Meta, at)
		if err != nil {
			return false, err
		}
	}
	for from := 0; from < rows.Len; from += segment.BlockRows {
		yield()
		block := &columnar.Batch{Cols: make([]*columnar.Vector, len(rows.Cols)), Len: min(segment.BlockRows, rows.Len-from)}
		for at, v := range rows.Cols {
			if v != nil {
				block.Cols[at] = v.Slice(from, from+block.Len)
			}
		}
		if err := key.Encode(block, func(row int, key []byte) { add(from+row, key) }); err != nil {
			log.Warn("computing an index key failed: lookups will scan the segment", "table", table.QualifiedName(), "segment", seg.ID, "err", err)
			return false, nil
		}
	}
	return true, nil
}
