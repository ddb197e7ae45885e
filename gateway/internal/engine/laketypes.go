package engine

import (
	"context"

	"skein/catalog"
	"skein/gateway/internal/cluster"
)

// WithLakeTypes is compiler.Compiler.WithLakeTypes in the caller's scope.
func (e *Engine) WithLakeTypes(ctx context.Context, relations []*catalog.Table) ([]*catalog.Table, error) {
	in, err := e.sessions.Scope(cluster.WithoutConfirm(ctx), nil)
	if err != nil {
		return nil, err
	}
	return e.compiler.WithLakeTypes(ctx, in, relations), nil
}
