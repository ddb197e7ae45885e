package datadir

import (
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"testing"

	"skein/internal/base/compat"
)

func succeed(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

var (
	firstNode = Identity{Cluster: "c", Node: 1, Incarnation: "a", Nodes: []IdentityNode{{ID: 1}}}
	successor = Identity{Cluster: "c", Node: 4, Incarnation: "b", Joined: true, Nodes: []IdentityNode{{ID: 4, Alias: 1}}}
	current   = compat.Cluster{Active: compat.Version, Required: compat.Version}
)

func startedDirectory(t *testing.T) string {
	dir := t.TempDir()
	succeed(t, Provision(dir, firstNode), WriteVersion(dir, current), os.MkdirAll(dir+"/store/SYNCED", 0o700), os.Mkdir(dir+"/raft", 0o700),
		MarkStarted(dir), WriteSpare(dir, Spare{Identity: firstNode, Version: current}))
	return dir
}

func TestAnInterruptedReplacementIsCompletedOrUndone(t *testing.T) {
	rename := move
	defer func() { move = rename }()
	for moves, done := 0, false; !done; moves++ {
		dir, left := startedDirectory(t), moves
		move = func(from, to string) error {
			if left--; left < 0 {
				return errors.New("interrupted")
			}
			return rename(from, to)
		}
		_, err := ReplaceNode(dir, firstNode, func(next string) error { return Provision(next, successor) })
		done, move = err == nil, rename
		lock, id, err := Open(dir, Identity{})
		succeed(t, err)
		succeed(t, lock.Release(), CheckStarted(dir, StartedParts...))
		want, former := firstNode, []string{dir}
		if moves > 0 {
			want, former = successor, DamagedFolders(dir)
		}
		if !reflect.DeepEqual(id, want) || len(former) != 1 || HasStarted(dir) != (moves == 0) {
			t.Fatalf("after %d moves, the directory has %+v and keeps %q", moves, id, former)
		}
		kept, err := ReadIdentity(former[0])
		if err != nil || kept.Node != 1 || !exists(former[0]+"/store/SYNCED") || !exists(former[0]+"/raft") {
			t.Fatalf("after %d moves, the former files are incomplete: %v", moves, err)
		}
	}
}

func TestNoFlippedBitChangesTheIdentityOrTheVersion(t *testing.T) {
	dir := startedDirectory(t)
	expectUnchanged := func() {
		t.Helper()
		id, err := ReadIdentity(dir)
		version, versionErr := ReadVersion(dir)
		if succeed(t, err, versionErr); !reflect.DeepEqual(id, firstNode) || version != current {
			t.Fatalf("%+v, %+v", id, version)
		}
	}
	for _, name := range []string{IdentityFile, versionFile} {
		path := filepath.Join(dir, name)
		original, err := os.ReadFile(path)
		succeed(t, err)
		for bit := range 8 * len(original) {
			damaged := slices.Clone(original)
			damaged[bit/8] ^= 1 << (bit % 8)
			succeed(t, os.Remove(path), os.WriteFile(path, damaged, 0o600))
			expectUnchanged()
		}
		succeed(t, os.Remove(path))
		if restored, err := Restore(dir); err != nil || !slices.Equal(restored, []string{path}) {
			t.Fatalf("restored %q: %v", restored, err)
		}
	}
	succeed(t, os.RemoveAll(dir+"/raft"))
	expectUnchanged()
}
