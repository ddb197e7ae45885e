package backup

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"skein/cmd/skein/internal/archive"
	"skein/cmd/skein/internal/backupstore"
)

// Beside an archive, a file that no manifest lists may belong to a running backup. It counts as abandoned once
// a base, or any backup, has been completed that much later by the store's clock.
const (
	abandonedByBase   = 24 * time.Hour
	abandonedByBackup = 7 * 24 * time.Hour
)

// Prune removes what KeepFor does not keep, and the files that nothing uses. It may run beside any other command.
func Prune(ctx context.Context, o Options) error {
	l, err := openLocation(ctx, o, false)
	if err != nil {
		return err
	}
	defer l.store.Close()
	return l.prune(ctx, o, nil)
}

// stored is what pruning needs to know of a manifest.
type stored struct {
	name           string
	chain          *Chain
	partial        bool
	taken, written time.Time // by the clocks of the command and of the store
	cluster        string
}

// upTo reports whether a backup is no later than a time by both clocks, so that one wrong clock removes nothing.
func (s stored) upTo(t time.Time) bool { return !s.taken.After(t) && !s.written.After(t) }

// inventory reads all manifests, the oldest first. It fails for an unreadable one, which may be that of a newer release.
func (l *location) inventory(ctx context.Context, jobs int) (all []stored, err error) {
	l.manifests, err = l.listManifests(ctx)
	if err != nil {
		return nil, err
	}
	written, err := l.manifestTimes(ctx)
	if err != nil {
		return nil, err
	}
	err = l.eachManifest(ctx, jobs, l.manifests, func(m *manifest) {
		all = append(all, stored{m.name, m.Chain, m.excludedCount() > 0, m.Taken, written[m.name], m.cluster()})
	})
	slices.SortFunc(all, func(a, b stored) int { return strings.Compare(a.name, b.name) })
	return all, err
}

// prune removes the records and backups that neither Keep nor KeepFor keeps, and then the files that no backup lists.
// Latest is the new backup, whose files have been checked, or nil for a follower.
func (l *location) prune(ctx context.Context, o Options, latest *manifest) error {
	defer l.removeNamedFolders()
	survey, err := l.archive().Survey(ctx)
	if err != nil {
		return err
	}
	pruned, err := l.archive().Prune(ctx, survey, o.KeepFor, func(ctx context.Context, b archive.Base) error { return l.checkBase(ctx, o.Jobs, b) })
	if err != nil {
		return err
	}
	all, err := l.inventory(ctx, o.Jobs)
	if err != nil && !backupstore.IsCold(err) { // A backup with a cold manifest neither counts nor goes.
		return err
	}
	var doomed, kept []string
	if own := l.withoutForeign(ctx, o, all); latest != nil {
		doomed, kept = outdated(own, o, latest.name)
	} else {
		doomed = superseded(own, pruned.Oldest)
	}
	replaces := latest != nil && len(doomed) > 0
	for _, s := range all {
		if s.chain != nil && s.chain.NextRecord < pruned.Start {
			doomed = append(doomed, s.name)
		}
	}
	l.manifests = slices.DeleteFunc(l.manifests, func(name string) bool { return slices.Contains(doomed, name) })
	if replaces {
		if err := l.checkKept(ctx, o, latest, kept); err != nil {
			return err
		}
	}
	abandoned := func(backupstore.Entry) bool { return true }
	if survey.Next > 1 || latest == nil {
		if abandoned, err = l.abandonedFiles(ctx, o.Jobs, all, doomed); err != nil {
			return err
		}
	}
	if err := l.store.Remove(ctx, doomed...); err != nil {
		return err
	}
	if err := l.sweep(ctx, o.Jobs, sweepBatch, abandoned); backupstore.IsCold(err) {
		printNote(o, "unused data files stay, because a manifest may list them: %s", brief(err))
	} else if err != nil {
		return err
	}
	return pruned.Passed
}

// outdated divides the ordinary backups up to the latest into those that go and those that stay. KeepFor also keeps
// the last one before its period, which has the state at the start of the period.
func outdated(all []stored, o Options, latest string) (doomed, kept []string) {
	ordinary := slices.DeleteFunc(slices.Clone(all), func(s stored) bool { return s.chain != nil || s.name > latest })
	if len(ordinary) == 0 || ordinary[len(ordinary)-1].name != latest || o.Keep == 0 && o.KeepFor == 0 {
		return nil, nil
	}
	extra := len(ordinary) - max(o.Keep, 1)
	if last := ordinary[len(ordinary)-1]; o.KeepFor > 0 {
		from := slices.MinFunc([]time.Time{last.taken, last.written}, time.Time.Compare).Add(-o.KeepFor)
		extra = min(extra, slices.IndexFunc(ordinary, func(s stored) bool { return !s.upTo(from) })-1)
	}
	for i, s := range ordinary {
		if i < extra {
			doomed = append(doomed, s.name)
		} else {
			kept = append(kept, s.name)
		}
	}
	return doomed, kept
}

// superseded returns the ordinary backups before the oldest base that is kept, unless that base leaves out tables.
func superseded(all []stored, oldest archive.Base) (doomed []string) {
	if !slices.ContainsFunc(all, func(s stored) bool { return s.name == oldest.Manifest && !s.partial }) {
		return nil
	}
	for _, s := range all {
		if s.chain == nil && s.upTo(time.UnixMicro(oldest.Moment)) {
			doomed = append(doomed, s.name)
		}
	}
	return doomed
}

// abandonedFiles tells the files of removed backups, and those of backups that failed long ago, from those of running ones.
func (l *location) abandonedFiles(ctx context.Context, jobs int, all []stored, doomed []string) (func(backupstore.Entry) bool, error) {
	var before int64
	for _, s := range all {
		wait := abandonedByBackup
		if s.chain != nil {
			wait = abandonedByBase
		}
		before = max(before, s.written.Add(-wait).UnixMilli())
	}
	released := map[string]bool{}
	err := l.eachManifest(ctx, jobs, doomed, func(m *manifest) {
		for _, f := range m.filesAndIDs() {
			if len(released) < sweepBatch { // The others go when they are old.
				released[f.Path] = true
			}
		}
	})
	return func(e backupstore.Entry) bool {
		// An unencrypted backup can no longer be completed in an encrypted location.
		refused := l.store.Keys().Encrypts() && isNamedFolder(path.Dir(e.Name))
		return refused || e.Modified < before || released[strings.TrimSuffix(e.Name, doneSuffix)]
	}, err
}

// checkBase fails unless a base can be restored from its own files. A copy of another backup could be removed next.
func (l *location) checkBase(ctx context.Context, jobs int, b archive.Base) error {
	m, err := l.readBase(ctx, b)
	if err != nil {
		return err
	}
	if err := m.checkRestorable(); err != nil {
		return unusableManifest(l.root+m.name, err)
	}
	return each(ctx, jobs, m.files(), func(ctx context.Context, f file) error {
		if err := l.store.Check(ctx, f, nil); !backupstore.IsCold(err) {
			return err
		}
		return l.store.Find(ctx, f) // Only its size can be checked.
	})
}

// checkKept fails unless every backup that stays can be restored.
func (l *location) checkKept(ctx context.Context, o Options, latest *manifest, kept []string) error {
	meter := o.startMeter("verify", 0)
	defer meter.Stop()
	good := intactFiles{}
	good.reset(latest.files(), nil)
	for _, name := range slices.Backward(kept) {
		m, err := l.readManifest(ctx, name)
		if wasPruned(err) {
			continue
		} else if err != nil {
			return err
		}
		damaged, err := good.verify(ctx, l, o.Jobs, m, meter)
		if err != nil {
			return err
		}
		_ = damaged.takeCold() // They exist, and can be retrieved.
		if len(damaged) > 0 {
			return fmt.Errorf("%s is among the latest %d and cannot be restored; mend it, or delete it to give it up:\n%w", name, len(kept), damaged.err())
		}
	}
	return nil
}

// each calls f for the items, some at a time, up to the first failure.
func each[T any](ctx context.Context, limit int, items []T, f func(context.Context, T) error) error {
	group, running := errgroup.WithContext(ctx)
	group.SetLimit(limit)
	for _, item := range items {
		if running.Err() != nil {
			break
		}
		group.Go(func() error { return f(running, item) })
	}
	if err := group.Wait(); err != nil {
		return err
	}
	return context.Cause(ctx)
}
