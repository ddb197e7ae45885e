package main

import (
	"errors"
	"fmt"
	"go/ast"
	"go/build"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/packages"
)

const modulePath = "skein"

func isPublic(p *types.Package) bool { return p.Name() != "main" && !isInternal(p) }

// loadCurrent returns the packages in dir that another module can import, and all that they
// import from the standard library and from other modules.
func loadCurrent(dir string) (*apidiff.Module, map[string]*types.Package, error) {
	const mode = packages.NeedName | packages.NeedTypes | packages.NeedImports
	own, err := packages.Load(&packages.Config{Dir: dir, Mode: packages.NeedName | packages.NeedImports | packages.NeedDeps}, "./...")
	if err != nil {
		return nil, nil, err
	}
	var paths []string
	packages.Visit(own, nil, func(p *packages.Package) { paths = append(paths, p.PkgPath) })
	loaded, err := packages.Load(&packages.Config{Dir: dir, Mode: mode}, paths...) // from the compiler's export data
	if err != nil {
		return nil, nil, err
	}
	if len(own) == 0 || packages.PrintErrors(loaded) > 0 {
		return nil, nil, fmt.Errorf("cannot load the packages in %s", dir)
	}
	module, thirdParty := &apidiff.Module{Path: modulePath}, map[string]*types.Package{}
	for _, p := range loaded {
		if !strings.HasPrefix(p.PkgPath, modulePath+"/") {
			thirdParty[p.PkgPath] = p.Types
		} else if isPublic(p.Types) {
			module.Packages = append(module.Packages, p.Types)
		}
	}
	return module, thirdParty, nil
}

// release type-checks the declarations of a release against today's modules. It does not use
// the release's go.mod, whose versions may not be served any more.
type release struct {
	dir      string
	files    *token.FileSet
	packages map[string]*types.Package
}

// loadRelease returns the packages in dir that another module can import.
func loadRelease(dir string, thirdParty map[string]*types.Package) (*apidiff.Module, error) {
	r, module := &release{dir, token.NewFileSet(), thirdParty}, &apidiff.Module{Path: modulePath}
	err := fs.WalkDir(os.DirFS(dir), ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.IsDir() || path == "." {
			return err
		}
		if _, err := os.Stat(filepath.Join(dir, path, "go.mod")); err == nil || entry.Name() == "internal" || entry.Name() == "testdata" {
			return fs.SkipDir
		}
		source, err := build.ImportDir(filepath.Join(dir, path), 0)
		if errors.As(err, new(*build.NoGoError)) || source.IsCommand() {
			return nil
		}
		p, err := r.Import(modulePath + "/" + path)
		module.Packages = append(module.Packages, p)
		return err
	})
	if err == nil && len(module.Packages) == 0 {
		err = fmt.Errorf("%s has no packages", dir)
	}
	return module, err
}

// Import implements types.Importer. It ignores type errors, because a release may use
// names that today's modules lack. If such a name reaches the API, it shows as a changed type.
func (r *release) Import(path string) (*types.Package, error) {
	if p := r.packages[path]; p != nil {
		return p, nil
	}
	dir, own := strings.CutPrefix(path, modulePath+"/")
	if !own {
		return nil, fmt.Errorf("the current module does not use %s", path)
	}
	source, err := build.ImportDir(filepath.Join(r.dir, dir), 0)
	if err != nil {
		return nil, err
	}
	var files []*ast.File
	for _, name := range append(source.GoFiles, source.CgoFiles...) {
		file, err := parser.ParseFile(r.files, filepath.Join(source.Dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		files = append(files, file)
	}
	config := types.Config{Importer: r, IgnoreFuncBodies: true, FakeImportC: true, Error: func(error) {}}
	r.packages[path], _ = config.Check(path, r.files, files, nil)
	return r.packages[path], nil
}
