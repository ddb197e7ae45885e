package hashindex

import (
	"errors"
	"slices"

	"github.com/dgraph-io/badger/v4"

	"skein/internal/base/ngram"
	"skein/storage/internal/chunks"
	"skein/storage/internal/manifest"
	"skein/storage/internal/segment"
)

const _ = uint(ngram.MaxBlocks*segment.BlockRows - segment.MaxRows) // A segment's blocks fit ngram.Blocks.

// blocksOf returns the number of a segment's blocks, which is also that of the pages in a filter of n-grams.
func blocksOf(seg *manifest.Entry) int {
	return (seg.Meta.Rows + segment.BlockRows - 1) / segment.BlockRows
}

// ngramPages returns the filter of a segment's texts, or nil if they cannot be computed.
func (key *ComputedKey) ngramPages(t Tablet, seg *manifest.Entry) ([][]byte, error) {
	b := ngram.NewBuilder(blocksOf(seg))
	computed, err := key.each(t.Reader, seg, t.Log, t.Yield, func(row int, text []byte) { b.Add(row/segment.BlockRows, text) })
	if !computed {
		return nil, err
	}
	return b.Pages(), nil
}

// VerifyPage checks the checksum of a stored page, if it has one.
func VerifyPage(stored []byte) (err error) {
	if ngram.IsPage(stored) {
		_, err = ngram.DecodePage(stored)
	}
	return err
}

// SkipByTexts adds to skip, which may be nil, the blocks of a segment that its filters of n-grams rule out. It reports
// whether any block is left. A damaged page is reported to the store, and like a missing one rules out nothing.
func SkipByTexts(r *chunks.Reader, seg *manifest.Entry, q *ngram.Query, skip []bool) (_ []bool, left bool) {
	if q == nil || seg.Meta.Rows < minIndexedRows {
		return skip, true
	}
	count := blocksOf(seg)
	wanted := ngram.FirstBlocks(count)
	for block, skipped := range skip {
		if skipped {
			wanted &^= 1 << block
		}
	}
	var unreadable []uint64
	found := q.Search(wanted, func(filter uint64, h ngram.Hash) ngram.Blocks {
		if slices.Contains(unreadable, filter) {
			return wanted
		}
		page, err := r.NgramPage(seg.ID, segmentIndex{seg.ID, filter}.pageKey(h.Page(count)))
		if err == nil {
			return page.Blocks(h)
		}
		if unreadable = append(unreadable, filter); !errors.Is(err, badger.ErrKeyNotFound) {
			_ = r.Failed(seg.ID, "a filter of n-grams", err) // The scan can do without it.
		}
		return wanted
	})
	if found != wanted && found != 0 {
		skip = make([]bool, count)
		for block := range skip {
			skip[block] = found>>block&1 == 0
		}
	}
	return skip, found != 0
}
