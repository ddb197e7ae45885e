// Package raftdir maintains the directory of the Raft library where the library
// has no call for it: it moves the logs to another host name, converts those of
// earlier releases, and frees recycled write-ahead logs.
package raftdir

import (
	"path/filepath"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/lni/vfs/guarded"
)

// Prepare makes a directory that is not in use open under a host name and a Raft address,
// whichever release wrote it. After a crash, the next call completes the work. If the logs
// of an earlier release are damaged or there is no room for their copy, it changes nothing.
func Prepare(dir, hostname, address string) error {
	return disk{vfs.Default}.prepare(dir, hostname, address)
}

func (d disk) prepare(dir, hostname, address string) error {
	path := filepath.Join(dir, statusFile)
	status, err := d.readStatus(path)
	if err != nil {
		return err
	}
	if err := d.convert(d.logsDir(dir, status, hostname)); err != nil || status == nil {
		return err
	}
	d = disk{guarded.Wrap(d.FS)} // only the conversion must leave the disk reserve alone
	if err := d.setHostname(dir, status, hostname); err != nil || status.Address == address {
		return err
	}
	// Earlier releases recorded a network address. The library still refuses the directory
	// of another node, by its file NODEHOST.ID.
	status.Address = address
	return d.writeStatus(path, status)
}
