package manifest

import (
	"encoding/binary"
	"fmt"

	"skein/internal/base/wire"
)

// A layout says how a range of row ids is arranged in segments and sorted runs. It has neither timestamps nor deletes, so
// one replica can send it to the others, which add their own.

// layoutTime stands for all commit timestamps of a layout.
const layoutTime = 1

// EncodeLayout returns the layout of whole groups of a manifest. newID gives the ids that its segments and runs are to have.
func EncodeLayout(entries []*Entry, newID func(old uint64) uint64) []byte {
	b, runs := binary.AppendUvarint([]byte{VersionSortedRuns}, uint64(len(entries))), []byte(nil)
	for i, s := range entries {
		bare := s.CommittedAllAt(layoutTime)
		bare.ID, bare.Dropped = newID(s.ID), 0
		b = wire.AppendBytes(binary.AppendUvarint(b, s.Key()), bare.Encode())
		if run := bare.Run(); run != nil && (i == 0 || entries[i-1].Run() != s.Run()) {
			run.ID = newID(run.ID)
			runs = wire.AppendBytes(runs, run.Encode())
		}
	}
	return AppendChecksum(append(b, runs...))
}

// DecodeLayout reverses EncodeLayout. The caller fills in each entry's Meta.
func DecodeLayout(record []byte) ([]*Entry, error) {
	r, _, err := OpenRecord(record, "layout")
	if err != nil {
		return nil, err
	}
	entries := make([]*Entry, r.Count(uint64(r.Len())))
	for i := range entries {
		entries[i], err = DecodeEntry(r.Uvarint(), r.Bytes())
		if err != nil {
			return nil, err
		}
		if i > 0 && entries[i].Key() <= entries[i-1].Key() {
			return nil, fmt.Errorf("layout: segment %d is out of order", entries[i].ID)
		}
	}
	for r.Err() == nil && r.Len() > 0 {
		if err := JoinRun(entries, r.Bytes()); err != nil {
			return nil, err
		}
	}
	if err := r.Done(); err != nil {
		return nil, fmt.Errorf("layout: %w", err)
	}
	return entries, CheckJoined(entries)
}

// SetCommits gives entries that no reader can see yet their commit timestamps. commits must cover all their ids.
func SetCommits(entries []*Entry, commits []IDCommit) {
	for from, to := range Groups(entries) {
		s := entries[from]
		if s.Member != nil {
			run := s.Run().WithCommits(commits)
			for _, member := range entries[from:to] {
				member.join(run)
			}
			continue
		}
		var runs []CommitRun
		for _, c := range commits[commitOf(commits, s.FirstRow) : commitOf(commits, s.LastRow())+1] {
			row := uint32(s.RowsBelow(c.ID))
			if last := len(runs) - 1; last >= 0 && runs[last].Row == row { // The segment has no row of the range before.
				runs = runs[:last]
			}
			runs = append(runs, CommitRun{row, c.TS})
		}
		timed := NewEntry(s.ID, s.Meta, s.FirstRow, runs)
		s.Commits, s.MinTS, s.MaxTS = runs, timed.MinTS, timed.MaxTS
	}
}

// CommitOf returns the timestamp of the range that has an id.
func CommitOf(commits []IDCommit, id uint64) uint64 { return commits[commitOf(commits, id)].TS }
