package records

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/dgraph-io/badger/v4"

	"skein/internal/base/wire"
	"skein/storage/internal/kv"
)

// Badger refuses a value that is larger than a value log file, so a large record
// is stored in chunks. The keys of a record are:
//
//	'k' key                -> recordVersion, value
//	                          or chunkedRecordVersion, number of chunks
//	'c' length key number  -> one chunk
const (
	keyRecordChunk       = 'c'
	chunkedRecordVersion = 2
	// ChunkBytes is the size above which a record is stored in chunks.
	ChunkBytes = 2 << 20
)

func recordChunkKey(sp *kv.Space, key []byte, number uint64) []byte {
	return sp.Key(wire.AppendBytes([]byte{keyRecordChunk}, key), wire.BigEndian64(number))
}

// put adds a record of any size to a batch.
func (r *Records) put(batch *kv.Batch, p Record) error {
	var stored []byte
	var chunks uint64
	if len(p.Value) <= ChunkBytes {
		stored = append([]byte{recordVersion}, p.Value...)
	} else {
		for chunk := range slices.Chunk(p.Value, ChunkBytes) {
			if err := batch.Set(recordChunkKey(r.space, p.Key, chunks), chunk); err != nil {
				return err
			}
			chunks++
		}
		stored = binary.BigEndian.AppendUint64([]byte{chunkedRecordVersion}, chunks)
	}
	if err := batch.Set(r.space.Key([]byte{keyRecord}, p.Key), stored); err != nil {
		return err
	}
	return r.deleteChunks(batch, p.Key, chunks)
}

// deleteChunks deletes a record's chunks from a number on.
func (r *Records) deleteChunks(batch *kv.Batch, key []byte, from uint64) error {
	for number := from; ; number++ {
		chunk := recordChunkKey(r.space, key, number)
		_, err := batch.Txn().Get(chunk)
		if errors.Is(err, badger.ErrKeyNotFound) {
			return nil
		}
		if err == nil {
			err = batch.Delete(chunk)
		}
		if err != nil {
			return err
		}
	}
}

// recordValue returns a copy of a record's value, given what its 'k' key stores.
func recordValue(sp *kv.Space, key, stored []byte, read kv.ReadFunc) (value []byte, err error) {
	if stored[0] == recordVersion {
		return bytes.Clone(stored[1:]), nil
	}
	if stored[0] != chunkedRecordVersion || len(stored) != 9 {
		return nil, fmt.Errorf("record version %d is unknown to this release", stored[0])
	}
	for number := range binary.BigEndian.Uint64(stored[1:]) {
		err := read(recordChunkKey(sp, key, number), func(chunk []byte) error {
			value = append(value, chunk...)
			return nil
		})
		if err != nil {
			return nil, fmt.Errorf("chunk %d of a record: %w", number, err)
		}
	}
	return value, nil
}
