package chunks

import (
	"bytes"

	"skein/storage/internal/encoding"
	"skein/storage/internal/segment"
)

// Relocate returns a copy of a stored segment whose chunks are in other places. See [segment.Relocate].
func (r *Reader) Relocate(id uint64, summary *segment.Meta, to segment.Relocation) (*segment.Segment, error) {
	var meta *segment.Meta
	err := r.readPart(id, summary, 0, func(part []byte) (err error) {
		meta, err = segment.DecodeMeta(part)
		return err
	})
	if err != nil {
		return nil, r.Failed(id, "metadata", err)
	}
	moved, err := segment.Relocate(meta, to, func(c segment.ChunkRef) (src []byte, err error) {
		err = r.pieces(id, summary, c, int(c.Part), &encoding.Buffer{}, func(chunk *encoding.Buffer) error {
			return chunk.Whole(func(whole []byte) error {
				src = bytes.Clone(whole)
				return nil
			})
		})
		return src, err
	})
	return moved, r.named(id, "a chunk", err)
}

// CopyIDMap returns the verified parts of the id map of a sorted run.
func (r *Reader) CopyIDMap(run uint64, parts int) (copied [][]byte, err error) {
	err = r.VerifyIDMap(run, parts)
	for part := 0; part < parts && err == nil; part++ {
		err = r.named(run, idMapName, r.Value(PartKey(run, part), func(value []byte) error {
			copied = append(copied, bytes.Clone(value))
			return nil
		}))
	}
	return copied, err
}
