package fileset

import (
	"context"
	"strings"

	"skein/internal/files/lake"
)

// currentTables has the snapshots that a statement has found by other means than their number.
type currentTables map[tableName]*lake.Table

type tableName struct {
	format, path, ref, refType string
	micros                     int64
}

type statementKey struct{}

// ForStatement returns the context in which one goroutine binds one statement. All calls of
// Files in it read a table at the same current snapshot.
func ForStatement(ctx context.Context) context.Context {
	return context.WithValue(withVendedSets(ctx), statementKey{}, currentTables{})
}

// find opens a snapshot of a table, unless the statement has already found it.
func (r *Resolver) find(ctx context.Context, format string, wanted lake.Request) (*lake.Table, error) {
	found, inStatement := ctx.Value(statementKey{}).(currentTables)
	if !inStatement || wanted.At != nil {
		return r.Formats[format](ctx, r.storeOf(ctx), wanted)
	}
	name := tableName{format, wanted.Path, wanted.Ref, wanted.RefType, wanted.Time.UnixMicro()} // A table of a catalog has no path in the store.
	if url, err := r.storeOf(ctx).Resolve(wanted.Path); err == nil {
		name.path = strings.TrimSuffix(url, "/")
	}
	if found[name] == nil {
		table, err := r.Formats[format](ctx, r.storeOf(ctx), wanted)
		if err != nil {
			return nil, err
		}
		found[name] = table
	}
	return found[name], nil
}
