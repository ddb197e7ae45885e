package segment

import (
	"encoding/binary"
	"slices"
	"unsafe"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/wire"
)

// The columns of a sort key have key zones: a whole ZoneMap for each block. The eight bytes of a blockZone cannot tell
// texts with a long common prefix apart. Nor can they show that a block has a single uuid, which lets the key's next column decide.

const (
	// keyZoneBytes is zoneBytes for the columns of a sort key.
	keyZoneBytes = 256
	// hasKeyZones is the flag of a stored column whose key zones follow its block statistics.
	hasKeyZones = 1 << 7
)

// needsKeyZones reports whether a column is in the sort key, and its values do not fit a blockZone.
func needsKeyZones(table *catalog.Table, ordinal int) bool {
	inKey := slices.ContainsFunc(table.SortKey, func(k catalog.SortColumn) bool { return k.Column == table.ColumnID(ordinal) })
	return inKey && !wordKeys(catalog.PhysicalType(table.Columns[ordinal].Type))
}

// setZones computes the bounds and the block statistics of a column, whose Nulls are set.
func (c *ColumnMeta) setZones(v *columnar.Vector, withKeyZones bool) {
	c.setBounds(v.Type, blockExtremes(v), blockNulls(v, c.Nulls), withKeyZones)
}

// setBounds is setZones for the range and the null count of each block.
func (c *ColumnMeta) setBounds(dt arrow.DataType, blocks []keyRange, nulls []int, withKeyZones bool) {
	limit := zoneBytes
	if withKeyZones {
		limit = keyZoneBytes
	}
	var zones []blockZone
	c.Zone, zones = zonesWithin(limit, dt, blocks)
	c.perBlock = newBlockStatistics(zones, nulls)
	if !withKeyZones || zones == nil {
		return
	}
	for _, b := range blocks {
		c.perBlock.keyZones = append(c.perBlock.keyZones, newZone(limit, b.least, b.most))
	}
}

// keyZones returns nil in a summary, and for a column that has none. The zone of a block without values has no bounds.
func (c *ColumnMeta) keyZones() []ZoneMap {
	if c.perBlock == nil {
		return nil
	}
	return c.perBlock.keyZones
}

func (c *ColumnMeta) keyZonesSize() (n int) {
	for _, z := range c.keyZones() {
		n += int(unsafe.Sizeof(z)) + cap(z.bounds)
	}
	return n
}

// appendKeyZones stores each bound without the prefix that it shares with the previous one.
func (c *ColumnMeta) appendKeyZones(dst []byte) []byte {
	last := c.Zone.min()
	add := func(bound []byte, exact bool) {
		shared := 0
		for shared < min(len(last), len(bound)) && last[shared] == bound[shared] {
			shared++
		}
		head := uint64(shared) << 1
		if exact {
			head |= 1
		}
		dst, last = wire.AppendBytes(binary.AppendUvarint(dst, head), bound[shared:]), bound
	}
	for _, z := range c.keyZones() {
		add(z.min(), z.minExact)
		add(z.max(), z.maxExact)
	}
	return dst
}

// readKeyZones reverses appendKeyZones, once the other statistics are read.
func (c *ColumnMeta) readKeyZones(r *wire.Reader) {
	last := c.Zone.min()
	next := func() (bound []byte, exact bool) {
		head := r.Count(uint64(len(last))<<1 | 1)
		last = slices.Concat(last[:head>>1], r.Bytes())
		return last, head&1 != 0
	}
	for range c.blocks() {
		least, minExact := next()
		most, maxExact := next()
		c.perBlock.keyZones = append(c.perBlock.keyZones, zoneBetween(least, most, minExact, maxExact))
	}
}
