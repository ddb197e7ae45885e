package raftdir

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// StoredHostname returns the name to pass to Store for a directory that Prepare has not adapted. It changes nothing.
func StoredHostname(dir string) (string, error) {
	hostname, err := os.Hostname()
	if err != nil {
		return "", err
	}
	d := disk{vfs.Default}
	status, err := d.readStatus(filepath.Join(dir, StatusFile))
	return filepath.Base(d.logsDir(dir, status, hostname)), err
}

// Unconverted returns the store's directory in the format of releases 0.1 and 0.2, if Prepare has yet to convert it.
func (s LogStore) Unconverted() (old LogStore, ok bool) {
	if old = s; !(disk{vfs.Default}).isDir(string(s)) {
		old += oldSuffix
	}
	_, err := os.Stat(filepath.Join(string(old), currentFile))
	return old, err == nil
}

// VerifyUnconverted reads a store that Unconverted has returned, as its conversion would.
func (s LogStore) VerifyUnconverted() error {
	_, err := summarize(string(s), disk{vfs.Default}.openFormat1)
	return err
}

// OptionsPrefix begins the name of the file in which Pebble lists its options.
const OptionsPrefix = "OPTIONS-"

// Opening returns a number that grows whenever Pebble opens the store for writing: that of its newest file of options.
func (s LogStore) Opening() (opening uint64, _ error) {
	entries, err := os.ReadDir(string(s))
	for _, e := range entries {
		digits, isOptions := strings.CutPrefix(e.Name(), OptionsPrefix)
		if number, err := strconv.ParseUint(digits, 10, 64); isOptions && err == nil {
			opening = max(opening, number)
		}
	}
	return opening, err
}
