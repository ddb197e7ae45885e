package rowid

import (
	"encoding/binary"
	"iter"

	"skein/sqlstate"
)

// The bounds of a piece of a set.
const (
	MaxPieceBytes = 2 << 20
	MaxPieceIDs   = 1 << 26
)

// Encode returns the portable form of a set, which is empty for an empty set.
func Encode(set *Set) []byte {
	if set.IsEmpty() {
		return nil
	}
	encoded, _ := set.ToBytes() // Writing to memory cannot fail.
	return encoded
}

// Pieces yields the encoded forms of sets that together have the ids of a set. It may compress the set further.
func Pieces(set *Set) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		if set.IsEmpty() {
			return
		}
		if set.RunOptimize(); set.GetSerializedSizeInBytes() <= MaxPieceBytes && set.GetCardinality() <= MaxPieceIDs {
			yield(Encode(set))
			return
		}
		for ids := range Chunks(set, chunkIDs) {
			if !yieldHalving(ids, yield) {
				return
			}
		}
	}
}

// chunkIDs is the number of ids per piece of a large set. It equals the size of a plain delete list, because a
// transaction may stage the same number of either.
const chunkIDs = 1 << 18

// yieldHalving yields ids as one piece, or as several if they lie too far apart.
func yieldHalving(ids []uint64, yield func([]byte) bool) bool {
	piece := NewSet(ids)
	piece.RunOptimize()
	if encoded := Encode(&piece); len(encoded) <= MaxPieceBytes {
		return yield(encoded)
	}
	return yieldHalving(ids[:len(ids)/2], yield) && yieldHalving(ids[len(ids)/2:], yield)
}

// Decode reverses Encode. The set does not alias encoded.
func Decode(encoded []byte) (set Set, _ *sqlstate.Error) {
	if len(encoded) == 0 {
		return set, nil
	}
	// roaring allocates as many buckets as the first eight bytes specify.
	if len(encoded) < 8 || binary.LittleEndian.Uint64(encoded) > uint64(len(encoded)) {
		return set, sqlstate.New(sqlstate.ProtocolViolation, "a set of row ids is shorter than it says")
	}
	err := set.UnmarshalBinary(encoded)
	if err == nil {
		err = set.Validate()
	}
	if err != nil {
		return Set{}, sqlstate.New(sqlstate.ProtocolViolation, "a set of row ids is damaged: %w", err)
	}
	return set, nil
}

// DecodePiece is Decode for a result of Pieces.
func DecodePiece(encoded []byte) (Set, *sqlstate.Error) {
	set, why := Decode(encoded)
	if n := set.GetCardinality(); why == nil && (n == 0 || n > MaxPieceIDs || len(encoded) > MaxPieceBytes) {
		return Set{}, sqlstate.New(sqlstate.ProtocolViolation, "a set of %d row ids in %d bytes", n, len(encoded))
	}
	return set, why
}
