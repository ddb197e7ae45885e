package segment

import (
	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/storage/internal/encoding"
)

// EncodePlain is EncodeYielding with the least effort, for a table without a key. The strings of a single batch keep their
// dictionary, unless it is large. The segment must not be stored: it can be read only through InMemory.
func EncodePlain(table *catalog.Table, batches []*columnar.Batch, yield func()) (*Segment, error) {
	return encodeBatches(encoding.Blocked, encoding.Plain, table, batches, threshold.PlainEntries.Int(), yield)
}
