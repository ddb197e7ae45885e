package mirror

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"skein/cmd/skein/internal/pgsource"
	"skein/cmd/skein/internal/progress"
	"skein/internal/cli/client"
)

// progressInterval is the time between two progress lines of a long copy.
const progressInterval = 30 * time.Second

// stagedCopy is a staging table that has a table's rows as of a snapshot.
type stagedCopy struct {
	entry   string // its id
	table   *table
	staging client.Table
	// versions means that the staging table has versionColumns. A small table is cheaper to read again.
	versions bool
	asOf     time.Time
	// partial is nil unless the staging table has only some partitions.
	partial *partialCopy
}

// copier fills staging tables from one snapshot.
type copier struct {
	*session
	transfer
	// started is PostgreSQL's start time. After a restore, the same ctid and xmin may identify a different row.
	started  string
	existing map[client.Table]string // Skein's tables
	schemas  map[string]bool         // those that are known to exist in Skein
	unused   map[client.Table]bool   // see createAhead
}

// copyTables publishes tables, and stages them from one snapshot. Without --once it also returns the stream of the later
// transactions, which the caller closes even after an error. A table is left out if fail returns nil for its error.
func (s *session) copyTables(ctx context.Context, entries []*entry, fail func(*entry, error) error) (copies []*stagedCopy, stream *pgsource.Stream, _ error) {
	// each calls f with the prepared tables, and keeps the entries for which it succeeds. ahead may be nil, and first sees them all.
	each := func(ctx context.Context, from *source, ahead func(context.Context, map[*entry]*table), f func(*entry, *table) error) error {
		tables, err := from.describe(ctx, entries)
		prepared := map[*entry]*table{}
		for _, e := range entries {
			if t := tables[e.OID]; err == nil && t != nil && s.prepare(e, t) == nil {
				prepared[e] = t
			}
		}
		if ahead != nil {
			ahead(ctx, prepared)
		}
		entries = slices.DeleteFunc(slices.Clone(entries), func(e *entry) bool {
			if err != nil {
				return false
			}
			problem := errChanged // The planner accepted the table, so it must have changed since.
			if t := prepared[e]; t != nil {
				problem = f(e, t)
			}
			if problem != nil {
				err = cmp.Or(ctx.Err(), lostSnapshot(problem))
			}
			if problem != nil && err == nil {
				err = fail(e, problem)
			}
			return problem != nil
		})
		return err
	}
	published := map[*entry]*table{}
	if !s.Once {
		err := each(ctx, s.source, nil, func(e *entry, t *table) error {
			published[e] = t
			return s.source.publish(ctx, t)
		})
		if err == nil && len(entries) == 0 && s.target.claim != "" {
			return nil, nil, nil
		}
		if err == nil {
			stream, err = s.source.Replicate(ctx, "")
		}
		if err != nil {
			return nil, nil, err
		}
		s.logf("creating a replication slot, which waits for PostgreSQL's open transactions")
	}
	c := &copier{session: s, schemas: map[string]bool{}, transfer: transfer{parallel: s.Parallel, writers: []*target{s.target.target}}}
	defer c.closeWriters()
	err := pgsource.WithSnapshot(ctx, s.config, stream, func(ctx context.Context, snapshot *pgsource.Snapshot) (err error) {
		asOf := time.Now()
		c.snapshot = snapshot
		c.started, err = pgsource.Value[string](ctx, snapshot.Conn, "SELECT pg_postmaster_start_time()::text")
		if err != nil {
			return err
		}
		c.existing, err = s.target.tableIDs(ctx)
		if err != nil {
			return err
		}
		return each(ctx, s.source.on(snapshot.Conn), c.createAhead, func(e *entry, t *table) error {
			// A transaction that began while the slot was created can have values from before a change of their type.
			if !s.Once && (t.publicationProblem() != "" || !t.sameTypes(published[e])) {
				return errChanged
			}
			staged := &stagedCopy{entry: e.ID, table: t, asOf: asOf}
			var err error
			if s.target.claim != "" {
				staged.partial, err = c.planPartialCopy(ctx, e, t, stream.Origin)
			}
			if err == nil {
				err = c.stage(ctx, staged, e.Table != nil && s.target.finalized)
			}
			if err == nil {
				copies = append(copies, staged)
			} else if changed, _ := s.source.outdated(ctx, t.Fingerprints); len(changed) > 0 && !transient(err) && lostSnapshot(err) == nil {
				return errChanged // The change explains errors such as an unknown column or label.
			}
			return err
		})
	})
	return copies, stream, err
}

// lostSnapshot returns err if it means that the snapshot has ended, and nil if it concerns only one table.
func lostSnapshot(err error) error {
	if pgsource.SnapshotEnded(err) {
		return err
	}
	return nil
}

// stage fills a staging table with the snapshot's rows, and reuses the rows of an interrupted copy. If private is set,
// other users see no rows, because the staging table lacks the row-level security policies of its destination.
func (c *copier) stage(ctx context.Context, staged *stagedCopy, private bool) error {
	t := staged.table
	leaves := t.leaves()
	if staged.partial != nil {
		leaves = slices.DeleteFunc(leaves, func(p part) bool { return staged.partial.kept.part(p.OID) != nil })
	}
	scans, err := planScans(ctx, c.snapshot, c.source.publication, t, leaves)
	if err == nil {
		err = c.ensureSchema(ctx, t)
	}
	if err == nil {
		err = c.createEnums(ctx, t)
	}
	if err != nil {
		return err
	}
	var size int64
	for _, s := range scans {
		size += s.Bytes
	}
	whole := slices.ContainsFunc(scans, func(s *scan) bool { return !s.Ranges })
	if whole {
		c.warnf("%s is read in one statement, and its copy cannot resume: it has a foreign partition, or the user may not select ctid and xmin", t)
	}
	shape := *t
	staged.versions = !whole && size > pieceBytes
	if staged.versions {
		shape.Columns = slices.Concat(t.Columns, versionColumns)
	}
	staging, resumed, err := c.openStaging(ctx, &shape, staged.versions, private)
	if err != nil {
		return fmt.Errorf("creating the table for %s: %w", t, err)
	}
	if staged.partial == nil {
		c.logf("copying %s, which has %s in PostgreSQL", t, progress.Size(float64(size)))
	} else {
		c.logf("copying %d of the %d partitions of %s, with %s in PostgreSQL", len(leaves), len(t.leaves()), t, progress.Size(float64(size)))
	}
	var rows, bytes atomic.Int64
	var noted atomic.Int64 // in intervals
	began := time.Now()
	bar := progress.Start(c.Terminal, strconv.Quote(t.Name), func() progress.State {
		return progress.State{Rows: rows.Load(), Bytes: bytes.Load(), Total: max(size, bytes.Load())}
	})
	staged.staging = staging
	rowsOf := load{into: staging, shape: &shape, selected: columnList(t.Columns), versions: staged.versions, packed: func(moreRows, moreBytes int64) {
		rows.Add(moreRows)
		bytes.Add(moreBytes)
		c.metrics.copied.Add(float64(moreRows))
		if now := int64(time.Since(began) / progressInterval); noted.Swap(now) < now {
			bar.Note(fmt.Sprintf("%d rows so far", rows.Load()))
		}
	}}
	if resumed {
		c.logf("resuming the copy of %s", t)
		err = c.resume(ctx, scans, rowsOf)
	} else {
		_, err = c.run(ctx, rowsOf, allRanges(scans))
	}
	bar.Stop()
	if err == nil {
		c.logf("copied %s of %s", rowCount(rows.Load()), t)
	}
	return c.locateInvalidText(ctx, err)
}

// rowCount formats a number of rows for the log.
func rowCount(n int64) string {
	if n == 1 {
		return "1 row"
	}
	return fmt.Sprintf("%d rows", n)
}
