package fileset

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"skein/internal/files/lake/laketest"
	"skein/sql/bind"
)

// The writes follow each other within one tick of the file system's clock.
func TestAReplacedFileIsInspectedAgain(t *testing.T) {
	s, dir := laketest.Store(t)
	r, path := NewResolver(s, 1<<30), filepath.Join(dir, "a.csv")
	for i := range 10 {
		name := fmt.Sprint("c", i)
		if err := errors.Join(os.WriteFile(path, []byte(name+"\n1\n"), 0o600), os.Chtimes(path, time.Time{}, time.Unix(1.7e9, 0))); err != nil {
			t.Fatal(err)
		}
		request := bind.FileRequest{Function: "read_csv", Format: "csv", Paths: []string{path}}
		set, schema, err := r.Files(t.Context(), nil, request)
		if err != nil || schema.Field(0).Name != name {
			t.Fatalf("got %v, %v, want the column %s", schema, err, name)
		}
		if again, _, _ := r.Files(t.Context(), nil, request); again != set {
			t.Error("an unchanged file was inspected again")
		}
		if modified, _, extended := strings.Cut(set.Files[0].Version, " "); modified != "1700000000000000000" || !extended {
			t.Errorf("the version is %q", set.Files[0].Version)
		}
	}
}
