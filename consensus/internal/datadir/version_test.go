package datadir

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"skein/catalog"
	"skein/internal/base/compat"
)

func TestDirectoryOfALaterVersionIsRefused(t *testing.T) {
	dir := t.TempDir()
	id, err := Founder("test", "", 1, map[catalog.NodeID]Peer{1: {RaftAddress: "a:1", FlightAddress: "a:2"}})
	if err := errors.Join(err, Provision(dir, id)); err != nil {
		t.Fatal(err)
	}
	for required, want := range map[int]error{compat.Version: nil, compat.Version + 1: compat.ErrMismatch} {
		if err := WriteVersion(dir, compat.Cluster{Active: compat.Version, Required: required}); err != nil {
			t.Fatal(err)
		}
		if _, err := ReadIdentity(dir); !errors.Is(err, want) {
			t.Errorf("with required version %d: %v", required, err)
		}
	}
	if err := os.WriteFile(filepath.Join(dir, versionFile), []byte("{}"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, _, err := Open(dir, id); !errors.Is(err, ErrForeignDirectory) {
		t.Errorf("with a damaged version: %v", err)
	}
}

func TestDirectoryOpensFromItsRequiredVersionOn(t *testing.T) {
	dir := t.TempDir()
	if err := WriteVersion(dir, compat.Cluster{Active: compat.FirstRolling, Required: compat.FirstRolling + 1}); err != nil {
		t.Fatal(err)
	}
	for version, want := range map[int]error{0: compat.ErrMismatch, 1: nil, 2: nil, 3: nil} {
		if err := checkVersion(dir, compat.FirstRolling+version); !errors.Is(err, want) {
			t.Errorf("%d versions later: %v", version, err)
		}
	}
}
