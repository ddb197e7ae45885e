package archive

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/files/s3test"
)

// location is a folder or a bucket, with the flags that the commands need for it.
type location struct {
	t          *testing.T
	path       string
	flags      []string // of all commands
	writeFlags []string // of a follower
	readFlags  []string // of a restore
}

func newFolder(t *testing.T) *location { return &location{t: t, path: t.TempDir()} }

// newBucket returns a location on a server with the bucket and the credentials of s3test.
func newBucket(t *testing.T, endpoint string) *location {
	return &location{t: t, path: "s3://" + s3test.Bucket + "/backups", flags: []string{"--s3-endpoint", endpoint}}
}

// run runs `skein backup` or `skein restore`, and returns all that it has printed. An error has that text too.
func (l *location) run(command string, flags ...string) (string, error) {
	l.t.Helper()
	args := slices.Concat([]string{command, l.path}, l.flags, flags)
	stdout, stderr, code := harness.Command(l.t, "", args...)
	if code != 0 {
		return stdout + stderr, fmt.Errorf("skein %s: exit code %d:\n%s%s", strings.Join(args, " "), code, stdout, stderr)
	}
	return stdout + stderr, nil
}

// backup runs a `skein backup` that must succeed, such as --list.
func (l *location) backup(flags ...string) string {
	l.t.Helper()
	output, err := l.run("backup", flags...)
	harness.NoError(l.t, err)
	return output
}

// restoreInto runs `skein restore --to`.
func (l *location) restoreInto(target *database, to string, flags ...string) (string, error) {
	l.t.Helper()
	return l.run("restore", slices.Concat([]string{"--addr", target.address, "--to", to}, l.readFlags, flags)...)
}

// restore restores a moment into a new node.
func (l *location) restore(at moment, flags ...string) *database {
	l.t.Helper()
	target := startTarget(l.t)
	_, err := l.restoreInto(target, at.String(), flags...)
	harness.NoError(l.t, err)
	return target
}

// expectRestores restores the moment of each snapshot, and compares the result with it.
func (l *location) expectRestores(snapshots ...*snapshot) {
	l.t.Helper()
	for _, s := range snapshots {
		target := l.restore(s.at)
		harness.NoError(l.t, s.compare(target))
		target.node.Kill()
	}
}

// encrypted adds a recipient. Followers get only the public key.
func (l *location) encrypted() *location {
	l.t.Helper()
	identity := filepath.Join(l.t.TempDir(), "identity")
	recipient, stderr, code := harness.Command(l.t, "", "admin", "backup-key", identity)
	if code != 0 {
		l.t.Fatal(stderr)
	}
	l.writeFlags = append(l.writeFlags, "--encrypt-to", strings.TrimSpace(recipient))
	l.readFlags = append(l.readFlags, "--identity", identity)
	return l
}
