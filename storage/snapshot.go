package storage

import (
	"sync"
	"sync/atomic"

	"skein/catalog"
	"skein/storage/internal/chunks"
	"skein/storage/internal/manifest"
)

// Snapshot is the rows of a tablet that were committed at or before one
// timestamp. It pins their data until it is released. Safe for concurrent use.
type Snapshot struct {
	tablet  *Tablet
	ts      uint64
	view    *view
	history []*manifest.Entry // the history segments that it needs
	list    sync.Once
	listed  []*manifest.Entry // see segments
	release sync.Once
	held    atomic.Int64 // bytes of decoded chunks that scans hold and the cache does not keep

	assumed []*manifest.Entry // of prepared transactions, for ScanChanges; see ReadCheckSnapshot

	buffered *manifest.Entry // of Uncommitted.Buffered, or nil
	// staged has the FirstRow of each uncommitted segment, in the order of writing. The manifest ends with them, but in
	// the order in which they were staged.
	staged []uint64
}

// Snapshot pins the state at a timestamp. It returns an *InDoubtError if a prepared transaction could still commit at
// or below ts, and a *SealedError if ts is above the tablet's seal. If ts is below the horizon, it returns error 40001,
// which wraps a *TooOldError.
//
// The caller must ensure that no later log entry commits at or below ts, other than those of prepared transactions. The
// tablet does not track reads; see command.Hold.
func (t *Tablet) Snapshot(ts uint64) (*Snapshot, error) {
	if err := t.Err(); err != nil {
		return nil, err
	}
	v := t.views.pin()
	s := &Snapshot{tablet: t, ts: ts, view: v}
	err := v.readable(t.id, ts)
	if err == nil {
		err = s.loadHistory(ts)
	}
	if err != nil {
		s.Release()
		return nil, err
	}
	return s, nil
}

// segments returns the segments that may have a visible row. The list is built lazily, because point lookups do not
// need it.
func (s *Snapshot) segments() []*manifest.Entry {
	s.list.Do(func() {
		for _, list := range [...][]*manifest.Entry{s.history, s.inWrittenOrder()} {
			for _, seg := range list {
				if seg.MinTS <= s.ts && !seg.AllDeleted(s.ts) {
					s.listed = append(s.listed, seg)
				}
			}
		}
	})
	return s.listed
}

func (v *view) readable(id catalog.TabletID, ts uint64) error {
	var doubt []InDoubt
	for _, p := range v.prepared {
		if ts > p.Floor {
			doubt = append(doubt, p)
		}
	}
	if len(doubt) > 0 {
		return &InDoubtError{Tablet: id, Txns: doubt}
	}
	return v.inRange(id, ts)
}

// inRange fails for a timestamp above the seal or below the horizon.
func (v *view) inRange(id catalog.TabletID, ts uint64) error {
	if v.seal.sealed != 0 && ts > v.seal.sealed {
		return &SealedError{Tablet: id, Sealed: v.seal.sealed}
	}
	if ts < v.horizon {
		return tooOld(id, ts, v.horizon)
	}
	return nil
}

// Release unpins the data. The snapshot's scanners must not be used afterwards. Release is idempotent.
func (s *Snapshot) Release() {
	s.release.Do(func() {
		t := s.tablet
		s.hold(-s.held.Load()) // of scans that were not read to their end
		if b := s.buffered; b != nil {
			t.store.cache.DropSegment(s.view.instance, b.ID)
			for at := range b.Meta.Columns {
				t.store.cache.DropColumn(chunks.ColumnKey(s.view.instance, b.ID, b.Meta, at))
			}
		}
		t.unpin(s.view)
	})
}

// hold charges n bytes that scans hold to the cache's budget.
func (s *Snapshot) hold(n int64) {
	if n != 0 {
		s.held.Add(n)
		s.tablet.store.cache.Charge(n)
	}
}

// Timestamp returns the snapshot's read timestamp.
func (s *Snapshot) Timestamp() uint64 { return s.ts }

// LastCommit is the greatest timestamp of a commit that the tablet had applied.
func (s *Snapshot) LastCommit() uint64 { return s.view.lastTS }

// Err returns why the tablet has stopped, or nil. The data of a stopped tablet may be deleted despite the pin.
func (s *Snapshot) Err() error { return s.tablet.Err() }

// Applied is the log index that the snapshot reflects.
func (s *Snapshot) Applied() uint64 { return s.view.applied }

// Rows is how many rows the snapshot holds. If the ids of a sorted run are needed and damaged, it reports that damage to the
// store, and counts the segment's present rows.
func (s *Snapshot) Rows() (n uint64) {
	r := s.tablet.store.reader(s.tablet.Table(), s.view)
	for _, seg := range s.segments() {
		rows, err := seg.ReadVisibleRows(r, s.ts)
		if err != nil {
			rows = seg.LiveRows()
		}
		n += uint64(rows)
	}
	return n
}
