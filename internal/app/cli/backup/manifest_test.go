package backup

import (
	"testing"

	"skein/consensus"
)

// No text but the written one passes for a manifest.
func FuzzDecodeManifest(f *testing.F) {
	written, err := (&manifest{Tables: []*rows{{ID: 1, Files: []file{{Path: "data/a/b.arrow"}}}}, Catalog: &consensus.MetaSnapshot{}}).encode()
	if err != nil {
		f.Fatal(err)
	}
	f.Add(written)
	for at := range written {
		flipped := append([]byte(nil), written...)
		flipped[at] ^= 0x20
		f.Add(flipped)
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		if _, err := decodeManifest(text); (err == nil) != (string(text) == string(written)) {
			t.Errorf("%q: %v", text, err)
		}
	})
}
