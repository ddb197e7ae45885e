package store_test

import (
	"context"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"skein/internal/files/store"
	"skein/sqlstate"
)

func must[T any](v T, err error) T {
	check(err)
	return v
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func wantCode(t *testing.T, err error, code sqlstate.Code, text string) {
	t.Helper()
	if sqlstate.CodeOf(err) != code || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want %s with %q", err, code, text)
	}
}

func put(name, content string) {
	check(os.MkdirAll(filepath.Dir(name), 0o777))
	check(os.WriteFile(name, []byte(content), 0o666))
}

func readEntry(ctx context.Context, s *store.Store, e store.Entry) (string, error) {
	f, err := s.File(e)
	if err != nil {
		return "", err
	}
	r, err := f.OpenRange(ctx, 0, f.Size())
	if err != nil {
		return "", err
	}
	defer r.Close()
	data, err := io.ReadAll(r)
	return string(data), err
}

func read(ctx context.Context, s *store.Store, name string) (string, error) {
	entries, err := s.List(ctx, name, nil)
	if err != nil {
		return "", err
	}
	return readEntry(ctx, s, entries[0])
}

func write(ctx context.Context, s *store.Store, name, content string) error {
	u, err := s.Create(ctx, name)
	if err != nil {
		return err
	}
	defer u.Abort()
	if _, err := io.WriteString(u, content); err != nil {
		return err
	}
	return u.Commit()
}

// filesIn lists what is not a folder beneath dir.
func filesIn(dir string) (names []string) {
	check(filepath.WalkDir(dir, func(name string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			names = append(names, name[len(dir)+1:])
		}
		return err
	}))
	return names
}

// localStore has the root top/data, with a private folder, key and foreign data directory.
func localStore(t testing.TB) (s *store.Store, top string) {
	top = must(filepath.EvalSymlinks(t.TempDir()))
	for _, name := range []string{"secret", "data2/secret", "data/own/secret", "data/key.pem", "data/other/marker", "data/other/db/secret"} {
		put(top+"/"+name, "secret")
	}
	put(top+"/data/in/a.csv", "a")
	return must(store.New(store.Config{
		Roots: []string{top + "/data"}, Private: []string{"", top + "/data/own", top + "/data/key.pem"}, PrivateMarker: "marker",
	})), top
}

func TestNoRoots(t *testing.T) {
	for _, s := range []*store.Store{nil, must(store.New(store.Config{}))} {
		_, err := read(t.Context(), s, "/a.csv")
		wantCode(t, err, sqlstate.InsufficientPrivilege, "file_roots")
		wantCode(t, write(t.Context(), s, "s3://b/a.csv", ""), sqlstate.InsufficientPrivilege, "file_roots")
	}
}

func TestInvalidConfig(t *testing.T) {
	_, top := localStore(t)
	s3 := func(c store.S3) store.Config { return store.Config{Roots: []string{"s3://b"}, S3: c} }
	for want, c := range map[string]store.Config{
		"create the folder":         {Roots: []string{top + "/none"}},
		"not a folder":              {Roots: []string{top + "/secret"}},
		"is empty":                  {Roots: []string{""}},
		"within the data directory": {Roots: []string{top + "/data/other/db"}, PrivateMarker: "marker"},
		"data directory " + top:     {Roots: []string{top + "/data"}, Private: []string{top}},
		`scheme "az"`:               {Roots: []string{"az://b"}},
		"without credentials":       {Roots: []string{"s3://id:hunter2@b"}},
		"s3_region":                 s3(store.S3{}),
		"s3_endpoint must":          s3(store.S3{Endpoint: "http://id:hunter2@127.0.0.1:1"}),
		"s3_url_style":              s3(store.S3{Endpoint: "http://127.0.0.1:1", URLStyle: "dns"}),
		"given together":            s3(store.S3{Endpoint: "http://127.0.0.1:1", SecretAccessKey: "hunter2"}),
	} {
		if _, err := store.New(c); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestLocalPathsStayBeneathRoots(t *testing.T) {
	s, top := localStore(t)
	for link, target := range map[string]string{
		"up": "..", "abs": top, "file": "../secret", "dangling": "../none", "sibling": "../data2", "indirect": "up",
		"toown": "own", "deep": "other/db", "tokey": top + "/data/key.pem",
	} {
		check(os.Symlink(target, top+"/data/"+link))
	}
	before := filesIn(top)
	// X is an existing and a missing name in turn. The errors must not differ.
	for _, name := range []string{
		top + "/X", top + "/data/../X", "../X", "in/../../X", top + "/data2/X", top + "/data*/X", "file://" + top + "/X", "s3://b/X",
		"up/X", "abs/X", "sibling/X", "indirect/X", "file", "dangling", "up/X*", "u*/X",
		"own/X", "toown/X", "other/db/X", "deep/X", "other/marker", "in/marker", "key.pem", "tokey",
	} {
		var texts []string
		for _, x := range []string{"secret", "absent"} {
			name := strings.ReplaceAll(name, "X", x)
			_, err := read(t.Context(), s, name)
			wantCode(t, err, sqlstate.InsufficientPrivilege, "file_roots")
			texts = append(texts, strings.ReplaceAll(err.Error(), x, "X"))
			if !strings.Contains(name, "*") {
				_, err = readEntry(t.Context(), s, store.Entry{URL: name, Size: 6})
				wantCode(t, err, sqlstate.InsufficientPrivilege, "file_roots")
				wantCode(t, write(t.Context(), s, name, "x"), sqlstate.InsufficientPrivilege, "file_roots")
				wantCode(t, s.Move(t.Context(), "in/a.csv", name), sqlstate.InsufficientPrivilege, "file_roots")
			}
			if strings.HasSuffix(name, "/"+x) && !strings.Contains(name, "*") {
				wantCode(t, s.Remove(t.Context(), name), sqlstate.InsufficientPrivilege, "file_roots")
			}
		}
		if texts[0] != texts[1] {
			t.Errorf("the errors reveal a file: %q", texts)
		}
	}
	for _, name := range []string{"%2e%2e/secret", "..%2fsecret", `..\secret`, "{..,x}/secret", "[.][.]/secret"} {
		_, err := read(t.Context(), s, name)
		wantCode(t, err, sqlstate.UndefinedFile, "")
	}
	if after := filesIn(top); !slices.Equal(before, after) || string(must(os.ReadFile(top+"/secret"))) != "secret" {
		t.Errorf("the files changed from %q to %q", before, after)
	}
}

func TestListingOmitsPrivateAndSpecialFiles(t *testing.T) {
	s, top := localStore(t)
	check(syscall.Mkfifo(top+"/data/pipe", 0o666))
	check(os.Symlink("..", top+"/data/in/cycle"))
	check(os.Symlink("none", top+"/data/dangling"))
	if got := must(s.List(t.Context(), top+"/data", nil)); len(got) != 1 || got[0].URL != top+"/data/in/a.csv" {
		t.Errorf("listed %v", got)
	}
	_, err := read(t.Context(), s, "pipe")
	wantCode(t, err, sqlstate.WrongObjectType, "not a regular file")
	_, err = readEntry(t.Context(), s, store.Entry{URL: "pipe"})
	wantCode(t, err, sqlstate.WrongObjectType, "not a regular file")
	_, err = read(t.Context(), s, "pipe/a")
	wantCode(t, err, sqlstate.UndefinedFile, "pipe/a")
	wantCode(t, write(t.Context(), s, "pipe", ""), sqlstate.WrongObjectType, "not a regular file")
	wantCode(t, write(t.Context(), s, "in", ""), sqlstate.WrongObjectType, "with a slash")
}

func TestALinkToAListedFolderRepeatsNoFile(t *testing.T) {
	top := t.TempDir()
	put(top+"/logs/may/a.csv", "a")
	put(top+"/archive/a.csv", "a")
	check(os.Symlink("may", top+"/logs/latest"))
	check(os.Symlink("../archive", top+"/logs/old"))
	s := must(store.New(store.Config{Roots: []string{top}}))
	for pattern, want := range map[string][]string{
		"logs": {"may", "old"}, "logs/**/*.csv": {"may", "old"}, "logs/**/latest/*": {"latest"}, "logs/latest": {"latest"},
		"logs/*/a.csv": {"latest", "may", "old"},
	} {
		var got []string
		for _, e := range must(s.List(t.Context(), pattern, nil)) {
			got = append(got, filepath.Base(filepath.Dir(e.URL)))
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s has files in %q, want %q", pattern, got, want)
		}
	}
}

func TestLinksWithinRootsAreFollowed(t *testing.T) {
	_, top := localStore(t)
	check(os.Symlink("data", top+"/alias"))
	put(top+"/second[1]/b.csv", "a")
	for link, target := range map[string]string{"rel": "in", "abs": top + "/data/in", "across": "../second[1]", "loop": "loop"} {
		check(os.Symlink(target, top+"/data/"+link))
	}
	s := must(store.New(store.Config{Roots: []string{top + "/alias", top + "/second[1]/"}}))
	for _, name := range []string{"rel/a.csv", "abs/*.csv", "across", top + "/data/in/a.csv", "file://" + top + "/alias/in/../in/a.csv", top + "/second[1]/*"} {
		if got, err := read(t.Context(), s, name); got != "a" {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
	_, err := read(t.Context(), s, "loop")
	wantCode(t, err, sqlstate.IOError, "symbolic links")
}

func TestFolderThatBecomesALink(t *testing.T) {
	s, top := localStore(t)
	put(top+"/data/folder/secret", "public")
	check(os.Symlink("../data2", top+"/data/outer"))
	check(os.Symlink("other/db", top+"/data/inner"))
	ctx, stop := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	wg.Go(func() {
		for ctx.Err() == nil {
			for _, name := range []string{"folder", "outer", "folder", "inner"} {
				check(os.Rename(top+"/data/"+name, top+"/data/x"))
				check(os.Rename(top+"/data/x", top+"/data/"+name))
			}
		}
	})
	defer wg.Wait()
	defer stop()
	for range 3000 {
		if got, _ := read(ctx, s, "x/secret"); got == "secret" {
			t.Fatal("read a file out of reach")
		}
	}
}

func TestLocalFileThatChanges(t *testing.T) {
	s, top := localStore(t)
	e := must(s.List(t.Context(), "in/a.csv", nil))[0]
	r := must(must(s.File(e)).OpenRange(t.Context(), 0, 1))
	defer r.Close()
	check(os.Chtimes(top+"/data/in/a.csv", time.Time{}, time.Unix(1, 0)))
	_, err := io.ReadAll(r)
	wantCode(t, err, sqlstate.IOError, "changed while it was read")
	_, err = readEntry(t.Context(), s, e)
	wantCode(t, err, sqlstate.IOError, "changed while it was read")
}

func TestRootThatBecomesADataDirectory(t *testing.T) {
	s, top := localStore(t)
	put(top+"/data/marker", "")
	_, err := read(t.Context(), s, "in/a.csv")
	wantCode(t, err, sqlstate.InsufficientPrivilege, "the server's own files")
}

func TestNameInAnotherEncoding(t *testing.T) {
	s, top := localStore(t)
	if err := os.WriteFile(top+"/data/in/caf\xe9\n.csv", []byte("b"), 0o666); err != nil {
		t.Skip("the file system refuses the name: ", err)
	}
	if got, err := read(t.Context(), s, "in/c*"); got != "b" {
		t.Errorf("%q, %v", got, err)
	}
}

func TestReplacedFileKeepsItsMode(t *testing.T) {
	s, top := localStore(t)
	check(os.Chmod(top+"/data/in/a.csv", 0o600))
	check(write(t.Context(), s, "in/a.csv", "b"))
	if mode := must(os.Stat(top + "/data/in/a.csv")).Mode(); mode != 0o600 {
		t.Errorf("mode %v", mode)
	}
}

func FuzzResolve(f *testing.F) {
	_, top := localStore(f)
	s := must(store.New(store.Config{Roots: []string{top + "/data", "s3://b/data"}, S3: store.S3{Endpoint: "http://127.0.0.1:1"}}))
	for _, seed := range []string{"a", "../data2/a", top + "/data/../a", "s3://b/data/a", "s3://b/data/%2E./a", "file:///a", "S3://b/data"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, name string) {
		url, err := s.Resolve(name)
		if err != nil {
			return
		}
		if !strings.HasPrefix(url, top+"/data/") && !strings.HasPrefix(url, "s3://b/data/") || strings.Contains(url+"/", "/../") {
			t.Errorf("%q resolves to %q", name, url)
		}
		if again, err := s.Resolve(url); again != url {
			t.Errorf("%q resolves to %q, and that to %q, %v", name, url, again, err)
		}
	})
}
