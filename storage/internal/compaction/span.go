package compaction

import (
	"bytes"

	"skein/catalog"
	"skein/storage/internal/manifest"
	"skein/storage/internal/segment"
)

// Size measures segments, with their deleted rows.
type Size struct {
	Segments, Rows  int
	Decoded, Stored int64
}

// SizeOf returns the size of segments.
func SizeOf(segments ...*manifest.Entry) (total Size) {
	for _, s := range segments {
		total = total.plus(Size{1, s.Meta.Rows, decodedSize(s.Meta), int64(s.Meta.HeaderBytes + s.Meta.ChunkBytes)})
	}
	return total
}

func (s Size) plus(o Size) Size {
	return Size{s.Segments + o.Segments, s.Rows + o.Rows, s.Decoded + o.Decoded, s.Stored + o.Stored}
}

// span is a plain segment or a whole sorted run, which is the least that a sorting merge can replace.
type span struct {
	Size
	from     int // in the manifest
	segments []*manifest.Entry
	sorted   bool // in an order that the target accepts
	blocked  bool // another merge has it, or a segment awaits its removal
}

func (s *span) order() *manifest.Order { return s.segments[0].Order }

// apart reports whether scans and expiry would gain nothing from a merge of two adjacent spans in the same order.
func (p *Policy) apart(a, b *span) bool {
	if a.order().Window != 0 {
		// Quartiles keep a few late or early rows from tying old windows to new ones.
		worthSegments := min(a.Rows, b.Rows) >= min(segment.BlockRows, p.MemberRows)
		return worthSegments && p.windowAt(a, a.Rows*3/4) < p.windowAt(b, b.Rows/4)
	}
	if p.FitsMember(a.plus(b.Size)) {
		return false
	}
	aLow, aHigh := p.keyRange(a)
	bLow, bHigh := p.keyRange(b)
	if aLow == nil || bLow == nil {
		return false
	}
	// If both hold, the spans have one value, and the key's later columns may overlap.
	return (bytes.Compare(aHigh, bLow) <= 0) != (bytes.Compare(bHigh, aLow) <= 0)
}

// windowAt returns the last time window of the member that has a span's nth row.
func (p *Policy) windowAt(s *span, n int) int64 {
	members := s.segments
	for ; n >= members[0].Meta.Rows; members = members[1:] {
		n -= members[0].Meta.Rows
	}
	return s.order().WindowOf(p.Target.latest(members[0]))
}

// keyRange returns the encoded bounds of the first key column in a span without windows, or nil if one is unknown.
func (p *Policy) keyRange(s *span) (low, high []byte) {
	key, first, last := s.order().Key[0], s.segments[0].Meta, s.segments[len(s.segments)-1].Meta
	if key.Descending {
		first, last = last, first
	}
	column, i, j := p.Table.Columns[p.Table.ColumnByID(key.Column)], first.ColumnIndex(key.Column), last.ColumnIndex(key.Column)
	if i < 0 || j < 0 {
		return nil, nil
	}
	lower, upper := first.Columns[i].BoundsAs(column.Type), last.Columns[j].BoundsAs(column.Type)
	if lower == nil || upper == nil {
		return nil, nil
	}
	least, _ := lower.Zone.Bounds(column)
	_, most := upper.Zone.Bounds(column)
	low, lowErr := catalog.AppendKeyValue(nil, column.Type, least)
	high, highErr := catalog.AppendKeyValue(nil, column.Type, most)
	if least == nil || most == nil || lowErr != nil || highErr != nil {
		return nil, nil
	}
	return low, high
}
