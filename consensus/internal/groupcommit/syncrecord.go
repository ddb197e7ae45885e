package groupcommit

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"skein/internal/base/wire"
)

// SyncRecordName is the name of the sync record in dragonboat's directory.
const SyncRecordName = "skein-synced"

// Stores is the number of log stores.
const Stores = 4

// SyncRecord says how much of the WAL and of each store was synced. A log alone cannot tell a write that a crash has torn
// from one that was synced and then damaged. The record can, because it is written after the sync, and to another file.
// It may lag behind, but it never claims too much.
type SyncRecord struct {
	// Sequence orders the two copies in the file.
	Sequence uint64
	// Writes are the stores' durable write counters. See CounterKey.
	Writes [Stores]uint64
	// Opening is the argument of LogDB.Enable. The following fields hold only until the stores are opened again, because
	// release 0.5 replays and removes the WAL without updating this record.
	Opening uint64
	// WALBytes is the size of the WAL's file, or 0 if there need be none.
	WALBytes uint64
	// WALRecords is the number of durable records in the epoch WALEpoch. Both are 0 while the WAL is empty.
	WALEpoch, WALRecords uint64
}

// The file has two copies of the record, in separate blocks. All numbers are little-endian.
//
//	format (4 bytes), the fields of SyncRecord (8 bytes each), CRC-32C of all that (4)
const (
	syncRecordFormat = 1
	syncRecordBytes  = 4 + 8*(5+Stores) + 4
	// stableCopy is written only just before a sync of the file, so the kernel never writes it out while it changes.
	stableCopy = 0
	// recentCopy is written at every change. It is exact after a crash of the process.
	recentCopy = 4096
)

func (r *SyncRecord) fields() [5 + Stores]*uint64 {
	w := &r.Writes
	return [...]*uint64{&r.Sequence, &w[0], &w[1], &w[2], &w[3], &r.Opening, &r.WALBytes, &r.WALEpoch, &r.WALRecords}
}

// Encode returns one copy of the record, which alone is a valid file. It reuses buffer.
func (r *SyncRecord) Encode(buffer []byte) []byte {
	buffer = binary.LittleEndian.AppendUint32(buffer[:0], syncRecordFormat)
	for _, field := range r.fields() {
		buffer = binary.LittleEndian.AppendUint64(buffer, *field)
	}
	return binary.LittleEndian.AppendUint32(buffer, crc32.Checksum(buffer, wire.Castagnoli))
}

// DecodeSyncRecord returns the later of the valid copies in a file.
func DecodeSyncRecord(file []byte) (SyncRecord, error) {
	stable, stableErr := decodeCopy(file[stableCopy:])
	recent, recentErr := decodeCopy(file[min(recentCopy, len(file)):])
	if recentErr == nil && recent.Sequence >= stable.Sequence {
		return recent, nil
	}
	return stable, stableErr
}

func decodeCopy(data []byte) (r SyncRecord, _ error) {
	const end = syncRecordBytes - 4
	if len(data) < syncRecordBytes || crc32.Checksum(data[:end], wire.Castagnoli) != binary.LittleEndian.Uint32(data[end:]) {
		return r, errors.New("it fails its checksum")
	}
	if found := binary.LittleEndian.Uint32(data); found != syncRecordFormat {
		return r, fmt.Errorf("it has format %d, and this release reads %d", found, syncRecordFormat)
	}
	for i, field := range r.fields() {
		*field = binary.LittleEndian.Uint64(data[4+8*i:])
	}
	return r, nil
}

// CheckWAL returns an error if the content of the WAL lacks something that was synced.
func (r *SyncRecord) CheckWAL(file []byte) error {
	if uint64(len(file)) < r.WALBytes {
		return fmt.Errorf("it has %d bytes, and %d were synced", len(file), r.WALBytes)
	}
	epoch, records, err := decode(file)
	switch {
	case err != nil || r.WALEpoch == 0:
		return err
	case epoch != r.WALEpoch:
		return errors.New("it is not the file that was written last")
	case uint64(len(records)) < r.WALRecords:
		return fmt.Errorf("it has %d valid records, and %d were synced", len(records), r.WALRecords)
	}
	return nil
}
