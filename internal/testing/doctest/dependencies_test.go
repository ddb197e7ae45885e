package doctest

import (
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golang.org/x/mod/modfile"
)

func TestDependenciesMatchGoMod(t *testing.T) {
	required := map[string]bool{}
	for _, name := range []string{"go.mod", "bench/go.mod", "e2e/adbc/go.mod", "e2e/telegraf/agent/go.mod", "examples/go_adbc/go.mod", "internal/base/simd/gen/go.mod"} {
		file, err := modfile.Parse(name, []byte(read(t, name)), nil)
		if err != nil {
			t.Fatal(err)
		}
		for _, r := range file.Require {
			providesTool := func(tool *modfile.Tool) bool { return strings.HasPrefix(tool.Path, r.Mod.Path+"/") }
			if r.Mod.Path != "skein" && (!r.Indirect || slices.ContainsFunc(file.Tool, providesTool)) {
				required[r.Mod.Path] = true
			}
		}
	}
	listed := map[string]bool{}
	for _, m := range regexp.MustCompile("`([a-z0-9.-]+\\.[a-z]+/[^`]+|[a-z]+\\.dev)`").FindAllStringSubmatch(read(t, "docs/dependencies.md"), -1) {
		listed[m[1]] = true
		if !required[m[1]] {
			t.Errorf("docs/dependencies.md lists %s, which no go.mod requires directly", m[1])
		}
	}
	for module := range required {
		if !listed[module] {
			t.Errorf("docs/dependencies.md does not list %s", module)
		}
	}
}

// The image downloads modules before it has the sources, and needs the replacements for that.
func TestDockerfileCopiesTheReplacements(t *testing.T) {
	file, err := modfile.Parse("go.mod", []byte(read(t, "go.mod")), nil)
	if err != nil {
		t.Fatal(err)
	}
	before, _, downloads := strings.Cut(read(t, "Dockerfile"), "RUN go mod download")
	for _, r := range file.Replace {
		if dir := path.Dir(r.New.Path); !downloads || !strings.Contains(before, "COPY "+dir+" "+dir+"\n") {
			t.Errorf("the Dockerfile does not copy %s before it downloads modules", dir)
		}
	}
}
