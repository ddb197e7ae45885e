package powertest

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

func TestOnlyUnsyncedBytesAreLost(t *testing.T) {
	synced, unsynced := bytes.Repeat([]byte("s"), 1300), bytes.Repeat([]byte("u"), 1300)
	const overwriteAt = 700
	var lostAll, keptAll, torn bool
	for seed := range uint64(60) {
		dir, path := t.TempDir(), filepath.Join(t.TempDir(), "file")
		f, err := pebbleFS{vfs.Default, NewDisk(dir, func() {})}.Create(path+".tmp", vfs.WriteCategoryUnspecified)
		if err != nil {
			t.Fatal(err)
		}
		errOf := func(_ int, err error) error { return err }
		err = errors.Join(errOf(f.Write(synced)), f.Sync(), errOf(f.WriteAt(unsynced, overwriteAt)), f.Close(),
			os.Rename(path+".tmp", path), errOf(LoseUnsynced(dir, rand.New(rand.NewPCG(seed, 0)))))
		if err != nil {
			t.Fatal(err)
		}
		got, err := os.ReadFile(path)
		switch {
		case err != nil || len(got) < len(synced):
			t.Fatalf("seed %d: %d bytes, %v", seed, len(got), err)
		case !bytes.HasPrefix(got, synced[:overwriteAt]) || bytes.IndexByte(got[:len(synced)], 0) >= 0:
			t.Fatalf("seed %d: synced bytes are lost: %q", seed, got)
		case bytes.Equal(got, synced):
			lostAll = true
		case bytes.Equal(got[overwriteAt:], unsynced):
			keptAll = true
		default:
			torn = true
		}
	}
	if !lostAll || !keptAll || !torn {
		t.Errorf("the write was lost: %t, kept: %t, torn: %t", lostAll, keptAll, torn)
	}
}
