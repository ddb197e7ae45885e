package compiler

import (
	"context"

	"skein/catalog"
	"skein/planner"
	"skein/sql/bind"
)

var _ bind.LakeCatalog = bindCatalog{}

type lakes bindCatalog

// Lakes implements bind.LakeCatalog.
func (c bindCatalog) Lakes() bind.Lakes { return lakes(c) }

// LakeHistory implements bind.Lakes.
func (c lakes) LakeHistory(ctx context.Context, format, path, list string) ([]catalog.Column, [][]any, error) {
	c.sources.files = true
	columns, rows, err := c.compiler.files.LakeHistory(ctx, format, path, list)
	if redactsFiles(bindCatalog(c)) {
		err = planner.WithoutFileContents(err)
	}
	return columns, rows, err
}

// StoresLakeSources implements bind.Lakes.
func (lakes) StoresLakeSources() bool { return true }
