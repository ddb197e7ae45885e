package segment

import (
	"encoding/binary"
	"fmt"
	"math"

	"skein/internal/base/wire"
)

// Section is a tagged addition to a segment, which needs no new version of the format. The sections run to the end of the
// metadata, so a segment without any pays nothing.
type Section struct {
	Kind int
	// Required says that the rows cannot be read correctly without the section. Any other section only saves work, and
	// a rewrite may leave it out.
	Required bool
	Column   int        // the id of the column that it describes, or 0 for the whole segment
	Data     []byte     // by kind; a summary lacks it
	Chunks   []ChunkRef // outside Data, so that any reader can count and verify them
}

// SectionChunks yields each chunk of the sections, with the kind of its section.
func (m *Meta) SectionChunks(yield func(kind int, chunk ChunkRef) bool) {
	for _, s := range m.Sections {
		for _, c := range s.Chunks {
			if !yield(s.Kind, c) {
				return
			}
		}
	}
}

func (m *Meta) appendSections(dst []byte) []byte {
	for _, s := range m.Sections {
		if isColdSection(s) { // A summary needs it too.
			s.Data = m.Cold.sectionData()
		}
		tag := uint64(s.Kind) << 1
		if s.Required {
			tag |= 1
		}
		dst = binary.AppendUvarint(binary.AppendUvarint(dst, tag), uint64(s.Column))
		dst = binary.AppendUvarint(wire.AppendBytes(dst, s.Data), uint64(len(s.Chunks)))
		for _, c := range s.Chunks {
			dst = c.append(dst)
		}
	}
	return dst
}

// readSections reads the rest of r. It fails for a required section of an unknown kind, and leaves other errors in r.
func (m *Meta) readSections(r *wire.Reader) error {
	for r.Len() > 0 && r.Err() == nil {
		tag := r.Count(math.MaxInt32)
		s := Section{Kind: tag >> 1, Required: tag&1 != 0, Column: r.Count(math.MaxInt32), Data: r.Bytes()}
		if s.Required && s.Kind != rowIDsSection && s.Kind != coldSection {
			return fmt.Errorf("%w: the segment needs a section of kind %d, which this release cannot read", wire.ErrVersion, s.Kind)
		}
		for range r.Count(uint64(r.Len())) {
			s.Chunks = append(s.Chunks, readChunkRef(r))
		}
		m.Sections = append(m.Sections, s)
	}
	return nil
}
