package manifest

import (
	"encoding/binary"
	"math/bits"
	"slices"
)

// pageRows is a set of the rows of one page.
type pageRows = [deletePageBits]uint64

func countRows(rows *pageRows) (n int) {
	for _, w := range rows {
		n += bits.OnesCount64(w)
	}
	return n
}

// deletePage holds the tombstones of deletePageRows consecutive rows. It is immutable.
//
// A ttl deletes a few rows of each page of a sorted table every few seconds, for days. A timestamp for each tombstone
// would take 64 times the memory of its bit. The rows of the earliest delete therefore share one timestamp, and
// coalesced adds to them all rows whose exact timestamps no reader needs any more.
type deletePage struct {
	rows  pageRows // the deleted rows
	minTS uint64   // when they were deleted, except for the later ones
	maxTS uint64
	later *laterDeletes // nil if there are none
}

// laterDeletes are the rows of a page that were deleted after its minTS.
type laterDeletes struct {
	rows  pageRows
	times []uint64 // in row order
}

// newDeletePage returns a page with a timestamp for each row in row order, or one for all. It does not keep times.
func newDeletePage(rows pageRows, times []uint64) *deletePage {
	p := &deletePage{rows: rows, minTS: slices.Min(times), maxTS: slices.Max(times)}
	if p.minTS == p.maxTS {
		return p
	}
	later := 0
	for _, ts := range times {
		if ts > p.minTS {
			later++
		}
	}
	p.later = &laterDeletes{times: make([]uint64, 0, later)}
	for k, w := range rows {
		for ; w != 0; w &= w - 1 {
			if times[0] > p.minTS {
				p.later.rows[k] |= w & -w
				p.later.times = append(p.later.times, times[0])
			}
			times = times[1:]
		}
	}
	return p
}

func (p *deletePage) count() int { return countRows(&p.rows) }

// laterTimes returns the timestamps above minTS. The page may be nil.
func (p *deletePage) laterTimes() []uint64 {
	if p == nil || p.later == nil {
		return nil
	}
	return p.later.times
}

// at returns when a row of the page was deleted.
func (p *deletePage) at(row int) (ts uint64, ok bool) {
	k, bit := row>>6, uint64(1)<<(row&63)
	if p.rows[k]&bit == 0 {
		return 0, false
	}
	if p.later == nil || p.later.rows[k]&bit == 0 {
		return p.minTS, true
	}
	rank := bits.OnesCount64(p.later.rows[k] & (bit - 1))
	for _, w := range p.later.rows[:k] {
		rank += bits.OnesCount64(w)
	}
	return p.later.times[rank], true
}

// each visits the tombstones in row order.
func (p *deletePage) each(visit func(row int, ts uint64)) {
	times := p.laterTimes()
	for k, w := range p.rows {
		for ; w != 0; w &= w - 1 {
			ts := p.minTS
			if len(times) > 0 && p.later.rows[k]&w&-w != 0 {
				ts, times = times[0], times[1:]
			}
			visit(k*64+bits.TrailingZeros64(w), ts)
		}
	}
}

// deadAt is the bitmap of the rows deleted at or before ts.
func (p *deletePage) deadAt(ts uint64) pageRows {
	if p.maxTS <= ts {
		return p.rows
	}
	if p.minTS > ts {
		return pageRows{}
	}
	out, i := p.rows, 0
	for k, w := range p.later.rows {
		for ; w != 0; w &= w - 1 {
			if p.later.times[i] > ts {
				out[k] &^= w & -w
			}
			i++
		}
	}
	return out
}

// with returns the page with more rows deleted at ts. Rows that are already deleted keep their timestamps. The page may be nil.
func (p *deletePage) with(added pageRows, ts uint64) *deletePage {
	if p == nil {
		return &deletePage{rows: added, minTS: ts, maxTS: ts}
	}
	out := *p
	for k := range added {
		added[k] &^= p.rows[k]
		out.rows[k] |= added[k]
	}
	switch {
	case added == pageRows{}:
		return p
	case ts > p.minTS:
		out.later, out.maxTS = p.later.with(added, ts), max(p.maxTS, ts)
	case ts < p.minTS: // A prepared transaction can commit below another. All former rows are then later ones.
		out.minTS, out.later = ts, &laterDeletes{rows: p.rows, times: make([]uint64, 0, p.count())}
		p.each(func(_ int, deleted uint64) { out.later.times = append(out.later.times, deleted) })
	}
	return &out
}

// with returns a copy with other rows, deleted at ts. l may be nil.
func (l *laterDeletes) with(added pageRows, ts uint64) *laterDeletes {
	if l == nil {
		l = &laterDeletes{}
	}
	out := &laterDeletes{rows: added, times: slices.Repeat([]uint64{ts}, len(l.times)+countRows(&added))}
	before, i := 0, 0
	for k, w := range l.rows {
		out.rows[k] |= w
		for ; w != 0; w &= w - 1 {
			out.times[before+bits.OnesCount64(out.rows[k]&(w&-w-1))] = l.times[i]
			i++
		}
		before += bits.OnesCount64(out.rows[k])
	}
	return out
}

// coalesced raises the timestamps at or below old to the latest of them. It returns p if that changes none.
func (p *deletePage) coalesced(old uint64) *deletePage {
	latest := p.minTS
	for _, ts := range p.laterTimes() {
		if ts <= old {
			latest = max(latest, ts)
		}
	}
	if latest == p.minTS {
		return p
	}
	times := make([]uint64, 0, deletePageRows)
	p.each(func(_ int, ts uint64) { times = append(times, max(ts, latest)) })
	return newDeletePage(p.rows, times)
}

// append appends the encoded page: its number, its bitmap, and the timestamps as differences to the earliest. There is one
// for each row, or one for all.
func (p *deletePage) append(dst []byte, number int) []byte {
	dst = binary.AppendUvarint(dst, uint64(number))
	for _, w := range p.rows {
		dst = binary.LittleEndian.AppendUint64(dst, w)
	}
	dst = binary.AppendUvarint(dst, p.minTS)
	if p.later == nil {
		return append(dst, 1, 0)
	}
	rows, times := p.count(), p.later.times
	dst = binary.AppendUvarint(dst, uint64(rows))
	// The earliest rows take a zero byte each, so only the later ones are written. Most of those have the latest timestamp.
	var latest [binary.MaxVarintLen64]byte
	size := binary.PutUvarint(latest[:], p.maxTS-p.minTS)
	at := len(dst) // where the rows of the next word begin, if all of its rows take one byte
	dst = append(dst, make([]byte, rows+(size-1)*len(times))...)
	for k, w := range p.later.rows {
		for ; w != 0; w &= w - 1 {
			field := dst[at+bits.OnesCount64(p.rows[k]&(w&-w-1)):]
			if times[0] == p.maxTS {
				at += copy(field, latest[:size]) - 1
			} else {
				at += binary.PutUvarint(field, times[0]-p.minTS) - 1
			}
			times = times[1:]
		}
		at += bits.OnesCount64(p.rows[k])
	}
	return dst[:at]
}
