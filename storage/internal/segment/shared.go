package segment

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"maps"
	"math"
	"slices"

	"skein/internal/base/hll"
	"skein/internal/base/wire"
)

// A derived segment has the rows of another one, in the same order, with new values in some columns.
// It stores only its metadata and its sketches. Its other parts are shared: they are stored under the
// id of the segment or patch that they were written for.
//
//   - The shared parts are numbered after the segment's own, so a ChunkRef is the same as in any segment.
//   - They are in the order of their PartIDs, so a chunk that spans parts finds them in sequence.
//   - A SharedPart names where the bytes are stored. It never leads to another shared part.
//   - Segment ids are local to a replica, so a derived segment is never proposed to a log.

// PartID names a stored part within a tablet's replica.
type PartID struct {
	Segment uint64
	Part    int
}

// SharedPart is a part that a derived segment reads.
type SharedPart struct {
	PartID
	Bytes int // of the whole part
}

// Locate returns where a part of the segment with an id is stored.
func (m *Meta) Locate(id uint64, part int) (uint64, int) {
	if at := part - (m.Parts - len(m.Shared)); at >= 0 && part != coldPart {
		return m.Shared[at].Segment, m.Shared[at].Part
	}
	return id, part
}

// Slack is the size of what the shared parts hold besides the segment's chunks.
func (m *Meta) Slack() (bytes int) {
	if m.Shared == nil {
		return 0
	}
	for _, p := range m.Shared {
		bytes += p.Bytes
	}
	return bytes - (m.ChunkBytes - int(m.Sketches.Size))
}

// Derivable reports whether a segment's chunks are in stored parts, and its sketches have the form that Derive needs.
func (m *Meta) Derivable() bool { return m.frequent && m.Memory == nil && m.Cold == nil }

// ChunkID names the first byte of a stored chunk.
type ChunkID struct {
	PartID
	Offset int
}

// EachChunk calls visit for the chunks of the columns, the key index and the sections.
func (m *Meta) EachChunk(id uint64, visit func(chunk ChunkID, bytes int)) {
	refs := m.refs()
	for _, c := range refs[:len(refs)-1] {
		visit(ChunkID{m.partID(id, int(c.Part)), m.offset(*c)}, int(c.Size))
	}
}

func (m *Meta) partID(id uint64, part int) (p PartID) {
	p.Segment, p.Part = m.Locate(id, part)
	return p
}

// offset returns where a chunk starts within its first part.
func (m *Meta) offset(c ChunkRef) int {
	if c.Part == 0 {
		return m.HeaderBytes + int(c.Offset)
	}
	return int(c.Offset)
}

// Within returns the location of the bytes [from, to) of a chunk, without a checksum.
func (m *Meta) Within(c ChunkRef, from, to int) ChunkRef {
	past := from - max(MaxPartBytes-m.offset(c), 0)
	if past < 0 || c.IsCold() {
		return ChunkRef{Part: c.Part, Offset: c.Offset + uint32(from), Size: uint32(to - from)}
	}
	return ChunkRef{Part: c.Part + 1 + uint16(past/MaxPartBytes), Offset: uint32(past % MaxPartBytes), Size: uint32(to - from)}
}

// span calls visit for each part of a chunk, with the end of the chunk's bytes in it.
func (m *Meta) span(c ChunkRef, visit func(part, end int)) {
	for part, at, left := int(c.Part), m.offset(c), int(c.Size); part < m.Parts; part, at = part+1, 0 {
		n := min(left, max(MaxPartBytes-at, 0))
		visit(part, at+n)
		if left -= n; left == 0 {
			return
		}
	}
}

// partSizes returns the size of each part.
func (m *Meta) partSizes() []int {
	sizes := make([]int, m.Parts)
	for i, p := range m.Shared {
		sizes[m.Parts-len(m.Shared)+i] = p.Bytes
	}
	for _, c := range m.refs() {
		m.span(*c, func(part, end int) { sizes[part] = max(sizes[part], end) })
	}
	return sizes
}

// Stored is a stored segment with the bytes of its sketches.
type Stored struct {
	ID       uint64
	Meta     *Meta
	Sketches []byte
}

// Derive returns the segment that has the key index of base, those of its columns whose ids are in
// kept, and the columns of changed. Both must be Derivable and have the same number of rows.
// It leaves out the sections, which may describe the replaced values.
func Derive(base, changed Stored, kept []int) (*Segment, error) {
	type column struct {
		of     *Stored
		meta   *ColumnMeta
		sketch []byte
	}
	var columns []column
	for _, s := range []*Stored{&base, &changed} {
		sketches, err := splitSketches(s.Sketches, s.Meta)
		if err != nil {
			return nil, fmt.Errorf("the sketches of segment %d: %w", s.ID, err)
		}
		for i := range s.Meta.Columns {
			if c := &s.Meta.Columns[i]; s == &changed || slices.Contains(kept, c.ID) {
				columns = append(columns, column{s, c, sketches[i]})
			}
		}
	}
	slices.SortFunc(columns, func(a, b column) int { return cmp.Compare(a.meta.ID, b.meta.ID) })

	meta := &Meta{Rows: base.Meta.Rows, Columns: make([]ColumnMeta, len(columns)), frequent: true}
	var sketches []byte
	var origins []*Stored // of the chunks, in the order of refs
	for i, c := range columns {
		to, from := &meta.Columns[i], c.meta
		to.ID, to.Nulls, to.Zone, to.perBlock, to.Chunk = from.ID, from.Nulls, from.Zone, from.perBlock, from.Chunk
		to.Numeric, to.Format, to.Shredded, to.Directory = from.Numeric, from.Format, from.Shredded, from.Directory
		sketches, origins = append(sketches, c.sketch...), append(origins, c.of)
	}
	if key := base.Meta.Key; key != nil {
		meta.Key, origins = &KeyMeta{Sorted: key.Sorted, Min: key.Min, Max: key.Max, Duplicate: key.Duplicate, Chunk: key.Chunk}, append(origins, &base)
	}

	refs, used := meta.refs(), map[PartID]int{}
	sizes := map[*Stored][]int{&base: base.Meta.partSizes(), &changed: changed.Meta.partSizes()}
	for i, s := range origins {
		s.Meta.span(*refs[i], func(part, _ int) { used[s.Meta.partID(s.ID, part)] = sizes[s][part] })
	}
	order := slices.SortedFunc(maps.Keys(used), func(a, b PartID) int {
		return cmp.Or(cmp.Compare(a.Segment, b.Segment), cmp.Compare(a.Part, b.Part))
	})
	for _, p := range order {
		meta.Shared = append(meta.Shared, SharedPart{p, used[p]})
	}
	parts := place(meta, refs[len(origins):], [][]byte{sketches})
	for i, s := range origins {
		c := refs[i]
		first := slices.Index(order, s.Meta.partID(s.ID, int(c.Part)))
		c.Part, c.Offset = uint16(len(parts)+first), uint32(s.Meta.offset(*c))
		meta.ChunkBytes += int(c.Size)
	}
	return seal(meta, parts), nil
}

// splitSketches returns the bytes of each column within a segment's sketches.
func splitSketches(src []byte, m *Meta) ([][]byte, error) {
	columns, r := make([][]byte, len(m.Columns)), wire.NewReader(src)
	if m.Rows < MinSketchRows {
		return columns, r.Done()
	}
	for c := range columns {
		from := len(src) - r.Len()
		s, err := hll.Read(r)
		if err != nil {
			return nil, err
		}
		if s != nil {
			readFrequent(r, m.Rows)
		}
		columns[c] = src[from : len(src)-r.Len()]
	}
	return columns, r.Done()
}

func appendShared(dst []byte, parts []SharedPart) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(parts)))
	for _, p := range parts {
		dst = binary.AppendUvarint(binary.AppendUvarint(binary.AppendUvarint(dst, p.Segment), uint64(p.Part)), uint64(p.Bytes))
	}
	return dst
}

// readShared reads the list of shared parts of a segment with all parts in total. Part 0 is never shared.
func readShared(r *wire.Reader, all int) (parts []SharedPart) {
	for range r.Count(uint64(min(max(all-1, 0), r.Len()))) {
		parts = append(parts, SharedPart{PartID{r.Uvarint(), r.Count(math.MaxUint16)}, r.Count(math.MaxInt32)})
	}
	return parts
}
