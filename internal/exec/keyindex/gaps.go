package keyindex

import (
	"context"

	"skein/internal/exec/mem"
)

// A worker that joins by key ranges has keys in a few stretches of the whole range, with the other workers' stretches
// between them. Without those gaps, its keys are as dense as on a single worker, and need no hash table either.

const (
	// Gaps are left out in pages of 1<<pageBits codes.
	pageBits = 12
	// maxGapFactor bounds the factor by which that may have to shorten a range. Sparser keys are not worth a look.
	maxGapFactor = 32
)

// closeGaps renumbers the codes of a single key without their empty pages, if they then fit a bitmap. It reports whether
// it has.
func (b *builder) closeGaps(ctx context.Context) (bool, error) {
	p := &b.index.packing
	if !p.plain() || !fitsBitmap(p.span/maxGapFactor, b.rows) {
		return false, nil
	}
	pages, err := allocate[uint64](b.acct, int(p.span>>pageBits)+2) // The last one stays empty, for the codes outside.
	if err != nil {
		return false, err
	}
	_, err = b.each(ctx, 1, func(r *reader) error {
		for _, code := range r.codes {
			pages[code>>pageBits] = 1
		}
		return nil
	})
	span := uint64(0)
	for i, used := range pages {
		pages[i] = outside
		if used != 0 {
			pages[i], span = span, span+1<<pageBits
		}
	}
	if err != nil || span == 0 || !fitsBitmap(span, b.rows) {
		mem.Free(b.acct, pages)
		return false, err
	}
	p.pages, p.span = pages, span
	return true, nil
}

// HasGaps reports whether the keys lie in dense stretches with long gaps between them. x may be nil.
func (x *Index) HasGaps() bool { return x != nil && x.packing.pages != nil }

// skipGaps turns distances from the least key into codes.
func (p *packing) skipGaps(codes []uint64) {
	pages, last := p.pages, uint64(len(p.pages)-1)
	for i, code := range codes {
		codes[i] = pages[atMost(code>>pageBits, last)] | code&(1<<pageBits-1)
	}
}
