package archive

import (
	"bytes"
	"context"
	"maps"
	"path"
	"slices"
	"strings"
	"testing"

	"skein/cmd/skein/internal/backupstore"
	"skein/sqlstate"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func failsWith(t testing.TB, err error, code sqlstate.Code, text string) {
	t.Helper()
	if err == nil || sqlstate.CodeOf(err) != code || !strings.Contains(err.Error(), text) {
		t.Fatalf("got %v, want %s with %q", err, code, text)
	}
}

// memoryStore is one process's view of a location. It may be read concurrently.
type memoryStore struct {
	*backupstore.Store // seals documents
	files              map[string][]byte
	// request carries out each request, and may delay it or lose its answer.
	request func(what string, do func() error) error
}

func newMemoryStore(files map[string][]byte) *memoryStore {
	return &memoryStore{&backupstore.Store{}, files, func(_ string, do func() error) error { return do() }}
}

func (s *memoryStore) Exists(_ context.Context, name string) (found bool, err error) {
	err = s.request("stat "+name, func() error { _, found = s.files[name]; return nil })
	return found, err
}

func (s *memoryStore) Read(_ context.Context, name string) (text []byte, err error) {
	err = s.request("read "+name, func() error {
		if text = s.files[name]; text == nil {
			return sqlstate.New(sqlstate.UndefinedFile, "%s does not exist", name)
		}
		return nil
	})
	return text, err
}

func (s *memoryStore) Write(_ context.Context, name string, data []byte) error {
	return s.request("write "+name, func() error { s.files[name] = data; return nil })
}

func (s *memoryStore) WriteNew(_ context.Context, name string, data []byte) error {
	return s.request("write "+name, func() error {
		if old := s.files[name]; old != nil && !bytes.Equal(old, data) {
			return sqlstate.New(sqlstate.DuplicateFile, "%s exists", name)
		}
		s.files[name] = data
		return nil
	})
}

func (s *memoryStore) Remove(_ context.Context, names ...string) error {
	for _, name := range names {
		if err := s.request("remove "+name, func() error { delete(s.files, name); return nil }); err != nil {
			return err
		}
	}
	return nil
}

// Walk takes two requests for the log, of which each shows half of the records, as a folder that changes meanwhile may.
func (s *memoryStore) Walk(_ context.Context, folder, glob string, visit func(backupstore.Entry) error) error {
	globs := []string{glob}
	if folder == logFolder && glob == "*.json" {
		globs = []string{"*[02468].json", "*[13579].json"}
	}
	for _, glob := range globs {
		var names []string
		if err := s.request("list "+folder+glob, func() error { names = s.glob(folder + glob); return nil }); err != nil {
			return err
		}
		for _, name := range names {
			if err := visit(backupstore.Entry{Name: name}); err != nil {
				return err
			}
		}
	}
	return nil
}

func (s *memoryStore) glob(pattern string) (names []string) {
	for name := range maps.Keys(s.files) {
		if ok, _ := path.Match(pattern, name); ok {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}
