package doctest

import (
	"io/fs"
	"path"
	"regexp"
	"testing"
)

// declarationLink matches a link to a Go file whose text is package.Name or Type.Method.
var declarationLink = regexp.MustCompile("\\[`(\\w+)\\.(\\w+)`\\]\\(([^)]+\\.go)\\)")

// The pages that lead through the code name functions and types, which a refactoring may rename or move.
func TestLinkedDeclarationsExist(t *testing.T) {
	internals, err := fs.Glob(repository, "docs/internals/*.md")
	if err != nil {
		t.Fatal(err)
	}
	found := 0
	for _, page := range append(internals, "docs/architecture.md") {
		for _, m := range declarationLink.FindAllStringSubmatch(read(t, page), -1) {
			owner, name, file := m[1], m[2], path.Join(path.Dir(page), m[3])
			if name == "go" { // The text is the file's name.
				continue
			}
			found++
			if !declares(read(t, file), owner, name) {
				t.Errorf("%s links %s.%s to %s, which does not declare it", page, owner, name, file)
			}
		}
	}
	if found == 0 {
		t.Error("no page links to a declaration")
	}
}

// declares reports whether a Go file declares name, as a method of the type owner or in the package owner.
func declares(source, owner, name string) bool {
	method := `^func \((\w+ )?\*?` + owner + `(\[.*\])?\) ` + name + `\(`
	topLevel := `^package ` + owner + `$(?s:.*)^(func|type|var) ` + name + `\b`
	return regexp.MustCompile(`(?m)` + method + `|` + topLevel).MatchString(source)
}
