package fileset

import (
	"context"
	"strings"
	"sync"

	"skein/internal/files/lake"
)

// Lakes holds the lake tables that one goroutine has opened while it binds one statement. The zero
// value is ready for use. With a nil *Lakes, each call opens its table again.
type Lakes struct {
	// current has the snapshots that were not named by their number, so that all scans of a table read the same one.
	current map[tableName]*lake.Table
	// vended maps cached file sets, which hold no credentials, to the statement's copies, which do. There
	// is one copy of each, because the planner recognizes equal scans by the address of their set.
	vended sync.Map
}

type tableName struct {
	format, path, ref, refType string
	micros                     int64
}

// find opens a snapshot of a table, unless the statement has already found it.
func (r *Resolver) find(ctx context.Context, lakes *Lakes, format string, wanted lake.Request) (*lake.Table, error) {
	if lakes == nil || wanted.At != nil {
		return r.Formats[format](ctx, r.storeOf(ctx), wanted)
	}
	name := tableName{format, wanted.Path, wanted.Ref, wanted.RefType, wanted.Time.UnixMicro()} // A table of a catalog has no path in the store.
	if url, err := r.storeOf(ctx).Resolve(wanted.Path); err == nil {
		name.path = strings.TrimSuffix(url, "/")
	}
	if lakes.current == nil {
		lakes.current = map[tableName]*lake.Table{}
	}
	if lakes.current[name] == nil {
		table, err := r.Formats[format](ctx, r.storeOf(ctx), wanted)
		if err != nil {
			return nil, err
		}
		lakes.current[name] = table
	}
	return lakes.current[name], nil
}
