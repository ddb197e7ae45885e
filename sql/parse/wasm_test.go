//go:build !cgo

package parse

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func useEmptyCache(t testing.TB) {
	t.Setenv("HOME", t.TempDir())
	t.Setenv("XDG_CACHE_HOME", "")
}

func TestWasmCache(t *testing.T) {
	want, err := sharedParser.parse("SELECT 1")
	if err != nil {
		t.Fatal(err)
	}
	useEmptyCache(t)
	start := func() []string {
		t.Helper()
		if tree, err := new(wasmParser).parse("SELECT 1"); err != nil || !bytes.Equal(tree, want) {
			t.Fatalf("%q, %v", tree, err)
		}
		files, _ := filepath.Glob(filepath.Join(wasmCacheDir(), "*", "*"))
		return files
	}
	files := start()
	if len(files) != 1 {
		t.Fatalf("the cache holds %q", files)
	}
	written, _ := os.Stat(files[0])
	start()
	if read, err := os.Stat(files[0]); err != nil || !os.SameFile(written, read) {
		t.Fatalf("the second start replaced the file: %v", err)
	}
	if err := os.Truncate(files[0], written.Size()/2); err != nil {
		t.Fatal(err)
	}
	if files := start(); len(files) != 0 {
		t.Errorf("the damaged file remains: %q", files)
	}
}

func TestWasmCacheIsPrivate(t *testing.T) {
	useEmptyCache(t)
	if err := os.Chmod(wasmCacheDir(), 0o777); err != nil {
		t.Fatal(err)
	}
	if dir := wasmCacheDir(); dir != "" {
		t.Errorf("others can write to %s", dir)
	}
}

func TestWasmParserWorksAfterATrap(t *testing.T) {
	if _, err := sharedParser.parse("SELECT 1" + strings.Repeat("+1", 200_000)); err == nil || !strings.Contains(err.Error(), "the parser failed") {
		t.Errorf("a tree deeper than the stack: %.200v", err)
	}
	if _, err := Parse("SELECT 1"); err != nil {
		t.Error(err)
	}
}

// BenchmarkWasmStart measures the first statement of a process, with and without machine code in the cache.
func BenchmarkWasmStart(b *testing.B) {
	start := func(b *testing.B) {
		if _, err := new(wasmParser).parse("SELECT 1"); err != nil {
			b.Fatal(err)
		}
	}
	b.Run("first", func(b *testing.B) {
		for b.Loop() {
			useEmptyCache(b)
			start(b)
		}
	})
	b.Run("cached", func(b *testing.B) {
		start(b)
		for b.Loop() {
			start(b)
		}
	})
}
