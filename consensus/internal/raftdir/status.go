package raftdir

import (
	"bytes"
	"crypto/md5"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/lni/dragonboat/v4/raftpb"
)

const (
	// StatusFile holds a checksum and a raftpb.RaftDataStatus.
	StatusFile = "dragonboat.ds"
	// IDFile holds a checksum and the node's name in Raft memberships.
	IDFile        = "NODEHOST.ID"
	checksumBytes = 8
)

func checksum(data []byte) []byte {
	sum := md5.Sum(data)
	return sum[md5.Size-checksumBytes:]
}

// readFlagFile returns the content of one of dragonboat's small files without its checksum, or nil if the file is missing.
func (d disk) readFlagFile(path string) ([]byte, error) {
	data, err := d.readFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	if len(data) < checksumBytes || !bytes.Equal(data[:checksumBytes], checksum(data[checksumBytes:])) {
		return nil, Damaged(path, "it fails its checksum")
	}
	return data[checksumBytes:], nil
}

// VerifyFlagFile checks one of dragonboat's small files, which may be missing.
func VerifyFlagFile(path string) error {
	_, err := disk{vfs.Default}.readFlagFile(path)
	return err
}

// RemoveTornFlags deletes the small files that an interrupted first start has left incomplete. dragonboat writes them again.
func RemoveTornFlags(dir string) (err error) {
	for _, name := range []string{StatusFile, IDFile} {
		if path := filepath.Join(dir, name); errors.Is(VerifyFlagFile(path), ErrDamaged) {
			err = errors.Join(err, os.Remove(path))
		}
	}
	return err
}

// readStatus returns nil for a new directory.
func (d disk) readStatus(path string) (*raftpb.RaftDataStatus, error) {
	data, err := d.readFlagFile(path)
	if data == nil {
		return nil, err
	}
	var status raftpb.RaftDataStatus
	if err := status.Unmarshal(data); err != nil {
		return nil, Damaged(path, "%w", err)
	}
	return &status, nil
}

func (d disk) writeStatus(path string, status *raftpb.RaftDataStatus) error {
	data, err := status.Marshal()
	if err != nil {
		return err
	}
	return d.replaceFile(path, append(checksum(data), data...))
}
