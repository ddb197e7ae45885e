package nodehost

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

const (
	moduleRoot = "../../.."
	ownDir     = moduleRoot + "/consensus/internal/nodehost"
	listFile   = ownDir + "/private.go"
)

// productSources returns the Go files of the module other than tests and their helper packages, by path.
func productSources(t *testing.T) map[string]string {
	sources, skipped := map[string]string{}, regexp.MustCompile(`^\.|test$|^testing$`)
	err := filepath.WalkDir(moduleRoot, func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil || path == moduleRoot:
			return err
		case entry.IsDir() && skipped.MatchString(entry.Name()):
			return fs.SkipDir
		case !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go"):
			return nil
		}
		text, err := os.ReadFile(path)
		sources[path] = string(text)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return sources
}

func TestPrivateStateIsListed(t *testing.T) {
	var (
		unlistedInside  = regexp.MustCompile(`go:linkname|FieldByName|\.Field\(\d|[^\]]private\{|private\{\{`)
		unlistedOutside = regexp.MustCompile(`go:linkname|FieldByName|"unsafe"|reflect\.(ValueOf|NewAt)`)
		users           string
	)
	for path, text := range productSources(t) {
		found := ""
		switch {
		case path == listFile:
		case filepath.Dir(path) == ownDir:
			users += text
			found = unlistedInside.FindString(text)
		case strings.HasPrefix(path, moduleRoot+"/consensus/") || strings.Contains(text, "github.com/lni/dragonboat"):
			found = unlistedOutside.FindString(text)
		}
		if found != "" {
			t.Errorf("%s has %s: reach dragonboat's private state only through the list in nodehost/private.go", path, found)
		}
	}
	list, err := parser.ParseFile(token.NewFileSet(), listFile, nil, parser.ParseComments)
	if err != nil {
		t.Fatal(err)
	}
	for node := range ast.Preorder(list) {
		entry, ok := node.(*ast.ValueSpec)
		if !ok {
			continue
		}
		name := entry.Names[0].Name
		if entry.Comment == nil || len(entry.Names) > 1 {
			t.Errorf("%s needs a line of its own, with a reason", name)
		}
		if !regexp.MustCompile(`\b` + name + `\b`).MatchString(users) {
			t.Errorf("%s is listed, but not used", name)
		}
	}
}
