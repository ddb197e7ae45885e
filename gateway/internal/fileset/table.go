package fileset

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/gateway/internal/caller"
	"skein/internal/files/lake"
	"skein/internal/files/lakescan"
	"skein/planner"
	"skein/sql/bind"
	"skein/sqlstate"
)

const (
	// scannedFileBytes is the assumed memory of a file in all forms of a plan.
	scannedFileBytes = 2048
	// maxScanned bounds the files of a scan on a gateway with much memory.
	maxScanned = 1_000_000
	// maxMeasured is the largest number of files for which a table's statistics are read to order joins.
	maxMeasured = 20_000
	// columnBytes is the assumed memory of a column's description.
	columnBytes = 512
)

// table is Files for read_delta and read_iceberg.
func (r *Resolver) table(ctx context.Context, lakes *Lakes, request bind.FileRequest) (*planner.FileSet, *arrow.Schema, error) {
	if r.Formats[request.Format] == nil {
		return nil, nil, sqlstate.New(sqlstate.FeatureNotSupported, "%s is not supported", request.Function)
	}
	wanted, err := snapshotRequest(request)
	if err != nil {
		return nil, nil, err
	}
	wanted.Cache = r.metadata
	table, err := r.find(ctx, lakes, request.Format, wanted)
	if err != nil {
		return nil, nil, err
	}
	ctx, scope := table.Credentials.Context(ctx), table.Credentials.Scope()
	key := sha256.Sum256(fmt.Appendf(nil, "%x %q %q %s", cacheKey(request, nil), scope, caller.LocalOf(ctx).Directory, table.Key))
	found, err := r.once(ctx, key, nil, func() (*inspection, int, error) {
		snapshot, err := table.Load(ctx)
		if err != nil {
			return nil, 0, err
		}
		if !request.Variants {
			snapshot = snapshot.WithoutVariants(request.Paths[0])
		}
		t := &lakeTable{resolver: r, key: key, bytes: snapshot.Bytes + columnBytes*len(snapshot.Fields)}
		t.Table, err = lakescan.NewTable(snapshot, r.metadata.In(scope))
		if err != nil {
			return nil, 0, err
		}
		t.set = planner.FileSet{
			Source: strings.TrimSpace(describe(request) + " " + snapshot.Label), Notices: snapshot.Notices,
			Stats: planner.TableStats{Rows: uint64(max(snapshot.Estimate.Rows, 0))}, Select: t.selectFiles,
		}
		if snapshot.Estimate.Files <= maxMeasured {
			t.set.Measure = t.measure
		}
		for c, f := range snapshot.Fields {
			if f.Refusal != nil {
				t.set.Unreadable = append(t.set.Unreadable, c)
			}
		}
		return &inspection{set: &t.set, schema: t.Schema}, t.bytes, nil
	})
	return cmp.Or(lakes, new(Lakes)).withCredentials(found.set, table.Credentials), found.schema, err
}

// lakeTable is a snapshot whose files are not listed yet.
type lakeTable struct {
	*lakescan.Table
	resolver *Resolver
	key      [sha256.Size]byte
	set      planner.FileSet
	bytes    int
}

// measure implements planner.FileSet.Measure.
func (t *lakeTable) measure(ctx context.Context) (*planner.FileSet, error) {
	found, err := t.resolver.once(ctx, sha256.Sum256(t.key[:]), nil, func() (*inspection, int, error) {
		set := t.set
		set.Measure = nil
		// The whole table may exceed a limit that the filtered scan does not. The first estimate then stays.
		if stats, err := t.Stats(ctx); err == nil {
			set.Stats = stats
		} else if sqlstate.CodeOf(err) != sqlstate.ProgramLimitExceeded {
			return nil, 0, err
		}
		return &inspection{set: &set}, t.bytes, nil
	})
	return found.set, err
}

// selectFiles implements planner.FileSet.Select.
func (t *lakeTable) selectFiles(ctx context.Context, projection []int, filter planner.Expr, wanted planner.FileDemand) (*planner.FileSet, error) {
	demand := lake.Demand{
		Counts: wanted.Counts, Rows: wanted.Rows, MaxFiles: int(min(t.resolver.memory/scannedFileBytes, maxScanned)),
		Merges: true,
	}
	name := fmt.Appendf(nil, "%x %v %v %v", t.key, demand, projection, filter)
	found, err := t.resolver.once(ctx, sha256.Sum256(name), filter, func() (*inspection, int, error) {
		selected, err := t.Select(ctx, demand, projection, filter)
		if err != nil {
			return nil, 0, err
		}
		splits := t.Splits(selected, demand, projection)
		footers := !slices.ContainsFunc(selected.Files, func(f lake.DataFile) bool { return !splits(&f) })
		plan, err := t.Plan(ctx, t.resolver.store, selected, splits)
		if err != nil {
			return nil, 0, err
		}
		set := &planner.FileSet{
			Source: t.set.Source, Header: plan.Header, Files: plan.Files, Skipped: selected.Skipped, RowGroups: footers,
			Notices: t.set.Notices, Stats: plan.Zones.Stats(), MayMatch: plan.Zones.MayMatch, Snapshot: fmt.Sprintf("%x", t.key),
			PacksPaths: true,
		}
		const filterFactor = 16 // estimates the memory of a filter from its text
		bytes := filterFactor*len(name) + len(plan.Header) + plan.Zones.Bytes()
		for _, f := range plan.Files {
			bytes += fileBytes + len(f.Layout) + len(f.Parts)*partBytes
		}
		return &inspection{set: set, filter: filter}, bytes, nil
	})
	return found.set, err
}

// once returns the cached inspection of a key and a filter, or builds it. Concurrent calls with the same key run one at
// a time, so that the inspection is built, and needs its memory, only once.
func (r *Resolver) once(ctx context.Context, key [sha256.Size]byte, filter planner.Expr, build func() (_ *inspection, bytes int, _ error)) (inspection, error) {
	done, err := r.loading.lock(ctx, key)
	if err != nil {
		return inspection{}, err
	}
	defer done()
	if known, ok := r.cache.Get(key); ok && planner.EqualExpr(known.filter, filter) { // Different filters can have the same text.
		return *known, nil
	}
	built, bytes, err := build()
	if err != nil {
		return inspection{}, err
	}
	r.cache.Put(key, built, int64(bytes))
	return *built, nil
}

// keyedMutex is a mutex for each key. The zero value is ready for use.
type keyedMutex struct{ busy sync.Map }

// lock acquires the mutex of a key. The caller calls done to release it.
func (t *keyedMutex) lock(ctx context.Context, key any) (done func(), _ error) {
	mine := make(chan struct{})
	for {
		other, taken := t.busy.LoadOrStore(key, mine)
		if !taken {
			return func() { t.busy.Delete(key); close(mine) }, nil
		}
		select {
		case <-other.(chan struct{}):
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}
