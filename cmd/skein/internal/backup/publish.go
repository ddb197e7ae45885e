package backup

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"skein/cmd/skein/internal/archive"
	"skein/cmd/skein/internal/backupstore"
	"skein/sqlstate"
)

// publish names a backup and writes its manifest. Once it has succeeded, no sweep removes the backup's files.
func (l *location) publish(ctx context.Context, m *manifest) (err error) {
	l.manifests, err = l.listManifests(ctx)
	if err != nil {
		return err
	}
	// Another cluster may have taken over meanwhile, or encryption may have been turned on.
	if _, err := l.admit(ctx, m.cluster()); err != nil {
		return err
	}
	if err := l.requireFiles(ctx, m); err != nil {
		return err
	}
	write := l.store.Write // Only an archive needs a store with exclusive writes.
	if m.Chain != nil {
		write = l.store.WriteNew
		if err := l.markOwner(ctx, m); err != nil {
			return err
		}
	}
	m.name = l.nameFor(m)
	text, err := encodeFor(l.store, m)
	if err != nil {
		return err
	}
	if err := write(ctx, m.name, text); err != nil {
		return err
	}
	// This check is the one that counts. The first only makes it unlikely that a kill leaves a manifest without its files.
	if err := l.requireFiles(ctx, m); err != nil {
		return errors.Join(err, l.store.Remove(ctx, m.name))
	}
	l.manifests = append(l.manifests, m.name)
	if _, err = l.readManifest(ctx, m.name); sqlstate.CodeOf(err) == sqlstate.DataCorrupted { // It would block all pruning.
		return errors.Join(err, l.store.Remove(ctx, m.name))
	} else if err != nil || m.Chain == nil {
		return err
	}
	return l.archive().AddBase(ctx, m.base(), text)
}

// nameFor returns a name that sorts last, even if the cluster's clock is behind that of an earlier backup.
func (l *location) nameFor(m *manifest) string {
	at := m.Taken
	if names := l.manifests; len(names) > 0 {
		if last, err := time.Parse("manifest-"+manifestTime+".json", names[len(names)-1]); err == nil && at.Sub(last) < time.Millisecond {
			// The next name may be that of a concurrent backup, or of a removed one that a paused process removes again.
			at = last.Add(time.Millisecond + rand.N(time.Second))
		}
	}
	// Bases take the odd milliseconds, so that no other backup overwrites or removes one by its name.
	if odd := at.UnixMilli()%2 != 0; odd != (m.Chain != nil) {
		at = at.Add(time.Millisecond)
	}
	return "manifest-" + at.Format(manifestTime) + ".json"
}

// requireFiles fails if a sweep has announced or removed a file of a backup.
func (l *location) requireFiles(ctx context.Context, m *manifest) error {
	announced, err := l.announced(ctx)
	if err != nil {
		return err
	}
	return each(ctx, backupstore.SmallRequests, m.files(), func(ctx context.Context, f file) error {
		err := l.store.Find(ctx, f)
		if announced[f.Path] || sqlstate.CodeOf(err) == sqlstate.DataCorrupted {
			return sqlstate.New(sqlstate.IOError, "%s%s was changed or removed during the backup", l.root, f.Path).
				WithHint("Run only one backup to a place at a time, and run this one again.")
		}
		return err
	})
}

// announced returns the paths of the files that an unfinished sweep may still remove.
func (l *location) announced(ctx context.Context) (map[string]bool, error) {
	paths := map[string]bool{}
	return paths, l.archive().Announced(ctx, func(path string) { paths[path] = true })
}

func (l *location) archive() *archive.Log { return archive.Open(l.store) }

// base returns the place of a backup in the archive, which is zero for an ordinary backup.
func (m *manifest) base() archive.Base {
	if m.Chain == nil {
		return archive.Base{}
	}
	return archive.Base{Manifest: m.name, Chain: m.Chain.ID, Moment: m.Chain.Moment, Next: m.Chain.NextRecord}
}

// wasPruned reports whether a manifest that was listed has gone before it was read.
func wasPruned(err error) bool { return sqlstate.CodeOf(err) == sqlstate.UndefinedFile }

// isUnreadable reports whether a file is missing, damaged or in cold storage, so that another attempt would fail too.
func isUnreadable(err error) bool { return isDamage(err) || backupstore.IsCold(err) }
