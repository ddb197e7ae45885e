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

// ReadVersion returns the cluster version recorded in a directory. It returns the zero value for a new directory, and
// for one from a release before rolling upgrades.
func ReadVersion(dir string) (noted compat.Cluster, err error) {
	path := filepath.Join(dir, versionFile)
	data, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return noted, nil
	}
	if err != nil {
		return noted, fmt.Errorf("reading the cluster's version: %w", err)
	}
	if json.Unmarshal(data, &noted) != nil || noted.Active < compat.FirstRolling || noted.Required < noted.Active {
		return compat.Cluster{}, fmt.Errorf("%w: %s is damaged; copy it from another worker of the cluster", ErrForeignDirectory, path)
	}
	return noted, nil
}

// WriteVersion records the cluster's version durably.
func WriteVersion(dir string, version compat.Cluster) error {
	data, err := json.Marshal(version)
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
