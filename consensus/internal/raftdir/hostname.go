package raftdir

import (
	"path/filepath"
	"slices"

	"github.com/lni/dragonboat/v4/raftpb"
)

// stagingDir holds the logs while the host name changes. It is not a valid host name.
const stagingDir = ".renaming"

// logsDir returns the directory with the logs that setHostname keeps. status may be nil.
func (d disk) logsDir(dir string, status *raftpb.RaftDataStatus, hostname string) string {
	if status != nil {
		for _, name := range []string{stagingDir, status.Hostname} {
			if path := filepath.Join(dir, name); d.isDir(path) {
				return path
			}
		}
		return filepath.Join(dir, hostname)
	}
	// If the status was lost, the only folder has the logs.
	names, _ := d.List(dir) // A new directory does not exist yet.
	if names = slices.DeleteFunc(names, func(name string) bool { return !d.isDir(filepath.Join(dir, name)) }); len(names) == 1 {
		hostname = names[0]
	}
	return filepath.Join(dir, hostname)
}

// setHostname changes the host name of a directory. dragonboat records the name, and keeps all logs in a subdirectory
// of that name. After a crash the next call completes the change, under any name.
func (d disk) setHostname(dir string, status *raftpb.RaftDataStatus, hostname string) error {
	staging, target := filepath.Join(dir, stagingDir), filepath.Join(dir, hostname)
	if status.Hostname != hostname {
		if old := filepath.Join(dir, status.Hostname); !d.isDir(staging) && d.isDir(old) {
			if err := d.rename(old, staging); err != nil {
				return err
			}
		}
		status.Hostname = hostname
		if err := d.writeStatus(filepath.Join(dir, StatusFile), status); err != nil {
			return err
		}
	}
	if !d.isDir(staging) {
		return nil
	}
	// A start that dragonboat refused because of the host name leaves empty logs behind.
	if d.isDir(target) && filepath.Dir(target) == filepath.Clean(dir) {
		if err := d.RemoveAll(target); err != nil {
			return err
		}
	}
	return d.rename(staging, target)
}
