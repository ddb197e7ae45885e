package datadir

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"skein/consensus/internal/raftdir"
	"skein/internal/base/compat"
)

// versionFile holds the cluster's version, so that a build can refuse the directory without opening anything else. Its
// format is the same in all releases, and unknown fields are ignored.
const versionFile = "skein-version.json"

// versionJSON is the content of the file. Releases before 0.6 write no checksum.
type versionJSON struct {
	compat.Cluster
	Checksum string `json:"checksum,omitempty"`
}

func versionChecksum(v compat.Cluster) string {
	return checksumText(fmt.Append(nil, v.Active, v.Required))
}

// ReadVersion returns the cluster version recorded in a directory. It returns the zero value for a new directory, and
// for one from a release before rolling upgrades.
func ReadVersion(dir string) (compat.Cluster, error) {
	noted, err := readVersionFile(dir)
	if isLost(err) {
		if spare := ReadSpare(dir); spare.Version.Active != 0 || errors.Is(err, fs.ErrNotExist) {
			return spare.Version, nil
		}
	}
	return noted, err
}

func readVersionFile(dir string) (compat.Cluster, error) {
	path := filepath.Join(dir, versionFile)
	data, err := os.ReadFile(path)
	if err != nil {
		return compat.Cluster{}, fmt.Errorf("reading the cluster's version: %w", err)
	}
	var file versionJSON
	plausible := json.Unmarshal(data, &file) == nil && file.Active >= compat.FirstRolling && file.Required >= file.Active
	unchanged := file.Checksum == "" || file.Checksum == versionChecksum(file.Cluster)
	if !plausible || !unchanged {
		return compat.Cluster{}, fmt.Errorf("%w: %s is damaged; copy it from another worker of the cluster", ErrForeignDirectory, path)
	}
	return file.Cluster, nil
}

// WriteVersion records the cluster's version durably.
func WriteVersion(dir string, version compat.Cluster) error {
	data, err := json.Marshal(versionJSON{version, versionChecksum(version)})
	if err == nil {
		err = raftdir.ReplaceFile(filepath.Join(dir, versionFile), append(data, '\n'))
	}
	if err != nil {
		return fmt.Errorf("recording the cluster's version: %w", err)
	}
	return nil
}

// checkVersion refuses a directory for which a build is too old. A newer build opens any directory.
func checkVersion(dir string, build int) error {
	noted, err := ReadVersion(dir)
	if err != nil {
		return err
	}
	if refusal := (compat.Cluster{Required: noted.Required}).Admit("this program", build); refusal != nil {
		return fmt.Errorf("%s is left unchanged: %w", dir, refusal)
	}
	return nil
}
