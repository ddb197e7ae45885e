package raftdir

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io/fs"
	"path/filepath"

	"github.com/lni/vfs/guarded"
)

// cleanStopFile exists only between a node's clean stop and its next start.
//
//	the greatest timestamp in the node's tablets, 8 bytes big-endian | its CRC-32, 4 bytes
const cleanStopFile = "skein-clean-stop"

// RecordCleanStop records the greatest timestamp in the tablets of a node that has stopped its replicas.
func RecordCleanStop(dir string, timestamp uint64) error {
	data := binary.BigEndian.AppendUint64(nil, timestamp)
	return ReplaceFile(filepath.Join(dir, cleanStopFile), binary.BigEndian.AppendUint32(data, crc32.ChecksumIEEE(data)))
}

// TakeCleanStop reads the record and durably deletes it, because the next commit outdates it. It returns false after a
// crash, and for a record that it cannot read. The timestamp must then be found in the tablets.
func TakeCleanStop(dir string) (timestamp uint64, ok bool, err error) {
	d, path := disk{guarded.Default}, filepath.Join(dir, cleanStopFile)
	data, err := d.readFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return 0, false, nil
	}
	if err = errors.Join(err, d.Remove(path), d.syncDir(dir)); err != nil {
		return 0, false, err
	}
	if len(data) != 12 || crc32.ChecksumIEEE(data[:8]) != binary.BigEndian.Uint32(data[8:]) {
		return 0, false, nil
	}
	return binary.BigEndian.Uint64(data), true, nil
}
