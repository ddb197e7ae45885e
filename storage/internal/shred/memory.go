package shred

import (
	"errors"

	"skein/columnar"
	"skein/internal/types/docpath"
	"skein/storage/internal/encoding"
)

// This file reads documents that are in memory.

// Decode returns the documents of a verified chunk. The result does not alias it.
func Decode(rows int, chunk []byte) (*columnar.Vector, error) {
	h, err := ReadHeader(rows, len(chunk), chunk)
	if err != nil {
		return nil, err
	}
	var r Reader
	r.Open(h.Documents(), newChunkStore(h, chunk))
	return r.Read(0, rows)
}

// chunkStore is the Store of a whole chunk.
type chunkStore struct {
	header *Header
	chunk  []byte
	pieces []encoding.Stream
}

func newChunkStore(h *Header, chunk []byte) *chunkStore {
	return &chunkStore{h, chunk, make([]encoding.Stream, len(h.Pieces))}
}

func (s *chunkStore) Bytes(piece int) ([]byte, error) {
	p := &s.header.Pieces[piece]
	return s.chunk[p.Offset:][:p.Size:p.Size], nil
}

func (s *chunkStore) Values(piece, from, _ int) (*columnar.Vector, error) {
	p := &s.header.Pieces[piece]
	return s.pieces[piece].From(p.Type, p.Rows, s.chunk[p.Offset:][:p.Size:p.Size], from)
}

// Extract returns the column of a path in a vector of documents.
func Extract(path docpath.Path, documents *columnar.Vector) (*columnar.Vector, error) {
	plan := TextHeader(documents.Len, 0).Plan(path)
	if _, unchanged := plan.Piece(); unchanged {
		return documents, nil
	}
	var r Reader
	if r.Open(plan, textStore{documents}); !documents.Const {
		return r.Read(0, documents.Len)
	}
	v, err := r.Read(0, min(documents.Len, 1))
	switch {
	case err != nil:
		return nil, err
	case v.IsNull(0):
		return columnar.NewNull(v.Type, documents.Len), nil
	case plan.width() > 0:
		return columnar.NewConst(v.Type, v.Data, documents.Len), nil
	}
	return columnar.NewConst(v.Type, v.BytesAt(0), documents.Len), nil
}

// textStore is the Store of a TextHeader, which has only one piece.
type textStore struct{ documents *columnar.Vector }

func (s textStore) Values(_, from, to int) (*columnar.Vector, error) {
	return s.documents.Slice(from, to), nil
}

func (textStore) Bytes(int) ([]byte, error) { return nil, errors.ErrUnsupported }
