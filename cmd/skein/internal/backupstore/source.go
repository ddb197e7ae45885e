package backupstore

import (
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"io"

	"github.com/klauspost/compress/zstd"

	"skein/internal/metastore"
	"skein/internal/schema/roworigin"
)

// Source says which rows of the cluster a file holds. Only a later backup needs it.
type Source struct {
	// Mark is that of the backup which lists the file. The other fields hold only while the cluster has it.
	Mark metastore.BackupMark `json:"mark"`
	// TabletMarks has that backup's mark in each tablet that had rows of the chunk. They must all exist too.
	TabletMarks []roworigin.Mark `json:"tablet_marks"`
	// Shape is a hash of the table's columns, and of the size of its chunks.
	Shape string `json:"shape"`
	// Origin is the tablet in which the rows were committed, and Chunk the number of their range of ids there.
	Origin int64 `json:"origin"`
	Chunk  int64 `json:"chunk"`
	// Digest stands for the ids of all rows of the chunk in that backup, including those in its other files.
	Digest string `json:"digest"`
	// First and Last bound the ids of the stored rows. They count from the start of the chunk.
	First uint32 `json:"first"`
	Last  uint32 `json:"last"`
	// Consecutive says that the ids rise by one from row to row. Otherwise IDs lists them, unless the file is small.
	Consecutive bool  `json:"consecutive,omitempty"`
	IDs         *File `json:"ids,omitempty"`
}

// A list of ids is a version byte and a zstd frame, which has the difference of each id from the one before as a varint.
// In a sorted table the ids tell something about the order of the values. An encrypted location therefore seals the
// frame with AES-GCM, under a key from the cluster's secret. A backup can read that again, although it has no private key.
const (
	idsSuffix  = ".ids"
	idsVersion = 1
)

// WriteIDs stores the ids of a file's rows, in their order. secret is nil in an unencrypted location.
func (s *Store) WriteIDs(ctx context.Context, stem string, ids []uint32, secret []byte) (*File, error) {
	var deltas []byte
	var last int64
	for _, id := range ids {
		deltas, last = binary.AppendVarint(deltas, int64(id)-last), int64(id)
	}
	encoder, err := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithEncoderLevel(zstd.SpeedFastest))
	if err != nil {
		return nil, err
	}
	frame := encoder.EncodeAll(deltas, nil)
	if secret != nil {
		sealer, err := idsCipher(secret)
		if err != nil {
			return nil, err
		}
		frame = sealer.Seal(nil, nil, frame, nil)
	}
	data := append([]byte{idsVersion}, frame...)
	f := &File{Path: stem + idsSuffix, Rows: int64(len(ids)), Bytes: int64(len(data)), SHA256: checksum(data)}
	return f, s.Write(ctx, f.Path, data)
}

// ReadIDs returns the ids of the stored rows of a file, or nil if its Source does not have them. It fails with
// DataCorrupted if the list is missing or damaged.
func (s *Store) ReadIDs(ctx context.Context, f File, secret []byte) ([]uint32, error) {
	source, rows := f.Source, f.Whole().Rows
	if source.Consecutive {
		ids := make([]uint32, rows)
		for i := range ids {
			ids[i] = source.First + uint32(i)
		}
		return ids, nil
	}
	if source.IDs == nil {
		return nil, nil
	}
	r, err := s.openChecked(ctx, *source.IDs, nil)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	data, err := io.ReadAll(r)
	if err != nil {
		return nil, err
	}
	ids, err := decodeIDs(data, rows, secret)
	if err != nil {
		return nil, s.damaged(*source.IDs, "cannot be decoded: "+err.Error())
	}
	return ids, nil
}

func decodeIDs(data []byte, rows int64, secret []byte) ([]uint32, error) {
	if len(data) == 0 || data[0] != idsVersion {
		return nil, errors.New("it has another version")
	}
	frame := data[1:]
	if secret != nil {
		sealer, err := idsCipher(secret)
		if err != nil {
			return nil, err
		}
		frame, err = sealer.Open(nil, nil, frame, nil)
		if err != nil {
			return nil, err
		}
	}
	decoder, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(maxSmallFile))
	if err != nil {
		return nil, err
	}
	defer decoder.Close()
	deltas, err := decoder.DecodeAll(frame, nil)
	if err != nil {
		return nil, err
	}
	var ids []uint32
	for last := int64(0); len(deltas) > 0; {
		delta, n := binary.Varint(deltas)
		if n <= 0 {
			return nil, errors.New("it ends within an id")
		}
		last, deltas = last+delta, deltas[n:]
		ids = append(ids, uint32(last))
	}
	if int64(len(ids)) != rows {
		return nil, errors.New("it has another number of ids than its file has rows")
	}
	return ids, nil
}

func idsCipher(secret []byte) (cipher.AEAD, error) {
	key, err := hkdf.Key(sha256.New, secret, nil, "skein backup row ids", 32)
	if err != nil {
		return nil, err
	}
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(block)
}
