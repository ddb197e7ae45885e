package datadir

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"skein/catalog"
)

func TestDiscardIsCompletedAfterACrash(t *testing.T) {
	id, err := Founder("c", "", 1, map[catalog.NodeID]Peer{1: {"h:1", "h:2"}})
	dir := t.TempDir()
	for _, discard := range []func() error{
		func() error { return Discard(dir, id) },
		func() error {
			return errors.Join(os.WriteFile(filepath.Join(dir, discardedFile), nil, 0o600), os.Remove(filepath.Join(dir, IdentityFile)), Prepare(dir))
		},
	} {
		if err := errors.Join(err, Provision(dir, id), os.MkdirAll(filepath.Join(dir, "store", "part"), 0o700), Prepare(dir)); err != nil {
			t.Fatal(err)
		}
		if _, err := ReadIdentity(dir); err != nil {
			t.Fatalf("Prepare has changed a node's directory: %v", err)
		}
		if err := discard(); err != nil {
			t.Fatal(err)
		}
		if _, err := ReadIdentity(dir); !errors.Is(err, ErrNotProvisioned) {
			t.Fatalf("after the discard: %v", err)
		}
	}
}

func TestDiscardSparesWhatIsNotTheRemovedNodes(t *testing.T) {
	id, err := Founder("c", "", 1, map[catalog.NodeID]Peer{1: {"h:1", "h:2"}})
	dir, other := t.TempDir(), id
	other.Incarnation = "another"
	if err := errors.Join(err, Provision(dir, id)); err != nil {
		t.Fatal(err)
	}
	if err := Discard(dir, other); !errors.Is(err, ErrForeignDirectory) {
		t.Errorf("another incarnation: %v", err)
	}
	backups := filepath.Join(dir, "backups")
	if err := os.Mkdir(backups, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := Discard(dir, id); !errors.Is(err, ErrForeignDirectory) {
		t.Errorf("a foreign folder: %v", err)
	}
	_, kept := os.Stat(backups)
	if _, err := ReadIdentity(dir); err != nil || kept != nil {
		t.Errorf("after the refusals: %v, %v", err, kept)
	}
}
