// Package idlist is the stored form of a list of row ids, each with an optional number as its tag.
//
// A list is read in place, one frame at a time, and each read verifies its frame:
//
//	size, checksum  4 bytes each, of the directory
//	directory       the number of ids; for each frame its least and greatest id, its size and its checksum
//	frames          the length and the cascade of the ids, then the cascade of the tags; or the length 0 and the gaps
package idlist

import (
	"encoding/binary"
	"fmt"
	"slices"
	"sort"
	"unsafe"

	"github.com/cespare/xxhash/v2"

	"skein/internal/base/simd"
	"skein/internal/base/wire"
	"skein/storage/internal/encoding"
)

const (
	// FrameRows is the number of ids in each frame but the last.
	FrameRows = 1024
	// MaxRows bounds the length of a list.
	MaxRows = encoding.MaxRows

	headBytes = 4 + 4
)

// Zone is the least and the greatest id of a frame.
type Zone struct{ Min, Max uint64 }

// ZoneOf returns the zone of at least one id.
func ZoneOf(ids []int64) Zone {
	low, high := simd.MinMax(ids)
	return Zone{uint64(low), uint64(high)}
}

// Has reports whether an id lies within the zone.
func (z Zone) Has(id uint64) bool { return z.Min <= id && id <= z.Max }

func checksum(b []byte) uint32 { return uint32(xxhash.Sum64(b)) }

// Encode returns the list of up to MaxRows ids. tags is nil, or has a number for each.
func Encode(ids, tags []int64) []byte { return encode(ids, tags, false) }

// EncodeCompact returns a list without tags that is smaller and slower to read. It needs the gate of cold rows.
func EncodeCompact(ids []int64) []byte { return encode(ids, nil, true) }

func encode(ids, tags []int64, compact bool) []byte {
	out := binary.AppendUvarint(make([]byte, headBytes), uint64(len(ids)))
	var frames, cascade, gaps []byte
	var last Zone
	for from := 0; from < len(ids); from += FrameRows {
		start, to := len(frames), min(from+FrameRows, len(ids))
		z := ZoneOf(ids[from:to])
		cascade = encoding.AppendIntegers(cascade[:0], ids[from:to])
		frames = wire.AppendBytes(frames, cascade)
		if tags != nil {
			frames = encoding.AppendIntegers(frames, tags[from:to])
		}
		if _, fits := z.span(); compact && fits {
			gaps = appendGaps(gaps[:0], ids[from:to], z)
			if len(gaps) < len(cascade) {
				frames = append(wire.AppendBytes(frames[:start], nil), gaps...)
			}
		}
		out = binary.AppendUvarint(binary.AppendVarint(out, int64(z.Min-last.Min)), z.Max-z.Min)
		out = binary.LittleEndian.AppendUint32(binary.AppendUvarint(out, uint64(len(frames)-start)), checksum(frames[start:]))
		last = z
	}
	binary.LittleEndian.PutUint32(out, uint32(len(out)-headBytes))
	binary.LittleEndian.PutUint32(out[4:], checksum(out[headBytes:]))
	return slices.Concat(out, frames)
}

// Directory describes the frames of a list. It is immutable, and keeps nothing of the stored bytes.
type Directory struct {
	rows   int
	frames []frame
}

type frame struct {
	Zone
	start, end, checksum uint32
}

// ReadDirectory verifies and decodes the directory of a stored list.
func ReadDirectory(stored *encoding.Buffer) (*Directory, error) {
	head, err := stored.Slice(0, headBytes)
	if err != nil {
		return nil, err
	}
	at := headBytes + int(binary.LittleEndian.Uint32(head))
	src, err := stored.Slice(headBytes, at)
	if err != nil {
		return nil, err
	}
	if checksum(src) != binary.LittleEndian.Uint32(head[4:]) {
		return nil, fmt.Errorf("the directory of frames: %w", wire.ErrChecksum)
	}
	r := wire.NewReader(src)
	d := &Directory{rows: r.Count(MaxRows)}
	d.frames = make([]frame, (d.rows+FrameRows-1)/FrameRows)
	var low uint64
	for i := range d.frames {
		low += uint64(r.Varint())
		zone, size := Zone{low, low + r.Uvarint()}, r.Count(uint64(stored.Len()))
		d.frames[i] = frame{zone, uint32(at), uint32(at + size), r.Uint32()}
		at += size
	}
	if at != stored.Len() {
		return nil, fmt.Errorf("the frames end at byte %d of %d", at, stored.Len())
	}
	return d, r.Done()
}

// Len returns the number of ids.
func (d *Directory) Len() int { return d.rows }

// Frames returns the number of frames.
func (d *Directory) Frames() int { return len(d.frames) }

// Zone returns the bounds of a frame's ids.
func (d *Directory) Zone(frame int) Zone { return d.frames[frame].Zone }

// Size returns the bytes of memory that the directory takes.
func (d *Directory) Size() int {
	return int(unsafe.Sizeof(*d)) + len(d.frames)*int(unsafe.Sizeof(frame{}))
}

func (d *Directory) rowsIn(frame int) int { return min(FrameRows, d.rows-frame*FrameRows) }

// List is a stored list with its directory. It is valid as long as its bytes.
type List struct {
	*Directory
	Bytes *encoding.Buffer
}

// open returns the verified cascade of a frame's ids, and the rest: that of the tags, or the gaps if there is no cascade.
func (l List) open(frame int) (ids, rest []byte, _ error) {
	f := &l.frames[frame]
	src, err := l.Bytes.Slice(int(f.start), int(f.end))
	if err != nil {
		return nil, nil, err
	}
	if checksum(src) != f.checksum {
		return nil, nil, fmt.Errorf("frame %d: %w", frame, wire.ErrChecksum)
	}
	r := wire.NewReader(src)
	return r.Bytes(), r.Rest(), r.Err()
}

// Verify checks all frames against their checksums.
func (l List) Verify() (err error) {
	for frame := 0; frame < len(l.frames) && err == nil; frame++ {
		_, _, err = l.open(frame)
	}
	return err
}

// Append appends the ids at the positions [from, to).
func (l List) Append(dst []int64, from, to int) ([]int64, error) {
	if to > l.rows {
		return nil, fmt.Errorf("id %d of a list of %d", to, l.rows)
	}
	dst = slices.Grow(dst, to-from)
	for from < to {
		frame, n := from/FrameRows, min(to-from, FrameRows-from%FrameRows)
		if err := l.decode(dst[len(dst):len(dst)+n], frame, from%FrameRows); err != nil {
			return nil, err
		}
		dst, from = dst[:len(dst)+n], from+n
	}
	return dst, nil
}

// decode fills dst with the ids of a frame from a position on.
func (l List) decode(dst []int64, frame, from int) error {
	cascade, gaps, err := l.open(frame)
	if err != nil {
		return err
	}
	if len(cascade) == 0 {
		return decodeGaps(dst, gaps, l.Zone(frame), from)
	}
	return encoding.DecodeIntegers(dst, cascade, l.rowsIn(frame), from)
}

// Scratch is the memory for the ids of one frame.
type Scratch [FrameRows]int64

// Frame decodes the ids of one frame into s.
func (l List) Frame(s *Scratch, frame int) ([]int64, error) {
	return l.Append(s[:0], frame*FrameRows, frame*FrameRows+l.rowsIn(frame))
}

// Tag returns the tag of an id, in a list that ascends. It overwrites s.
func (l List) Tag(s *Scratch, id uint64) (tag int, found bool, _ error) {
	frame := sort.Search(len(l.frames), func(i int) bool { return l.frames[i].Max >= id })
	if frame == len(l.frames) || !l.Zone(frame).Has(id) {
		return 0, false, nil
	}
	ids, tags, err := l.open(frame)
	if err != nil {
		return 0, false, err
	}
	zone, n := l.Zone(frame), l.rowsIn(frame)
	at := int(id - zone.Min)
	if hasGaps := zone.Max-zone.Min >= uint64(n); hasGaps {
		if err := encoding.DecodeIntegers(s[:n], ids, n, 0); err != nil {
			return 0, false, err
		}
		if at, found = slices.BinarySearch(s[:n], int64(id)); !found {
			return 0, false, nil
		}
	}
	err = encoding.DecodeIntegers(s[:1], tags, n, at)
	return int(s[0]), err == nil, err
}
