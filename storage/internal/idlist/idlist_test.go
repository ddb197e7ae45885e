package idlist

import (
	"encoding/binary"
	"slices"
	"testing"

	"skein/storage/internal/encoding"
)

func open(stored []byte) (l List, err error) {
	l.Bytes = new(encoding.Buffer)
	l.Bytes.Add(stored)
	l.Directory, err = ReadDirectory(l.Bytes)
	return l, err
}

// sample has a frame without gaps, and then every third id.
func sample() (ids, tags []int64) {
	for i := range int64(2*FrameRows + 1) {
		ids, tags = append(ids, 1<<40+i+2*max(i-FrameRows, 0)), append(tags, i*i%7)
	}
	return ids, tags
}

func TestTags(t *testing.T) {
	ids, tags := sample()
	l, err := open(Encode(ids, tags))
	if err != nil {
		t.Fatal(err)
	}
	var s Scratch
	for id := ids[0] - 2; id < ids[len(ids)-1]+2; id++ {
		at, want := slices.BinarySearch(ids, id)
		if tag, found, err := l.Tag(&s, uint64(id)); err != nil || found != want || found && int64(tag) != tags[at] {
			t.Fatalf("id %d has the tag %d, %t: %v", id, tag, found, err)
		}
	}
}

func TestEveryByteIsVerified(t *testing.T) {
	stored := Encode(sample())
	for at := range stored {
		stored[at] ^= 4
		if l, err := open(stored); err == nil {
			if _, err := l.Append(nil, 0, l.Len()); err == nil || l.Verify() == nil {
				t.Fatalf("damage in byte %d goes unnoticed", at)
			}
		}
		stored[at] ^= 4
	}
}

// FuzzList mends the checksums, so that the decoders get the bytes.
func FuzzList(f *testing.F) {
	f.Add(Encode(sample()))
	f.Add(Encode([]int64{9, 2, 5}, nil))
	f.Add(EncodeCompact(sortedByKey(100, 5)))
	f.Fuzz(func(t *testing.T, stored []byte) {
		if stored = slices.Clone(stored); len(stored) >= headBytes {
			end := min(headBytes+int(binary.LittleEndian.Uint32(stored)), len(stored))
			binary.LittleEndian.PutUint32(stored[4:], checksum(stored[headBytes:end]))
		}
		l, err := open(stored)
		if err != nil {
			return
		}
		var s Scratch
		for i, frame := range l.frames {
			l.frames[i].checksum = checksum(stored[frame.start:frame.end])
			_, _, _ = l.Tag(&s, frame.Max)
		}
		if ids, err := l.Append(nil, 0, l.Len()); err == nil && len(ids) != l.Len() {
			t.Fatalf("%d ids of %d", len(ids), l.Len())
		}
	})
}
