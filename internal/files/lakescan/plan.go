package lakescan

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"math"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"golang.org/x/sync/errgroup"

	"skein/catalog"
	"skein/internal/files/lake"
	"skein/internal/files/source"
	"skein/internal/files/store"
	"skein/internal/files/zonemap"
	"skein/internal/types/coltype"
	"skein/planner"
)

const (
	// concurrentFooters hides the latency of a store.
	concurrentFooters = 16
	// filesPerRound bounds the files whose bounds are held outside the zone map.
	filesPerRound = 256
	// boundsBytes is the assumed memory of a column's bounds in a part, without their values.
	boundsBytes = 256
)

// Plan describes the scan of a snapshot. It is immutable.
type Plan struct {
	Schema *arrow.Schema // in public types
	// Header must precede the layout of the first file that a Scanner gets.
	Header []byte
	Files  []planner.File
	// Zones has the parts of all files, in order. Their rows are estimates.
	Zones *zonemap.Map
}

// NewPlan plans the scan of all files and columns of a snapshot. With footers, it splits all files. See Table.Plan.
func NewPlan(ctx context.Context, s *store.Store, snapshot *lake.Snapshot, footers bool) (*Plan, error) {
	t, err := NewTable(snapshot, nil)
	if err != nil {
		return nil, err
	}
	if snapshot, err = t.Select(ctx, lake.Demand{}, upTo(len(snapshot.Fields)), nil); err != nil {
		return nil, err
	}
	return t.Plan(ctx, s, snapshot, func(*lake.DataFile) bool { return footers })
}

// Plan checks the paths in a result of Select against the roots, and plans its scan. It opens the
// data files that splits accepts, whose parts are their row groups. Any other file is one part.
func (t *Table) Plan(ctx context.Context, s *store.Store, snapshot *lake.Snapshot, splits func(*lake.DataFile) bool) (*Plan, error) {
	return t.plan(ctx, s, snapshot, splits, deleteLister{withRuns: true})
}

func (t *Table) plan(ctx context.Context, s *store.Store, snapshot *lake.Snapshot, splits func(*lake.DataFile) bool, lister deleteLister) (*Plan, error) {
	p := &planBuilder{table: t, store: s, header: header{Width: len(snapshot.Fields), ByID: snapshot.ByID}, lister: lister}
	var err error
	p.Fields, err = resolvedFields(slices.Concat(snapshot.Fields, snapshot.Dropped))
	if err != nil {
		return nil, err
	}
	if err := p.addDeleteFiles(snapshot); err != nil {
		return nil, err
	}
	plan := &Plan{Schema: t.Schema, Files: make([]planner.File, len(snapshot.Files))}
	zones := zonemap.NewBuilder(plan.Schema)
	for from := 0; from < len(plan.Files); from += filesPerRound {
		to := min(from+filesPerRound, len(plan.Files))
		parts, err := p.planFiles(ctx, snapshot.Files[from:to], plan.Files[from:to], splits)
		if err != nil {
			return nil, err
		}
		zones.Add(parts)
	}
	encoded, err := json.Marshal(p.header)
	plan.Header, plan.Zones = append([]byte(headerMark), encoded...), zones.Finish()
	return plan, err
}

// planBuilder is the state of one call of Table.Plan.
type planBuilder struct {
	header
	table  *Table
	store  *store.Store
	lister deleteLister
}

// planFiles describes files in planned, and returns their parts.
func (p *planBuilder) planFiles(ctx context.Context, files []lake.DataFile, planned []planner.File, splits func(*lake.DataFile) bool) (_ []source.Part, err error) {
	layouts, parts := make([]*layout, len(files)), make([][]source.Part, len(files))
	for i := range files {
		layouts[i], err = p.layOut(ctx, &files[i])
		if err != nil {
			return nil, err
		}
		layouts[i].Whole = !splits(&files[i])
	}
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(concurrentFooters)
	for i := range files {
		group.Go(func() (err error) {
			f, out := &files[i], &planned[i]
			parts[i], err = p.parts(ctx, f, layouts[i])
			if err != nil {
				return err
			}
			*out = planner.File{URL: f.URL, Size: max(f.Size, 0)}
			for k, part := range parts[i] {
				out.Parts = append(out.Parts, planner.FilePart{Index: k, Rows: part.Rows, Bytes: part.Bytes})
			}
			out.Layout, err = json.Marshal(layouts[i])
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return nil, err
	}
	return slices.Concat(parts...), nil
}

// layOut returns the layout of a data file.
func (p *planBuilder) layOut(ctx context.Context, f *lake.DataFile) (_ *layout, err error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	l := &layout{Rows: f.Rows, Vector: f.Vector, Constants: map[int32]rawValue{}}
	for id, value := range f.Constants {
		if at, _ := find(p.Fields, id); at != nil {
			l.Constants[id], err = rawValueOf(at.Name, at.typ, value)
			if err != nil {
				return nil, err
			}
		}
	}
	named := []string{f.URL}
	if f.Vector != nil && f.Vector.Inline == nil {
		named = append(named, f.Vector.File.URL)
	}
	p.lister.fill(l, f)
	return l, p.checkPaths(named)
}

// parts returns the parts of a data file, with the bounds of the metadata where the footer has none.
func (p *planBuilder) parts(ctx context.Context, f *lake.DataFile, l *layout) ([]source.Part, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	whole := p.table.wholeFile(f, upTo(p.Width))
	if l.Whole {
		return withoutDeleted(f, []source.Part{whole}), nil
	}
	groups, err := p.rowGroups(ctx, f, l)
	parts := withoutDeleted(f, slices.Clone(groups))
	for i := range parts {
		parts[i].Bounds = slices.Clone(parts[i].Bounds)
		for c, known := range whole.Bounds {
			b := &parts[i].Bounds[c]
			b.Holds = known.Holds
			if b.Range == nil {
				b.Range = known.Range
			}
			if !b.NoNulls && !b.AllNull {
				b.NoNulls, b.AllNull = known.NoNulls, known.AllNull
			}
		}
	}
	return parts, err
}

// rowGroups returns the row groups from a data file's footer. The result is cached for other scans and snapshots.
func (p *planBuilder) rowGroups(ctx context.Context, f *lake.DataFile, l *layout) ([]source.Part, error) {
	key := footerKey{p.table.id, f.File, f.Rows, fmt.Sprint(l.Constants)}
	local := p.store.LocalKey(ctx, f.URL)
	if groups, ok := p.table.cache.GetOf(key, local).([]source.Part); ok {
		return groups, nil
	}
	file, err := openData(ctx, p.store, f.File, &p.header, l)
	if err != nil {
		return nil, err
	}
	groups, bytes := file.rowGroups(), 0
	for _, g := range groups {
		for _, b := range g.Bounds {
			if bytes += boundsBytes; b.Range != nil {
				bytes += len(b.Range.Data)
			}
		}
	}
	p.table.cache.PutOf(key, local, groups, bytes)
	return groups, nil
}

// footerKey names the row groups of a data file in a lake.Cache. A table never rewrites a data file.
type footerKey struct {
	table     [sha256.Size]byte
	file      lake.File
	rows      int64
	constants string
}

// withoutDeleted takes the rows of a file's deletion vector out of the estimates of its parts.
func withoutDeleted(f *lake.DataFile, parts []source.Part) []source.Part {
	if f.Vector != nil && f.Rows > 0 {
		live := 1 - float64(min(max(f.Vector.Rows, 0), f.Rows))/float64(f.Rows)
		for i := range parts {
			parts[i].Rows = int64(math.Ceil(float64(parts[i].Rows) * live))
		}
	}
	return parts
}

// statedBounds converts the bounds of the metadata. It omits a range that is not valid.
func statedBounds(f *field, b lake.Bounds) source.Bounds {
	if f.Kind != lake.Leaf {
		return source.Bounds{}
	}
	out := source.Bounds{NoNulls: b.NoNulls && !b.AllNull, AllNull: b.AllNull && !b.NoNulls, Holds: b.Holds}
	if x, isFloat := b.Max.(float64); isFloat && (!b.NoNaNs || math.IsNaN(x)) {
		b.Max = math.NaN() // SQL orders it above all numbers.
	}
	if x, isFloat := b.Min.(float64); isFloat && math.IsNaN(x) {
		return out
	}
	dt := catalog.PhysicalType(f.typ)
	low, _ := rawValueOf(f.Name, f.typ, b.Min)
	high, _ := rawValueOf(f.Name, f.typ, b.Max)
	if low != nil && high != nil && coltype.Of(dt).Compare(low.in(dt), high.in(dt)) <= 0 {
		out.Range, _ = vectorOf(dt, low, high)
	}
	return out
}

func constantBounds(f *field, value rawValue) source.Bounds {
	if value == nil {
		return source.Bounds{AllNull: true}
	}
	both, _ := vectorOf(catalog.PhysicalType(f.typ), value, value) // Reading reports a bad value.
	return source.Bounds{Range: both, NoNulls: true}
}
