package worker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/exec"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/internal/base/cpusched"
	"skein/internal/base/threshold"
	"skein/planner"
	"skein/sqlstate"
	"skein/storage"
	"skein/worker/internal/pushdown"
)

// tableReader opens scans of local tablets for one query.
type tableReader struct {
	service *fragmentService
	query   *query
}

// OpenScan pins the tablet at the query's snapshot, once per query, and opens
// sources that share its rows.
func (r *tableReader) OpenScan(ctx context.Context, scan *planner.TabletScan, parallelism int) ([]exec.Operator, error) {
	tablet, ok := scan.Table.Tablet(scan.Tablet)
	if !ok {
		return nil, fmt.Errorf("scanning table %s: tablet %d is not its own", scan.Table.QualifiedName(), scan.Tablet)
	}
	pinned, err := r.service.pinFor(ctx, r.query, scan.Table, tablet)
	if err != nil {
		return nil, edge(err)
	}
	// A query of one snapshot may outlive its table's columns.
	if scan.Table.AsOf == 0 {
		if err := r.service.replicas.current(ctx, scan.Table, tablet); err != nil {
			return nil, edge(err)
		}
	}
	layout, skipping := layoutOf(scan), pushdown.Predicates(scan)
	sources, err := openSources(pinned, storage.ScanOptions{
		Table:       scan.Table,
		Columns:     layout.stored,
		Predicates:  skipping,
		Computed:    pushdown.ComputedLookups(ctx, scan),
		Parallelism: max(parallelism, 1),
		RowIDs:      layout.rowIDs,
		FirstRow:    rowBound(scan, scan.Filter, ">="),
		EndRow:      rowBound(scan, scan.Filter, "<"),
		DefaultOf:   defaultsOf(ctx, scan.Table),
	})
	if err != nil {
		err = r.service.replicas.damaged(scan.Tablet, pinned, historyGone(scan.Table, err))
		return nil, fmt.Errorf("scanning tablet %d of table %s: %w", scan.Tablet, scan.Table.QualifiedName(), err)
	}
	r.query.scans.add(sources[0])
	schema, exact := scanSchema(scan), scan.Table.ChangesAfter == 0 && pushdown.ByKey(scan, skipping)
	operators := make([]exec.Operator, len(sources))
	for i, source := range sources {
		op := &scanOperator{
			schema: schema, stored: source, source: layout.over(source), exact: exact,
			failed: func(err error) error { return r.service.replicas.damaged(scan.Tablet, pinned, err) },
		}
		operators[i] = op
		if scanner, ok := source.(*storage.Scanner); ok {
			scanner.ReuseMemory()
			operators[i] = hintedScan{op, scanner, &layout}
		}
	}
	return operators, nil
}

// openSources scans the rows of a snapshot, or its changes if the table says so.
func openSources(pinned Snapshot, options storage.ScanOptions) ([]Source, error) {
	if options.Table.ChangesAfter == 0 {
		return pinned.Scan(options)
	}
	stored, ok := pinned.(realSnapshot)
	if !ok {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "a snapshot of type %T has no changes", pinned)
	}
	scanners, err := stored.ScanChanges(options.Table.ChangesAfter, options)
	sources := make([]Source, len(scanners))
	for i, scanner := range scanners {
		sources[i] = scanner
	}
	return sources, err
}

// scans are those that a query has opened.
type scans struct {
	mu   sync.Mutex
	open []Source // one of the parts of each
}

func (s *scans) add(source Source) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.open = append(s.open, source)
}

// progress is how far they are.
func (s *scans) progress() *pb.ScanProgress {
	s.mu.Lock()
	defer s.mu.Unlock()
	out := &pb.ScanProgress{Scans: uint64(len(s.open))}
	for _, source := range s.open {
		if scanner, ok := source.(interface{ Progress() (done, blocks int) }); ok {
			done, blocks := scanner.Progress()
			out.BlocksDone += uint64(done)
			out.Blocks += uint64(blocks)
		}
	}
	return out
}

// scattered reports whether little is read, but in several runs of rows, each of
// which makes a batch.
func (s *scans) scattered() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	parts, blocks := 0, 0
	for _, source := range s.open {
		scanner, ok := source.(interface {
			Progress() (done, blocks int)
			Parts() int
		})
		if !ok {
			return false
		}
		_, n := scanner.Progress()
		blocks += n
		parts += scanner.Parts()
	}
	return parts > 1 && blocks <= threshold.ScatteredBlocks.Int()
}

// scanSchema is the physical schema of a scan's projection.
func scanSchema(scan *planner.TabletScan) *arrow.Schema {
	fields := make([]arrow.Field, len(scan.Projection))
	for i, ordinal := range scan.Projection {
		c := planner.ProjectedColumn(scan.Table, ordinal)
		fields[i] = arrow.Field{Name: c.Name, Type: catalog.PhysicalType(c.Type), Nullable: c.Nullable}
	}
	return arrow.NewSchema(fields, nil)
}

// pinFor returns a query's snapshot of a tablet.
func (s *fragmentService) pinFor(ctx context.Context, q *query, table *catalog.Table, tablet *catalog.Tablet) (Snapshot, error) {
	return q.pins.get(pinKey{tablet.ID, table.AsOf}, func() (Snapshot, error) {
		if table.AsOf != 0 {
			return s.pinPast(ctx, table, tablet)
		}
		if len(q.uncommitted) == 1 && q.uncommitted[0].GetPrepared() != "" {
			return s.pinForValidation(ctx, table, tablet, q.snapshot, q.uncommitted[0])
		}
		at := slices.IndexFunc(q.uncommitted, func(u *pb.Uncommitted) bool { return u.GetTabletId() == uint64(tablet.ID) })
		if at < 0 {
			return s.pin(ctx, table, tablet, q.snapshot, nil)
		}
		timestamp := cmp.Or(q.uncommitted[at].GetSnapshot(), q.snapshot)
		own, err := decodeUncommitted(q.uncommitted[at])
		if err = cmp.Or(err, s.observe(timestamp)); err != nil {
			return nil, err
		}
		return s.pin(ctx, table, tablet, timestamp, own)
	})
}

// pinPast pins a tablet at the timestamp of an AS OF SYSTEM TIME, without the writes of any transaction.
func (s *fragmentService) pinPast(ctx context.Context, table *catalog.Table, tablet *catalog.Tablet) (Snapshot, error) {
	if err := s.observe(table.AsOf); err != nil {
		return nil, err
	}
	pinned, err := s.pin(ctx, table, tablet, table.AsOf, nil)
	return pinned, historyGone(table, err)
}

// historyGone makes a snapshot that is too old final if the statement has asked for its time.
// Another attempt would ask for the same.
func historyGone(table *catalog.Table, err error) error {
	old, ok := errors.AsType[*storage.TooOldError](err)
	if !ok || table.AsOf == 0 {
		return err
	}
	return sqlstate.New(sqlstate.ObjectNotInState, "table %s has no history at %s: the oldest time available is %s",
		table.QualifiedName(), table.At(cmp.Or(table.ChangesAfter, table.AsOf)).AsOfText(), table.At(old.Oldest).AsOfText())
}

// pinEarly takes the snapshots that fragments will read as soon as they are
// registered: by the time somebody pulls them, history may have moved on. They
// are released with the query. What fails here is tried again, and reported, by
// the scan.
func (s *fragmentService) pinEarly(q *query, fragments []*fragment) {
	seen := map[pinKey]bool{}
	for _, f := range fragments {
		for _, op := range f.plan.Operators {
			scan, ok := op.(*planner.TabletScan)
			if !ok || seen[pinKey{scan.Tablet, scan.Table.AsOf}] {
				continue
			}
			seen[pinKey{scan.Tablet, scan.Table.AsOf}] = true
			tablet, _ := scan.Table.Tablet(scan.Tablet) // checked by checkScan
			s.tasks.Go(func() {
				if _, err := s.pinFor(q.ctx, q, scan.Table, tablet); err != nil && !errors.Is(err, errQueryOver) {
					s.log.Debug("pinning a tablet ahead of its scan failed", "query_id", q.id, "tablet", tablet.ID, "err", err)
				}
			})
		}
	}
}

// pin waits until the replica has applied all that was committed at or below the
// timestamp and nothing can be committed there any more, and pins it. The snapshot also
// has the writes of own, which may be nil.
func (s *fragmentService) pin(ctx context.Context, table *catalog.Table, descriptor *catalog.Tablet, timestamp uint64, own *storage.Uncommitted) (Snapshot, error) {
	tablet, err := s.replicas.replica(ctx, table, descriptor)
	if err != nil {
		return nil, err
	}
	if err := s.node.ReadAt(ctx, descriptor.ID, timestamp); err != nil {
		return nil, err
	}
	take := func() (Snapshot, error) { return snapshotWith(ctx, tablet, timestamp, own) }
	pinned, err := take()
	var doubt *storage.InDoubtError
	if errors.As(err, &doubt) {
		err = s.resolver.awaitOutcomes(ctx, doubt, func() (err error) {
			pinned, err = take()
			return err
		})
	}
	var sealed *storage.SealedError
	if errors.As(err, &sealed) {
		pinned, err = s.awaitSeal(ctx, table, descriptor.ID, take)
	}
	if err != nil {
		return nil, fmt.Errorf("reading tablet %d of table %s: %w", descriptor.ID, table.QualifiedName(), err)
	}
	return pinned, nil
}

// pinForValidation pins a snapshot that knows all that was prepared before the call.
func (s *fragmentService) pinForValidation(ctx context.Context, table *catalog.Table, descriptor *catalog.Tablet, timestamp uint64, of *pb.Uncommitted) (Snapshot, error) {
	tablet, err := s.replicas.replica(ctx, table, descriptor)
	if err != nil {
		return nil, err
	}
	able, err := transactional(tablet)
	if err != nil {
		return nil, err
	}
	node, ok := s.node.(interface {
		ReadIndex(context.Context, catalog.TabletID) error
	})
	if !ok {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "a node of type %T does not support unique indexes and foreign keys", s.node)
	}
	// ReadAt alone may return at once, and miss a transaction that will commit above the timestamp.
	if err := cmp.Or(s.node.ReadAt(ctx, descriptor.ID, timestamp), node.ReadIndex(ctx, descriptor.ID)); err != nil {
		return nil, err
	}
	snapshot := able.ValidationSnapshot
	if of.GetCertain() {
		snapshot = able.CertainSnapshot
	}
	take := func() (Snapshot, error) {
		pinned, err := snapshot(timestamp, of.GetPrepared())
		if err != nil {
			return nil, err
		}
		if of.GetCertain() { // The transaction must commit after the rows that it relies on.
			if err := s.observe(pinned.LastCommit()); err != nil {
				pinned.Release()
				return nil, err
			}
		}
		return realSnapshot{pinned}, nil
	}
	pinned, err := take()
	if errors.As(err, new(*storage.SealedError)) {
		return s.awaitSeal(ctx, table, descriptor.ID, take)
	}
	return pinned, err
}

func snapshotWith(ctx context.Context, tablet Tablet, timestamp uint64, own *storage.Uncommitted) (Snapshot, error) {
	if own == nil {
		return tablet.Snapshot(timestamp)
	}
	able, err := transactional(tablet)
	if err != nil {
		return nil, err
	}
	var pinned *storage.Snapshot
	if err := whenStaged(ctx, func() (err error) { pinned, err = able.SnapshotWith(timestamp, own); return err }); err != nil {
		return nil, err
	}
	return realSnapshot{pinned}, nil
}

// awaitSeal waits, within bounds, until a tablet that is being split or merged can
// be read again or others have taken its place.
func (s *fragmentService) awaitSeal(ctx context.Context, table *catalog.Table, id catalog.TabletID, read func() (Snapshot, error)) (Snapshot, error) {
	ctx, cancel := context.WithTimeout(ctx, s.cfg.metadataWait)
	defer cancel()
	poll := newPoll(time.Millisecond, 20*time.Millisecond)
	for poll.wait(ctx) {
		if s.node.Metadata().Replaced(id) {
			return nil, flightproto.TabletReplaced(table, id)
		}
		pinned, err := read()
		var sealed *storage.SealedError
		if !errors.As(err, &sealed) {
			return pinned, err
		}
	}
	return nil, flightproto.WithReason(flightproto.TabletSplit,
		sqlstate.New(sqlstate.SerializationFailure, "tablet %d is being split or merged", id).WithHint("Run the statement again."))
}

// scanOperator is a source as an operator.
type scanOperator struct {
	schema *arrow.Schema
	stored Source // as the store gave it
	source Source
	exact  bool
	failed func(error) error
}

// Exact reports whether the source's rows satisfy the scan's filter, all of them.
func (o *scanOperator) Exact() bool { return o.exact }

// ScanStats is how much of the tablet the scan, all its parts, looks at.
func (o *scanOperator) ScanStats() planner.ScanStats {
	scanner, ok := o.stored.(interface{ ScanStats() storage.ScanStats })
	if !ok {
		return planner.ScanStats{}
	}
	s := scanner.ScanStats()
	return planner.ScanStats{Segments: s.Segments, SegmentsRead: s.SegmentsRead, Blocks: s.Blocks, BlocksRead: s.BlocksRead}
}

// Schema is the projection, with physical types.
func (o *scanOperator) Schema() *arrow.Schema { return o.schema }

// Next returns the source's next batch.
func (o *scanOperator) Next(ctx context.Context) (*columnar.Batch, error) {
	cpusched.Yield(ctx)
	if err := ctx.Err(); err != nil {
		return nil, context.Cause(ctx)
	}
	batch, err := o.source.Next(ctx)
	if err != nil {
		err = o.failed(err)
	}
	return batch, err
}

// Close does nothing: sources live as long as the query's pin.
func (o *scanOperator) Close() error { return nil }

// pins are the tablet snapshots that a query holds: all its scans of a tablet at one
// time read the same one, which is what makes its reads repeatable.
type pins struct {
	mu      sync.Mutex
	tablets map[pinKey]*pin
	over    bool
}

type pinKey struct {
	tablet catalog.TabletID
	asOf   uint64 // 0 for the query's snapshot
}

type pin struct {
	mu       sync.Mutex
	snapshot Snapshot
}

func newPins() *pins { return &pins{tablets: map[pinKey]*pin{}} }

// get returns the query's snapshot of a tablet, taking it if it is the first.
func (p *pins) get(id pinKey, take func() (Snapshot, error)) (Snapshot, error) {
	p.mu.Lock()
	if p.over {
		p.mu.Unlock()
		return nil, errQueryOver
	}
	entry, ok := p.tablets[id]
	if !ok {
		entry = &pin{}
		p.tablets[id] = entry
	}
	p.mu.Unlock()
	entry.mu.Lock()
	defer entry.mu.Unlock()
	if entry.snapshot != nil {
		return entry.snapshot, nil
	}
	snapshot, err := take()
	if err != nil {
		return nil, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.over {
		snapshot.Release()
		return nil, errQueryOver
	}
	entry.snapshot = snapshot
	return snapshot, nil
}

// release gives all snapshots back. No scan may be open.
func (p *pins) release() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.over = true
	for _, entry := range p.tablets {
		if entry.snapshot != nil {
			entry.snapshot.Release()
		}
	}
	p.tablets = nil
}
