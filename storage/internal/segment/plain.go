package segment

import (
	"sync"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/types/coltype"
	"skein/storage/internal/encoding"
)

var deduplicators = sync.Pool{New: func() any { return new(encoding.Deduplicator) }}

// EncodePlain is EncodeYielding with the least effort, for a table without a key. The strings of a single batch keep their
// dictionary, unless it is large. The segment must not be stored: it can be read only through InMemory.
func EncodePlain(table *catalog.Table, batches []*columnar.Batch, yield func()) (*Segment, error) {
	rows := 0
	for _, b := range batches {
		rows += b.Rows()
	}
	dictionaries := deduplicators.Get().(*encoding.Deduplicator)
	defer deduplicators.Put(dictionaries)
	column := func(c int, buffers *columnar.Vector) (v, values *columnar.Vector, err error) {
		yield()
		if err := checkColumn(table, batches, c); err != nil {
			return nil, nil, err
		}
		if len(batches) == 1 && batches[0].Sel == nil && mayKeepDictionary(batches[0].Cols[c]) {
			if v = dictionaries.Deduplicate(batches[0].Cols[c]); v.Dict.Len <= threshold.PlainEntries.Int() {
				return v, v.Dict, nil
			}
		}
		v, err = gatherColumn(table, batches, c, rows, buffers)
		return v, nil, err
	}
	return encodeSegment(encoding.Blocked, encoding.Plain, table, rows, yield, column)
}

func mayKeepDictionary(v *columnar.Vector) bool {
	coded := v.Dict != nil && !v.Const && v.NullCount() < v.Len
	return coded && !coltype.IsNumeric(v.Type) && !coltype.IsJSON(v.Type)
}
