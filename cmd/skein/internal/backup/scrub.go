package backup

import (
	"cmp"
	"context"
	"errors"
	"time"

	"skein/cmd/skein/internal/archive"
	"skein/cmd/skein/internal/backupstore"
	"skein/internal/files/store"
	"skein/sqlstate"
)

// Effort is what a scrub has read besides the records.
type Effort struct{ Files, Bytes int64 }

// scrub is one run of Scrub. It reads one file at a time.
type scrub struct {
	*location
	effort Effort
	// settled has the keys of the previous base's files that have an intact copy, and the paths of its intact files.
	// reported has the paths of its others.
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
	err = archive.Open(scrubbedStore{l.store}).Scrub(ctx, archive.Checks{Base: s.base, File: s.file, Jobs: 1}, report)
	return s.effort, err
}

// base skips the rows of which a newer base has an intact copy, because a restore falls back on that.
func (s *scrub) base(ctx context.Context, b archive.Base) error {
	s.effort.Files++
	var m *manifest
	err := insist(ctx, s.store, func() (err error) {
		m, err = s.readBase(ctx, b)
		return err
	})
	if err != nil {
		return err
	}
	var failures []error
	settled, reported := map[string]bool{}, map[string]bool{}
	irreplaceable := m.pathsWithDeletions()
	for _, f := range m.files() {
		if s.settled[f.Path] {
			settled[keyOf(f)], settled[f.Path] = true, true
		} else if s.settled[keyOf(f)] && !irreplaceable[f.Path] {
			settled[keyOf(f)] = true
		} else if s.reported[f.Path] {
			reported[f.Path] = true
		} else if err := s.file(ctx, f); err == nil {
			settled[keyOf(f)], settled[f.Path] = true, true
		} else if isUnreadable(err) {
			reported[f.Path], failures = true, append(failures, err)
		} else {
			return err
		}
	}
	s.settled, s.reported = settled, reported
	return errors.Join(failures...)
}

func (s *scrub) file(ctx context.Context, f file) error {
	s.effort.Files++
	s.effort.Bytes += f.Bytes
	err := insist(ctx, s.store, func() error { return s.store.Check(ctx, f, nil) })
	if backupstore.IsCold(err) {
		return cmp.Or(s.store.Find(ctx, f), err)
	}
	return err
}

// scrubbedStore insists on the archive's documents.
type scrubbedStore struct{ *backupstore.Store }

func (s scrubbedStore) Read(ctx context.Context, name string) (text []byte, _ error) {
	err := insist(ctx, s.Store, func() (err error) {
		text, err = s.Store.Read(ctx, name)
		return err
	})
	return text, err
}

// rereadPause is the time between the two attempts of insist.
const rereadPause = time.Second

// insist repeats a read that fails. A file counts as damaged if the store refuses it twice while it delivers another,
// as with a bad sector or a lost key. A bucket's other errors, such as throttling, say nothing about the file.
func insist(ctx context.Context, s *backupstore.Store, read func() error) error {
	for repeated := false; ; repeated = true {
		err := read()
		if err == nil || isUnreadable(err) || !archive.Open(s).Answers(ctx) {
			return err
		}
		if refused := !store.IsObject(s.Root()) || sqlstate.CodeOf(err) == sqlstate.InsufficientPrivilege; repeated && refused {
			return sqlstate.New(sqlstate.DataCorrupted, "%s", brief(err))
		} else if repeated {
			return err
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(rereadPause):
		}
	}
}
