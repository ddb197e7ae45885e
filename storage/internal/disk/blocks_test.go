package disk

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/dgraph-io/badger/v4/table"
	"github.com/dgraph-io/badger/v4/y"
)

// FuzzReadBlocks overwrites and cuts a table. Each key is then read, or lies in a gap.
func FuzzReadBlocks(f *testing.F) {
	const keys = 200
	key := func(i int) []byte { return fmt.Appendf(nil, "key %04d", i) }
	builder := table.NewTableBuilder(table.Options{BlockSize: 256, TableSize: 1 << 16, BloomFalsePositive: 0.01})
	defer builder.Close()
	for i := range keys {
		builder.Add(y.KeyWithTs(key(i), 1), y.ValueStruct{Value: key(i)}, 0)
	}
	whole := builder.Finish()
	if entries, gaps := readBlocks(whole); len(entries) != keys || len(gaps) > 0 {
		f.Fatalf("an intact table has %d entries and the gaps %q", len(entries), gaps)
	}
	for at := uint(0); at < uint(len(whole)); at += 499 {
		f.Add(at, []byte{0xff}, uint(0))
		f.Add(at, make([]byte, 300), at/2)
	}
	f.Fuzz(func(t *testing.T, at uint, junk []byte, cut uint) {
		blockEntries(junk)
		data, size := bytes.Clone(whole), uint(len(whole))
		copy(data[at%size:], junk)
		data = data[:size-cut%size]
		entries, gaps := readBlocks(data)
		for i := range keys {
			read := slices.ContainsFunc(entries, func(e tableEntry) bool { return bytes.HasSuffix(e.value, key(i)) })
			if !read && !slices.ContainsFunc(gaps, func(r KeyRange) bool { return r.Touches(key(i)) }) {
				t.Fatalf("%s is missing, and the gaps are %q", key(i), gaps)
			}
		}
		dir, file := t.TempDir(), tableFile{name: "000001.sst"}
		if err := os.WriteFile(filepath.Join(dir, file.name), data, 0o600); err != nil {
			t.Fatal(err)
		}
		if file.verify(dir) == nil && len(entries) < keys {
			t.Fatal("a damaged table passes")
		}
	})
}

func FuzzParseManifest(f *testing.F) {
	f.Add(make([]byte, 20))
	f.Fuzz(func(t *testing.T, records []byte) {
		b := slices.Concat(manifestMagic, records)
		m, err := parseManifest(b)
		if err != nil {
			return
		}
		if again, err := parseManifest(b[:m.end]); err != nil || again.torn || len(again.tables) != len(m.tables) {
			t.Fatalf("its whole records read as %+v, %v", again, err)
		}
	})
}
