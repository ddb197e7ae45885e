package storage

import (
	"cmp"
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

// Shortage returns how many bytes a volume lacks of the free share below which history gives
// way, or 0. As in df, the size is the used bytes plus the available ones.
func (s *Store) Shortage(available, size uint64) uint64 {
	wanted := size / 100 * uint64(s.opts.HistoryMinFree)
	return wanted - min(wanted, available)
}

// pressure is how far history has given way for lack of space.
type pressure struct {
	// shed is the timestamp up to which all tablets discard their deleted rows.
	shed atomic.Uint64
	// short says that history was given up whose space may not be back yet.
	short atomic.Bool
	// promised is the size of the history that was given up and whose space may not be back yet.
	// It counts as free until settled. Only the maintenance goroutine uses these two.
	promised uint64
	settled  time.Time
}

// relieve gives up the oldest history of all tablets, as much as the volume lacks. It reports
// whether compaction has work because of that.
func (s *Store) relieve(available, size uint64, compacting bool) bool {
	p, now := &s.pressure, s.opts.Now()
	defer func() { p.short.Store(p.promised > 0) }()
	if !now.Before(p.settled) && (!compacting && !s.db.Collecting() || now.Sub(p.settled) >= settleTime) {
		p.promised = 0
	}
	shortage := s.Shortage(available, size)
	if shortage <= p.promised {
		return false
	}
	shed, limit := p.shed.Load(), s.spared(timestampOf(now.Add(-s.opts.DeletedHistory)))
	upTo, bytes := limit, uint64(0)
	for _, piece := range s.historyByAge(shed, limit) {
		if bytes += piece.bytes; p.promised+bytes >= shortage {
			upTo = piece.deleted
			break
		}
	}
	raise(&p.shed, upTo)
	if bytes == 0 {
		return false
	}
	if p.promised == 0 {
		p.settled = now.Add(settleTime)
		s.log.Warn("the volume is short of space: the oldest history gives way", "free_bytes", available, "history_bytes", bytes,
			"oldest", time.UnixMicro(int64(upTo>>logicalBits)).UTC())
	}
	p.promised += bytes
	return true
}

// historyPiece is deleted rows or a dropped column that can be freed together.
type historyPiece struct{ deleted, bytes uint64 }

// historyByAge lists the history that was deleted after one timestamp and up to another, oldest first.
func (s *Store) historyByAge(after, upTo uint64) (pieces []historyPiece) {
	add := func(deleted, bytes uint64) {
		if deleted > after && deleted <= upTo {
			pieces = append(pieces, historyPiece{deleted, bytes})
		}
	}
	for _, t := range s.openTablets() {
		r, _ := s.retentionOf(t.Table())
		if r.Retired != 0 {
			add(r.Retired, t.LiveBytes()) // The meta group drops such a table for the same reason.
		}
		v := t.view.Load()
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
	slices.SortFunc(pieces, func(a, b historyPiece) int { return cmp.Compare(a.deleted, b.deleted) })
	return pieces
}
