package raftdir

import (
	"bytes"
	"crypto/md5"
	"errors"
	"fmt"
	"io/fs"

	"github.com/lni/dragonboat/v4/raftpb"
)

const (
	// statusFile holds a checksum and a raftpb.RaftDataStatus.
	statusFile    = "dragonboat.ds"
	checksumBytes = 8
)

func checksum(data []byte) []byte {
	sum := md5.Sum(data)
	return sum[md5.Size-checksumBytes:]
}

// readStatus returns nil for a new directory.
func (d disk) readStatus(path string) (*raftpb.RaftDataStatus, error) {
	data, err := d.readFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var status raftpb.RaftDataStatus
	if len(data) < checksumBytes || !bytes.Equal(data[:checksumBytes], checksum(data[checksumBytes:])) || status.Unmarshal(data[checksumBytes:]) != nil {
		return nil, fmt.Errorf("%s is damaged", path)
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
