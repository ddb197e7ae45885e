// Package tabletscan runs a planner.TabletScan over the pinned snapshots of local tablets.
//
// The parts of a scan draw segments from all its tablets. A scan that has finished its own rows steals work from slower
// peers. Each row is read by exactly one scan of a stage.
package tabletscan

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/exec"
	"skein/internal/base/usage"
	"skein/internal/exec/pathscan"
	"skein/planner"
	"skein/sqlstate"
	"skein/storage"
	"skein/worker/internal/pushdown"
)

// Source yields batches, nil at the end; a batch is valid until the next call.
type Source interface {
	Next(ctx context.Context) (*columnar.Batch, error)
}

// Store gives a scan the local replicas of its table, at its query's snapshot.
type Store interface {
	// Open pins a tablet and returns at least one source of its rows.
	Open(ctx context.Context, tablet *catalog.Tablet, options storage.ScanOptions) ([]Source, error)
	// Failed returns what to report for an error of reading a tablet.
	Failed(tablet catalog.TabletID, err error) error
}

// Scan is one open TabletScan. Its methods may be called while its parts run.
type Scan struct {
	plan    *planner.TabletScan // its table may have paths of jsonb as further columns
	schema  *arrow.Schema
	layout  scanLayout
	options storage.ScanOptions
	store   Store
	exact   bool
	parts   []exec.Operator
	opened  time.Time
	robbed  atomic.Bool // a peer has stolen rows from this scan
	thief   *thief      // nil without peers

	reusable *reusableScan // nil unless the scan may use the query cache

	mu sync.Mutex
	// groups has one source that reports on the scan's own rows, and one for each batch of stolen ranges.
	groups []Source
}

// Open opens a scan with at most options.Parallelism parts. It fills in the other options but
// DefaultOf. With nil peers the scan reads only its own ranges.
func Open(ctx context.Context, paths pathscan.Scan, options storage.ScanOptions, store Store, peers Peers) (*Scan, error) {
	plan := paths.Planned
	s := &Scan{plan: paths.Read, schema: schemaOf(paths.Read), layout: layoutOf(paths.Read), store: store}
	options.Table, options.Columns, options.RowIDs = plan.Table, s.layout.stored, s.layout.rowIDs
	options.Paths = paths.Paths
	plain := pushdown.Predicates(paths.Skip)
	options.Predicates, options.Computed = pushdown.Derived(paths.Skip, plain), pushdown.ComputedLookups(ctx, plan)
	options.Keys, options.Texts = plan.Keys, pushdown.Texts(ctx, plan)
	if plan.InOrder && plan.Table.ChangesAfter != 0 { // Only a single scanner of changes keeps their order.
		options.Parallelism = 1
	}
	options.FirstRow, options.EndRow = rowBound(plan, plan.Filter, ">="), rowBound(plan, plan.Filter, "<")
	s.options, s.exact = options, plan.Table.ChangesAfter == 0 && pushdown.ByKey(paths.Skip, plain)
	sources, err := s.open(ctx, plan, store.Open)
	if err != nil {
		return nil, err
	}
	s.groups, s.opened = []Source{sources[0]}, time.Now()
	if scanner, ok := sources[0].(*storage.Scanner); ok && plan.Share != 0 {
		s.groups[0] = scanner.Observer()
		if peers != nil && len(plan.Peers) > 0 {
			s.thief = &thief{scan: s, peers: peers, victims: plan.Peers, turn: make(chan struct{}, 1)}
		}
	}
	for _, source := range sources {
		op := &part{scan: s, source: source}
		if scanner, ok := source.(*storage.Scanner); ok {
			scanner.ReuseMemory()
			s.parts = append(s.parts, hintedScan{op, scanner})
		} else {
			s.parts = append(s.parts, op)
		}
	}
	return s, nil
}

// opener is Store.Open or Peers.OpenPinned.
type opener func(context.Context, *catalog.Tablet, storage.ScanOptions) ([]Source, error)

// open returns sources that share the rows of the ranges of a plan.
func (s *Scan) open(ctx context.Context, plan *planner.TabletScan, open opener) ([]Source, error) {
	ranges := plan.Reads()
	var scanners []*storage.Scanner
	var changes []storage.ChangeScanner
	for i, tablet := range plan.Descriptors() {
		r, options := ranges[i], s.options
		if tablet == nil {
			return nil, fmt.Errorf("scanning table %s: tablet %d is not its own", plan.Table.QualifiedName(), r.Tablet)
		}
		options.FirstRow = max(options.FirstRow, r.FirstRow)
		if r.EndRow != 0 && (options.EndRow == 0 || r.EndRow < options.EndRow) {
			options.EndRow = r.EndRow
		}
		sources, err := open(ctx, tablet, options)
		if err != nil || len(plan.Ranges) == 0 {
			return sources, err
		}
		if scanner, ok := sources[0].(*storage.Scanner); ok {
			scanners = append(scanners, scanner)
		} else if change, ok := sources[0].(storage.ChangeScanner); ok && r == (planner.TabletRange{Tablet: r.Tablet}) {
			changes = append(changes, change)
		} else {
			return nil, sqlstate.New(sqlstate.FeatureNotSupported, "a source of type %T cannot read the range %v", sources[0], r)
		}
	}
	if changes != nil {
		return Sources(storage.JoinChangeScans(changes, s.options.Parallelism)), nil
	}
	return Sources(storage.JoinScans(scanners, s.options.Parallelism)), nil
}

// Sources converts a list of scanners.
func Sources[S Source](scanners []S) []Source {
	sources := make([]Source, len(scanners))
	for i, scanner := range scanners {
		sources[i] = scanner
	}
	return sources
}

// schemaOf is the physical schema of a scan's projection.
func schemaOf(scan *planner.TabletScan) *arrow.Schema {
	fields := make([]arrow.Field, len(scan.Projection))
	for i, ordinal := range scan.Projection {
		c := planner.ProjectedColumn(scan.Table, ordinal)
		fields[i] = arrow.Field{Name: c.Name, Type: catalog.PhysicalType(c.Type), Nullable: c.Nullable}
	}
	return arrow.NewSchema(fields, nil)
}

// Parts returns the operators that share the scan's rows.
func (s *Scan) Parts() []exec.Operator { return s.parts }

// Own returns a source that reports the progress on the scan's own ranges. It must not be read.
func (s *Scan) Own() Source { return s.group(0) }

// group returns an element of groups, or nil if there is none yet.
func (s *Scan) group(i int) Source {
	s.mu.Lock()
	defer s.mu.Unlock()
	if i < len(s.groups) {
		return s.groups[i]
	}
	return nil
}

// part is one source of a scan as an operator.
type part struct {
	scan   *Scan
	source Source
	group  int // that the source reads
	// detached says that the source reads segments that were taken out of the scan.
	detached bool
}

// Exact reports whether the source's rows satisfy the scan's filter, all of them.
func (p *part) Exact() bool { return p.scan.exact }

// ScanStats sums the statistics of the whole scan, over all its parts.
func (p *part) ScanStats() (sum planner.ScanStats) {
	if r := p.scan.reusable; r != nil {
		sum.SegmentsReused, sum.SegmentsStored = int(r.reused.Load()), int(r.stored.Load())
	}
	for i := 0; ; i++ {
		scanner, ok := p.scan.group(i).(interface{ ScanStats() storage.ScanStats })
		if !ok {
			return sum
		}
		s := scanner.ScanStats()
		sum.Segments, sum.SegmentsRead = sum.Segments+s.Segments, sum.SegmentsRead+s.SegmentsRead
		sum.Blocks, sum.BlocksRead = sum.Blocks+s.Blocks, sum.BlocksRead+s.BlocksRead
		sum.CacheHits, sum.StoreReads = sum.CacheHits+s.CacheHits, sum.StoreReads+s.StoreReads
		sum.BucketRequests, sum.BucketBytes = sum.BucketRequests+s.BucketRequests, sum.BucketBytes+s.BucketBytes
		sum.DiskCacheHits += s.DiskCacheHits
	}
}

// Schema is the projection, with physical types.
func (p *part) Schema() *arrow.Schema { return p.scan.schema }

// Next returns the next batch. All its rows are of one tablet, unless they are changes.
func (p *part) Next(ctx context.Context) (*columnar.Batch, error) {
	for {
		usage.Yield(ctx)
		if err := ctx.Err(); err != nil {
			return nil, context.Cause(ctx)
		}
		if !p.detached {
			p.scan.reusable.aboutToRead(p)
		}
		batch, err := p.source.Next(ctx)
		if err != nil {
			return nil, p.scan.store.Failed(p.tablet(), err)
		}
		if err := p.scan.options.Meter.Exceeded(); err != nil {
			return nil, err
		}
		if batch != nil {
			return p.scan.layout.arrange(batch, p.tablet()), nil
		}
		if p.scan.reusable.isActive() { // Its work is not done yet, and a peer's cache has the peer's rows.
			return nil, nil
		}
		more, err := p.scan.thief.after(ctx, p.group)
		if more == nil || err != nil {
			return nil, err
		}
		p.source.(*storage.Scanner).Continue(more)
		p.group++
	}
}

// tablet is the one from which the last batch or error came.
func (p *part) tablet() catalog.TabletID {
	if scanner, ok := p.source.(interface{ Tablet() catalog.TabletID }); ok {
		return scanner.Tablet()
	}
	return p.scan.plan.Tablet
}

// Close does nothing: sources live as long as the query's pins.
func (p *part) Close() error { return nil }
