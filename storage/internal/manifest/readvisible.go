package manifest

import (
	"math/bits"
	"slices"

	"skein/storage/internal/segment"
)

// This file decides visibility for any entry. A sorted run keeps its commit timestamps by RowID, so a reader below the
// latest of them needs the ids of a member.

// needsIDs reports whether the rows that were committed by ts depend on stored ids.
func (s *Entry) needsIDs(ts uint64) bool { return s.Member != nil && s.MaxTS > ts }

// VisibleWithID is Visible for a row whose id the caller knows.
func (s *Entry) VisibleWithID(row int, id, ts uint64) bool {
	if !s.needsIDs(ts) {
		return s.Visible(row, ts)
	}
	deleted := s.deletedAt(row)
	return s.Member.Run.CommittedAt(id) <= ts && (deleted == 0 || deleted > ts)
}

// ReadVisibleRows is VisibleRows for any entry.
func (s *Entry) ReadVisibleRows(r IDReader, ts uint64) (rows int, _ error) {
	if !s.needsIDs(ts) {
		return s.VisibleRows(ts), nil
	}
	var selector Selector
	for from := 0; from < s.Meta.Rows; from += segment.BlockRows {
		_, n, err := selector.ReadVisible(r, s, ts, from, min(from+segment.BlockRows, s.Meta.Rows))
		if err != nil {
			return 0, err
		}
		rows += n
	}
	return rows, nil
}

// ReadVisible is Visible for any entry.
func (s *Selector) ReadVisible(r IDReader, seg *Entry, ts uint64, from, to int) (visible []uint64, n int, err error) {
	if !seg.needsIDs(ts) {
		visible, n = s.Visible(seg, ts, from, to)
		return visible, n, nil
	}
	if run := seg.Member.Run; s.bounds.run != run || s.bounds.ts != ts {
		early, late := run.CommittedBy(ts)
		s.bounds = commitBounds{run, ts, early, late}
	}
	if visible, n = s.Visible(&Entry{Deletes: seg.Deletes}, ts, from, to); n == 0 || seg.Member.MaxID < s.bounds.early {
		return visible, n, nil
	}
	s.ids, err = seg.ReadIDs(r, s.ids[:0], from, to)
	if err != nil {
		return nil, 0, err
	}
	undeleted, words := visible, (to-from+63)/64
	s.words, n = slices.Grow(s.words[:0], words)[:words], 0
	for k := range s.words {
		word := s.bounds.committed(s.ids[k<<6 : min(k<<6+64, to-from)])
		if undeleted != nil {
			word &= undeleted[k]
		}
		s.words[k], n = word, n+bits.OnesCount64(word)
	}
	if n == to-from {
		return nil, n, nil
	}
	return s.words, n, nil
}

// commitBounds is a result of Run.CommittedBy.
type commitBounds struct {
	run             *Run
	ts, early, late uint64
}

// committed returns the bitmap of those of up to 64 ids that were committed by the timestamp.
func (b *commitBounds) committed(ids []int64) (word uint64) {
	for i, id := range ids {
		past := uint64(id) - b.early
		if word |= past >> 63 << (i & 63); past < b.late-b.early && b.run.CommittedAt(uint64(id)) <= b.ts {
			word |= 1 << (i & 63)
		}
	}
	return word
}

// CommittedAllAt returns a copy of the entry in which all rows have one commit timestamp.
func (s *Entry) CommittedAllAt(ts uint64) *Entry {
	if run := s.Run(); run != nil {
		return s.InRun(run.WithCommits([]IDCommit{{TS: ts}}))
	}
	out := *s
	out.Commits, out.MinTS, out.MaxTS = []CommitRun{{TS: ts}}, ts, ts
	return &out
}
