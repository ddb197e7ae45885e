package load

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"skein/internal/files/source"
)

func TestAJournalKnowsTheContentOfItsFiles(t *testing.T) {
	file := filepath.Join(t.TempDir(), "a.csv")
	open := func(path, content string, digests bool) error {
		load := journalLoad{File: file, Bytes: int64(len(content))}
		err := os.WriteFile(file, []byte(content), 0o600)
		if err == nil && digests {
			load.Content, err = contentDigest([]source.File{source.Memory(file, nil)})
		}
		if err != nil {
			t.Fatal(err)
		}
		j, err := openJournal(path, load)
		if err != nil {
			return err
		}
		return errors.Join(j.begin(nil), j.close())
	}
	current, released := file+".journal", file+".0.4"
	if err := errors.Join(open(current, "a,b\n", true), open(current, "a,b\n", true), open(released, "a,b\n", false), open(released, "a,b\n", true)); err != nil {
		t.Fatal(err)
	}
	if err := open(current, "b,a\n", true); err == nil || !strings.Contains(err.Error(), "another load") {
		t.Errorf("another file of the same size gives %v", err)
	}
}
