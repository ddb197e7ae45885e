// Package raftdir maintains the directory of the Raft library where the library
// has no call for it: it moves the logs to another host name, and frees recycled
// write-ahead logs.
package raftdir

import (
	"bytes"
	"crypto/md5"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/lni/dragonboat/v4/raftpb"
)

const (
	// statusFile holds a checksum and a raftpb.RaftDataStatus.
	statusFile    = "dragonboat.ds"
	checksumBytes = 8
	// stagingDir holds the logs while the host name changes. It is no valid host name.
	stagingDir = ".renaming"
)

// SetHostname makes a directory that is not in use open under a host name. The
// library records the name and keeps all logs in a subdirectory of that name.
// After a crash the next call completes the change, under any name.
func SetHostname(dir, hostname string) error {
	path := filepath.Join(dir, statusFile)
	data, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil // a new directory
	}
	if err != nil {
		return err
	}
	var status raftpb.RaftDataStatus
	if len(data) < checksumBytes || !bytes.Equal(data[:checksumBytes], checksum(data[checksumBytes:])) || status.Unmarshal(data[checksumBytes:]) != nil {
		return fmt.Errorf("%s is damaged", path)
	}
	staging, target := filepath.Join(dir, stagingDir), filepath.Join(dir, hostname)
	if status.Hostname != hostname {
		if old := filepath.Join(dir, status.Hostname); !isDir(staging) && isDir(old) {
			if err := rename(old, staging); err != nil {
				return err
			}
		}
		status.Hostname = hostname
		if err := writeStatus(path, &status); err != nil {
			return err
		}
	}
	if !isDir(staging) {
		return nil
	}
	// A start that the library refused for its host name has left empty logs.
	if isDir(target) && filepath.Dir(target) == filepath.Clean(dir) {
		if err := os.RemoveAll(target); err != nil {
			return err
		}
	}
	return rename(staging, target)
}

func checksum(data []byte) []byte {
	sum := md5.Sum(data)
	return sum[md5.Size-checksumBytes:]
}

func writeStatus(path string, status *raftpb.RaftDataStatus) error {
	data, err := status.Marshal()
	if err != nil {
		return err
	}
	return ReplaceFile(path, append(checksum(data), data...))
}

func isDir(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// ReplaceFile writes a file so that a crash leaves the old or the new content.
func ReplaceFile(path string, data []byte) error {
	f, err := os.Create(path + ".tmp")
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	return rename(f.Name(), path)
}

// rename is durable. Both names must be in one directory.
func rename(from, to string) error {
	if err := os.Rename(from, to); err != nil {
		return err
	}
	return syncDir(filepath.Dir(to))
}

func syncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}
