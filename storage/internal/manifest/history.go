package manifest

import (
	"encoding/binary"
	"fmt"
	"slices"
	"unsafe"

	"skein/internal/base/wire"
	"skein/storage/internal/segment"
)

// Shares is the number of equal parts into which a HistorySegment's rows are divided by age.
const Shares = 16

// HistorySegment describes a segment whose rows are all deleted, and which only historical reads need. Its row ids and
// timestamps stay on disk, as an encoded Entry, until such a read. It is immutable.
type HistorySegment struct {
	ID    uint64
	Meta  *segment.Meta // nil in the result of DecodeHistorySegment
	MinTS uint64        // earliest commit timestamp
	// Deleted has the quantiles of the delete timestamps, from the earliest to the latest.
	Deleted [Shares + 1]uint64
}

// NewHistorySegment describes an entry without live rows.
func NewHistorySegment(s *Entry) *HistorySegment {
	h := &HistorySegment{ID: s.ID, Meta: s.Meta, MinTS: s.MinTS}
	times := s.DeleteTimes()
	slices.Sort(times)
	h.Deleted[0] = times[0]
	for i := 1; i <= Shares; i++ {
		h.Deleted[i] = times[(i*len(times)-1)/Shares]
	}
	return h
}

// End returns the timestamp from which no row is visible.
func (h *HistorySegment) End() uint64 { return h.Deleted[Shares] }

// SharesDeleted returns how many of the Shares were wholly deleted at or before ts.
func (h *HistorySegment) SharesDeleted(ts uint64) (n int) {
	for n < Shares && h.Deleted[n+1] <= ts {
		n++
	}
	return n
}

// Bytes returns the encoded size of the segment.
func (h *HistorySegment) Bytes() uint64 { return uint64(h.Meta.HeaderBytes + h.Meta.ChunkBytes) }

// Encode returns the segment's record.
func (h *HistorySegment) Encode() []byte {
	b, last := binary.AppendUvarint([]byte{VersionHistory}, h.MinTS), uint64(0)
	for _, ts := range h.Deleted {
		b, last = binary.AppendUvarint(b, ts-last), ts
	}
	return AppendChecksum(b)
}

// DecodeHistorySegment reverses HistorySegment.Encode. The caller fills in Meta.
func DecodeHistorySegment(id uint64, value []byte) (*HistorySegment, error) {
	r, _, err := OpenRecord(value, "history segment")
	if err != nil {
		return nil, err
	}
	h, last := &HistorySegment{ID: id, MinTS: r.Uvarint()}, uint64(0)
	for i := range h.Deleted {
		last += r.Uvarint()
		h.Deleted[i] = last
	}
	return h, r.Done()
}

// WithOwnCommits returns a member without the commits of its run in which it has no row. Each history segment stores them.
func (s *Entry) WithOwnCommits(r IDReader) (*Entry, error) {
	run := s.Run()
	if run == nil || len(run.Commits) == 1 {
		return s, nil
	}
	ids, err := s.ReadIDs(r, nil, 0, s.Meta.Rows)
	if err != nil {
		return nil, err
	}
	var used Rows
	for _, id := range ids {
		used.Add(commitOf(run.Commits, uint64(id)))
	}
	var own []IDCommit
	for i := range used.All() {
		own = append(own, run.Commits[i])
	}
	own[0].ID = run.First
	return s.InRun(run.WithCommits(own)), nil
}

// EncodeWhole returns one record with the entry and its delete bitmap.
func (s *Entry) EncodeWhole() []byte {
	b := wire.AppendBytes(binary.AppendUvarint([]byte{VersionHistory}, s.Key()), s.Encode())
	var marks []byte
	if s.Deletes != nil {
		marks = s.Deletes.Encode()
	}
	if b = wire.AppendBytes(b, marks); s.Member != nil {
		b[0] = VersionSortedRuns
		b = wire.AppendBytes(b, s.Member.Run.encodeWithoutMap())
	}
	return AppendChecksum(b)
}

// DecodeWhole reverses Entry.EncodeWhole. The result keeps nothing of value.
func DecodeWhole(meta *segment.Meta, value []byte) (*Entry, error) {
	r, version, err := OpenRecord(value, "row history")
	if err != nil {
		return nil, err
	}
	first, record, marks := r.Uvarint(), r.Bytes(), r.Bytes()
	var run []byte
	if version >= VersionSortedRuns {
		run = r.Bytes()
	}
	if err := r.Done(); err != nil {
		return nil, fmt.Errorf("row history: %w", err)
	}
	s, err := DecodeEntry(first, record)
	if err == nil && s.Member != nil {
		err = JoinRun([]*Entry{s}, run)
	}
	if err != nil {
		return nil, err
	}
	pages := DeletePages{}
	if len(marks) > 0 {
		if err := ReadDeletePages(marks, pages); err != nil {
			return nil, err
		}
	}
	s.Meta = meta
	s.Deletes, err = AssembleDeleteBitmap(meta.Rows, pages)
	return s, err
}

// MemorySize estimates the memory of the entry's ids and times.
func (s *Entry) MemorySize() int64 {
	n := int(unsafe.Sizeof(*s)) + len(s.Commits)*int(unsafe.Sizeof(CommitRun{}))
	if run := s.Run(); run != nil {
		n += int(unsafe.Sizeof(*run.recent)) + len(run.Commits)*int(unsafe.Sizeof(IDCommit{}))
	}
	if r := s.RowIDs; r != nil {
		n += len(r.runs)*int(unsafe.Sizeof(IDRun{})) + 12*len(r.words)
	}
	if s.Deletes != nil {
		for _, p := range s.Deletes.pages {
			if p != nil {
				n += int(unsafe.Sizeof(*p))
			}
			if times := p.laterTimes(); times != nil {
				n += int(unsafe.Sizeof(*p.later)) + 8*len(times)
			}
		}
	}
	return int64(n)
}

// LastDelete returns the latest timestamp at which rows were deleted, or 0.
func (s *Entry) LastDelete() uint64 {
	if s.Dropped != 0 || s.Deletes == nil {
		return s.Dropped
	}
	return s.Deletes.maxTS
}

// DeleteTimes returns the delete timestamp of each row, with 0 for a live one.
func (s *Entry) DeleteTimes() []uint64 {
	times := slices.Repeat([]uint64{s.Dropped}, s.Meta.Rows)
	s.Deletes.Each(func(d Tombstone) {
		if s.Dropped == 0 || d.TS < s.Dropped {
			times[d.Row] = d.TS
		}
	})
	return times
}
