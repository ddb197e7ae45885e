package raftdir

import (
	"encoding/hex"
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestCeilingFormat(t *testing.T) {
	const format1 = "010101020304050607080000000000000009e5176134"
	dir, want := t.TempDir(), Ceiling{Timestamp: 0x0102030405060708, Wall: 9, Exact: true}
	path := filepath.Join(dir, ceilingFile)
	if got, err := ReadCeiling(dir); got != (Ceiling{}) || err != nil {
		t.Errorf("without a file: %+v, %v", got, err)
	}
	if err := os.WriteFile(path, make([]byte, 100), 0o600); err != nil { // The writer must replace a damaged file.
		t.Fatal(err)
	}
	w := NewCeilingWriter(dir)
	if err := errors.Join(w.Write(Ceiling{Timestamp: 1}), w.Sync(), w.Write(want), w.Close()); err != nil {
		t.Fatal(err)
	}
	if got, err := ReadCeiling(dir); got != want || err != nil {
		t.Errorf("got %+v, %v", got, err)
	}
	data, err := os.ReadFile(path)
	if hex.EncodeToString(data) != format1 || err != nil {
		t.Fatalf("the file has %x, %v", data, err)
	}
	for i := range data {
		data[i] ^= 1
		if err := os.WriteFile(path, data, 0o600); err != nil {
			t.Fatal(err)
		}
		if got, err := ReadCeiling(dir); got != (Ceiling{}) || err == nil {
			t.Errorf("with byte %d damaged: %+v, %v", i, got, err)
		}
		data[i] ^= 1
	}
}
