package doctest

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	repository = os.DirFS("../../..")

	codeBlock   = regexp.MustCompile("(?s)```.*?```")
	codeSpan    = regexp.MustCompile("`[^`]*`")
	link        = regexp.MustCompile(`\]\(([^):\s]+)\)`) // a target with a colon is external
	heading     = regexp.MustCompile(`(?m)^#+ (.*)$`)
	notInAnchor = regexp.MustCompile(`[^\pL\pN_ -]`)
	pageName    = regexp.MustCompile(`\bdocs/[\w/-]+\.md(#[\w-]+)?`)
)

func read(t *testing.T, name string) string {
	t.Helper()
	text, err := fs.ReadFile(repository, name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// resolves reports whether a file exists and has the heading that follows "#".
func resolves(t *testing.T, target string) bool {
	name, anchor, _ := strings.Cut(target, "#")
	if _, err := fs.Stat(repository, name); err != nil || anchor == "" {
		return err == nil
	}
	headings := heading.FindAllStringSubmatch(codeBlock.ReplaceAllString(read(t, name), ""), -1)
	return slices.ContainsFunc(headings, func(m []string) bool {
		return strings.ReplaceAll(notInAnchor.ReplaceAllString(strings.ToLower(m[1]), ""), " ", "-") == anchor
	})
}

// TestLinksResolve checks the links in pages, and the pages that code names.
func TestLinksResolve(t *testing.T) {
	err := fs.WalkDir(repository, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() && name != "." && (entry.Name()[0] == '.' || entry.Name() == "node_modules") {
			return fs.SkipDir
		}
		var targets []string
		switch path.Ext(name) {
		case ".md":
			prose := codeSpan.ReplaceAllString(codeBlock.ReplaceAllString(read(t, name), ""), "")
			for _, m := range link.FindAllStringSubmatch(prose, -1) {
				if m[1][0] == '#' {
					targets = append(targets, name+m[1])
				} else {
					targets = append(targets, path.Join(path.Dir(name), m[1]))
				}
			}
		case ".go", ".py", ".sh", ".yaml", ".yml":
			targets = pageName.FindAllString(read(t, name), -1)
		}
		for _, target := range targets {
			if !resolves(t, target) {
				t.Errorf("%s refers to %s, which does not exist", name, target)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}
