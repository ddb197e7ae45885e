package manifest

import (
	"bytes"
	"encoding/binary"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"skein/storage/internal/segment"
)

// encodeAsReleased writes the record of a segment's delete timestamps, with 0 for a live row, as all releases do.
func encodeAsReleased(times []uint64) []byte {
	record := []byte{deletesVersion}
	for k, page := range slices.Collect(slices.Chunk(times, deletePageRows)) {
		var rows pageRows
		var deleted []uint64
		for row, ts := range page {
			if ts != 0 {
				rows[row/64] |= 1 << (row % 64)
				deleted = append(deleted, ts)
			}
		}
		if deleted == nil {
			continue
		}
		earliest := slices.Min(deleted)
		if earliest == slices.Max(deleted) {
			deleted = deleted[:1]
		}
		record = binary.AppendUvarint(record, uint64(k))
		for _, w := range rows {
			record = binary.LittleEndian.AppendUint64(record, w)
		}
		record = binary.AppendUvarint(binary.AppendUvarint(record, earliest), uint64(len(deleted)))
		for _, ts := range deleted {
			record = binary.AppendUvarint(record, ts-earliest)
		}
	}
	return record
}

func TestDeleteBitmapAgainstATimestampForEachRow(t *testing.T) {
	rng := rand.New(rand.NewPCG(3, 4))
	for range 300 {
		want := make([]uint64, 1+rng.IntN(1500))
		s := NewEntry(1, &segment.Meta{Rows: len(want)}, 0, []CommitRun{{TS: 1}})
		unit := uint64(1) << (logicalBits + rng.IntN(48)) // The differences take 2 to 9 bytes.
		someTime := func() uint64 { return (2 + rng.Uint64N(8)) * unit }
		for range 12 {
			ts, oneIn := someTime(), 1<<rng.IntN(9)
			rows := []uint32{}
			for row := range want {
				if rng.IntN(oneIn) == 0 {
					rows = append(rows, uint32(row))
					if want[row] == 0 {
						want[row] = ts
					}
				}
			}
			s.Deletes, _ = s.Deletes.With(len(want), rows, ts)
			if s.Deletes == nil {
				continue
			}
			if rng.IntN(4) == 0 {
				want = expectCoalesced(t, s, want, someTime())
			}
			expectDeleteTimes(t, s, want, someTime())
		}
	}
}

// expectCoalesced coalesces the deletes of an entry, and returns their new timestamps.
func expectCoalesced(t *testing.T, s *Entry, before []uint64, old uint64) []uint64 {
	t.Helper()
	var horizon uint64
	s.Deletes, horizon = s.Deletes.Coalesced(old)
	after := s.DeleteTimes()
	for row, ts := range after {
		if raised := before[row] != 0 && before[row] < ts && ts <= horizon; ts != before[row] && !raised {
			t.Fatalf("row %d was deleted at %d, and now at %d, with the horizon %d", row, before[row], ts, horizon)
		}
	}
	if left, next := s.Deletes.TimedBy(old); horizon > old || left != 0 || next <= old {
		t.Fatalf("coalescing up to %d leaves the horizon %d and %d timestamps", old, horizon, left)
	}
	return after
}

func expectDeleteTimes(t *testing.T, s *Entry, want []uint64, ts uint64) {
	t.Helper()
	record, pages := s.Deletes.Encode(), DeletePages{}
	if !bytes.Equal(record, encodeAsReleased(want)) {
		t.Fatal("the record differs from that of the releases")
	}
	if err := ReadDeletePages(record, pages); err != nil {
		t.Fatal(err)
	}
	read, err := AssembleDeleteBitmap(len(want), pages)
	if err != nil || !slices.Equal(s.DeleteTimes(), want) || !bytes.Equal(read.Encode(), record) || read.Timed() != s.Deletes.Timed() {
		t.Fatalf("the timestamps differ, in memory or after reading: %v", err)
	}
	dead, changed, packed := 0, map[int64]int{}, map[int64]int{}
	for row, deleted := range want {
		if got, _ := s.Deletes.DeletedAt(row); got != deleted {
			t.Fatalf("row %d is deleted at %d, want %d", row, got, deleted)
		}
		if deleted > ts {
			changed[int64(deleted>>logicalBits)]++
		} else if deleted != 0 {
			dead++
		}
	}
	if got := s.Deletes.CountAt(ts, 0, len(want)); got != dead {
		t.Fatalf("%d rows are deleted at %d, want %d", got, ts, dead)
	}
	changes := Changes{After: ts, UpTo: 1 << 63, Deletes: true, Packed: true}
	changes.Each(s, 0, len(want), func(first, end int, micros int64) { packed[micros] += end - first })
	if !maps.Equal(packed, changed) {
		t.Fatalf("the deletes after %d are %v, want %v", ts, packed, changed)
	}
}
