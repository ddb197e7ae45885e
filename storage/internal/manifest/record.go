package manifest

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"

	"skein/internal/base/wire"
	"skein/storage/internal/segment"
)

const (
	// VersionInitial is the first format of a tablet's records.
	VersionInitial = 1
	// VersionDeletes adds deleted rows.
	VersionDeletes = 2
	// VersionLeases adds read leases and the closed timestamp.
	VersionLeases = 3
	// VersionSeals adds seals. Records without a write fence are written in it.
	VersionSeals = 4
	// VersionFences adds the write fence to the counters.
	VersionFences = 5
	// VersionHistory adds history segments. The counters of a tablet that has had any are
	// written in it, so that a release which would ignore them refuses the tablet.
	VersionHistory = 6
	// VersionSortedRuns adds sorted runs. Only their records, and entries with an Order or a Member, are written in it.
	VersionSortedRuns = 7
	// VersionSpans adds cold rows. Only the records of spans are written in it.
	VersionSpans = 8
	// Version is the newest format.
	Version = VersionSpans
	// sumVersion is the first version whose manifest records end with a checksum.
	sumVersion = 3
)

// AppendChecksum ends a record with its CRC-32C.
func AppendChecksum(b []byte) []byte {
	return binary.LittleEndian.AppendUint32(b, crc32.Checksum(b, wire.Castagnoli))
}

// OpenRecord checks a record's version byte, and its checksum if that version has
// one. It returns a reader of the body and the version. what names the record in
// errors.
func OpenRecord(value []byte, what string) (*wire.Reader, byte, error) {
	if len(value) == 0 || value[0] < VersionInitial {
		return nil, 0, fmt.Errorf("%s of no version: %.4x", what, value)
	}
	version := value[0]
	if version >= sumVersion {
		end := len(value) - 4
		if end < 1 || crc32.Checksum(value[:end], wire.Castagnoli) != binary.LittleEndian.Uint32(value[end:]) {
			return nil, 0, fmt.Errorf("%s: %w", what, wire.ErrChecksum)
		}
		value = value[:end]
	}
	if version > Version {
		return nil, 0, fmt.Errorf("%w: %s of version %d, this release reads up to %d", wire.ErrVersion, what, version, Version)
	}
	return wire.NewReader(value[1:]), version, nil
}

// Encode returns the entry's record. The delete bitmap has records of its own.
func (s *Entry) Encode() []byte {
	b := append([]byte{VersionSeals}, wire.BigEndian64(s.ID)...)
	b = binary.AppendUvarint(b, s.Dropped)
	if s.Order != nil || s.Member != nil {
		b[0] = VersionSortedRuns
		b = s.appendSorting(b)
	}
	if s.Member != nil {
		return AppendChecksum(b)
	}
	b = binary.AppendUvarint(b, uint64(len(s.Commits)))
	var last CommitRun
	for _, r := range s.Commits {
		b = binary.AppendUvarint(b, uint64(r.Row-last.Row))
		b = binary.AppendVarint(b, int64(r.TS-last.TS))
		last = r
	}
	ids := s.RowIDs.Runs()
	b = binary.AppendUvarint(b, uint64(len(ids)))
	var before IDRun
	for _, r := range ids {
		b = binary.AppendUvarint(b, uint64(r.Row-before.Row))
		b = binary.AppendUvarint(b, r.ID-before.ID)
		before = r
	}
	return AppendChecksum(b)
}

// DecodeEntry reverses Entry.Encode, given the entry's Key. The caller fills in Meta and Deletes, and calls JoinRun.
func DecodeEntry(key uint64, value []byte) (*Entry, error) {
	r, version, err := OpenRecord(value, "manifest")
	if err != nil {
		return nil, err
	}
	id := r.BigEndian64()
	var dropped uint64
	if version > VersionInitial {
		dropped = r.Uvarint()
	}
	var order *Order
	if version >= VersionSortedRuns {
		var member *Member
		if order, member = readSorting(r); member != nil {
			return &Entry{ID: id, FirstRow: key - uint64(member.Number), Dropped: dropped, Order: order, Member: member}, r.Done()
		}
	}
	runs := make([]CommitRun, r.Count(uint64(r.Len())))
	var last CommitRun
	for i := range runs {
		if version > VersionInitial {
			runs[i] = CommitRun{Row: last.Row + uint32(r.Count(segment.MaxRows)), TS: last.TS + uint64(r.Varint())}
		} else {
			runs[i] = CommitRun{Row: uint32(r.Count(segment.MaxRows)), TS: r.Uvarint()}
		}
		last = runs[i]
	}
	var ids []IDRun
	if version > VersionInitial {
		ids = readIDRuns(r)
	}
	if err := r.Done(); err != nil {
		return nil, fmt.Errorf("manifest: %w", err)
	}
	if len(runs) == 0 || runs[0].Row != 0 {
		return nil, fmt.Errorf("manifest: row times do not start at the first row")
	}
	if ids != nil && (ids[0].Row != 0 || ids[0].ID != key || !ascending(ids)) {
		return nil, fmt.Errorf("manifest: row ids do not ascend from the first row")
	}
	s := NewEntry(id, nil, key, runs)
	s.Dropped, s.Order = dropped, order
	if ids != nil {
		s.RowIDs = NewRowIDs(ids)
	}
	return s, nil
}

func readIDRuns(r *wire.Reader) []IDRun {
	n := r.Count(uint64(r.Len()))
	if n == 0 {
		return nil
	}
	ids := make([]IDRun, n)
	var last IDRun
	for i := range ids {
		ids[i] = IDRun{Row: last.Row + uint32(r.Count(segment.MaxRows)), ID: last.ID + r.Uvarint()}
		last = ids[i]
	}
	return ids
}
