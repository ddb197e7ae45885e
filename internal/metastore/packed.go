package metastore

import (
	"encoding/json"

	"github.com/klauspost/compress/zstd"

	"skein/internal/base/strictjson"
	"skein/sqlstate"
)

const (
	// MaxDefinitionBytes bounds the JSON of one change, inside a transaction or not.
	MaxDefinitionBytes = 1 << 20
	// MaxChangeBytes bounds the JSON of a transaction's catalog changes. The meta group applies nothing else while it
	// commits them.
	MaxChangeBytes = 64 << 20
	// MaxPackedBytes bounds them after compression, so that they fit into one message and one log entry.
	MaxPackedBytes = 11 << 20
	// maxPlainBytes is the size up to which they are not compressed.
	maxPlainBytes = 256 << 10
	// maxUnpackedBytes leaves room for the moves of sequences, which the commit adds.
	maxUnpackedBytes = 2 * MaxChangeBytes
)

// TooManyChanges returns the error of a transaction that exceeds MaxChangeBytes or MaxPackedBytes.
func TooManyChanges() *sqlstate.Error {
	return sqlstate.New(sqlstate.ProgramLimitExceeded, "the definitions of the transaction exceed %d MiB, or %d MiB after compression", MaxChangeBytes>>20, MaxPackedBytes>>20).
		WithHint("Divide them among several transactions.")
}

// PackChanges returns the fields Changes and Packed of a request. It compresses large changes.
func PackChanges(changes []CatalogChange) (plain []CatalogChange, packed []byte, _ error) {
	encoded, err := json.Marshal(changes)
	if err != nil || len(encoded) <= maxPlainBytes {
		return changes, nil, err
	}
	w, err := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1))
	if err != nil {
		return nil, nil, err
	}
	if packed = w.EncodeAll(encoded, nil); len(packed) > MaxPackedBytes || len(encoded) > maxUnpackedBytes {
		return nil, nil, TooManyChanges()
	}
	return nil, packed, nil
}

// UnpackChanges reverses PackChanges. It also returns the size of what it has decompressed.
func UnpackChanges(plain []CatalogChange, packed []byte) (changes []CatalogChange, size int, _ error) {
	if packed == nil {
		return plain, 0, nil
	}
	r, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(maxUnpackedBytes))
	if err != nil {
		return nil, 0, err
	}
	defer r.Close()
	encoded, err := r.DecodeAll(packed, nil)
	if err == nil {
		err = strictjson.Unmarshal(encoded, &changes)
	}
	return changes, len(encoded), err
}
