package manifest

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"sort"

	"skein/internal/base/wire"
	"skein/storage/internal/segment"
)

// Encode returns the run's record.
func (r *Run) Encode() []byte {
	b := append([]byte{VersionSortedRuns}, wire.BigEndian64(r.ID)...)
	for _, n := range []uint64{r.First, r.Last - r.First, uint64(r.MapBytes), uint64(len(r.mapFirsts))} {
		b = binary.AppendUvarint(b, n)
	}
	for _, id := range r.mapFirsts {
		b = binary.AppendUvarint(b, id-r.First)
	}
	b = binary.AppendUvarint(b, uint64(len(r.Commits)))
	var last IDCommit
	for _, c := range r.Commits {
		b, last = binary.AppendVarint(binary.AppendUvarint(b, c.ID-last.ID), int64(c.TS-last.TS)), c
	}
	return AppendChecksum(b)
}

func decodeRun(value []byte) (*Run, error) {
	r, _, err := OpenRecord(value, "sorted run")
	if err != nil {
		return nil, err
	}
	run := &Run{ID: r.BigEndian64(), First: r.Uvarint()}
	run.Last, run.MapBytes = run.First+r.Uvarint(), r.Count(math.MaxInt32)
	for range r.Count(uint64(r.Len())) {
		run.mapFirsts = append(run.mapFirsts, run.First+r.Uvarint())
	}
	commits := make([]IDCommit, r.Count(uint64(r.Len())))
	var last IDCommit
	ordered := run.First <= run.Last && run.Last <= math.MaxInt64 && slices.IsSorted(run.mapFirsts)
	for i := range commits {
		commits[i] = IDCommit{last.ID + r.Uvarint(), last.TS + uint64(r.Varint())}
		ordered, last = ordered && last.ID <= commits[i].ID && commits[i].ID <= run.Last, commits[i]
	}
	if err := r.Done(); err != nil {
		return nil, fmt.Errorf("sorted run: %w", err)
	}
	if !ordered || len(commits) == 0 || commits[0].ID > run.First {
		return nil, errors.New("sorted run: the row ids do not ascend from the first row")
	}
	return run.WithCommits(commits), nil
}

// JoinRun decodes the record of a run, and completes its members among the results of DecodeEntry.
func JoinRun(entries []*Entry, record []byte) error {
	run, err := decodeRun(record)
	if err != nil {
		return err
	}
	at := sort.Search(len(entries), func(i int) bool { return entries[i].FirstRow >= run.First })
	if at == len(entries) || entries[at].FirstRow != run.First {
		return fmt.Errorf("the sorted run from row %d has no segment", run.First)
	}
	for ; at < len(entries) && entries[at].FirstRow == run.First; at++ {
		if entries[at].Member == nil {
			return fmt.Errorf("segment %d lies in a sorted run without being its member", entries[at].ID)
		}
		entries[at].join(run)
	}
	return nil
}

// CheckJoined returns an error if JoinRun has not completed all members.
func CheckJoined(entries []*Entry) error {
	for _, s := range entries {
		if s.Member != nil && s.Member.Run == nil {
			return fmt.Errorf("the sorted run of segment %d is missing", s.ID)
		}
	}
	return nil
}

// encodeWithoutMap returns the record of the run as a history segment keeps it, which outlives the id map.
func (r *Run) encodeWithoutMap() []byte {
	return (&Run{First: r.First, Last: r.Last, Commits: r.Commits}).Encode()
}

// These flags say what follows in an entry's record of VersionSortedRuns.
const (
	hasOrder = 1 << iota
	hasMember
)

func (s *Entry) appendSorting(b []byte) []byte {
	flags := len(b)
	if b = append(b, 0); s.Order != nil {
		b[flags] |= hasOrder
		b = s.Order.append(b)
	}
	if m := s.Member; m != nil {
		b[flags] |= hasMember
		for _, n := range []uint64{uint64(m.Number), m.MinID, m.MaxID, uint64(m.firstCell), uint64(len(m.cells))} {
			b = binary.AppendUvarint(b, n)
		}
		for _, row := range m.cells {
			b = binary.AppendUvarint(b, uint64(row))
		}
	}
	return b
}

func readSorting(r *wire.Reader) (o *Order, m *Member) {
	flags := r.Byte()
	if flags&hasOrder != 0 {
		o = readOrder(r)
	}
	if flags&hasMember != 0 {
		m = &Member{Number: r.Count(maxCells), MinID: r.Uvarint(), MaxID: r.Uvarint(), firstCell: r.Count(maxCells)}
		for range r.Count(uint64(r.Len())) {
			m.cells = append(m.cells, r.Count(segment.MaxRows))
		}
	}
	return o, m
}
