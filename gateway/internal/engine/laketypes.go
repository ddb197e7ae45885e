package engine

import (
	"context"

	"skein/catalog"
	"skein/gateway/internal/stmtstate"
)

// WithLakeTypes is compiler.Compiler.WithLakeTypes in the caller's scope.
func (e *Engine) WithLakeTypes(ctx context.Context, relations []*catalog.Table) ([]*catalog.Table, error) {
	in, err := e.sessions.CachedScope(ctx, nil)
	if err != nil {
		return nil, err
	}
	return e.compiler.WithLakeTypes(ctx, stmtstate.None, in, relations), nil
}
