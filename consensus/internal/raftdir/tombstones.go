package raftdir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// TombstoneFile marks the snapshot folder of a removed replica.
const TombstoneFile = "DELETED.dragonboat"

// Tombstone is the folder that dragonboat leaves for a removed replica, and never deletes. While it exists, dragonboat
// does not start that replica, and ignores its snapshots.
type Tombstone struct {
	Dir     string
	Written time.Time
}

// Tombstones lists the tombstones in the directory of a host's log stores, for the groups that wanted selects.
func Tombstones(dir string, wanted func(group uint64) bool) (found []Tombstone, _ error) {
	parts, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	for _, part := range parts {
		if !strings.HasPrefix(part.Name(), "snapshot-part-") {
			continue
		}
		replicas, err := os.ReadDir(filepath.Join(dir, part.Name()))
		if err != nil {
			return nil, err
		}
		for _, entry := range replicas {
			var group, replica uint64
			if _, err := fmt.Sscanf(entry.Name(), "snapshot-%d-%d", &group, &replica); err != nil || !wanted(group) {
				continue
			}
			folder := filepath.Join(dir, part.Name(), entry.Name())
			if info, err := os.Stat(filepath.Join(folder, TombstoneFile)); err == nil {
				found = append(found, Tombstone{folder, info.ModTime()})
			} else if !errors.Is(err, fs.ErrNotExist) {
				return nil, err
			}
		}
	}
	return found, nil
}
