package archtest

import (
	"bytes"
	"io/fs"
	"os"
	"strings"
	"testing"
)

// A test that asked the package testing would never run at full size in .ci.
func TestOnlyTesttierReadsShort(t *testing.T) {
	root := os.DirFS("../../..")
	err := fs.WalkDir(root, ".", func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && (path == "bench" || path == "internal/testing/testtier" || path != "." && strings.HasPrefix(entry.Name(), ".")):
			return fs.SkipDir
		case !strings.HasSuffix(path, ".go"):
			return nil
		}
		source, err := fs.ReadFile(root, path)
		if bytes.Contains(source, []byte("testing."+"Short(")) {
			t.Errorf("%s must call testtier.Reduced or testtier.Long", path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
