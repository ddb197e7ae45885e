package scan

import (
	"context"

	"skein/columnar"
	"skein/storage/internal/segment"
)

// KeepOrder makes the scanner take the scan's blocks in stored order. It must be called on all scanners of the scan,
// before any reads. begin must return the result of claim, and exclude the claims of the other scanners meanwhile.
// Each batch belongs to the scanner's last successful claim.
//
// All scanners then work on one segment, so that their batches need little reordering. They decode the following
// segments in advance, at most one for each scanner.
func (s *Scanner) KeepOrder(begin func(claim func() bool) bool) {
	s.queue.cursor.scanners++
	r := &orderedReader{Scanner: s}
	claim := r.claim
	r.begin = func() bool { return begin(claim) }
	s.inOrder = r
}

// orderedCursor is the position of the scanners that keep the order. Only their claims use it.
type orderedCursor struct {
	scanners int
	reading  int // the first unit with an unclaimed block
	decoding int // the first unit that no scanner was told to decode
}

// orderedReader is the state of one such scanner.
type orderedReader struct {
	*Scanner
	begin func() bool
	block int // of Scanner.unit
}

// claim sets the reader's unit. It returns true with a block of it, and false if the unit is only to be decoded.
// The unit is nil at the end.
func (r *orderedReader) claim() bool {
	at, units := &r.queue.cursor, r.queue.units
	if u := r.unit; u != nil {
		u.users--
		u.releaseIfRead()
	}
	for ; at.reading < len(units); at.reading++ {
		for at.decoding < min(at.reading+at.scanners, len(units)) {
			u := units[at.decoding]
			// Runtime filters may skip a whole unit.
			at.decoding++
			if at.decoding > at.reading+1 && !u.sparse && u.standIn == nil && len(r.tests) == 0 {
				r.use(u)
				return false
			}
			if at.decoding == 1 {
				break // The first rows do not wait for later segments.
			}
		}
		u := units[at.reading]
		for u.keep() && u.next.Load() < u.end {
			r.block = int(u.next.Add(1) - 1)
			if !u.skips(r.block) {
				r.use(u)
				return true
			}
		}
		u.releaseIfRead()
	}
	r.unit = nil
	return false
}

func (r *orderedReader) use(u *scanUnit) {
	r.unit, r.scan = u, u.scan
	u.users++
}

func (u *scanUnit) releaseIfRead() {
	if u.users == 0 && u.next.Load() >= u.end {
		u.release()
	}
}

func (r *orderedReader) next(ctx context.Context) (*columnar.Batch, error) {
	for ctx.Err() == nil {
		claimed := r.begin()
		if claimed {
			if err := r.loadMeta(); err != nil {
				return nil, err
			}
		}
		switch u := r.unit; {
		case u == nil:
			r.dropBuffers()
			return nil, nil
		case !claimed:
			r.prefetch(u)
		case r.unwanted(r.block):
			u.skipped.Add(1)
		default:
			batch, err := r.batch(u, max(r.block*segment.BlockRows, u.from), min((r.block+1)*segment.BlockRows, u.to))
			if batch != nil || err != nil {
				return batch, err
			}
		}
	}
	return nil, context.Cause(ctx)
}
