package segment

import (
	"slices"
	"sync"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/types/coltype"
	"skein/storage/internal/encoding"
)

var deduplicators = sync.Pool{New: func() any { return new(encoding.Deduplicator) }}

// encodeBatches is encodeSegment for the selected rows of batches. Finding a dictionary costs a hash for each row, so the
// strings of a single batch keep theirs, if the rows use at most mostEntries.
func encodeBatches(format encoding.Format, effort encoding.Effort, table *catalog.Table, batches []*columnar.Batch,
	mostEntries int, yield func()) (*Segment, error) {
	rows := countRows(batches)
	dictionaries := deduplicators.Get().(*encoding.Deduplicator)
	defer deduplicators.Put(dictionaries)
	column := func(c int, buffers *columnar.Vector) (v, values *columnar.Vector, err error) {
		yield()
		if err := checkColumn(table, batches, c); err != nil {
			return nil, nil, err
		}
		if mostEntries > 0 && len(batches) == 1 && batches[0].Sel == nil && mayKeepDictionary(table, batches[0], c) {
			if v = dictionaries.Deduplicate(batches[0].Cols[c]); v.Dict.Len <= mostEntries {
				return v, v.Dict, nil
			}
		}
		v, err = gatherColumn(table, batches, c, rows, buffers)
		return v, nil, err
	}
	return encodeSegment(format, effort, table, rows, yield, column)
}

func countRows(batches []*columnar.Batch) (rows int) {
	for _, b := range batches {
		rows += b.Rows()
	}
	return rows
}

func mayKeepDictionary(table *catalog.Table, b *columnar.Batch, c int) bool {
	v := b.Cols[c]
	coded := v.Dict != nil && !v.Const && v.NullCount() < v.Len
	return coded && !coltype.IsNumeric(v.Type) && !coltype.IsJSON(v.Type) && !slices.Contains(table.PrimaryKey, c)
}
