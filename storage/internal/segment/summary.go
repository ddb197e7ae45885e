package segment

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"sync/atomic"
	"unsafe"

	"skein/internal/base/wire"
)

// A tablet keeps only a summary of each segment in memory: a Meta without the zone maps and null counts of its blocks.
// Every function of this package is correct on a summary, where each block has the bounds of the whole segment.

// blockStatistics is what a summary lacks of a column.
type blockStatistics struct {
	zones    []blockZone
	nulls    []int
	keyZones []ZoneMap
	long     atomic.Pointer[ColumnMeta] // see withLongKeys
}

func newBlockStatistics(zones []blockZone, nulls []int) *blockStatistics {
	if zones == nil && nulls == nil {
		return nil
	}
	return &blockStatistics{zones: zones, nulls: nulls}
}

func readBlockStatistics(r *wire.Reader, rows int, version byte) *blockStatistics {
	zones := readBlockZones(r, rows)
	if version == secondSegmentVersion {
		return newBlockStatistics(zones, nil)
	}
	return newBlockStatistics(zones, readBlockNulls(r, rows))
}

// blocks returns the zone maps of the blocks. A summary, a small segment and some types have none.
func (c *ColumnMeta) blocks() []blockZone {
	if c.perBlock == nil {
		return nil
	}
	return c.perBlock.zones
}

// blockNulls counts the NULLs of each block. It returns nil in a summary, and if none or all of the values are NULL.
func (c *ColumnMeta) blockNulls() []int {
	if c.perBlock == nil {
		return nil
	}
	return c.perBlock.nulls
}

// DecodeSummary is DecodeMeta for the summary.
func DecodeSummary(part []byte) (*Meta, error) {
	m, err := DecodeMeta(part)
	if err == nil {
		m.summarize()
	}
	return m, err
}

// summarize reduces metadata that is not shared yet to its summary. It copies the keys, which may alias larger buffers.
func (m *Meta) summarize() {
	for i := range m.Columns {
		c := &m.Columns[i]
		m.partial, c.perBlock = m.partial || c.perBlock != nil, nil
	}
	for i := range m.Sections {
		m.partial, m.Sections[i].Data = true, nil
	}
	if k := m.Key; k != nil {
		k.Min, k.Max, k.Duplicate = bytes.Clone(k.Min), bytes.Clone(k.Max), bytes.Clone(k.Duplicate)
	}
}

// Partial reports whether the stored metadata says more about the blocks than m.
func (m *Meta) Partial() bool { return m.partial }

// DecodedSize estimates the memory of a result of DecodeMeta.
func (m *Meta) DecodedSize() int64 {
	n := int(unsafe.Sizeof(*m)+unsafe.Sizeof(*m.Key)) + m.HeaderBytes
	for i := range m.Columns {
		c := &m.Columns[i]
		n += int(unsafe.Sizeof(*c)+unsafe.Sizeof(*c.perBlock)) + cap(c.Zone.bounds)
		n += len(c.blocks())*int(unsafe.Sizeof(blockZone{})) + 8*len(c.blockNulls()) + c.keyZonesSize()
	}
	return int64(n)
}

const (
	summaryPartial  = 1 << 0
	summaryFrequent = 1 << 1
)

// EncodeSummary returns a record from which RestoreSummary rebuilds a summary without the segment.
func (m *Meta) EncodeSummary() []byte {
	var flags byte
	if m.partial {
		flags |= summaryPartial
	}
	if m.frequent {
		flags |= summaryFrequent
	}
	return m.append(binary.AppendUvarint([]byte{m.version(), flags}, uint64(m.HeaderBytes)))
}

// RestoreSummary reverses EncodeSummary. The result does not alias record.
func RestoreSummary(record []byte) (*Meta, error) {
	r := wire.NewReader(record)
	version, flags := r.Byte(), r.Byte()
	if version > segmentVersion {
		return nil, fmt.Errorf("%w: summary of version %d", wire.ErrVersion, version)
	}
	m := &Meta{HeaderBytes: r.Count(math.MaxInt32), partial: flags&summaryPartial != 0, Saved: true}
	if err := m.decode(r, version); err != nil {
		return nil, err
	}
	m.frequent = flags&summaryFrequent != 0
	m.summarize()
	return m, nil
}
