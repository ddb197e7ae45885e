package fileset

import (
	"context"
	"strings"
	"sync"

	"skein/internal/files/lake"
	"skein/internal/files/lakescan"
	"skein/internal/files/store"
	"skein/planner"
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

// withCredentials returns a copy of a cached set that reads with vended credentials. Either may be nil.
func (l *Lakes) withCredentials(cached *planner.FileSet, creds *store.VendedCredentials) *planner.FileSet {
	if cached == nil || creds == nil {
		return cached
	}
	set := *cached
	set.Select = func(ctx context.Context, projection []int, filter planner.Expr, demand planner.FileDemand) (*planner.FileSet, error) {
		selected, err := cached.Select(creds.Context(ctx), projection, filter, demand)
		if err != nil {
			return nil, err
		}
		own := *selected
		own.Header, err = lakescan.WithCredentials(ctx, own.Header, creds)
		return &own, err
	}
	if cached.Measure != nil {
		set.Measure = func(ctx context.Context) (*planner.FileSet, error) {
			measured, err := cached.Measure(creds.Context(ctx))
			return l.withCredentials(measured, creds), err
		}
	}
	first, _ := l.vended.LoadOrStore(cached, &set)
	return first.(*planner.FileSet)
}
