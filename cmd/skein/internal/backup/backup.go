package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cenkalti/backoff/v5"

	"skein/catalog"
	"skein/cmd/skein/internal/progress"
	"skein/internal/cli/client"
	"skein/internal/metastore"
	"skein/sqlstate"
)

// maxSnapshots bounds how often a backup starts again with a new snapshot.
const maxSnapshots = 50

var errOtherCluster = sqlstate.New(sqlstate.ObjectInUse, "another cluster has taken the address during the backup").WithHint("Check --addr, and run the backup again.")

// backup is one run of Run or TakeBase.
type backup struct {
	Options
	to     *location
	meter  *meter
	moment int64  // of a base backup; 0 reads the snapshot of a transaction
	secret []byte // of the cluster, if the backup is encrypted

	allowsDeletions bool // as in the manifest

	known  *knownFiles
	effort effort

	mu       sync.Mutex
	copied   map[string]bool // the paths that this run has written
	advanced time.Time       // when a file was last written
	noted    map[string]bool // so that a new snapshot repeats no note
}

// effort counts what the workers have read for a backup: whole rows, and ids without their rows.
type effort struct{ rows, ids atomic.Int64 }

func newBackup(o Options) *backup {
	return &backup{Options: o, known: newKnownFiles(), copied: map[string]bool{}, noted: map[string]bool{}, advanced: time.Now()}
}

// Run takes a backup. It copies the rows that the location does not have yet, and then writes
// the manifest.
func Run(ctx context.Context, o Options) (err error) {
	b := newBackup(o)
	// A wrong address, password or user fails at once, and is not retried.
	c, err := o.connect(ctx)
	if err != nil {
		return err
	}
	now, err := dumpCatalog(ctx, c)
	if err == nil {
		err = b.fetchSecret(ctx, c)
	}
	c.Close()
	if err != nil {
		return err
	}
	b.to, err = openLocation(ctx, o, true)
	if err != nil {
		return err
	}
	defer b.to.store.Close()
	b.meter = o.startMeter("backup", 0)
	m, err := b.run(ctx, now)
	b.meter.Stop()
	if err != nil {
		return err
	}
	if err := b.report(m); err != nil {
		return err
	}
	if err := checkSizes(m.Catalog); err != nil {
		return fmt.Errorf("only --continue-on-error can restore this backup, so no older one was removed: %w", err)
	}
	err = b.to.prune(ctx, o, m)
	if err := b.to.markOwner(ctx, m); err != nil { // Only now is it known how many backups stay.
		printNote(o, "the backup is complete, but the file that names its cluster was not written: %s", brief(err))
	}
	if err != nil {
		return fmt.Errorf("the backup is complete, but old backups and unused files were not removed: %w", err)
	}
	return nil
}

func (b *backup) report(m *manifest) error {
	copied := slices.DeleteFunc(m.files(), func(f file) bool { return !b.copied[f.Path] })
	_, bytes := totals(copied)
	_, err := fmt.Fprintf(b.Out, "wrote %s%s: %s; copied %s, %s; read %s and %s\n", b.to.root, m.name, describe(m.Tables),
		count(len(copied), "file"), progress.Size(float64(bytes)), count(int(b.effort.rows.Load()), "row"), count(int(b.effort.ids.Load()), "row id"))
	return err
}

// advance records that a file has been written.
func (b *backup) advance(path string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.copied[path], b.advanced = true, time.Now()
}

// prepare applies the exclusions to m, and readies the location for its tables.
func (b *backup) prepare(ctx context.Context, m *manifest) error {
	if err := b.exclude(m); err != nil {
		return err
	}
	latest, err := b.to.admit(ctx, m.cluster())
	if err != nil {
		return err
	}
	if b.Keys.Encrypts() {
		if err := b.to.store.MarkEncrypted(ctx); err != nil {
			return err
		}
		if latest != nil && latest.encrypted == nil {
			b.note("all rows are copied again to encrypt them; the earlier backups stay unencrypted until they are deleted")
		} else if latest != nil && latest.recipients() != b.Keys.Fingerprint() {
			b.note("the recipients have changed, so all rows are copied again; the earlier backups keep their recipients")
		}
	}
	b.chooseLayout(latest, m.Catalog)
	err = b.findReusable(ctx, m.Catalog)
	b.advanced = time.Now()
	return err
}

// chooseLayout decides whether files may have deleted rows. latest is the location's last readable manifest, or nil.
//
// Programs may read a location of release 0.6 or earlier, and know nothing of deletions. Such a location therefore gets
// none until the user asks for them once. Each manifest passes that choice on to the next.
func (b *backup) chooseLayout(latest *manifest, now *metastore.MetaSnapshot) {
	asked := b.EraseAfterGiven && b.EraseAfter > 0
	b.allowsDeletions = asked || len(b.to.manifests) == 0 || latest != nil && latest.AllowsDeletions
	if b.allowsDeletions {
		return
	}
	b.EraseAfter = 0
	if !b.EraseAfterGiven && hasOrigins(now.Compatibility) {
		b.note("this location keeps the layout of release 0.6, so a file that has lost rows is copied again; " +
			"pass --erase-after '30 days' once to record only the deletions, which release 0.6 cannot read")
	}
}

func (b *backup) run(ctx context.Context, now *metastore.MetaSnapshot) (m *manifest, err error) {
	if err := b.prepare(ctx, &manifest{Catalog: now}); err != nil {
		return nil, err
	}
	err = b.retry(ctx, "starting again with a new snapshot", needsNewSnapshot, func() (err error) {
		m, err = b.copySnapshot(ctx, now.ClusterID)
		return err
	})
	if err != nil {
		return nil, err
	}
	return m, b.complete(ctx, m)
}

// complete writes the manifest, and tells the cluster.
func (b *backup) complete(ctx context.Context, m *manifest) error {
	if err := b.to.publish(ctx, m); err != nil {
		return err
	}
	err := b.retry(ctx, "trying again", client.MayRepeat, func() error {
		c, err := b.connect(ctx)
		if err != nil {
			return err
		}
		defer c.Close()
		now, err := clusterTime(ctx, c)
		if err != nil {
			return err
		}
		_, err = c.Exec(ctx, fmt.Sprintf("CALL skein.record_backup(%d)", max(0, int64(now.Sub(m.Taken).Seconds()))))
		return err
	})
	if err != nil {
		b.meter.Note("the backup is complete, but the cluster's metrics do not show it: " + err.Error())
	}
	return nil
}

func (b *backup) note(format string, args ...any) {
	text := fmt.Sprintf("note: "+format, args...)
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.noted[text] {
		b.noted[text] = true
		b.meter.Note(text)
	}
}

// exclude takes what the options exclude out of a manifest's catalog.
func (b *backup) exclude(m *manifest) error {
	ids, err := excluded(m.Catalog, b.Exclude, "cluster", b.note)
	if err == nil {
		m.Excluded = exclude(m.Catalog, ids, b.note)
	}
	return err
}

// needsNewSnapshot reports whether the transaction is lost, or a definition has changed under it.
func needsNewSnapshot(err error) bool {
	return client.MayRepeat(err) || slices.Contains([]sqlstate.Code{
		sqlstate.UndefinedTable, sqlstate.UndefinedColumn, sqlstate.SessionExpired, sqlstate.FailedTransaction, sqlstate.IdleTransaction,
	}, sqlstate.CodeOf(err))
}

// retry repeats f after each retryable error, until Retry has passed without a completed file.
func (b *backup) retry(ctx context.Context, then string, again func(error) bool, f func() error) error {
	pauses := backoff.NewExponentialBackOff()
	pauses.InitialInterval, pauses.MaxInterval = 50*time.Millisecond, 5*time.Second
	var failed time.Time
	_, err := backoff.Retry(ctx, func() (struct{}, error) {
		err := f()
		b.mu.Lock()
		defer b.mu.Unlock()
		if failed.Before(b.advanced) {
			failed = time.Now()
		}
		if err != nil && (!again(err) || time.Since(failed) >= b.Retry) {
			err = backoff.Permanent(err)
		}
		return struct{}{}, err
	}, backoff.WithBackOff(pauses), backoff.WithMaxTries(maxSnapshots), backoff.WithMaxElapsedTime(0),
		backoff.WithNotify(func(err error, _ time.Duration) { b.meter.Note(fmt.Sprintf("%s after: %q", then, err)) }))
	return err
}

// copySnapshot copies all tables in one read-only transaction.
func (b *backup) copySnapshot(ctx context.Context, cluster string) (*manifest, error) {
	c, err := b.connect(ctx)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	m := &manifest{Release: b.Release}
	m.Taken, err = clusterTime(ctx, c)
	if err != nil {
		return nil, err
	}
	if _, err := c.Exec(ctx, "BEGIN READ ONLY"); err != nil {
		return nil, err
	}
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
		defer cancel()
		_, _ = c.Exec(ctx, "ROLLBACK") // Otherwise the gateway ends the idle transaction.
	}()
	m.Catalog, err = dumpCatalog(ctx, c)
	if err != nil {
		return nil, err
	}
	if m.Catalog.ClusterID != cluster {
		return nil, errOtherCluster
	}
	if err := b.exclude(m); err != nil {
		return nil, err
	}
	if err := requireAllRows(ctx, c, m.Catalog.Tables); err != nil {
		return nil, err
	}
	return m, b.copyTables(ctx, c, m)
}

// copyTables copies the tables of a manifest's catalog, and lists their files in it.
func (b *backup) copyTables(ctx context.Context, c *client.Client, m *manifest) (err error) {
	m.Tables, m.AllowsDeletions = nil, b.allowsDeletions
	var p *proof
	if hasOrigins(m.Catalog.Compatibility) {
		p, err = b.beginProof(ctx, c)
		if err != nil {
			return err
		}
	} else if len(b.known.tables) > 0 {
		b.note("the workers read all rows to find the changed ones, because the cluster runs an earlier release, or its upgrade is not finalized")
	}
	// A table that is often replaced is among the newest, and must be copied before its next replacement.
	newestFirst := slices.SortedFunc(slices.Values(m.Catalog.Tables), func(a, b *catalog.Table) int { return cmp.Compare(b.ID, a.ID) })
	for _, t := range newestFirst {
		if t.View != nil && t.View.Unpopulated {
			continue
		}
		r, err := b.copyTable(ctx, c, m, t, p)
		if sqlstate.CodeOf(err) == sqlstate.UndefinedTable {
			return sqlstate.New(sqlstate.UndefinedTable, "%s was dropped or replaced before it was copied", described(t)).
				WithHint("If this repeats, pause what replaces it, let that use TRUNCATE and INSERT, or use --exclude.")
		}
		if err != nil {
			return fmt.Errorf("backing up %s: %w", described(t), err)
		}
		m.Tables = append(m.Tables, r)
	}
	return nil
}

// copyTable returns the entry of a table in a manifest. p is nil if the cluster cannot prove that rows are unchanged.
func (b *backup) copyTable(ctx context.Context, c *client.Client, m *manifest, t *catalog.Table, p *proof) (*rows, error) {
	r := &rows{ID: t.ID, Schema: t.Schema, Name: t.Name, Materialized: t.View != nil}
	again, inOrder := "reading table "+t.QualifiedName()+" again", keepsOrder(m.Catalog, t)
	if p == nil {
		return r, b.retry(ctx, again, sameSnapshotMayDo, func() (err error) {
			r.Files, err = b.copyByHashes(ctx, c, t, inOrder)
			return err
		})
	}
	tc := &tableCopy{backup: b, client: c, proof: p, table: t, shape: b.shapeOf(t), taken: m.Taken, inOrder: inOrder && !t.HasSortKey()}
	last := tc.lastInventory()
	return r, b.retry(ctx, again, sameSnapshotMayDo, func() error {
		err := tc.run(ctx, r, last)
		if errors.Is(err, errTabletChanged) { // The gateway may still list the tablet as unchanged.
			last = nil
		}
		return err
	})
}

func sameSnapshotMayDo(err error) bool {
	var gone *client.UnreachableError
	return errors.Is(err, errTabletChanged) || client.MayRepeat(err) && !errors.As(err, &gone) && sqlstate.CodeOf(err) != sqlstate.SerializationFailure
}
