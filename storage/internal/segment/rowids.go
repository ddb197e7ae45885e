package segment

import "slices"

// rowIDsSection is the kind of the required section whose only chunk has the id of each row, as an idlist.
const rowIDsSection = 1

// RowIDs returns the location of the stored row ids, if the segment has them.
func (m *Meta) RowIDs() (ChunkRef, bool) {
	if ref := m.rowIDs(); ref != nil {
		return *ref, true
	}
	return ChunkRef{}, false
}

func (m *Meta) rowIDs() *ChunkRef {
	for i := range m.Sections {
		if s := &m.Sections[i]; s.Kind == rowIDsSection && len(s.Chunks) == 1 {
			return &s.Chunks[0]
		}
	}
	return nil
}

// WithRowIDs returns a copy of a newly encoded segment of the newest format, with a chunk of row ids.
func WithRowIDs(s *Segment, ids []byte) (*Segment, error) {
	meta, err := DecodeMeta(s.parts[0])
	if err != nil {
		return nil, err
	}
	var chunks [][]byte
	for _, ref := range meta.refs() {
		chunks = append(chunks, s.chunkBytes(*ref))
	}
	chunks = slices.Insert(chunks, len(chunks)-1, ids) // The sketches are last.
	meta.Sections = append(meta.Sections, Section{Kind: rowIDsSection, Required: true, Chunks: make([]ChunkRef, 1)})
	meta.ChunkBytes = 0
	meta.DecodedBytes.Store(s.meta.DecodedBytes.Load())
	return seal(meta, place(meta, meta.refs(), chunks)), nil
}

// chunkBytes returns a chunk of a segment that shares no part. It copies only one that spans parts.
func (s *Segment) chunkBytes(c ChunkRef) (chunk []byte) {
	s.meta.span(c, func(part, end int) {
		if part == int(c.Part) {
			chunk = s.parts[part][s.meta.offset(c):end:end]
		} else {
			chunk = append(chunk, s.parts[part][:end]...)
		}
	})
	return chunk
}
