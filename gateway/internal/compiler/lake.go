package compiler

import (
	"context"

	"skein/catalog"
	"skein/planner"
	"skein/sql/bind"
)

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

func (lakes) StoresLakeSources() bool { return true }
