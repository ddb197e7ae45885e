package shred

import (
	"slices"

	"skein/columnar"
)

// Most fields of a document are seldom read, so they get the smallest encoding. But queries filter, join and group by the
// short strings that all documents have, such as the id of a user. zstd decodes those several times slower than symbols do,
// and never one row alone. Once a chunk's size is known, it therefore spends a bounded share of that on symbols for them.

const (
	// keyFieldBytes is the greatest mean length of such strings.
	keyFieldBytes = 64
	// One in keyFieldGaps rows may lack such a field.
	keyFieldGaps = 256
	// A chunk grows by at most 1/keyFieldShare.
	keyFieldShare = 12
)

// slowPiece is the values of such a field, which zstd has compressed.
type slowPiece struct {
	index  int
	values *columnar.Vector
}

// isKeyLike takes the flat strings of a field, and the rows of the chunk.
func isKeyLike(v *columnar.Vector, rows int) bool {
	return rows-v.Len <= rows/keyFieldGaps && textBytes(v) <= keyFieldBytes*v.Len
}

// speedUp encodes the slow pieces again without zstd, as far as the share allows. The pieces begin at start in w.dst.
func (w *writer) speedUp(start int) {
	spare := (len(w.dst) - start) / keyFieldShare
	w.encoder.AvoidZstd = true
	defer func() { w.encoder.AvoidZstd = false }()
	for _, slow := range w.slow {
		data, _, directory, err := w.encoder.EncodeChunk(nil, slow.values)
		if err != nil {
			w.err = err
			return
		}
		growth := len(data) - int(w.header.Pieces[slow.index].Size)
		if growth <= spare {
			w.replacePiece(start, slow.index, data, newPiece(data, directory))
			spare -= growth
		}
		w.yield()
	}
}

func (w *writer) replacePiece(start, index int, data []byte, piece Piece) {
	for _, before := range w.header.Pieces[:index] {
		start += int(before.Size)
	}
	w.dst = slices.Replace(w.dst, start, start+int(w.header.Pieces[index].Size), data...)
	w.header.Pieces[index] = piece
}
