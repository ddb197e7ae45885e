package compiler

import (
	"context"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/sql/bind"
)

var _ bind.LakeCatalog = bindCatalog{}

type lakes bindCatalog

// Lakes implements bind.LakeCatalog.
func (c bindCatalog) Lakes() bind.Lakes { return lakes(c) }

// LakeHistory implements bind.Lakes.
func (c lakes) LakeHistory(ctx context.Context, format, path, list string) ([]catalog.Column, [][]any, error) {
	c.sources.files = true
	return c.compiler.files.LakeHistory(ctx, format, path, list)
}

// StoresLakeSources implements bind.Lakes.
func (c lakes) StoresLakeSources() bool {
	return c.compiler.cluster.Current().Meta.Compatibility.Open(compat.LakeHistory)
}
