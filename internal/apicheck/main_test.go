package main

import (
	"os"
	"strings"
	"testing"
	"testing/fstest"
)

func TestAliasedTypesAreCompared(t *testing.T) {
	module := func(public, internal string) string {
		dir := t.TempDir()
		if err := os.CopyFS(dir, fstest.MapFS{
			"go.mod":          {Data: []byte("module skein\ngo 1.26\n")},
			"p/p.go":          {Data: []byte("package p\n" + public)},
			"user/user.go":    {Data: []byte(`package user; import "skein/p"; func F(p.T) {}`)},
			"internal/q/q.go": {Data: []byte("package q\n" + internal)},
		}); err != nil {
			t.Fatal(err)
		}
		return dir
	}
	released := module("type T struct{ A int }; func (T) M() {}", "")
	for moved, want := range map[string]string{
		"type T struct{ A, B int }; func (T) M() {}": "",
		"type T struct{ A uint }; func (T) M() {}":   "A: changed from int to uint",
		"type T struct{ A int }":                     "M: removed",
	} {
		changes, err := incompatibleChanges(released, module(`import "skein/internal/q"; type T = q.T`, moved))
		got := strings.Join(changes, "\n")
		if err != nil || !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("%s: got %q, %v; want %q", moved, got, err, want)
		}
	}
}
