package manifest

import (
	"crypto/sha256"
	"fmt"
	"math"
	"math/bits"
	"slices"
	"sync/atomic"

	"skein/internal/base/wire"
	"skein/storage/internal/segment"
)

// A segment never changes, so its deletes are stored beside it as tombstones. They are kept in immutable pages of
// deletePageRows rows. A delete copies one page, and does not disturb readers of older views.

const (
	deletePageRows = 512
	deletePageBits = deletePageRows / 64
	deletesVersion = 1
)

// DeleteBitmap holds the deleted rows of a segment with their timestamps. It is
// immutable. A nil bitmap is empty.
type DeleteBitmap struct {
	pages []*deletePage // by row / deletePageRows, nil for none
	Count int           // number of deleted rows
	MinTS uint64        // timestamp of the earliest deletion
	maxTS uint64
	timed int // the rows that have a timestamp of their own; see deletePage

	digest atomic.Pointer[[sha256.Size]byte] // of all rows, once DigestAt has computed it
}

// Tombstone records the deletion of one row.
type Tombstone struct {
	Row uint32 // position in the segment
	TS  uint64 // commit timestamp of the deletion
}

func bitmapOfPages(pages []*deletePage) *DeleteBitmap {
	d := &DeleteBitmap{pages: pages, MinTS: math.MaxUint64}
	for _, p := range pages {
		if p != nil {
			d.Count += p.count()
			d.timed += len(p.laterTimes())
			d.MinTS, d.maxTS = min(d.MinTS, p.minTS), max(d.maxTS, p.maxTS)
		}
	}
	if d.Count == 0 {
		return nil
	}
	return d
}

// DeletedAt returns the timestamp at which a row was deleted.
func (d *DeleteBitmap) DeletedAt(row int) (ts uint64, ok bool) {
	if d == nil {
		return 0, false
	}
	if k := row / deletePageRows; k < len(d.pages) && d.pages[k] != nil {
		return d.pages[k].at(row % deletePageRows)
	}
	return 0, false
}

// With returns a copy in which rows are also deleted at ts, and the pages that
// changed. rows must ascend. total is the segment's row count.
func (d *DeleteBitmap) With(total int, rows []uint32, ts uint64) (out *DeleteBitmap, changed []int) {
	pages := d.copyPages(total)
	for len(rows) > 0 {
		k := int(rows[0] / deletePageRows)
		var added [deletePageBits]uint64
		for ; len(rows) > 0 && int(rows[0]/deletePageRows) == k; rows = rows[1:] {
			added[rows[0]%deletePageRows>>6] |= 1 << (rows[0] & 63)
		}
		pages[k], changed = pages[k].with(added, ts), append(changed, k)
	}
	return bitmapOfPages(pages), changed
}

// WithAll is With for a bitmap of rows.
func (d *DeleteBitmap) WithAll(total int, rows Rows, ts uint64) (out *DeleteBitmap, changed []int) {
	pages := d.copyPages(total)
	for k := range pages {
		if added := rows.page(k); added != [deletePageBits]uint64{} {
			pages[k], changed = pages[k].with(added, ts), append(changed, k)
		}
	}
	return bitmapOfPages(pages), changed
}

func (d *DeleteBitmap) copyPages(total int) []*deletePage {
	pages := make([]*deletePage, (total+deletePageRows-1)/deletePageRows)
	if d != nil {
		copy(pages, d.pages)
	}
	return pages
}

// HasAny reports whether one of the rows is deleted.
func (d *DeleteBitmap) HasAny(rows Rows) bool {
	for k := 0; d != nil && k < len(d.pages); k++ {
		if d.pages[k] == nil {
			continue
		}
		for i, w := range rows.page(k) {
			if w&d.pages[k].rows[i] != 0 {
				return true
			}
		}
	}
	return false
}

// Backdated is With for a timestamp before all others, which also overrides those of already deleted rows.
func (d *DeleteBitmap) Backdated(total int, rows []uint32, ts uint64) *DeleteBitmap {
	if d == nil || !slices.ContainsFunc(rows, func(row uint32) bool { _, dead := d.DeletedAt(int(row)); return dead }) {
		out, _ := d.With(total, rows, ts)
		return out
	}
	var others []Tombstone
	d.Each(func(t Tombstone) {
		if _, named := slices.BinarySearch(rows, t.Row); !named {
			others = append(others, t)
		}
	})
	out, _ := NewDeleteBitmap(total, others).With(total, rows, ts)
	return out
}

// Timed returns the number of rows whose delete timestamps take memory of their own.
func (d *DeleteBitmap) Timed() int {
	if d == nil {
		return 0
	}
	return d.timed
}

// TimedBy returns how many of those rows were deleted at or before ts. That number stays the same below next.
func (d *DeleteBitmap) TimedBy(ts uint64) (n int, next uint64) {
	next = math.MaxUint64
	for _, p := range d.pages {
		switch times := p.laterTimes(); {
		case times == nil:
		case p.minTS > ts:
			next = min(next, p.minTS)
		case p.maxTS <= ts:
			n += len(times)
		default:
			for _, deleted := range times {
				if deleted <= ts {
					n++
				} else {
					next = min(next, deleted)
				}
			}
		}
	}
	return n, next
}

// Coalesced returns a copy in which the rows of a page that were deleted at or before old share the latest of their
// timestamps. Reads at or above horizon, which is at most old, see the same rows in both.
func (d *DeleteBitmap) Coalesced(old uint64) (out *DeleteBitmap, horizon uint64) {
	pages := slices.Clone(d.pages)
	for k, p := range pages {
		if p == nil {
			continue
		}
		pages[k] = p.coalesced(old)
		if pages[k] != p {
			horizon = max(horizon, pages[k].minTS)
		}
	}
	return bitmapOfPages(pages), horizon
}

// CountAt returns the number of rows in [from, to) that were deleted at or before
// ts.
func (d *DeleteBitmap) CountAt(ts uint64, from, to int) int {
	if d == nil || d.MinTS > ts || from >= to {
		return 0
	}
	n := 0
	for k := from / deletePageRows; k*deletePageRows < to && k < len(d.pages); k++ {
		if d.pages[k] == nil || d.pages[k].minTS > ts {
			continue
		}
		dead := d.pages[k].deadAt(ts)
		base := k * deletePageRows
		for i, w := range dead {
			n += bits.OnesCount64(w & wordMask(base+64*i, from, to))
		}
	}
	return n
}

// TotalAt is CountAt for all rows. Compaction and statistics ask it of every segment after a write.
func (d *DeleteBitmap) TotalAt(ts uint64) (n int) {
	switch {
	case d == nil || d.MinTS > ts:
		return 0
	case d.maxTS <= ts:
		return d.Count
	}
	for _, p := range d.pages {
		if p != nil && p.minTS <= ts {
			for _, w := range p.deadAt(ts) {
				n += bits.OnesCount64(w)
			}
		}
	}
	return n
}

// wordMask selects, of 64 rows from base on, those in [from, to).
func wordMask(base, from, to int) uint64 {
	mask := ^uint64(0)
	if from > base {
		if from-base >= 64 {
			return 0
		}
		mask <<= from - base
	}
	if end := to - base; end < 64 {
		if end <= 0 {
			return 0
		}
		mask &= 1<<end - 1
	}
	return mask
}

// bitmap writes the rows deleted at or before ts to out, which has room for
// whole pages and is all zero.
func (d *DeleteBitmap) bitmap(ts uint64, from, to int, out []uint64) {
	first := from / deletePageRows
	for k := first; k*deletePageRows < to && k < len(d.pages); k++ {
		if d.pages[k] == nil || d.pages[k].minTS > ts {
			continue
		}
		dead := d.pages[k].deadAt(ts)
		copy(out[(k-first)*deletePageBits:], dead[:])
	}
}

// Each visits the tombstones in row order.
func (d *DeleteBitmap) Each(visit func(Tombstone)) {
	if d == nil {
		return
	}
	for k, p := range d.pages {
		if p == nil {
			continue
		}
		p.each(func(row int, ts uint64) { visit(Tombstone{uint32(k*deletePageRows + row), ts}) })
	}
}

// NewDeleteBitmap builds the bitmap of a segment of total rows. The tombstones must
// be in row order.
func NewDeleteBitmap(total int, marks []Tombstone) *DeleteBitmap {
	if len(marks) == 0 {
		return nil
	}
	pages := make([]*deletePage, (total+deletePageRows-1)/deletePageRows)
	var times [deletePageRows]uint64
	for len(marks) > 0 {
		k, n := int(marks[0].Row/deletePageRows), 0
		var rows pageRows
		for len(marks) > 0 && int(marks[0].Row/deletePageRows) == k {
			m := marks[0]
			r := m.Row % deletePageRows
			rows[r>>6] |= 1 << (r & 63)
			times[n] = m.TS
			n++
			marks = marks[1:]
		}
		pages[k] = newDeletePage(rows, times[:n])
	}
	return bitmapOfPages(pages)
}

// PageNumbers returns the pages that have deleted rows.
func (d *DeleteBitmap) PageNumbers() (numbers []int) {
	for k, p := range d.pages {
		if p != nil {
			numbers = append(numbers, k)
		}
	}
	return numbers
}

// EncodePages returns a record of the pages with the given numbers.
func (d *DeleteBitmap) EncodePages(numbers []int) []byte {
	b := []byte{deletesVersion}
	for _, k := range numbers {
		b = d.pages[k].append(b, k)
	}
	return b
}

// Encode returns a record of all pages.
func (d *DeleteBitmap) Encode() []byte {
	b := append(make([]byte, 0, 4*d.Count+len(d.pages)*(8*deletePageBits+16)), deletesVersion)
	for k, p := range d.pages {
		if p != nil {
			b = p.append(b, k)
		}
	}
	return b
}

// DeletePages collects the pages of one delete bitmap, by page number, while its
// records are read.
type DeletePages map[int]*deletePage

// ReadDeletePages adds the pages of a record to pages. Of two versions of a page it
// keeps the one with more deleted rows, because a deletion is never undone, and otherwise the first.
func ReadDeletePages(value []byte, pages DeletePages) error {
	r := wire.NewReader(value)
	if v := r.Byte(); v != deletesVersion {
		return fmt.Errorf("delete marks of version %d, this release reads %d", v, deletesVersion)
	}
	var buffer [deletePageRows]uint64
	for r.Len() > 0 && r.Err() == nil {
		k := r.Count(segment.MaxRows / deletePageRows)
		var rows pageRows
		for i := range rows {
			rows[i] = r.Uint64()
		}
		earliest := r.Uvarint()
		times := buffer[:r.Count(deletePageRows)]
		for i := range times {
			times[i] = earliest + r.Uvarint()
		}
		if r.Err() != nil {
			break
		}
		n := countRows(&rows)
		if n == 0 || (len(times) != 1 && len(times) != n) {
			return fmt.Errorf("delete marks: %d times of %d rows", len(times), n)
		}
		if old := pages[k]; old == nil || old.count() < n {
			pages[k] = newDeletePage(rows, times)
		}
	}
	if err := r.Done(); err != nil {
		return fmt.Errorf("delete marks: %w", err)
	}
	return nil
}

// AssembleDeleteBitmap builds the bitmap of a segment of total rows from its pages.
func AssembleDeleteBitmap(total int, pages DeletePages) (*DeleteBitmap, error) {
	if len(pages) == 0 {
		return nil, nil
	}
	list := make([]*deletePage, (total+deletePageRows-1)/deletePageRows)
	for k, p := range pages {
		if k >= len(list) {
			return nil, fmt.Errorf("delete marks in page %d of a segment of %d rows", k, total)
		}
		if k == len(list)-1 && total%deletePageRows != 0 {
			for i, w := range p.rows {
				if w&^wordMask(i*64, 0, total%deletePageRows) != 0 {
					return nil, fmt.Errorf("delete marks after the last of %d rows", total)
				}
			}
		}
		list[k] = p
	}
	return bitmapOfPages(list), nil
}
