package segment

import (
	"bytes"
	"encoding/binary"
	"slices"
	"sort"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/wire"
	"skein/internal/types/coltype"
	"skein/internal/types/numeric"
)

// BlockRows is the number of rows that share a block-level zone map. A scan's
// batches do not cross blocks.
const BlockRows = columnar.BatchRows

// blockZone is the zone map of one block. Each bound is eight bytes of a value's key encoding, as a number, taken after
// the prefix that all values of the segment share. min is above max if the block has no value.
//
// For wordKeys types, the eight bytes are the whole value. Other values are truncated or padded with zeros, which
// preserves their order but may make different values equal.
type blockZone struct{ min, max uint64 }

func (z blockZone) empty() bool { return z.min > z.max }

// wordKeys reports whether every value of a physical type is encoded in a key
// as a tag and eight bytes.
func wordKeys(dt arrow.DataType) bool {
	switch coltype.LayoutOf(dt) {
	case coltype.Int16, coltype.Int32, coltype.Int64, coltype.Float32, coltype.Float64:
		return true
	}
	return false
}

// keyWord is the eight bytes of an encoded value after its tag.
func keyWord(key []byte) (uint64, bool) {
	if len(key) != 9 {
		return 0, false
	}
	return binary.BigEndian.Uint64(key[1:]), true
}

// wordAt is the eight bytes of a key from a position on, filled up with zeros.
func wordAt(key []byte, from int) uint64 {
	var b [8]byte
	copy(b[:], key[min(from, len(key)):])
	return binary.BigEndian.Uint64(b[:])
}

// sharedBytes returns the length of a prefix that all encoded values within the bounds share. A truncated maximum has
// its last byte rounded up, so the bounds differ there at the latest.
func (z *ZoneMap) sharedBytes(dt arrow.DataType) int {
	n := 1 // the tag
	if wordKeys(dt) {
		return n
	}
	for most := min(len(z.min()), len(z.max())); n < most && z.min()[n] == z.max()[n]; n++ {
	}
	return n
}

// zonesOf computes the bounds of a vector's values and of its blocks; the
// latter are nil when there is only one block, or none can have bounds.
func zonesOf(v *columnar.Vector) (ZoneMap, []blockZone) {
	return zonesWithin(zoneBytes, v.Type, blockExtremes(v))
}

// keyRange is the least and the greatest of some encoded values. Both are nil if there is no value.
type keyRange struct{ least, most []byte }

func rangeOf(v *columnar.Vector) keyRange {
	lo, hi := extremes(v)
	if lo < 0 {
		return keyRange{}
	}
	col := []*columnar.Vector{v}
	return keyRange{catalog.AppendKey(nil, col, lo), catalog.AppendKey(nil, col, hi)}
}

// blockExtremes returns the range of each block of a vector. A constant has only one.
func blockExtremes(v *columnar.Vector) (blocks []keyRange) {
	if v.Len <= BlockRows || v.Const {
		return []keyRange{rangeOf(v)}
	}
	for from := 0; from < v.Len; from += BlockRows {
		blocks = append(blocks, rangeOf(v.Slice(from, min(from+BlockRows, v.Len))))
	}
	return blocks
}

// zonesWithin is zonesOf for the ranges of the blocks, with bounds of at most limit bytes.
func zonesWithin(limit int, dt arrow.DataType, blocks []keyRange) (ZoneMap, []blockZone) {
	var least, most []byte
	for _, b := range blocks {
		if least == nil || b.least != nil && bytes.Compare(b.least, least) < 0 {
			least = b.least
		}
		if bytes.Compare(b.most, most) > 0 {
			most = b.most
		}
	}
	if least == nil {
		return ZoneMap{}, nil
	}
	z := newZone(limit, least, most)
	if len(blocks) == 1 {
		return z, nil
	}
	shared := z.sharedBytes(dt)
	zones := make([]blockZone, len(blocks))
	for i, b := range blocks {
		zones[i] = blockZone{min: 1}
		if b.least != nil {
			zones[i] = blockZone{wordAt(b.least, shared), wordAt(b.most, shared)}
		}
	}
	return z, zones
}

// blockNulls counts the nulls of each block, nil when none or all values are
// null or there is only one block.
func blockNulls(v *columnar.Vector, nulls int) []int {
	if v.Len <= BlockRows || nulls == 0 || nulls == v.Len {
		return nil
	}
	out := make([]int, 0, (v.Len+BlockRows-1)/BlockRows)
	for from := 0; from < v.Len; from += BlockRows {
		out = append(out, v.Slice(from, min(from+BlockRows, v.Len)).NullCount())
	}
	return out
}

func appendBlockZones(dst []byte, zones []blockZone) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(zones)))
	last := uint64(1 << 63)
	for _, z := range zones {
		dst = binary.AppendVarint(dst, int64(z.min-last))
		dst = binary.AppendUvarint(dst, z.max-z.min)
		last = z.min
	}
	return dst
}

func readBlockZones(r *wire.Reader, rows int) []blockZone {
	n := r.Count(uint64((rows + BlockRows - 1) / BlockRows))
	if n == 0 {
		return nil
	}
	zones := make([]blockZone, n)
	last := uint64(1 << 63)
	for i := range zones {
		last += uint64(r.Varint())
		zones[i] = blockZone{min: last, max: last + r.Uvarint()}
	}
	if n != (rows+BlockRows-1)/BlockRows {
		r.Fail()
	}
	return zones
}

func appendBlockNulls(dst []byte, nulls []int) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(nulls)))
	for _, n := range nulls {
		dst = binary.AppendUvarint(dst, uint64(n))
	}
	return dst
}

func readBlockNulls(r *wire.Reader, rows int) []int {
	blocks := (rows + BlockRows - 1) / BlockRows
	n := r.Count(uint64(blocks))
	if n == 0 {
		return nil
	}
	nulls := make([]int, n)
	for i := range nulls {
		nulls[i] = r.Count(BlockRows)
	}
	if n != blocks {
		r.Fail()
	}
	return nulls
}

// blockWord converts an encoded value to the form of the column's block zones. If the value lacks the segment's common
// prefix, it returns a side instead: -1 for below all values, and 1 for above.
func (c *ColumnMeta) blockWord(dt arrow.DataType, key []byte) (word uint64, side int) {
	shared := c.Zone.sharedBytes(catalog.PhysicalType(dt))
	prefix := c.Zone.min()[:min(shared, len(c.Zone.min()))]
	if side = bytes.Compare(key[:min(len(key), len(prefix))], prefix); side != 0 {
		return 0, side
	}
	return wordAt(key, shared), 0
}

// blockFilter is a filter's values as words of one segment's blocks.
type blockFilter struct {
	op    Op
	words []uint64 // of those that share what all values of the segment start with
	side  int      // of the only value of a comparison; see blockWord
	exact bool     // equal words are equal values
}

// blocks translates a filter for a column's blocks.
func (f *Filter) blocks(dt arrow.DataType, c *ColumnMeta) blockFilter {
	out := blockFilter{op: f.op, exact: wordKeys(catalog.PhysicalType(dt))}
	if out.exact {
		out.words = f.words
		return out
	}
	for _, key := range f.keys {
		word, side := c.blockWord(dt, key)
		if side == 0 {
			out.words = append(out.words, word)
		}
		out.side = side
	}
	return out
}

// excludes reports that no row of a block satisfies the filter, which is no
// null test.
func (f *blockFilter) excludes(z blockZone) bool {
	if z.empty() {
		return true
	}
	if f.op == OpEqual || f.op == OpIn {
		return !slices.ContainsFunc(f.words, func(w uint64) bool { return z.min <= w && w <= z.max })
	}
	if f.side != 0 || len(f.words) == 0 {
		switch f.op {
		case OpLess, OpLessEqual:
			return f.side < 0
		case OpGreater, OpGreaterEqual:
			return f.side > 0
		}
		return false
	}
	first := f.words[0]
	switch f.op {
	case OpNotEqual:
		return f.exact && z.min == z.max && z.min == first
	case OpLess:
		return z.min > first || (f.exact && z.min == first)
	case OpLessEqual:
		return z.min > first
	case OpGreater:
		return z.max < first || (f.exact && z.max == first)
	case OpGreaterEqual:
		return z.max < first
	}
	return false
}

// skipBlocks marks the blocks in which no row satisfies the filter.
func (f *Filter) skipBlocks(dt arrow.DataType, m *Meta, c *ColumnMeta, skip func(block int)) {
	if f.op == OpIsNull || f.op == OpIsNotNull || len(c.blocks()) == 0 {
		for b, nulls := range c.blockNulls() {
			rows := min(BlockRows, m.Rows-b*BlockRows)
			if (f.op == OpIsNull && nulls == 0) || (f.op != OpIsNull && nulls == rows) {
				skip(b)
			}
		}
		return
	}
	if f.op == OpTest {
		f.skipTested(dt, c, 0, len(c.blocks()), skip)
		return
	}
	bf := f.blocks(dt, c)
	for b, z := range c.blocks() {
		if bf.excludes(z) || c.keyZones() != nil && f.excludesZone(&c.keyZones()[b]) {
			skip(b)
		}
	}
}

// leadingKey is the part of an encoded key that encodes its first column.
func leadingKey(dt arrow.DataType, key []byte) []byte {
	n := len(key)
	if coltype.IsNumeric(dt) && n > 0 {
		_, rest, _ := numeric.CutKey(key[1:])
		return key[:n-len(rest)]
	}
	switch dt = catalog.PhysicalType(dt); coltype.LayoutOf(dt) {
	case coltype.Bytes:
		for i := 1; i+1 < len(key); i++ {
			if key[i] != 0 {
				continue
			}
			if key[i+1] != 0xff { // not a zero byte that belongs to the value
				n = i + 2
				break
			}
			i++
		}
	case coltype.Bool:
		n = 2
	case coltype.Int128, coltype.Interval:
		n = 17
	case coltype.FixedBytes:
		n = 1 + columnar.Width(dt)
	default:
		n = 9
	}
	return key[:min(n, len(key))]
}

// SearchRange returns the rows in which a binary search for key must look. It uses
// the block zone maps of the first key column. The segment must be sorted by key.
func (m *Meta) SearchRange(table *catalog.Table, key []byte) (lo, hi int) {
	at := m.ColumnIndex(table.ColumnID(table.PrimaryKey[0]))
	c := &m.Columns[at]
	if len(c.blocks()) == 0 {
		return 0, m.Rows
	}
	dt := table.Columns[table.PrimaryKey[0]].Type
	word, side := c.blockWord(dt, leadingKey(dt, key))
	switch {
	case side < 0:
		return 0, 0
	case side > 0:
		return m.Rows, m.Rows
	}
	first := sort.Search(len(c.blocks()), func(i int) bool { return c.blocks()[i].max >= word })
	last := sort.Search(len(c.blocks()), func(i int) bool { return c.blocks()[i].min > word })
	return min(first*BlockRows, m.Rows), min(last*BlockRows, m.Rows)
}
