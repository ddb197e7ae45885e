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
)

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
	// necessary. Only the maintenance goroutine uses these two fields.
	pendingBytes uint64
	settled      time.Time
}

// relieve discards enough history to cover the volume's shortage: shortest retention first, and then oldest first. It
// reports whether that created work for compaction.
func (s *Store) relieve(available, size uint64, compacting bool) bool {
	p, now := &s.pressure, s.opts.Now()
	defer func() { p.short.Store(p.pendingBytes > 0) }()
	if !now.Before(p.settled) && (!compacting && !s.db.Collecting() || now.Sub(p.settled) >= settleTime) {
		p.pendingBytes = 0
	}
	shortage := s.Shortage(available, size)
	if shortage <= p.pendingBytes {
		return false
	}
	limit := s.capToRetained(timestampOf(now.Add(-s.opts.DeletedHistory)))
	last, bytes := lastToDiscard(s.historyPieces(), limit, shortage-p.pendingBytes)
	for _, t := range s.openTablets() {
		if r, known := s.retentionOf(t.Table()); known && r.Period < last.period {
			raise(&t.expiry.shed, limit)
		} else if known && r.Period == last.period {
			raise(&t.expiry.shed, last.deleted)
		}
	}
	if bytes == 0 {
		return false
	}
	if p.pendingBytes == 0 {
		p.settled = now.Add(settleTime)
		s.log.Warn("the volume is low on space: discarding the oldest history", "free_bytes", available, "history_bytes", bytes,
			"oldest", time.UnixMicro(int64(last.deleted>>logicalBits)).UTC(), "retention", last.period)
	}
	p.pendingBytes += bytes
	return true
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
// pressure. It excludes retired tables.
func (s *Store) RowHistory() map[time.Duration]uint64 {
	bytes := map[time.Duration]uint64{}
	for _, piece := range s.historyPieces() {
		if !piece.retired {
			bytes[piece.period] += piece.bytes
		}
	}
	return bytes
}

// historyPieces lists the history that no open transaction needs, in the order in which it is discarded.
func (s *Store) historyPieces() (pieces []historyPiece) {
	needed := s.capToRetained(math.MaxUint64)
	for _, t := range s.openTablets() {
		r, known := s.retentionOf(t.Table())
		if !known {
			continue
		}
		shed := t.expiry.shed.Load()
		add := func(deleted, bytes uint64) {
			if deleted != 0 && deleted <= needed {
				pieces = append(pieces, historyPiece{r.Period, deleted, bytes, r.Retired != 0, deleted <= shed})
			}
		}
		add(r.Retired, t.LiveBytes()) // The meta group drops such a table for the same reason.
		v := t.views.current()
		stored := v.storedBytes()
		for _, seg := range v.manifest {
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
