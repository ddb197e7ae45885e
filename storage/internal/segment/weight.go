package segment

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/types/coltype"
)

// Regular values take almost no stored bytes, so estimates of work and memory use the sizes in this file.

// ExpandedBytes is about the size of the chunk with numbers and codes bit-packed, and other values decoded. For a chunk
// without a directory it is the stored size.
func (c *ColumnMeta) ExpandedBytes() int { return int(max(c.Chunk.Size, c.Directory.Expanded)) }

// ExpandedBytes is ChunkBytes with the expanded size of each column.
func (m *Meta) ExpandedBytes() int {
	n := m.ChunkBytes
	for i := range m.Columns {
		n += m.Columns[i].ExpandedBytes() - int(m.Columns[i].Chunk.Size)
	}
	return n
}

// Weight is about the size of a chunk of a physical type with only bit-packing and LZ4. It changes little when the chunk
// gets a newer format, and so neither do plans.
func (c *ColumnMeta) Weight(dt arrow.DataType, rows int) int {
	if columnar.Width(dt) > 0 || coltype.IsNumeric(dt) {
		return c.ExpandedBytes()
	}
	const offsetBytes, lz4Percent = 4, 40
	return max(int(c.Chunk.Size), (c.ExpandedBytes()-offsetBytes*rows)*lz4Percent/100)
}
