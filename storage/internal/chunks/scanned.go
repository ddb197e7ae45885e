package chunks

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/storage/internal/segment"
)

// A value without a fixed width counts offsetBytes besides its stored size. A path into a shredded document counts pathBytes.
const offsetBytes, pathBytes = 4, 8

// ScannedBytes returns how many bytes count as scanned for some rows of some columns of a segment. It goes only by the types
// and the segment's summary, so the result does not depend on any cache.
func (r *Reader) ScannedBytes(meta *segment.Meta, columns []int, rows int) int64 {
	var perRow, stored int64
	for _, col := range columns {
		if width := fixedWidth(r.table.Columns[col].Type); width > 0 && r.path(col) == nil {
			perRow += width
			continue
		}
		switch c := r.chunk(0, meta, col); {
		case c.at < 0:
			perRow += offsetBytes
		case c.path != nil && c.stored().Shredded:
			perRow += pathBytes
		default:
			perRow += offsetBytes
			stored += int64(c.stored().Chunk.Size)
		}
	}
	return perRow*int64(rows) + stored*int64(rows)/int64(max(meta.Rows, 1))
}

// fixedWidth returns the bytes of each value of a type, or 0 if they vary.
func fixedWidth(dt arrow.DataType) int64 {
	if dt.ID() == arrow.BOOL {
		return 1
	}
	return int64(columnar.Width(catalog.PhysicalType(dt)))
}
