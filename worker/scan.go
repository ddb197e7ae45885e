package worker

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"skein/catalog"
	"skein/exec"
	"skein/flightproto/pb"
	"skein/internal/base/threshold"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/exec/pathscan"
	"skein/planner"
	"skein/sqlstate"
	"skein/storage"
	"skein/worker/internal/pushdown"
	"skein/worker/internal/tabletscan"
)

// tableReader opens scans of local tablets for one query.
type tableReader struct {
	service *fragmentService
	query   *query
	limited *mem.SpillSpace // of the fragment, if it has a spill limit
}

// OpenScan pins the scan's tablets at the query's snapshot, once per query, and opens
// parts that share their rows.
func (r *tableReader) OpenScan(ctx context.Context, plan *planner.TabletScan, parallelism int) ([]exec.Operator, error) {
	return r.OpenPathScan(ctx, pathscan.Plain(plan), parallelism)
}

// OpenPathScan implements operator.PathReader.
func (r *tableReader) OpenPathScan(ctx context.Context, paths pathscan.Scan, parallelism int) ([]exec.Operator, error) {
	plan := paths.Planned
	if plan.Share != 0 && len(r.query.uncommitted) > 0 {
		return nil, sqlstate.New(sqlstate.ProtocolViolation, "replicas cannot share a scan that sees uncommitted rows")
	}
	r.service.scannedTablets.Add(int64(max(len(plan.Ranges), 1)))
	r.service.pinScan(r.query, plan)
	store := &scanStore{r, plan.Table}
	options := storage.ScanOptions{Parallelism: max(parallelism, 1), DefaultOf: defaultsOf(ctx, plan.Table), Meter: r.query.meter}
	// The target of a change, whose scan has row ids, is likely to be read again. Its sources are not.
	options.Once = r.query.copiesSources && !slices.Contains(plan.Projection, planner.RowIDColumn)
	if s := r.query.sought; s != nil && s.GetTableId() == uint64(plan.Table.ID) {
		options.Sought = pushdown.Sought(ctx, plan.Table, s.GetIndex(), s.GetHashes())
	}
	scan, err := tabletscan.Open(ctx, paths, options, store, store)
	if err != nil {
		return nil, err
	}
	if cache := r.service.queryCache; cache != nil && r.query.usesCache && len(r.query.uncommitted) == 0 {
		scan.AllowReuse(plan, cache, r.query.id)
	}
	r.query.scans.add(scan.Own())
	if plan.Share != 0 {
		r.query.scans.shared.Store(plan.Share, scan)
	}
	return scan.Parts(), nil
}

// FetchRows implements operator.RowFetcher.
func (r *tableReader) FetchRows(ctx context.Context, want operator.RowRequest) error {
	store := &scanStore{r, want.Table}
	return tabletscan.Fetch(ctx, want, storage.ScanOptions{DefaultOf: defaultsOf(ctx, want.Table), Meter: r.query.meter}, store, store.OpenPinned)
}

// scanStore is the tabletscan.Store and the tabletscan.Peers of one scan.
type scanStore struct {
	*tableReader
	table *catalog.Table
}

func (s *scanStore) Open(ctx context.Context, tablet *catalog.Tablet, options storage.ScanOptions) ([]Source, error) {
	_, err := s.service.pinFor(ctx, s.query, s.table, tablet)
	if err == nil {
		err = s.current(ctx, tablet)
	}
	if err != nil {
		return nil, toWireError(err)
	}
	return s.OpenPinned(ctx, tablet, options)
}

// current fails if the replica has a newer version of the table, because columns may be dropped while a query holds its
// snapshot.
func (s *scanStore) current(ctx context.Context, tablet *catalog.Tablet) error {
	if s.table.AsOf != 0 {
		return nil
	}
	return s.service.replicas.current(ctx, s.table, tablet)
}

func (s *scanStore) OpenPinned(ctx context.Context, tablet *catalog.Tablet, options storage.ScanOptions) ([]Source, error) {
	pinned, err := s.service.pinFor(ctx, s.query, s.table, tablet)
	if err != nil {
		return nil, toWireError(err)
	}
	sources, err := openSources(pinned, options)
	if err != nil {
		err = s.Failed(tablet.ID, historyGone(s.table, err))
		return nil, fmt.Errorf("scanning tablet %d of table %s: %w", tablet.ID, s.table.QualifiedName(), err)
	}
	return sources, nil
}

func (s *scanStore) Failed(tablet catalog.TabletID, err error) error {
	pinned, unpinned := s.query.pins.get(pinKey{tablet, s.table.AsOf}, func() (Snapshot, error) { return nil, err })
	if unpinned != nil {
		return err
	}
	return s.service.replicas.damaged(tablet, pinned, err)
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
	return tabletscan.Sources(scanners), err
}

// scans tracks the scans that a query has opened.
type scans struct {
	mu     sync.Mutex
	open   []Source // one part of each scan
	shared sync.Map // planner.TabletScan.Share -> *tabletscan.Scan
}

func (s *scans) add(source Source) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.open = append(s.open, source)
}

// progress returns the combined progress of the scans.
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
