package store_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"skein/internal/files/store"
	"skein/sqlstate"
)

// replacements put new content under a name, with the modification time that every version has.
var replacements = map[string]func(path, content string) error{
	"in place": writeDated,
	"by a rename": func(path, content string) error {
		if err := writeDated(path+".new", content); err != nil {
			return err
		}
		return os.Rename(path+".new", path)
	},
}

func writeDated(path, content string) error {
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		return err
	}
	return os.Chtimes(path, time.Time{}, time.Unix(1.7e9, 0))
}

func TestAReplacedFileOfEqualSizeAndTime(t *testing.T) {
	for name, replace := range replacements {
		t.Run(name, func(t *testing.T) {
			ctx, path := t.Context(), filepath.Join(t.TempDir(), "a.csv")
			s, err := store.New(store.Config{Roots: []string{filepath.Dir(path)}})
			check := func(err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
			}
			check(err)
			content := strings.Repeat("x", 100_000)
			check(replace(path, content+"1"))
			old, err := s.Stat(ctx, path)
			check(err)
			planned := store.Entry{URL: old.URL, Size: old.Size}
			planned.Version, err = s.SharedVersion(ctx, old)
			check(err)

			check(os.Chmod(path, 0o400))
			if _, err := readEntry(ctx, s, old); err != nil {
				t.Errorf("after a change of the mode: %v", err)
			}
			check(os.Chmod(path, 0o600))
			check(replace(path, content+"1"))
			if _, err := s.Adopt(ctx, planned); err != nil {
				t.Errorf("a node with a copy: %v", err)
			}

			check(replace(path, content+"2"))
			now, err := s.Stat(ctx, path)
			check(err)
			if now.Key() == old.Key() || now == old || now.Version != old.Version {
				t.Errorf("the entries are %s and %s", old.Key(), now.Key())
			}
			if _, err := readEntry(ctx, s, old); sqlstate.CodeOf(err) != sqlstate.IOError {
				t.Errorf("reading the old entry: %v", err)
			}
			if _, err := s.Adopt(ctx, planned); sqlstate.CodeOf(err) != sqlstate.IOError {
				t.Errorf("adopting the old entry: %v", err)
			}
			if e, err := s.Adopt(ctx, store.Entry{URL: now.URL, Size: now.Size, Version: now.Version}); err != nil || e != now {
				t.Errorf("the version of release 0.4 gives %v, %v", e, err)
			}
		})
	}
}
