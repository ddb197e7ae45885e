// Package raftdir does the maintenance of dragonboat's directory that dragonboat has no API for. It moves the logs to
// another host name, converts the logs of earlier releases, frees recycled write-ahead logs, and finds tombstones.
package raftdir

import (
	"path/filepath"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/lni/vfs/guarded"
)

// Prepare adapts a directory of any release so that dragonboat opens it under a host name and a Raft address. The
// directory must not be in use. After a crash, the next call completes the work. If the logs of an earlier release are
// damaged, or there is no room for their copy, Prepare changes nothing.
func Prepare(dir, hostname, address string) error {
	return disk{vfs.Default}.prepare(dir, hostname, address)
}

func (d disk) prepare(dir, hostname, address string) error {
	path := filepath.Join(dir, StatusFile)
	status, err := d.readStatus(path)
	if err != nil {
		return err
	}
	logs := d.logsDir(dir, status, hostname)
	if err := d.convert(logs); err != nil {
		return err
	}
	d = disk{guarded.Wrap(d.FS)} // Unlike the conversion, the remaining writes may use the disk reserve.
	if status == nil {
		if target := filepath.Join(dir, hostname); logs != target {
			return d.rename(logs, target)
		}
		return nil
	}
	if err := d.setHostname(dir, status, hostname); err != nil || status.Address == address {
		return err
	}
	// Earlier releases recorded a network address. dragonboat still refuses another node's directory, by its file
	// NODEHOST.ID.
	status.Address = address
	return d.writeStatus(path, status)
}
