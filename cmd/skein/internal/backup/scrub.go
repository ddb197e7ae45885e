package backup

import (
	"cmp"
	"context"
	"errors"

	"skein/cmd/skein/internal/archive"
	"skein/cmd/skein/internal/backupstore"
	"skein/sqlstate"
)

// Effort is what a scrub has read besides the records.
type Effort struct{ Files, Bytes int64 }

// scrub is one run of Scrub. It reads one file at a time.
type scrub struct {
	*location
	effort Effort
	// settled has the keys of the previous base's files that have an intact copy. reported has the paths of its others.
	settled, reported map[string]bool
}

// Scrub checks the bases, records and files of the archive beside a running follower. See archive.Log.Scrub.
func Scrub(ctx context.Context, o Options, report func(archive.Scrubbed)) (Effort, error) {
	l, err := openLocation(ctx, o, false)
	if err != nil {
		return Effort{}, err
	}
	defer l.store.Close()
	s := &scrub{location: l}
	err = l.archive().Scrub(ctx, archive.Checks{Base: s.base, File: s.file, Jobs: 1}, report)
	return s.effort, err
}

// base skips the rows of which a newer base has an intact copy, because a restore falls back on that.
func (s *scrub) base(ctx context.Context, b archive.Base) error {
	s.effort.Files++
	m, err := s.readBase(ctx, b)
	if err != nil {
		return err
	}
	var failures []error
	settled, reported := map[string]bool{}, map[string]bool{}
	for _, f := range m.files() {
		if s.settled[keyOf(f)] {
			settled[keyOf(f)] = true
		} else if s.reported[f.Path] {
			reported[f.Path] = true
		} else if err := s.file(ctx, f); err == nil {
			settled[keyOf(f)] = true
		} else if isUnreadable(err) {
			reported[f.Path], failures = true, append(failures, err)
		} else {
			return err
		}
	}
	s.settled, s.reported = settled, reported
	return errors.Join(failures...)
}

// file also takes it for damage if a store that works fails twice to deliver the file, as with a bad sector or a lost key.
func (s *scrub) file(ctx context.Context, f file) (err error) {
	s.effort.Files++
	s.effort.Bytes += f.Bytes
	for range 2 {
		if err = s.store.Check(ctx, f, nil); err == nil || isDamage(err) {
			return err
		} else if backupstore.IsCold(err) {
			return cmp.Or(s.store.Find(ctx, f), err)
		}
		if _, outage := s.listManifests(ctx); outage != nil || ctx.Err() != nil {
			return err
		}
	}
	return sqlstate.New(sqlstate.DataCorrupted, "%s", brief(err))
}
