package datadir

import (
	"bytes"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"skein/consensus/internal/raftdir"
	"skein/internal/base/compat"
)

const (
	// spareFile lies in the Raft directory, where earlier releases ignore it.
	spareFile   = "raft/skein-spare.json"
	spareFormat = 1
)

// Spare is a second copy of what a node must know to get help from its peers. ReadIdentity and ReadVersion use it if their
// own file is damaged or missing.
type Spare struct {
	Identity Identity       `json:"identity"`
	Version  compat.Cluster `json:"version"`
	// Peers are the Flight addresses of the other workers, from the metadata in the store.
	Peers []string `json:"peers,omitempty"`
	// Generations says that the directory has had a file of generations, whose absence is therefore damage.
	Generations bool `json:"generations,omitempty"`
}

type spareJSON struct {
	Format   int             `json:"format"`
	Spare    json.RawMessage `json:"spare"`
	Checksum string          `json:"checksum"`
}

// ReadSpare returns the zero value if the file is missing or unreadable. A running node writes it again.
func ReadSpare(dir string) (spare Spare) {
	var file spareJSON
	data, err := os.ReadFile(filepath.Join(dir, spareFile))
	decoded := err == nil && json.Unmarshal(data, &file) == nil && json.Unmarshal(file.Spare, &spare) == nil
	if !decoded || file.Format != spareFormat || file.Checksum != checksumText(file.Spare) {
		return Spare{}
	}
	return spare
}

// VerifySpare returns an error if the file exists and is unreadable.
func VerifySpare(dir string) error {
	if path := filepath.Join(dir, spareFile); exists(path) && ReadSpare(dir).Identity.Node == 0 {
		return raftdir.Damaged(path, "it fails its checksum")
	}
	return nil
}

// Peers returns the Flight addresses of the other workers that a stopped node has known. It reads neither the store nor
// the logs.
func Peers(dir string, id Identity) []string {
	if spare := ReadSpare(dir); spare.Identity.Node != 0 {
		return spare.Peers
	}
	var peers []string
	for _, node := range id.Nodes {
		if node.ID != id.Node {
			peers = append(peers, node.FlightAddress)
		}
	}
	return peers
}

// WriteSpare replaces the file, unless it has that content already.
func WriteSpare(dir string, spare Spare) error {
	data, err := json.Marshal(spare)
	if err == nil {
		data, err = json.Marshal(spareJSON{spareFormat, data, checksumText(data)})
	}
	if err != nil {
		return err
	}
	path := filepath.Join(dir, spareFile)
	if stored, err := os.ReadFile(path); err == nil && bytes.Equal(stored, data) {
		return nil
	}
	return raftdir.ReplaceFile(path, data)
}

// isLost reports whether an error of reading the identity or the version says that the file is damaged or missing.
func isLost(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, ErrForeignDirectory)
}

// Restorable returns the paths of the damaged or missing files that Restore would write.
func Restorable(dir string) (paths []string) {
	spare := ReadSpare(dir)
	if _, err := readIdentityFile(dir); isLost(err) && spare.Identity.Node != 0 {
		paths = append(paths, filepath.Join(dir, IdentityFile))
	}
	if _, err := readVersionFile(dir); isLost(err) && spare.Version.Active != 0 {
		paths = append(paths, filepath.Join(dir, versionFile))
	}
	return paths
}

// Restore writes a damaged identity or version again from the Spare, and returns the paths. The directory must be locked.
func Restore(dir string) (paths []string, err error) {
	if paths = Restorable(dir); len(paths) == 0 {
		return nil, nil
	}
	return paths, CopyIdentity(dir, dir)
}

// CopyIdentity gives a folder the identity and the version of a data directory.
func CopyIdentity(from, to string) error {
	id, err := readIdentity(from)
	if err != nil {
		return err
	}
	version, err := ReadVersion(from)
	if err != nil {
		return err
	}
	if err := writeIdentity(to, id); err != nil || version.Active == 0 {
		return err
	}
	return WriteVersion(to, version)
}
