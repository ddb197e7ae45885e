package backup

import (
	"bytes"
	"crypto/sha256"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"skein/cmd/skein/internal/backupstore"
	"skein/internal/files/s3test"
	"skein/internal/metastore"
)

var locationBackups = flag.Int("backups", 8, "how many backups of 15 new files TestLargeLocations writes; 8760 is a year of hourly ones")

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestLargeLocations(t *testing.T) {
	t.Run("folder", func(t *testing.T) {
		folder := t.TempDir()
		useLargeLocation(t, Options{Location: folder}, func(name string, data []byte) {
			must(t, os.MkdirAll(filepath.Dir(filepath.Join(folder, name)), 0o700))
			must(t, os.WriteFile(filepath.Join(folder, name), data, 0o600))
		})
	})
	t.Run("s3", func(t *testing.T) {
		s3 := s3test.Start(t)
		s3.PageSize = *locationBackups
		useLargeLocation(t, Options{Location: "s3://" + s3test.Bucket + "/b", S3: s3.Config()}, func(name string, data []byte) { s3.Put("b/"+name, data) })
	})
}

// useLargeLocation fills a location with backups that share one file, and lists, verifies and prunes it.
func useLargeLocation(t *testing.T, o Options, put func(name string, data []byte)) {
	const perBackup = 15
	ctx, backups := t.Context(), *locationBackups
	newFile := func(n int) file {
		data := fmt.Append(nil, n)
		f := file{Path: fmt.Sprintf("data/public.t%d/%032x-00000000.arrow", n%3, n), Rows: 1, Bytes: int64(len(data)), SHA256: fmt.Sprintf("%x", sha256.Sum256(data))}
		put(f.Path, data)
		return f
	}
	shared, m := newFile(0), &manifest{}
	for i := range backups {
		m = &manifest{Taken: time.Unix(int64(i)*3600, 0).UTC(), Catalog: &metastore.MetaSnapshot{}, Tables: []*rows{{ID: 1, Files: []file{shared}}}}
		for k := range perBackup {
			m.Tables[0].Files = append(m.Tables[0].Files, newFile(1+i*perBackup+k))
		}
		text, err := m.encode()
		must(t, err)
		m.name = "manifest-" + m.Taken.Format(manifestTime) + ".json"
		put(m.name, text)
	}
	newFile(1 + backups*perBackup) // that no backup lists

	var out bytes.Buffer
	o.Out, o.Status, o.Jobs, o.Keep = &out, io.Discard, 2, 2
	if must(t, List(ctx, o)); strings.Count(out.String(), "in 16 files\n") != backups {
		t.Errorf("the list begins with %.200s", &out)
	}
	must(t, Verify(ctx, o))
	l, err := openLocation(ctx, o, false)
	must(t, err)
	defer l.store.Close()
	expect := func(manifests int) {
		t.Helper()
		files := 0
		must(t, l.store.Walk(ctx, "", "**", func(backupstore.Entry) error { files++; return nil }))
		if want := 1 + manifests*(perBackup+1); files != want {
			t.Fatalf("the location has %d files, want %d", files, want)
		}
	}
	must(t, l.sweep(ctx, o.Jobs, backups*perBackup/3, func(backupstore.Entry) bool { return true }))
	expect(backups)
	must(t, l.prune(ctx, o, m))
	expect(o.Keep)
	for _, o.Manifest = range l.manifests {
		must(t, Verify(ctx, o))
	}
}
