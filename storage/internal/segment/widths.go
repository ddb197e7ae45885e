package segment

import (
	"encoding/binary"
	"math"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/i128"
	"skein/internal/types/widening"
)

// This file serves the columns whose type has become wider without a rewrite. See package widening.
//
// A chunk decodes as any type that holds its values, so an older chunk needs no conversion. But a reader may also have an older
// type than the chunk: it reads history, or its replica has yet to learn of the change. The zone map shows that case.

// wordKeyBytes is the size of the key of an integer or a short decimal.
const wordKeyBytes = 9

// keySign is the bit that a key inverts in its first word, so that negative values sort first.
const keySign = 1 << 63

// widerType returns a type that holds the chunk, if that cannot be decoded as its column's type dt. Otherwise it returns nil.
func (c *ColumnMeta) widerType(dt arrow.DataType) arrow.DataType {
	switch t := dt.(type) {
	case *arrow.Int16Type:
		if c.Zone.integerBytes > 2 {
			return catalog.BigInt
		}
	case *arrow.Int32Type:
		if c.Zone.integerBytes > 4 {
			return catalog.BigInt
		}
	case *arrow.Decimal128Type:
		if !widening.IsLongDecimal(t) && len(c.Zone.min()) == wideKeyBytes && !c.Numeric {
			return catalog.Decimal(catalog.MaxDecimalPrecision, int(t.Scale))
		}
	}
	return nil
}

// IsWiderThan reports whether the chunk was written after its column had lost the type dt, and cannot be decoded as that.
func (c *ColumnMeta) IsWiderThan(dt arrow.DataType) bool { return c.widerType(dt) != nil }

// integerBytesOf returns the width of the least integer type that holds two bounds, or 0 if they cannot be integers.
func integerBytesOf(least, most []byte) uint8 {
	first, isWord := keyWord(least)
	last, _ := keyWord(most)
	switch low, high := int64(first^keySign), int64(last^keySign); {
	case !isWord:
		return 0
	case low >= math.MinInt16 && high <= math.MaxInt16:
		return 2
	case low >= math.MinInt32 && high <= math.MaxInt32:
		return 4
	}
	return 8
}

// exceedsDigits reports whether a bound of decimals has more digits than a precision.
func (z *ZoneMap) exceedsDigits(precision int32) bool {
	exceeds := func(key []byte) bool {
		var value i128.Int
		switch len(key) {
		case wordKeyBytes:
			value = i128.From64(int64(wordAt(key, 1) ^ keySign))
		case wideKeyBytes:
			value = i128.Int{Hi: int64(wordAt(key, 1) ^ keySign), Lo: wordAt(key, wordKeyBytes)}
		}
		return !value.Abs().Less(i128.Pow10[precision])
	}
	return exceeds(z.min()) || exceeds(z.max())
}

// WithStoredTypes returns the table with types that hold every value of the segment. It returns table itself, unless that is
// older than the segment.
func (m *Meta) WithStoredTypes(table *catalog.Table) *catalog.Table {
	table = m.WithNumerics(table)
	for i := range table.Columns {
		at := i
		if id := table.ColumnID(i); at >= len(m.Columns) || m.Columns[at].ID != id {
			at = m.ColumnIndex(id)
		}
		if at < 0 {
			continue
		}
		if wider := m.Columns[at].widerType(table.Columns[i].Type); wider != nil {
			table = new(*table)
			table.Columns = slices.Clone(table.Columns)
			table.Columns[i].Type, table.Columns[i].WasShortDecimal = wider, widening.IsLongDecimal(wider)
		}
	}
	return table
}

// BoundsAs returns the chunk's null counts and zone maps, with the keys of a column of type dt. It returns nil if they have
// no such form, or a bound is no value of that type.
func (c *ColumnMeta) BoundsAs(dt arrow.DataType) *ColumnMeta {
	decimal, isDecimal := dt.(*arrow.Decimal128Type)
	switch {
	case !c.HasKeysOf(dt), c.IsWiderThan(dt):
		return nil
	case !isDecimal || c.Numeric:
		return c
	case c.Zone.exceedsDigits(decimal.Precision):
		return nil
	case widening.IsLongDecimal(dt) && len(c.Zone.min()) == wordKeyBytes:
		return c.withLongKeys(dt)
	}
	return c
}

// withLongKeys is BoundsAs for short decimals in a column of long ones. Each block gets a key zone, so that scans skip as
// much as before.
func (c *ColumnMeta) withLongKeys(dt arrow.DataType) *ColumnMeta {
	if c.perBlock != nil {
		if known := c.perBlock.long.Load(); known != nil {
			return known
		}
	}
	ranges := []keyRange{{catalog.LongDecimalKey(c.Zone.min()), catalog.LongDecimalKey(c.Zone.max())}}
	if c.blocks() != nil {
		ranges = make([]keyRange, len(c.blocks()))
	}
	for i, z := range c.blocks() {
		if !z.empty() {
			ranges[i].least, ranges[i].most = longKeyOf(c.Zone.min()[0], z.min), longKeyOf(c.Zone.min()[0], z.max)
		}
	}
	long := &ColumnMeta{ID: c.ID, Nulls: c.Nulls}
	long.setBounds(dt, ranges, c.blockNulls(), true)
	if c.perBlock != nil {
		c.perBlock.long.Store(long)
	}
	return long
}

// longKeyOf is catalog.LongDecimalKey for the tag and the word of a key.
func longKeyOf(tag byte, word uint64) []byte {
	value := int64(word ^ keySign)
	key := append(make([]byte, 0, wideKeyBytes), tag)
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(key, uint64(value>>63)^keySign), uint64(value))
}
