package backup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"golang.org/x/sync/errgroup"
)

// sweepBatch bounds the names that a sweep holds. Each batch costs one reading of all manifests.
const sweepBatch = 250_000

// prune removes the backups beyond Keep, and then the files that no backup lists. Latest is the new
// backup, whose files have been checked.
func (l *location) prune(ctx context.Context, o Options, latest *manifest) error {
	var doomed []string
	if extra := len(l.manifests) - o.Keep; o.Keep > 0 && extra > 0 {
		doomed, l.manifests = l.manifests[:extra], l.manifests[extra:]
		if err := l.checkKept(ctx, o, latest); err != nil {
			return err
		}
	}
	// An unreadable manifest may be that of a newer release.
	if err := l.eachManifest(ctx, o.Jobs, doomed, func(*manifest) {}); err != nil {
		return err
	}
	if err := l.store.Remove(ctx, doomed...); err != nil {
		return err
	}
	return l.sweep(ctx, o.Jobs, sweepBatch)
}

// checkKept fails unless every backup that stays can be restored. Neighbours share most of their
// files, so it skips those of the backup that it has checked just before.
func (l *location) checkKept(ctx context.Context, o Options, latest *manifest) error {
	meter := o.startMeter("verify", 0)
	defer meter.Stop()
	good := map[file]bool{}
	remember := func(files []file) {
		clear(good)
		for _, f := range files {
			good[f] = true
		}
	}
	remember(latest.files())
	for _, name := range slices.Backward(l.manifests) {
		m, err := l.readManifest(ctx, name)
		if err != nil {
			return err
		}
		listed := m.files()
		damaged, err := l.verify(ctx, o.Jobs, m, slices.DeleteFunc(m.files(), func(f file) bool { return good[f] }), meter)
		if err != nil {
			return err
		}
		if len(damaged) > 0 {
			return fmt.Errorf("%s is among the latest %d and cannot be restored; mend it, or delete it to give it up:\n%w", name, o.Keep, damaged.err())
		}
		remember(listed)
	}
	return nil
}

// sweep removes the data files that no manifest lists, holding at most batch names at a time.
func (l *location) sweep(ctx context.Context, jobs, batch int) error {
	unused := map[string]bool{}
	flush := func() error {
		defer clear(unused)
		err := l.eachManifest(ctx, jobs, l.manifests, func(m *manifest) {
			for _, f := range m.files() {
				delete(unused, f.Path)
			}
		})
		if err != nil {
			return err
		}
		// The files of a backup that has ended meanwhile would look unused.
		if now, err := l.listManifests(ctx); err != nil {
			return err
		} else if !slices.Equal(now, l.manifests) {
			return errConcurrent
		}
		return l.store.Remove(ctx, slices.Collect(maps.Keys(unused))...)
	}
	err := l.walkData(ctx, func(name string) error {
		if unused[name] = true; len(unused) < batch {
			return nil
		}
		return flush()
	})
	if err != nil {
		return err
	}
	return flush()
}

var errConcurrent = errors.New("another backup to this place has run at the same time")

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
