package segment

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/cespare/xxhash/v2"

	"skein/internal/base/wire"
	"skein/storage/internal/bucket"
)

// The chunks of some columns of a cold segment lie in an object of the bucket. The rest, its skeleton, is stored as usual.
//
//   - The ChunkRef of such a column has the part coldPart, and its offset in the object.
//   - A required section names the object. Its one chunk has a copy of the directory of each cold column, in their
//     order, so that a reader knows which bytes to request.
const (
	coldSection = 3
	coldPart    = math.MaxUint16
)

// Cold describes the part of a segment that is in the bucket.
type Cold struct {
	Object      bucket.Object
	Bytes       int // of the chunks there
	directories ChunkRef
}

// IsCold reports whether a chunk is in the bucket.
func (c ChunkRef) IsCold() bool { return c.Part == coldPart }

// ColdRange returns the place of a cold chunk, or of a result of Within.
func (m *Meta) ColdRange(c ChunkRef) bucket.Range {
	return bucket.Range{Object: m.Cold.Object, Offset: int64(c.Offset), Size: int64(c.Size)}
}

// ColdBytes returns how many of ChunkBytes are in the bucket.
func (m *Meta) ColdBytes() int {
	if m.Cold == nil {
		return 0
	}
	return m.Cold.Bytes
}

// LocalBytes returns the size of what the replica stores itself.
func (m *Meta) LocalBytes() int { return m.HeaderBytes + m.ChunkBytes - m.ColdBytes() }

// LocalDirectory returns the place of the bytes [from, to) of a cold column's directory in the skeleton.
func (m *Meta) LocalDirectory(at, from, to int) ChunkRef {
	start := 0
	for i := range at {
		if c := &m.Columns[i]; c.Chunk.IsCold() {
			start += int(c.Directory.Size)
		}
	}
	return m.Within(m.Cold.directories, start+from, start+to)
}

func (c *Cold) sectionData() []byte {
	return binary.AppendUvarint(wire.AppendString(nil, c.Object.Name), uint64(c.Object.Size))
}

// readCold sets Cold from the sections.
func (m *Meta) readCold() error {
	if at := slices.IndexFunc(m.Sections, isColdSection); at >= 0 {
		s := &m.Sections[at]
		r := wire.NewReader(s.Data)
		m.Cold = &Cold{Object: bucket.Object{Name: r.Text(), Size: int64(r.Uvarint())}}
		if r.Done() != nil || len(s.Chunks) != 1 {
			return errors.New("the section that names the segment's object is malformed")
		}
		m.Cold.directories = s.Chunks[0]
	}
	for i, c := range m.refs() {
		if !c.IsCold() {
			continue
		}
		if m.Cold == nil || i >= len(m.Columns) {
			return errors.New("a chunk of the segment is in no object")
		}
		m.Cold.Bytes += int(c.Size)
	}
	return nil
}

func isColdSection(s Section) bool { return s.Kind == coldSection }

// Relocation says where the chunks of a segment are to be.
type Relocation struct {
	Object bucket.Object
	// Offsets has the place in Object of each column that is to be cold, by its id. All other chunks are to be local.
	Offsets map[int]uint32
	// RowIDs is nil, or another encoding of the segment's stored row ids.
	RowIDs []byte
}

// Relocate returns a segment with the same chunks in other places. It shares no part. meta is a result of DecodeMeta, which
// Relocate takes over. read returns the present bytes of a chunk, or of a part of one, which Relocate verifies.
func Relocate(meta *Meta, to Relocation, read func(ChunkRef) ([]byte, error)) (*Segment, error) {
	if !meta.frequent || meta.IsPlaceholder() {
		return nil, errors.New("the segment's format does not allow a move")
	}
	verified := func(c ChunkRef) ([]byte, error) {
		if c.Size == 0 {
			return nil, nil
		}
		src, err := read(c)
		if err == nil && uint32(xxhash.Sum64(src)) != c.Checksum {
			return nil, fmt.Errorf("a chunk of %d bytes: %w", c.Size, wire.ErrChecksum)
		}
		return src, err
	}
	meta.Sections = slices.DeleteFunc(meta.Sections, isColdSection)
	var refs []*ChunkRef
	var chunks [][]byte
	var directories []byte
	coldBytes, ids := 0, meta.rowIDs()
	for i, ref := range meta.refs() {
		if to.RowIDs != nil && ref == ids {
			refs, chunks = append(refs, ref), append(chunks, to.RowIDs)
			continue
		}
		offset, cold := uint32(0), false
		if i < len(meta.Columns) {
			offset, cold = to.Offsets[meta.Columns[i].ID]
		}
		wanted := *ref
		if cold {
			wanted.Size, wanted.Checksum = meta.Columns[i].Directory.Size, meta.Columns[i].Directory.Checksum
		}
		src, err := verified(wanted)
		if err != nil {
			return nil, err
		}
		if cold {
			ref.Part, ref.Offset = coldPart, offset
			directories, coldBytes = append(directories, src...), coldBytes+int(ref.Size)
		} else {
			refs, chunks = append(refs, ref), append(chunks, src)
		}
	}
	meta.Shared, meta.Cold, meta.ChunkBytes = nil, nil, 0
	if coldBytes > 0 {
		meta.Cold = &Cold{Object: to.Object, Bytes: coldBytes}
		section := Section{Kind: coldSection, Required: true, Chunks: make([]ChunkRef, 1)}
		meta.Sections, refs, chunks = append(meta.Sections, section), append(refs, &section.Chunks[0]), append(chunks, directories)
	}
	parts := place(meta, refs, chunks)
	meta.ChunkBytes += coldBytes
	if meta.Cold != nil {
		meta.Cold.directories = *refs[len(refs)-1]
	}
	return seal(meta, parts), nil
}
