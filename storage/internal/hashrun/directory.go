package hashrun

import (
	"cmp"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"maps"
	"math"
	"slices"

	"skein/internal/base/wire"
)

// Directory has the sets of a tablet, by the ids of their keys. It is immutable.
type Directory map[uint64]*Set

// PrimaryKey is the id of a table's primary key in a Directory.
const PrimaryKey = 0

// With returns a directory in which a run, unless it is nil, has replaced some runs of a key.
func (d Directory) With(key uint64, added *Run, removed []*Run) Directory {
	runs := slices.DeleteFunc(slices.Clone(d[key].Runs()), func(r *Run) bool { return r.Among(removed) })
	if added != nil {
		runs = append(runs, added)
	}
	next := Directory{}
	maps.Copy(next, d)
	next[key] = newSet(runs)
	if len(runs) == 0 {
		delete(next, key)
	}
	assertDisjoint(next[key])
	return next
}

// Among reports whether a list has the run, however it is numbered.
func (r *Run) Among(runs []*Run) bool {
	return slices.ContainsFunc(runs, func(o *Run) bool { return o.id == r.id })
}

// Renumbered returns the directory after some commits. It sorts the moves.
func (d Directory) Renumbered(moves []Move) (next Directory, changed bool) {
	slices.SortFunc(moves, func(a, b Move) int { return cmp.Compare(a.From.First, b.From.First) })
	next = d
	for key, set := range d {
		for _, run := range set.runs {
			if moved := run.renumbered(moves); moved != run {
				next, changed = next.With(key, moved, []*Run{run}), true
			}
		}
	}
	return next, changed
}

// IDs returns the ids of all runs.
func (d Directory) IDs() (ids []uint64) {
	for _, set := range d {
		for _, run := range set.runs {
			ids = append(ids, run.id)
		}
	}
	return ids
}

// directoryVersion is also the version of the runs. Those of another version are built again.
const directoryVersion = 1

// Encode returns the stored form.
func (d Directory) Encode() []byte {
	b := []byte{directoryVersion}
	for _, key := range slices.Sorted(maps.Keys(d)) {
		for _, r := range d[key].runs {
			b = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(b, key), r.id)
			for _, n := range [...]int{r.rows, r.bytes, r.blocks, r.partPages, r.entryBytes, r.offsetBits, len(r.fences), len(r.extents)} {
				b = binary.AppendUvarint(b, uint64(n))
			}
			for _, hash := range r.fences {
				b = binary.AppendUvarint(b, hash)
			}
			for _, e := range r.extents {
				b = binary.AppendUvarint(binary.AppendUvarint(b, e.First), e.End-e.First)
			}
		}
	}
	return AppendSum(b)
}

// AppendSum appends a checksum to a value that is stored as a part. The database does not verify those.
func AppendSum(b []byte) []byte {
	return binary.BigEndian.AppendUint32(b, crc32.Checksum(b, wire.Castagnoli))
}

// CutSum verifies and removes the checksum of AppendSum.
func CutSum(b []byte) ([]byte, error) {
	end := len(b) - crc32.Size
	if end < 0 || crc32.Checksum(b[:end], wire.Castagnoli) != binary.BigEndian.Uint32(b[end:]) {
		return nil, wire.ErrChecksum
	}
	return b[:end], nil
}

// DecodeDirectory reverses Encode.
func DecodeDirectory(b []byte) (Directory, error) {
	b, err := CutSum(b)
	if err != nil {
		return nil, err
	}
	r, runs := wire.NewReader(b), map[uint64][]*Run{}
	if r.Byte() != directoryVersion {
		return nil, wire.ErrVersion
	}
	for r.Len() > 0 {
		key := r.BigEndian64()
		run, err := readRun(r)
		if err != nil {
			return nil, err
		}
		runs[key] = append(runs[key], run)
	}
	d := Directory{}
	for key := range runs {
		d[key] = newSet(runs[key])
	}
	return d, nil
}

func readRun(r *wire.Reader) (*Run, error) {
	run := &Run{stored: &stored{
		id: r.BigEndian64(), rows: r.Count(math.MaxInt), bytes: r.Count(math.MaxInt), blocks: r.Count(math.MaxInt32),
		partPages: r.Count(math.MaxUint16), entryBytes: r.Count(8), offsetBits: r.Count(63),
	}}
	fences, extents := r.Count(uint64(r.Len())), r.Count(uint64(r.Len()))
	for range fences {
		run.fences = append(run.fences, r.Uvarint())
	}
	for range extents {
		first := r.Uvarint()
		run.extents, _ = appendExtent(run.extents, Range{first, first + r.Uvarint()})
	}
	sized := run.blocks > 0 && run.partPages > 0 && run.entryBytes >= minEntryBytes && extents > 0
	if r.Err() == nil && (!sized || run.id <= DirectoryID || !slices.IsSorted(run.fences)) {
		return nil, errors.New("a run has an impossible shape")
	}
	return run, r.Err()
}
