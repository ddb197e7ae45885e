package backup

import (
	"testing"

	"skein/catalog"
	"skein/gateway/auth"
	"skein/internal/metastore"
)

// No text but the written one passes for a manifest.
func FuzzDecodeManifest(f *testing.F) {
	written, err := (&manifest{Tables: []*rows{{ID: 1, Files: []file{{Path: "data/a/b.arrow"}}}}, Catalog: &metastore.MetaSnapshot{}}).encode()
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

// A release that reads only format 1 would take a computed index for a key of its columns.
func TestFormatOfIndexes(t *testing.T) {
	plain := []catalog.Index{{Columns: []int{1}}}
	for table, want := range map[*catalog.Table]int{
		{Name: "plain", Indexes: plain}: 1,
		{Name: "varchar", Columns: []catalog.Column{{Declared: catalog.Declared{Text: catalog.Varchar}}}}: 4,
		{Name: "hash", Indexes: []catalog.Index{{Options: catalog.IndexOptions{Method: "hash"}}}}:         4,
		{Name: "view", Indexes: plain, View: &catalog.View{Materialized: true}}:                           2,
		{Name: "computed", Indexes: []catalog.Index{{Parts: []string{"lower(a)"}}}}:                       2,
	} {
		if got := formatOf(&manifest{Catalog: &metastore.MetaSnapshot{Tables: []*catalog.Table{table}}}, nil); got != want {
			t.Errorf("%s has format %d, want %d", table.Name, got, want)
		}
	}
}

// A release that reads only format 1 would stop at the first user with a SCRAM verifier.
func TestFormatOfPasswords(t *testing.T) {
	secret, err := auth.NewSecret("a")
	if err != nil {
		t.Fatal(err)
	}
	for stored, want := range map[string]int{secret.Hash(): 1, string(secret): 2} {
		if got := formatOf(&manifest{Catalog: &metastore.MetaSnapshot{Users: []metastore.User{{PasswordHash: stored}}}}, nil); got != want {
			t.Errorf("%s has format %d, want %d", stored, got, want)
		}
	}
}

func TestLakeSourcesNeedFormat3(t *testing.T) {
	query := catalog.View{Lakes: []catalog.LakeSource{{Columns: []string{"a"}}}}
	for i, c := range []*metastore.MetaSnapshot{
		{Views: []*catalog.Table{{View: &query}}}, {Tables: []*catalog.Table{{View: &query}}},
		{Objects: []*catalog.Object{{Function: &catalog.Function{Body: query}}}},
	} {
		if got := formatOf(&manifest{Catalog: c}, nil); got != 3 {
			t.Errorf("catalog %d has format %d", i, got)
		}
	}
}
