package iceberg

import (
	"fmt"
	"path"
	"strings"
	"testing"
	"time"

	"skein/internal/files/lake"
	"skein/internal/files/s3test"
	"skein/internal/files/store"
)

func TestHintSavesListings(t *testing.T) {
	server := s3test.Start(t)
	server.PageSize = 1000
	s, err := store.New(store.Config{Roots: []string{"s3://bucket"}, S3: server.Config()})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	for i := range manyMetadataFiles {
		server.Put(fmt.Sprintf("t/metadata/%d.avro", i), nil)
	}
	const folder = "s3://bucket/t/"
	cache := lake.NewCache(1 << 20)
	// step adds and removes metadata files and sets the hint. The first lookup may list, and the second must not.
	step := func(add, remove, hint, want string, lists bool) {
		t.Helper()
		for _, name := range strings.Fields(add) {
			server.Put("t/metadata/"+name+".metadata.json", []byte(name))
		}
		for _, name := range strings.Fields(remove) {
			if err := s.Remove(t.Context(), folder+metadataFolder+name+".metadata.json"); err != nil {
				t.Fatal(err)
			}
		}
		server.Put("t/metadata/"+hintName, []byte(hint))
		for _, lists := range []bool{lists, false} {
			server.Requests()
			e, err := currentFile(t.Context(), s, folder, cache)
			requests := fmt.Sprint(server.Requests())
			if path.Base(e.URL) != want+".metadata.json" || strings.Contains(requests, "list-type") != lists {
				t.Fatalf("hint %s: got %s, %v after %s", hint, e.URL, err, requests)
			}
		}
	}
	step("v7 v8", "", "8", "v8", true)
	step("v9", "", "9", "v9", false)
	step("v10 v11", "", "9", "v11", true)
	step("v12 v13", "", "12", "v13", true)
	step("v14.gz", "", "12", "v14.gz", true)
	step("v15 v16 v17", "v7 v8 v9 v10 v11 v12 v13 v14.gz v15", "12", "v17", true)
	step("v1", "v16 v17", "1", "v1", true)
	cache.Get(listedKey(folder)).(*listed).at = time.Now().Add(-2 * listingTTL)
	step("v5", "", "1", "v5", true)
	step("00001-a 00002-a", "v1 v5", "00001-a", "00001-a", true)
	step("", "", "00002-a", "00002-a", true)
}
