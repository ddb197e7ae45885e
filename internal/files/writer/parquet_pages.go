package writer

import (
	"encoding/binary"
	"hash/crc32"
	"math"
	"math/bits"

	"github.com/apache/arrow-go/v18/parquet"
	"github.com/apache/arrow-go/v18/parquet/metadata"

	"skein/sqlstate"
)

type chunk struct {
	data            []byte
	dictionaryBytes int // of the dictionary page at the start of data; 0 without one
	uncompressed    int
	levels, pages   int
	encoding        parquet.Encoding // of the data pages
	stats           metadata.EncodedStatistics
}

// describe fills in the footer entry of a chunk that starts at offset.
func (c *chunk) describe(entry *metadata.ColumnChunkMetaDataBuilder, offset int64) error {
	info := metadata.ChunkMetaInfo{
		NumValues: int64(c.levels), IndexPageOffset: -1, DataPageOffset: offset + int64(c.dictionaryBytes),
		CompressedSize: int64(len(c.data)), UncompressedSize: int64(c.uncompressed),
	}
	pages := metadata.EncodingStats{DataEncodingStats: map[parquet.Encoding]int32{c.encoding: int32(c.pages)}}
	if c.dictionaryBytes > 0 {
		info.DictPageOffset, pages.DictEncodingStats = offset, map[parquet.Encoding]int32{parquet.Encodings.Plain: 1}
	}
	entry.SetStats(c.stats)
	return entry.Finish(info, c.dictionaryBytes > 0, false, pages)
}

// chunkEncoder writes version 1 pages with checksums. It reuses its buffers.
type chunkEncoder struct {
	compress         func(dst, src []byte) []byte
	dictionary       dictionary
	page, compressed []byte
}

func (e *chunkEncoder) encode(l *leaf) (chunk, error) {
	c := chunk{levels: len(l.def), pages: len(l.pageEnds) + 1, encoding: parquet.Encodings.Plain}
	distinct := l.plain
	if e.dictionary.build(l) {
		distinct, c.encoding = e.dictionary.plain, parquet.Encodings.RLEDict
		if err := e.appendPage(&c, dictionaryPage, distinct, e.dictionary.entries, int(parquet.Encodings.Plain)); err != nil {
			return c, err
		}
		c.dictionaryBytes = len(c.data)
	}
	if low, high := l.bounds(distinct); low != nil {
		c.stats.SetMin(low).SetMax(high)
	}
	c.stats.SetNullCount(int64(len(l.def) - l.values))
	var from position
	for _, to := range append(l.pageEnds, l.size()) {
		page := e.page[:0]
		if l.lists > 0 {
			page = appendLevels(page, l.rep[from.levels:to.levels], l.lists)
		}
		page = appendLevels(page, l.def[from.levels:to.levels], l.maxDef())
		switch plain := l.plain[from.plain:to.plain]; {
		case c.dictionaryBytes > 0:
			width := max(1, bits.Len(uint(e.dictionary.entries-1)))
			page = appendHybrid(append(page, byte(width)), e.dictionary.codes[from.values:to.values], width)
		case l.physical == parquet.Types.Boolean:
			page = appendPacked(page, plain, 1)
		default:
			page = append(page, plain...)
		}
		levels := int(parquet.Encodings.RLE)
		if err := e.appendPage(&c, dataPage, page, to.levels-from.levels, int(c.encoding), levels, levels); err != nil {
			return c, err
		}
		e.page, from = page, to
	}
	return c, nil
}

// pageKind has the PageType of a page, and the id of the field of PageHeader that describes it.
type pageKind struct{ pageType, field int }

var dataPage, dictionaryPage = pageKind{0, 5}, pageKind{2, 7}

// appendPage appends a PageHeader in Thrift's compact protocol, and the compressed page.
// The details are the leading fields of its DataPageHeader or DictionaryPageHeader.
func (e *chunkEncoder) appendPage(c *chunk, kind pageKind, page []byte, details ...int) error {
	if len(page) > math.MaxInt32/4*3 { // leaves room for compression to grow it
		return sqlstate.New(sqlstate.ProgramLimitExceeded, "%d bytes of values do not fit into a Parquet page", len(page))
	}
	e.compressed = e.compress(e.compressed[:cap(e.compressed)], page)
	// A field starts with its distance from the last id, and its type.
	const nextInt32, structType, stop = 1<<4 | 5, 12, 0
	appendFields := func(values ...int) {
		for _, v := range values {
			c.data = binary.AppendVarint(append(c.data, nextInt32), int64(int32(v)))
		}
	}
	start := len(c.data)
	appendFields(kind.pageType, len(page), len(e.compressed), int(crc32.ChecksumIEEE(e.compressed)))
	c.data = append(c.data, byte(kind.field-4)<<4|structType)
	appendFields(details...)
	c.data = append(c.data, stop, stop)
	c.uncompressed += len(c.data) - start + len(page)
	c.data = append(c.data, e.compressed...)
	return nil
}

// appendLevels appends levels with their length in front.
func appendLevels(dst, levels []byte, greatest int) []byte {
	start := len(dst)
	dst = appendHybrid(append(dst, 0, 0, 0, 0), levels, bits.Len(uint(greatest)))
	binary.LittleEndian.PutUint32(dst[start:], uint32(len(dst)-start-4))
	return dst
}

// minRun is the shortest repetition that interrupts bit-packed values.
const minRun = 16

// appendHybrid appends values of width bits in the RLE/bit-packing hybrid encoding.
func appendHybrid[T byte | uint32](dst []byte, values []T, width int) []byte {
	for len(values) > 0 {
		// Values are packed in groups of eight, so a run starts only between groups.
		packed, run := 0, 0
		for ; packed < len(values); packed += 8 {
			rest := values[packed:]
			for run = 1; run < len(rest) && rest[run] == rest[0]; {
				run++
			}
			if run >= minRun {
				break
			}
		}
		if packed > 0 {
			dst = binary.AppendUvarint(dst, uint64(packed/8)<<1|1)
			dst = appendPacked(dst, values[:min(packed, len(values))], width)
		}
		if packed >= len(values) {
			break
		}
		dst = binary.AppendUvarint(dst, uint64(run)<<1)
		dst = binary.LittleEndian.AppendUint32(dst, uint32(values[packed]))[:len(dst)+(width+7)/8]
		values = values[packed+run:]
	}
	return dst
}

// appendPacked appends values of width bits, lowest bit first. It pads them to a multiple
// of eight values.
func appendPacked[T byte | uint32](dst []byte, values []T, width int) []byte {
	end := len(dst) + (len(values)+7)/8*width
	var pending uint64
	count := 0
	for _, v := range values {
		pending |= uint64(v) << (count & 63)
		if count += width; count >= 32 {
			dst = binary.LittleEndian.AppendUint32(dst, uint32(pending))
			pending, count = pending>>32, count-32
		}
	}
	for ; len(dst) < end; pending >>= 8 {
		dst = append(dst, byte(pending))
	}
	return dst
}
