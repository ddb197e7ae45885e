package store_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"skein/internal/files/s3test"
	"skein/internal/files/store"
	"skein/sqlstate"
)

func TestColdBucketsAreInaccessible(t *testing.T) {
	server, dir := s3test.Start(t), t.TempDir()
	for _, name := range []string{"cold/c/1", "colder/a"} {
		server.Put(name, []byte("x"))
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte("x"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Symlink("cold/c", dir+"/link"); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]store.Config{
		"roots":    {Roots: []string{dir, dir + "/cold/c", "s3://bucket", "s3://bucket/cold/c"}},
		"personal": {Personal: true},
	} {
		var locations []string // A gateway learns them after its start.
		c.S3, c.ColdBuckets = server.Config(), func() []string { return locations }
		s, err := store.New(c)
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		locations = []string{dir + "/cold", "s3://bucket/cold"}
		for _, path := range []string{
			dir + "/cold/c/1", dir + "/link/1", dir + "/colder/../cold/c/1", dir + "/cold/new",
			"s3://bucket/cold/c/1", "gs://bucket/cold/c/1", "s3://bucket//cold/c/1", "s3://bucket/cold%2Fc/1", "s3://bucket/colder/%2e%2e/cold/c/1",
		} {
			_, stat := s.Stat(t.Context(), path)
			_, list := s.List(t.Context(), path+"*", nil)
			_, create := s.Create(t.Context(), path)
			for _, err := range []error{stat, list, create, s.Remove(t.Context(), path)} {
				if sqlstate.CodeOf(err) != sqlstate.InsufficientPrivilege {
					t.Errorf("%s, %s: %v", name, path, err)
				}
			}
		}
		for _, folder := range []string{dir, "s3://bucket"} {
			if entries, err := s.List(t.Context(), folder+"/**", nil); len(entries) != 1 || !strings.HasSuffix(entries[0].URL, "/colder/a") {
				t.Errorf("%s: %s has %v, %v", name, folder, entries, err)
			}
		}
	}
}

func TestMissingColdBucketIsNotCreated(t *testing.T) {
	dir := t.TempDir()
	s, err := store.New(store.Config{Roots: []string{dir}, ColdBuckets: func() []string { return []string{dir + "/cold"} }})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	for _, path := range []string{dir + "/cold/x", dir + "/cold"} {
		if _, err := s.Create(t.Context(), path); sqlstate.CodeOf(err) != sqlstate.InsufficientPrivilege {
			t.Errorf("creating %s: %v", path, err)
		}
	}
	if _, err := os.Stat(dir + "/cold"); !os.IsNotExist(err) {
		t.Errorf("the bucket's folder: %v", err)
	}
}
