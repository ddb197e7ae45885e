package fileset

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"sync"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/gateway/internal/caller"
	"skein/internal/base/lru"
	"skein/internal/base/sqllex"
	"skein/internal/files/delta"
	"skein/internal/files/lake"
	"skein/internal/files/reader"
	"skein/internal/files/source"
	"skein/internal/files/store"
	"skein/internal/files/zonemap"
	"skein/planner"
	"skein/sql/bind"
	"skein/sqlstate"
)

// Bounds of the caches.
const (
	cacheEntries     = 1024
	minCacheBytes    = 16 << 20
	maxCacheBytes    = 256 << 20
	maxMetadataBytes = 1 << 30
)

// Resolver lists files on every call. It inspects them again only if the list, a
// file, an option or the number of workers has changed. It is safe for concurrent use.
type Resolver struct {
	// Formats has the table formats by name. It may be changed only before the first use.
	Formats map[string]lake.Opener
	// Surveyors may be nil, and may be changed only before the first use.
	Surveyors Surveyors
	// SlowViews maps the id of a view to the time at which reading its lake tables for a listing last timed out.
	SlowViews sync.Map

	store   *store.Store
	memory  int64
	cache   *lru.Cache[[sha256.Size]byte, *inspection]
	loading keyedMutex // by the cache's keys
	// metadata caches the metadata files that several scans and snapshots of a table share.
	metadata *lake.Cache
}

type inspection struct {
	set     *planner.FileSet
	schema  *arrow.Schema
	filter  planner.Expr // by which the files of a table were selected
	workers int          // among which its text files were divided
}

// NewResolver returns a Resolver of the files in s, which may be nil. The sizes of its caches
// and of its largest scan follow from the memory of the gateway's operators.
func NewResolver(s *store.Store, memory int64) *Resolver {
	return &Resolver{
		Formats: map[string]lake.Opener{"delta": delta.Open}, store: s, memory: memory,
		metadata: lake.NewCache(int(min(max(memory/4, minCacheBytes), maxMetadataBytes))),
		cache:    lru.New[[sha256.Size]byte, *inspection](cacheEntries, min(max(memory/8, minCacheBytes), maxCacheBytes)),
	}
}

// Files lists and inspects the files of a request, as bind.FileCatalog requires. lakes may be nil.
func (r *Resolver) Files(ctx context.Context, lakes *Lakes, request bind.FileRequest) (*planner.FileSet, *arrow.Schema, error) {
	if snapshotOptions[request.Format] != "" {
		return r.table(ctx, lakes, request)
	}
	if reader.Format(request.Format).IsWhole() {
		return r.wholeFiles(ctx, request)
	}
	options, err := optionsOf(request)
	if err != nil {
		return nil, nil, err
	}
	var entries []store.Entry
	named := len(request.Paths) == 1
	seen := r.storeOf(ctx)
	for _, path := range request.Paths {
		found, err := seen.List(ctx, path, reader.IsData)
		if err != nil {
			return nil, nil, err
		}
		url, _ := seen.Resolve(path) // List has resolved it.
		entries, named = append(entries, found...), named && found[0].URL == url
	}
	key, count := cacheKey(request, entries), r.workerCount()
	if known, ok := r.cache.Get(key); ok && (known.workers == count || known.set.RowGroups) {
		return known.set, known.schema, nil
	}
	previewKey := sha256.Sum256(fmt.Appendf(key[:], "preview %d", request.PreviewRows))
	if known, ok := r.cache.Get(previewKey); ok {
		return known.set, known.schema, nil
	}
	files := make([]source.File, len(entries))
	byName := make(map[string]store.Entry, len(entries))
	for i, e := range entries {
		byName[e.URL] = e
		files[i], err = r.store.File(e)
		if err != nil {
			return nil, nil, err
		}
	}
	files, skipped, err := reader.Expand(ctx, files, named, options.Options)
	if err != nil {
		return nil, nil, err
	}
	entries = make([]store.Entry, len(files))
	for i, f := range files {
		entries[i] = byName[reader.Container(f).Name()]
	}
	if request.DuckDB && options.given["filename"] != nil {
		options.ShowPath = asWritten(seen, request.Paths)
	}
	options.Workers = workers{r, count, byName}
	var data *reader.Dataset
	if request.Columns == nil {
		data, err = reader.Inspect(ctx, files, options.Options)
	} else {
		data, err = inspectForCopy(ctx, files, options, request.Listed)
	}
	if err == nil {
		err = reader.RefuseStrays(files, data)
	}
	if err == nil && !data.Sampled {
		err = reader.Divide(ctx, files, data, options.Workers)
	}
	if err != nil {
		return nil, nil, err
	}
	if err := r.shareVersions(ctx, entries); err != nil {
		return nil, nil, err
	}
	data.Notices = append(skipped, data.Notices...)
	if options.IgnoreErrors {
		if err := reader.SkipBadRows(ctx, files, data, options.Workers); err != nil {
			return nil, nil, err
		}
	}
	set, bytes, err := newFileSet(describe(request), entries, data)
	if err != nil {
		return nil, nil, err
	}
	schema := withFeatures(markedSchema(data), data, options)
	if data.Sampled {
		key = previewKey
	}
	r.cache.Put(key, &inspection{set: set, schema: schema, workers: count}, bytes)
	return set, schema, nil
}

// shareVersions sets the versions by which workers detect that a file was replaced after its inspection. The members of
// an archive are adjacent in entries, and share one version.
func (r *Resolver) shareVersions(ctx context.Context, entries []store.Entry) (err error) {
	for i, e := range entries {
		if i > 0 && e.URL == entries[i-1].URL {
			entries[i].Version = entries[i-1].Version
		} else {
			entries[i].Version, err = r.store.SharedVersion(ctx, e)
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// storeOf returns the store in which the caller's relative paths are resolved.
func (r *Resolver) storeOf(ctx context.Context) *store.Store {
	return r.store.From(caller.LocalOf(ctx).Directory)
}

// cacheKey hashes everything that an inspection depends on.
func cacheKey(r bind.FileRequest, entries []store.Entry) [sha256.Size]byte {
	h := sha256.New()
	flags := []bool{r.AsLastRelease, r.Listed, r.PostgreSQL, r.PreserveNames, r.DuckDB, r.Times, r.Variants, r.NestedLists, r.NestedTimes}
	fmt.Fprintf(h, "%q %q %q %t %q %q\n", r.Function, r.Paths, r.Format, flags, r.Zone, r.DateOrder)
	for _, o := range r.Options {
		fmt.Fprintf(h, "option %q %q %q %t\n", o.Name, o.Keys, o.Values, o.List)
	}
	for _, c := range r.Columns {
		fmt.Fprintf(h, "column %q %q %t %d %t %v\n", c.Name, catalog.TypeName(c.Type), c.Nullable, c.MaxLength, c.Declared.Plain, r.StoredTypes[c.Name])
	}
	for _, e := range entries {
		fmt.Fprintln(h, "file", e.Key())
	}
	return [sha256.Size]byte(h.Sum(nil))
}

// describe returns the call as EXPLAIN shows it: with its first path, without options.
func describe(r bind.FileRequest) string {
	more := ""
	if len(r.Paths) > 1 {
		more = fmt.Sprintf(" and %d more", len(r.Paths)-1)
	}
	return fmt.Sprintf("%s(%s%s)", r.Function, sqllex.QuoteString(r.Paths[0]), more)
}

// Assumed sizes in memory, for the cache.
const (
	fileBytes = 512
	partBytes = 32
)

// newFileSet describes a dataset to the planner. It also estimates the result's memory.
func newFileSet(name string, entries []store.Entry, data *reader.Dataset) (*planner.FileSet, int64, error) {
	set := &planner.FileSet{Source: name, Notices: data.Notices, RowGroups: true, Divided: map[string]bool{}}
	var parts []source.Part
	var bytes int64
	for i, l := range data.Layouts {
		e := entries[i]
		layout, err := json.Marshal(l)
		if err != nil {
			return nil, 0, sqlstate.New(sqlstate.InternalError, "encoding the layout of %s: %w", e.URL, err)
		}
		file := planner.File{URL: e.URL, Size: e.Size, Version: e.Version, Layout: layout}
		first := 0
		if l.Divided() {
			set.Divided[e.URL], first = true, 1
		}
		for k, p := range data.Parts[i] {
			file.Parts = append(file.Parts, planner.FilePart{Index: first + k, Rows: p.Rows, Bytes: p.Bytes})
		}
		set.Files, parts = append(set.Files, file), append(parts, data.Parts[i]...)
		set.RowGroups = set.RowGroups && l.Format == reader.Parquet && l.Member == nil
		bytes += fileBytes + int64(len(layout)+len(file.Parts)*partBytes)
	}
	zones := zonemap.New(data.Schema, parts)
	set.Stats, set.MayMatch = zones.Stats(), zones.MayMatch
	return set, bytes + int64(zones.Bytes()), nil
}
