package backup

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/cenkalti/backoff/v5"

	"skein/catalog"
	"skein/consensus"
	"skein/internal/app/cli/client"
	"skein/sqlstate"
)

// maxSnapshots bounds how often a backup starts again with a new snapshot.
const maxSnapshots = 50

// backup is one run of Run.
type backup struct {
	Options
	to      *location
	earlier []*manifest // the oldest first
	// unreadable is the error of a manifest whose files are not known.
	unreadable error
	meter      *meter

	mu       sync.Mutex
	stored   map[string]file // the files that need no copy, by key
	copied   map[string]bool // the paths that this run has written
	advanced time.Time       // when a file was last written
}

// Run takes a backup. It copies the rows that the location does not have yet, and then writes
// the manifest.
func Run(ctx context.Context, o Options) (err error) {
	b := &backup{Options: o, stored: map[string]file{}, copied: map[string]bool{}}
	c, err := o.Dial()
	if err != nil {
		return err
	}
	defer c.Close()
	// A wrong address, password or user fails at once, and is not retried.
	if _, err := dumpCatalog(ctx, c); err != nil {
		return err
	}
	if b.to, err = openLocation(ctx, o, true); err != nil {
		return err
	}
	defer b.to.store.Close()
	b.meter = o.startMeter("backup", 0)
	m, err := b.run(ctx, c)
	b.meter.Stop()
	if err != nil {
		return err
	}
	copied := slices.DeleteFunc(m.files(), func(f file) bool { return !b.copied[f.Path] })
	_, err = fmt.Fprintf(o.Out, "wrote %s%s: %s; copied %s\n", b.to.root, m.name, describe(len(m.Tables), m.files()), count(len(copied), "file"))
	if err != nil {
		return err
	}
	if err := b.prune(ctx, m); err != nil {
		return fmt.Errorf("the backup is complete, but old backups and unused files were not removed: %w", err)
	}
	return nil
}

func (b *backup) run(ctx context.Context, c *client.Client) (m *manifest, err error) {
	if err := b.findStored(ctx); err != nil {
		return nil, err
	}
	b.advanced = time.Now()
	err = b.retry(ctx, "starting again with a new snapshot", needsNewSnapshot, func() (err error) {
		m, err = b.copySnapshot(ctx)
		return err
	})
	if err != nil {
		return nil, err
	}
	if err := b.writeManifest(ctx, m); err != nil {
		return nil, err
	}
	err = b.retry(ctx, "trying again", client.MayRepeat, func() error {
		_, err := c.Exec(ctx, fmt.Sprintf("CALL skein.record_backup(%d)", int64(time.Since(m.Taken).Seconds())))
		return err
	})
	if err != nil {
		b.meter.Note("the backup is complete, but the cluster's metrics do not show it: " + err.Error())
	}
	return m, nil
}

// findStored collects the files of earlier backups, and those of an interrupted one.
func (b *backup) findStored(ctx context.Context) error {
	var files []file
	for _, name := range b.to.manifests() {
		m, err := b.to.choose(ctx, name)
		if sqlstate.CodeOf(err) == sqlstate.DataCorrupted {
			b.unreadable = err
			continue
		} else if err != nil {
			return err
		}
		b.earlier, files = append(b.earlier, m), append(files, m.files()...)
	}
	for name := range b.to.entries {
		if dataName.MatchString(name) && strings.HasSuffix(name, doneSuffix) {
			text, err := b.to.read(ctx, name)
			if err != nil {
				return err
			}
			if f := (file{}); json.Unmarshal(text, &f) == nil && f.Path+doneSuffix == name { // Otherwise the rows are copied again.
				files = append(files, f)
			}
		}
	}
	b.to.addIntact(b.stored, files)
	return nil
}

// needsNewSnapshot reports whether the transaction is lost, or a definition has changed under it.
func needsNewSnapshot(err error) bool {
	return client.MayRepeat(err) || slices.Contains([]sqlstate.Code{
		sqlstate.UndefinedTable, sqlstate.UndefinedColumn, sqlstate.SessionExpired, sqlstate.FailedTransaction, sqlstate.IdleTransaction,
	}, sqlstate.CodeOf(err))
}

// retry calls f again after the errors that pass a test, until no file was written for Retry.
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
func (b *backup) copySnapshot(ctx context.Context) (*manifest, error) {
	c, err := b.Dial()
	if err != nil {
		return nil, err
	}
	defer c.Close()
	for _, statement := range []string{"SET statement_timeout = 0", "BEGIN READ ONLY"} {
		if _, err := c.Exec(ctx, statement); err != nil {
			return nil, err
		}
	}
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
		defer cancel()
		_, _ = c.Exec(ctx, "ROLLBACK") // Otherwise the gateway ends the idle transaction.
	}()
	m := &manifest{Taken: time.Now().UTC(), Release: b.Release}
	if m.Catalog, err = dumpCatalog(ctx, c); err != nil {
		return nil, err
	}
	if n := len(b.earlier); n > 0 && b.earlier[n-1].Catalog.ClusterID != m.Catalog.ClusterID {
		return nil, sqlstate.New(sqlstate.ObjectInUse, "%s has backups of another cluster", b.to.root).WithHint("Give each cluster a folder of its own.")
	}
	withoutStaging(m.Catalog)
	// A table that is often replaced is among the newest, and must be copied before its next replacement.
	newestFirst := slices.SortedFunc(slices.Values(m.Catalog.Tables), func(a, b *catalog.Table) int { return cmp.Compare(b.ID, a.ID) })
	for _, t := range newestFirst {
		if t.View != nil {
			continue
		}
		r := &rows{ID: t.ID, Schema: t.Schema, Name: t.Name}
		err := b.retry(ctx, "reading table "+t.QualifiedName()+" again", sameSnapshotMayDo, func() (err error) {
			r.Files, err = b.copyTable(ctx, c, t)
			return err
		})
		if sqlstate.CodeOf(err) == sqlstate.UndefinedTable {
			return nil, sqlstate.New(sqlstate.UndefinedTable, "table %s was dropped or replaced before it was copied", t.QualifiedName()).
				WithHint("If this repeats, pause what replaces the table, or let it use TRUNCATE and INSERT.")
		}
		if err != nil {
			return nil, fmt.Errorf("backing up table %s: %w", t.QualifiedName(), err)
		}
		m.Tables = append(m.Tables, r)
	}
	return m, nil
}

func sameSnapshotMayDo(err error) bool {
	var gone *client.UnreachableError
	return errors.Is(err, errTabletChanged) || client.MayRepeat(err) && !errors.As(err, &gone) && sqlstate.CodeOf(err) != sqlstate.SerializationFailure
}

// withoutStaging removes what an unfinished restore has made.
func withoutStaging(c *consensus.MetaSnapshot) {
	c.Schemas = slices.DeleteFunc(c.Schemas, func(s consensus.Schema) bool { return stagingName.MatchString(s.Name) })
	c.Tables = slices.DeleteFunc(c.Tables, func(t *catalog.Table) bool { return stagingName.MatchString(t.Schema) })
	c.Sequences = slices.DeleteFunc(c.Sequences, func(q *consensus.SequenceState) bool { return stagingName.MatchString(q.Schema) })
}

// writeManifest completes the backup, if the location still has all of its files.
func (b *backup) writeManifest(ctx context.Context, m *manifest) error {
	if err := b.to.list(ctx); err != nil {
		return err
	}
	for _, f := range m.files() {
		if b.to.has(f) != nil {
			return sqlstate.New(sqlstate.IOError, "%s%s was changed or removed during the backup", b.to.root, f.Path).
				WithHint("Run only one backup to a place at a time, and run this one again.")
		}
	}
	// The name must sort last, even if this machine's clock is behind that of an earlier backup.
	at := m.Taken
	if names := b.to.manifests(); len(names) > 0 {
		if last, err := time.Parse("manifest-"+manifestTime+".json", names[len(names)-1]); err == nil && at.Sub(last) < time.Millisecond {
			at = last.Add(time.Millisecond)
		}
	}
	m.name = "manifest-" + at.Format(manifestTime) + ".json"
	text, err := m.encode()
	if err != nil {
		return err
	}
	return b.to.write(ctx, m.name, text)
}

// prune removes the backups beyond Keep, and then the files that no backup lists.
func (b *backup) prune(ctx context.Context, latest *manifest) error {
	if b.unreadable != nil {
		return b.unreadable
	}
	if len(b.to.manifests()) != len(b.earlier) {
		return errors.New("another backup to this place has run at the same time")
	}
	kept := append(b.earlier, latest)
	for ; b.Keep > 0 && len(kept) > b.Keep; kept = kept[1:] {
		if err := b.to.store.Remove(ctx, b.to.root+kept[0].name); err != nil {
			return err
		}
	}
	used := map[string]bool{}
	for _, m := range kept {
		for _, f := range m.files() {
			used[f.Path] = true
		}
	}
	for name := range b.to.entries {
		if dataName.MatchString(name) && !used[name] {
			if err := b.to.store.Remove(ctx, b.to.root+name); err != nil {
				return err
			}
		}
	}
	return nil
}
