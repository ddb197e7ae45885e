package compiler

import (
	"context"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/gateway/internal/fileset"
	"skein/internal/base/notice"
	"skein/internal/files/icebergrest"
	"skein/internal/privilege"
	"skein/planner"
	"skein/sql/bind"
)

// Files implements bind.FileCatalog.
func (c fileCatalog) Files(ctx context.Context, r bind.FileRequest) (*planner.FileSet, *arrow.Schema, error) {
	c.sources.files = true
	if r.Format == "frame" { // The rows are the caller's own, so nothing is redacted.
		return fileset.Frame(ctx, r.Paths[0], c.snapshot().Meta.Compatibility)
	}
	set, schema, err := c.compiler.files.Files(ctx, c.sources.lakes, r)
	switch {
	case c.redactsFiles() && err != nil:
		return nil, nil, planner.WithoutFileContents(err)
	case c.redactsFiles():
		return c.sources.redact(set), schema, nil
	case err == nil && !c.sources.bound:
		c.sources.notices = new(notice.List).Add(slices.Concat(c.sources.notices, set.Notices)...)
	}
	return set, schema, err
}

// redactsFiles reports whether the session's role reaches files only through the views of other roles.
func (c *binding) redactsFiles() bool {
	return c.in.Access(c.snapshot()).Files(privilege.Select) != nil
}

// redact returns the same redacted copy each time for a set, because the planner recognizes equal scans by the address
// of their set.
func (s *sources) redact(set *planner.FileSet) *planner.FileSet {
	if s.bound {
		return planner.RedactFiles(set)
	}
	if s.redacted == nil {
		s.redacted = map[*planner.FileSet]*planner.FileSet{}
	}
	if s.redacted[set] == nil {
		s.redacted[set] = planner.RedactFiles(set)
	}
	return s.redacted[set]
}

type lakes fileCatalog

func (c fileCatalog) Lakes() bind.Lakes { return lakes(c) }

func (c lakes) LakeHistory(ctx context.Context, format, path, list string) ([]catalog.Column, [][]any, error) {
	c.sources.files = true
	columns, rows, err := c.compiler.files.LakeHistory(ctx, c.sources.lakes, format, path, list)
	if c.redactsFiles() {
		err = planner.WithoutFileContents(err)
	}
	return columns, rows, err
}

func (c lakes) ListFiles(ctx context.Context, r bind.FileRequest) ([]catalog.Column, [][]any, error) {
	c.sources.files = true
	columns, rows, err := c.compiler.files.ListFiles(ctx, r)
	if c.redactsFiles() {
		err = planner.WithoutFileContents(err)
	}
	return columns, rows, err
}

func (lakes) StoresLakeSources() bool { return true }

func (c lakes) CatalogNames() (names []string, readable bool) {
	c.sources.files = true // The statement is bound again for each execution.
	// The check uses new sources, so that it is not recorded as a privilege that the statement needs.
	return c.compiler.catalogs.Names(), accessCatalog{&binding{c.compiler, c.in, new(sources)}}.Require(nil, privilege.Select, nil) == nil
}

func anyName(string) bool { return true }

func (c lakes) Namespaces(ctx context.Context, catalog string) (rows [][]any, _ error) {
	found, err := c.compiler.catalogs.List(ctx, catalog, icebergrest.Filter{Namespace: anyName})
	for _, n := range found {
		rows = append(rows, []any{n.Name})
	}
	return rows, err
}

func (c lakes) NamespaceTables(ctx context.Context, catalog, namespace string) (rows [][]any, _ error) {
	found, err := c.compiler.catalogs.List(ctx, catalog, icebergrest.Filter{Only: namespace, Namespace: anyName, Table: anyName})
	for _, n := range found {
		for _, t := range n.Tables {
			rows = append(rows, []any{n.Name, t.Name})
		}
	}
	return rows, err
}
