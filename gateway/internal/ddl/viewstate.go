package ddl

import (
	"context"

	"skein/catalog"
	"skein/internal/metastore"
)

// EnsureState returns the state table of a maintained view, which may still be hidden. It creates the table if the view has
// none, or one with other columns. That is no part of a transaction, but the table ends with its view.
func EnsureState(ctx context.Context, e *Executor, view *catalog.Table, columns []catalog.Column, indexes ...catalog.Index) (*catalog.Table, error) {
	request := metastore.EnsureState{View: view.ID, Columns: columns, Indexes: indexes}
	if state := metastore.StateTable(e.cluster.Current().Meta, view.ID); request.SatisfiedBy(state) {
		return state, nil
	}
	var reply metastore.TableReply
	if err := e.cluster.Meta(ctx, request, &reply); err != nil {
		return nil, err
	}
	if err := e.cluster.WaitCreated(ctx, reply.Table, reply.Version); err != nil {
		return nil, err
	}
	return reply.Table, nil
}
