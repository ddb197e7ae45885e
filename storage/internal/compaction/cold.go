package compaction

import "skein/storage/internal/manifest"

// ColdGarbage returns about how many of a segment's bytes in the bucket belong to dropped columns, or to rows that were deleted at or
// before Horizon. It leaves out columns that are too small for a rewrite. With Force, it is above 0 if there are any.
func (p *Policy) ColdGarbage(s *manifest.Entry) int64 {
	if HasUnknownColumn(p.Table, s.Meta) {
		return 0
	}
	dropped, rows := int64(p.droppedBytes(s.Meta)), int64(s.Meta.Rows)
	if !p.Force && dropped*DeadShare <= int64(s.Meta.ChunkBytes) {
		dropped = 0
	}
	deleted := int64((&picker{Policy: *p}).droppable(s))
	return dropped + (max(int64(s.Meta.ColdBytes())-dropped, 1)*deleted+rows-1)/rows
}

// ExpiresSoon reports whether the ttl will delete all rows of a segment so soon that a rewrite of its object would be wasted.
func (p *Policy) ExpiresSoon(s *manifest.Entry) bool {
	ttl := p.Table.TTL
	if ttl == nil || p.Table.ColumnByID(ttl.Column) < 0 {
		return false
	}
	t := Target{Order: &manifest.Order{WindowColumn: ttl.Column}, table: p.Table}
	inLastThird := float64(t.latest(s)) < t.inColumnUnits(p.Now.UnixMicro()-lifetimeOf(ttl)/3*2)
	return inLastThird || p.Target.expiresSoon(s, p.Now)
}
