package fileset

import (
	"context"

	"skein/catalog"
	"skein/internal/files/lake"
	"skein/sqlstate"
)

// LakeHistory returns one of the lists of lake.Table.History.
func (r *Resolver) LakeHistory(ctx context.Context, lakes *Lakes, format, path, list string) ([]catalog.Column, [][]any, error) {
	if r.Formats[format] == nil {
		return nil, nil, sqlstate.New(sqlstate.FeatureNotSupported, "the table format %s is not supported", format)
	}
	table, err := r.find(ctx, lakes, format, lake.Request{Path: path, Cache: r.metadata})
	if err != nil {
		return nil, nil, err
	}
	history, err := table.History(ctx, list)
	if err != nil {
		return nil, nil, err
	}
	return history.Columns, history.Rows, nil
}
