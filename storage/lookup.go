package storage

import (
	"bytes"
	"slices"

	"skein/columnar"
	"skein/internal/types/rowid"
	"skein/storage/internal/bucket"
	"skein/storage/internal/chunks"
	"skein/storage/internal/scan"
	"skein/storage/internal/segment"
)

// Row is one row that LookUp has found.
type Row struct {
	ID      uint64
	Columns []*columnar.Vector // each has one value, and must not be modified
}

// LookUp returns the row that has an encoded primary key at a timestamp, or nil. It includes the writes of own, which may
// be nil. Only the Table, Columns and DefaultOf of opts count.
//
// LookUp has the requirements and the errors of Snapshot. But it returns an *InDoubtError only for the prepared
// transactions that may change this row, so it does not wait for the writers of other rows.
func (t *Tablet) LookUp(ts uint64, own *Uncommitted, key []byte, opts ScanOptions) (*Row, error) {
	if err := t.Err(); err != nil {
		return nil, err
	}
	s := &Snapshot{tablet: t, ts: ts, view: t.views.pin()}
	defer s.Release()
	err := s.view.inRange(t.id, ts)
	if err == nil {
		err = s.loadHistory(ts)
	}
	if err == nil && own != nil {
		err = s.overlay(own)
	}
	if err != nil {
		return nil, err
	}
	row, err := s.readRow(key, &opts)
	if err != nil {
		return nil, err
	}
	var doubt []InDoubt
	for i, p := range s.view.prepared {
		if ts > p.Floor && s.view.writeSets[i].mayChange(key, row) {
			doubt = append(doubt, p)
		}
	}
	if len(doubt) > 0 {
		return nil, &InDoubtError{Tablet: t.id, Txns: doubt}
	}
	return row, nil
}

func (s *Snapshot) readRow(key []byte, opts *ScanOptions) (*Row, error) {
	r, err := s.readerFor(opts)
	if err != nil {
		return nil, err
	}
	database := s.tablet.store.db.NewReader()
	defer database.Close()
	counting := r.Counting(&chunks.Tally{Bucket: bucket.Tally{Meter: opts.Meter}})
	r = counting.Through(database.Read)
	seg, at, id, err := scan.FindKey(scanSource{s}, r, key)
	if seg == nil {
		return nil, err
	}
	row := &Row{ID: id, Columns: make([]*columnar.Vector, len(opts.Columns))}
	r.CountScanned(seg.Meta, opts.Columns, 1)
	r.PrefetchRows(seg.ID, seg.Meta, opts.Columns, chunks.Rows{From: at, To: at + 1})
	for i, c := range opts.Columns {
		row.Columns[i], err = r.ColumnRange(seg.ID, seg.Meta, c, at, at+1)
		if err != nil {
			return nil, err
		}
	}
	return row, nil
}

// writeSet bounds what a prepared transaction changes. It is immutable.
type writeSet struct {
	truncates bool
	deleted   *rowid.Set
	inserted  []*segment.KeyMeta // of each segment
}

// writeSet must not be called before the transaction is prepared.
func (t *transaction) writeSet() *writeSet {
	if t.writes == nil {
		t.writes = &writeSet{truncates: t.truncates(), deleted: &t.effect.rows}
		for _, s := range t.segments {
			t.writes.inserted = append(t.writes.inserted, s.meta.Key)
		}
	}
	return t.writes
}

// mayChange reports whether the transaction may insert a key, or delete the row that has it. row may be nil.
func (w *writeSet) mayChange(key []byte, row *Row) bool {
	return w.truncates || row != nil && w.deleted.Contains(row.ID) || slices.ContainsFunc(w.inserted, func(k *segment.KeyMeta) bool {
		return k == nil || bytes.Compare(k.Min, key) <= 0 && bytes.Compare(key, k.Max) <= 0
	})
}
