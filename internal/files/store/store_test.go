package store_test

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"

	"skein/internal/files/s3test"
	"skein/internal/files/store"
	"skein/sqlstate"
)

func TestLocal(t *testing.T) {
	root := t.TempDir()
	testBackend(t, must(store.New(store.Config{Roots: []string{root}})), root+"/")
}

func TestFakeS3(t *testing.T) {
	s, server := s3Store(t)
	testBackend(t, s, s3Root)
	if n := server.OpenUploads(); n != 0 {
		t.Errorf("%d multipart uploads are left", n)
	}
}

const s3Root = "s3://" + s3test.Bucket + "/data/"

// large is more than one part of a multipart upload.
var large = strings.Repeat("0123456789abcdefg", 1_200_000)

func names(root string, entries []store.Entry) string {
	var out []string
	for _, e := range entries {
		out = append(out, strings.TrimPrefix(e.URL, root))
	}
	slices.Sort(out)
	return strings.Join(out, " ")
}

// testBackend checks what all backends have in common. root is the store's first root.
func testBackend(t *testing.T, s *store.Store, root string) {
	t.Run("List", func(t *testing.T) {
		for _, name := range strings.Fields(`l/a.csv l/b.csv l/c.json l/_SUCCESS l/r[1].csv l/r1.csv l/y=1/m=1/p.csv l/y=1/m=2/p.csv
			l/y=2/m=1/p.csv l/_k=1/p.csv l/_tmp/p.csv l2/a.csv l3/[x]/é+%41#?.csv`) {
			check(write(t.Context(), s, name, name))
		}
		keep := func(name string) bool { return name[0] != '_' }
		const all = "l/_k=1/p.csv l/a.csv l/b.csv l/c.json l/r1.csv l/r[1].csv l/y=1/m=1/p.csv l/y=1/m=2/p.csv l/y=2/m=1/p.csv"
		for pattern, want := range map[string]string{
			"l": all, "l/": all, "l/**": all, "./l/a.csv": "l/a.csv", root + "l/a.csv": "l/a.csv",
			"l/_SUCCESS":           "l/_SUCCESS",
			"l/_tmp":               "l/_tmp/p.csv",
			"l/?.csv":              "l/a.csv l/b.csv",
			"l/r[1].csv":           "l/r[1].csv",
			"l/r[12].csv":          "l/r1.csv",
			"l*/a.csv":             "l/a.csv l2/a.csv",
			"l/y=*/m=1/*":          "l/y=1/m=1/p.csv l/y=2/m=1/p.csv",
			"l/y=[2-9]/":           "l/y=2/m=1/p.csv",
			"l/**/m=2/*.csv":       "l/y=1/m=2/p.csv",
			"l/{a.csv,y=2/*/*sv}":  "l/a.csv l/y=2/m=1/p.csv",
			"l3/[x]":               "l3/[x]/é+%41#?.csv",
			`l3/\[x\]/*`:           "l3/[x]/é+%41#?.csv",
			"l3/[x]/é+%41#?.csv":   "l3/[x]/é+%41#?.csv",
			"l/**/[ac].{csv,json}": "l/a.csv l/c.json",
		} {
			entries, err := s.List(t.Context(), pattern, keep)
			if got := names(root, entries); got != want {
				t.Errorf("%s: %s (%v), want %s", pattern, got, err, want)
			}
			for _, e := range entries {
				if got, err := readEntry(t.Context(), s, e); root+got != e.URL {
					t.Errorf("%s has %q, %v", e.URL, got, err)
				}
			}
		}
		for _, pattern := range []string{"none.csv", "none/", "l/*.tsv", "none/*.csv", "l/a.csv/b", "l/a"} {
			_, err := s.List(t.Context(), pattern, keep)
			wantCode(t, err, sqlstate.UndefinedFile, root+pattern)
		}
		_, err := s.List(t.Context(), "l/[a", keep)
		wantCode(t, err, sqlstate.InvalidParameter, "not a valid glob")
	})
	t.Run("Upload", func(t *testing.T) {
		for _, content := range []string{"", "small", large} {
			check(write(t.Context(), s, "u/file", "old"))
			old := must(s.List(t.Context(), "u/file", nil))[0]
			for _, cancelled := range []bool{false, true} {
				ctx, cancel := context.WithCancel(t.Context())
				u := must(s.Create(ctx, "u/file"))
				must(io.WriteString(u, content))
				if cancelled {
					cancel()
					if err := u.Commit(); !errors.Is(err, context.Canceled) {
						t.Errorf("the commit of a cancelled upload returned %v", err)
					}
				}
				u.Abort()
				cancel()
			}
			if got := must(s.ListFolder(t.Context(), "u", "**", nil)); len(got) != 1 || got[0].URL != old.URL || got[0].Size != old.Size || got[0].Version != old.Version {
				t.Errorf("aborted uploads left %v, want %v", got, old)
			}
			check(write(t.Context(), s, "u/file", content))
			if got, err := read(t.Context(), s, "u"); got != content || err != nil {
				t.Errorf("read %d of %d bytes, %v", len(got), len(content), err)
			}
			_, err := readEntry(t.Context(), s, old)
			wantCode(t, err, sqlstate.IOError, "changed while it was read")
		}
		f := must(s.File(must(s.List(t.Context(), "u/file", nil))[0]))
		for _, r := range [][2]int{{0, 0}, {5, 1}, {9_000_000, 100}, {len(large) - 3, 3}, {len(large), 0}} {
			body := must(f.OpenRange(t.Context(), int64(r[0]), int64(r[1])))
			if got := string(must(io.ReadAll(body))); got != large[r[0]:r[0]+r[1]] {
				t.Errorf("range %v is %q", r, got)
			}
			body.Close()
		}
	})
	t.Run("MoveAndRemove", func(t *testing.T) {
		for _, name := range strings.Fields("m/.s1 m/.s2 m/3") {
			check(write(t.Context(), s, name, name))
		}
		check(s.Move(t.Context(), "m/.s1", "m/k=a%2Fb+c/1"))
		for _, existed := range []bool{true, false} {
			if must(s.Exists(t.Context(), "m/3")) != existed {
				t.Errorf("the file should exist: %t", existed)
			}
			check(s.Remove(t.Context(), "m/3"))
		}
		for glob, want := range map[string]string{"**": "m/.s2 m/k=a%2Fb+c/1", ".s*": "m/.s2"} {
			if got := names(root, must(s.ListFolder(t.Context(), "m", glob, nil))); got != want {
				t.Errorf("%s matches %s", glob, got)
			}
		}
	})
}
