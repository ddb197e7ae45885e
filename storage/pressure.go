package storage

import (
	"cmp"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"skein/storage/internal/manifest"
)

const (
	// pressureEvery is how often the volume's free space is looked up.
	pressureEvery = 2 * time.Second
	// settleTime is how long compaction and garbage collection may take to return space.
	// They get twice as long while they are at work.
	settleTime = 15 * time.Second

	// Writes are in danger below dangerBytes beyond the reserve, plus a hundredth of the volume up to maxDangerMargin.
	// A node refuses rows a little below dangerBytes. The margin lasts while compaction returns the space.
	dangerBytes, maxDangerMargin = 192 << 20, 8 << 30
)

// NegligibleHistory is the size below which a replica's unarchived history always stays. Its space would save no write.
const NegligibleHistory = 64 << 10

// Danger returns how many bytes must be freed so that writes are not about to be refused, or 0.
func (s Space) Danger() uint64 {
	return uint64(max(min(s.Total/100, maxDangerMargin)-s.Spare(dangerBytes), 0))
}

// Shortage returns how many bytes must be freed to reach Options.HistoryMinFree, or 0. As in df, size is the used bytes
// plus the available bytes.
func (s *Store) Shortage(available, size uint64) uint64 {
	wanted := size / 100 * uint64(s.opts.HistoryMinFree)
	return wanted - min(wanted, available)
}

// pressure tracks the history that was discarded for lack of disk space.
type pressure struct {
	// short is set while the space of discarded history may not be reclaimed yet.
	short atomic.Bool
	// pendingBytes is the size of that history. It counts as free until settled, so that no more is discarded than
	// necessary. Only the maintenance goroutine uses the fields from here on.
	pendingBytes uint64
	settled      time.Time
	warned       string // the last message in the log
}

// relieve discards enough history to cover the volume's shortage. What an archive still needs goes last, and only as far
// as writes are in danger. It reports whether that created work for compaction.
func (s *Store) relieve(available, size uint64, compacting bool) bool {
	p, now := &s.pressure, s.opts.Now()
	defer func() { p.short.Store(p.pendingBytes > 0) }()
	if !now.Before(p.settled) && (!compacting && !s.db.Collecting() || now.Sub(p.settled) >= settleTime) {
		p.pendingBytes = 0
	}
	shortage := s.Shortage(available, size)
	danger := Space{Free: int64(available), Total: int64(size), Reserve: s.opts.ReserveBytes}.Danger()
	before := p.pendingBytes
	p.shed(s, available, shortage, archivedOnly, "the volume is low on space: discarding the oldest history")
	p.shed(s, available, min(shortage, danger), unlessNegligible, "writes are in danger: discarding history that an archive still needs")
	if before == 0 && p.pendingBytes > 0 {
		p.settled = now.Add(settleTime)
	}
	return p.pendingBytes > before
}

// shedBound returns the timestamp up to which a tablet's history may be discarded.
type shedBound func(*Tablet, Retention) uint64

func archivedOnly(_ *Tablet, r Retention) uint64 { return cmp.Or(r.Unarchived, math.MaxUint64) }

func unlessNegligible(t *Tablet, r Retention) uint64 {
	bytes := t.HistoryBytes()
	if r.Retired != 0 || len(r.Columns) > 0 {
		bytes += t.LiveBytes()
	}
	if bytes < NegligibleHistory {
		return archivedOnly(t, r)
	}
	return math.MaxUint64
}

// shed discards history within a bound until the wanted bytes are pending: shortest retention first, and then oldest first.
func (p *pressure) shed(s *Store, available, wanted uint64, bound shedBound, warning string) {
	if wanted <= p.pendingBytes {
		return
	}
	limit := s.capToRetained(timestampOf(s.opts.Now().Add(-s.opts.DeletedHistory)))
	last, bytes := lastToDiscard(s.historyPieces(bound), limit, wanted-p.pendingBytes)
	for _, t := range s.openTablets() {
		if r, known := s.retentionOf(t.Table()); known && r.Period < last.period {
			raise(&t.expiry.shed, min(limit, bound(t, r)))
		} else if known && r.Period == last.period {
			raise(&t.expiry.shed, min(last.deleted, bound(t, r)))
		}
	}
	if bytes > 0 && (p.pendingBytes == 0 || p.warned != warning) {
		p.warned = warning
		s.log.Warn(warning, "free_bytes", available, "history_bytes", bytes,
			"oldest", time.UnixMicro(int64(last.deleted>>logicalBits)).UTC(), "retention", last.period)
	}
	p.pendingBytes += bytes
}

// historyPiece is deleted rows, a dropped column or a retired table that can be freed together.
type historyPiece struct {
	period         time.Duration // the retention of its table
	deleted, bytes uint64
	retired        bool // It belongs to a retired table.
	shed           bool // It is already discarded.
}

// lastToDiscard returns the retention and timestamp up to which history must be discarded to free the wanted bytes, and
// the bytes that this frees. Rows deleted after limit stay for running readers. They can be discarded soon, so no
// history with a longer retention is discarded in their place.
func lastToDiscard(pieces []historyPiece, limit, wanted uint64) (last historyPiece, bytes uint64) {
	soon, period := uint64(0), time.Duration(0)
	for _, piece := range pieces {
		if piece.period > period && bytes+soon >= wanted {
			return historyPiece{period: period, deleted: limit}, bytes
		}
		switch period = piece.period; {
		case piece.shed:
		case piece.deleted > limit:
			soon += piece.bytes
		default:
			if bytes += piece.bytes; bytes >= wanted {
				return piece, bytes
			}
		}
	}
	if bytes+soon < wanted {
		period = math.MaxInt64
	}
	return historyPiece{period: period, deleted: limit}, bytes
}

// RowHistory returns, by retention, the bytes of deleted rows and dropped columns that the store can discard under disk
// pressure. It excludes retired tables, and what an archive still needs.
func (s *Store) RowHistory() map[time.Duration]uint64 {
	bytes := map[time.Duration]uint64{}
	for _, piece := range s.historyPieces(archivedOnly) {
		if !piece.retired {
			bytes[piece.period] += piece.bytes
		}
	}
	return bytes
}

// historyPieces lists the history within a bound that no open transaction needs, in the order in which it is discarded.
func (s *Store) historyPieces(bound shedBound) (pieces []historyPiece) {
	for _, t := range s.openTablets() {
		r, known := s.retentionOf(t.Table())
		if !known {
			continue
		}
		shed, needed := t.expiry.shed.Load(), s.capToRetained(bound(t, r))
		add := func(deleted, bytes uint64) {
			if deleted != 0 && deleted <= needed {
				pieces = append(pieces, historyPiece{r.Period, deleted, bytes, r.Retired != 0, deleted <= shed})
			}
		}
		add(r.Retired, t.LiveBytes()-min(t.LiveBytes(), t.ColdBytes())) // The meta group drops such a table for the same reason.
		v := t.views.current()
		stored := v.storedBytes()
		for _, seg := range v.manifest {
			if isCold(seg) { // Its history takes no room here.
				continue
			}
			add(seg.LastDelete(), stored.deleted(seg))
			for _, d := range r.Columns {
				if at := seg.Meta.ColumnIndex(d.Column.ID); at >= 0 {
					add(d.Dropped, uint64(seg.Meta.Columns[at].Chunk.Size))
				}
			}
		}
		for _, h := range v.history.segments {
			for _, deleted := range h.Deleted[1:] {
				add(deleted, stored.of(h.ID, h.Meta)/manifest.Shares)
			}
		}
	}
	slices.SortFunc(pieces, func(a, b historyPiece) int {
		return cmp.Or(cmp.Compare(a.period, b.period), cmp.Compare(a.deleted, b.deleted))
	})
	return pieces
}
