package archive

import (
	"encoding/json"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/files/s3test"
)

// keyPair has the flags that encrypt to a key, and that decrypt with it.
type keyPair struct{ public, private string }

func newKeyPair(t *testing.T) keyPair {
	l := newFolder(t).encrypted()
	return keyPair{strings.Join(l.writeFlags, "="), strings.Join(l.readFlags, "=")}
}

// payroll is a node in which all names and values have the word "confidential", with a location for its backups.
type payroll struct {
	*location
	source *database
}

func startPayroll(t *testing.T, l *location) payroll {
	db := startTarget(t)
	db.exec("CREATE SCHEMA confidential", "CREATE ROLE confidential_role",
		"CREATE TABLE confidential.confidential_a AS SELECT 'confidential 1' AS confidential_column, 'infinity'::date AS until",
		"CREATE TABLE confidential.confidential_b AS SELECT 'confidential 2' AS confidential_column, 'infinity'::date AS until")
	return payroll{l, db}
}

// passes runs a command against the source, unless the flags have another address.
func (p payroll) passes(want, command string, flags ...string) {
	p.t.Helper()
	output, err := p.run(command, append([]string{"--addr", p.source.address}, flags...)...)
	harness.NoError(p.t, err)
	harness.NoError(p.t, harness.ContainsAll(output, want))
}

func (p payroll) fails(want, command string, flags ...string) {
	p.t.Helper()
	if output, err := p.run(command, append([]string{"--addr", p.source.address}, flags...)...); err == nil || !strings.Contains(output, want) {
		p.t.Fatalf("%s %v does not fail with %q:\n%s", command, flags, want, output)
	}
}

func (p payroll) paths(pattern string) []string {
	p.t.Helper()
	paths, _ := filepath.Glob(filepath.Join(p.path, pattern))
	if len(paths) == 0 {
		p.t.Fatalf("no file matches %s", pattern)
	}
	return paths
}

func (p payroll) content(path string) []byte {
	data, err := os.ReadFile(path)
	harness.NoError(p.t, err)
	return data
}

func (p payroll) expectNothingVisible() {
	p.t.Helper()
	harness.NoError(p.t, filepath.WalkDir(p.path, func(path string, entry fs.DirEntry, err error) error {
		visible := path
		if err == nil && !entry.IsDir() {
			visible += string(p.content(path))
		}
		for _, word := range []string{"confidential", "infinite", "ARROW1"} {
			if strings.Contains(visible, word) {
				p.t.Errorf("%s shows %q", path, word)
			}
		}
		return err
	}))
}

func TestEncryptedBackupsNeedOnlyPublicKeys(t *testing.T) {
	t.Parallel()
	p, ann, bob := startPayroll(t, newBucket(t, s3test.Start(t).URL)), newKeyPair(t), newKeyPair(t)
	p.passes("copied 2 files", "backup", ann.public, bob.public)
	p.source.exec("INSERT INTO confidential.confidential_a VALUES ('more')")
	p.passes("copied 1 file", "backup", bob.public, ann.public, "--keep=1")
	p.passes("2 tables, 3 rows", "backup", "--list")
	p.passes("--identity would test a key", "backup", "--verify")
	p.passes("the key decrypts it", "backup", "--verify", ann.private)
	target := startTarget(t)
	p.passes("3 rows", "restore", "--addr", target.address, bob.private, "--take-over")
	harness.NoError(t, p.source.snapshot().compare(target))
	p.fails("takes no backup without --encrypt-to", "backup", "--addr", target.address)
	p.passes("copied 2 files", "backup", "--addr", target.address, ann.public, bob.public)
	p.fails("another cluster", "backup", ann.public, bob.public)
}

func TestTurnEncryptionOnAndChangeRecipients(t *testing.T) {
	t.Parallel()
	p, ann, bob := startPayroll(t, newFolder(t)), newKeyPair(t), newKeyPair(t)
	p.fails("--identity does not encrypt", "backup", ann.private)
	p.passes("copied 2 files", "backup")
	p.passes("is not encrypted", "restore", ann.private, "--table=confidential.confidential_a", "--replace")
	p.passes("earlier backups stay unencrypted", "backup", ann.public, "--keep=1")
	p.fails("takes no backup without --encrypt-to", "backup")
	for _, marker := range p.paths("manifest-9*") {
		harness.NoError(t, os.Remove(marker))
	}
	p.fails("takes no backup without --encrypt-to", "backup")
	p.passes("copied 0 files", "backup", ann.public, "--exclude=confidential.confidential_b")
	p.passes("copied 0 files", "backup", ann.public)
	p.expectNothingVisible()

	earlier := "--manifest=" + filepath.Base(p.paths("manifest-2*")[0])
	p.passes("the recipients have changed", "backup", bob.public)
	p.fails("not encrypted to any of the given keys", "restore", ann.private)
	p.fails("not encrypted to any of the given keys", "backup", "--verify", earlier, bob.private)
	p.passes("the key decrypts it", "backup", "--verify", earlier, bob.private, ann.private)

	// The names of files depend on a secret, and not only on the rows and the recipients.
	p.source.exec("CALL skein.rotate_key()")
	p.passes("copied 2 files", "backup", bob.public)
	p.passes("2 rows", "restore", "--replace", bob.private)

	if _, _, code := harness.Command(t, "", "admin", "backup-key", strings.TrimPrefix(bob.private, "--identity=")); code == 0 {
		t.Error("a private key was overwritten")
	}
}

func TestEncryptedBackupResumes(t *testing.T) {
	t.Parallel()
	p, ann := startPayroll(t, newFolder(t)), newKeyPair(t)
	// interrupt leaves what a backup has written after its first file.
	interrupt := func() {
		var manifest struct {
			Document struct {
				Header struct {
					Tables []struct{ Files []map[string]any }
				}
			}
		}
		name := p.paths("manifest-2*")[0]
		harness.NoError(t, json.Unmarshal(p.content(name), &manifest))
		first := manifest.Document.Header.Tables[0].Files[0]
		entry, err := json.Marshal(first)
		harness.NoError(t, err)
		harness.NoError(t, os.WriteFile(filepath.Join(p.path, first["path"].(string)+".done"), entry, 0o600))
		harness.NoError(t, os.Remove(name))
	}
	p.passes("copied 2 files", "backup", ann.public)
	interrupt()
	p.fails("no complete backup", "restore", ann.private)
	p.fails("takes no backup without --encrypt-to", "backup")
	p.passes("copied 1 file", "backup", ann.public)
	interrupt()
	p.passes("copied 2 files", "backup", newKeyPair(t).public)
	if files := p.paths("data/*/*"); len(files) != 2 {
		t.Errorf("the location has %v", files)
	}
}

func TestDamagedEncryptedBackupChangesNothing(t *testing.T) {
	t.Parallel()
	p, ann, target := startPayroll(t, newFolder(t)), newKeyPair(t), startTarget(t)
	p.passes("copied 2 files", "backup", ann.public)
	p.passes("copied 0 files", "backup", ann.public)
	to := "--addr=" + target.address
	p.fails("Pass --identity FILE", "restore", to)
	p.fails("not encrypted to any of the given keys", "restore", to, newKeyPair(t).private)
	for _, pair := range [][]string{p.paths("manifest-2*"), p.paths("data/*/*")} {
		path, intact := pair[1], p.content(pair[1])
		flipped := slices.Clone(intact)
		flipped[len(flipped)-20] ^= 1
		for _, changed := range [][]byte{flipped, p.content(pair[0])} {
			harness.NoError(t, os.WriteFile(path, changed, 0o600))
			p.fails(path, "restore", to, ann.private)
		}
		harness.NoError(t, os.WriteFile(path, intact, 0o600))
	}
	harness.ExpectRows(t, target.sql, "SELECT count(*) FROM (SELECT rolname FROM pg_roles UNION ALL SELECT nspname FROM pg_namespace) n(name) WHERE name ~ 'confidential|restore'", "0")

	// A later copy of the rows repairs the earlier backup.
	harness.NoError(t, os.Remove(p.paths("data/*/*")[0]))
	p.passes("copied 1 file", "backup", ann.public)
	p.passes("stands in for", "restore", to, ann.private, "--manifest", filepath.Base(p.paths("manifest-2*")[0]))
	harness.NoError(t, p.source.snapshot().compare(target))
}

func TestEncryptedArchiveShowsNoNames(t *testing.T) {
	t.Parallel()
	p := startPayroll(t, newFolder(t).encrypted())
	p.source.exec(createTicks)
	f := p.follow(p.source, "--exclude=confidential.confidential_x*")
	p.source.exec("UPDATE confidential.confidential_a SET confidential_column = 'confidential 3'",
		"CREATE TABLE confidential.confidential_c AS SELECT * FROM confidential.confidential_a", "CREATE SEQUENCE confidential_sequence")
	s := p.source.snapshot()
	f.awaitCovered(s.at)
	f.Stop()
	p.fails("takes no backup without --encrypt-to", "backup", "--follow")
	p.expectNothingVisible()
	p.fails("Pass --identity FILE", "restore", "--to=latest")
	p.expectRestores(s)
}
