package archive

import (
	"context"
	"errors"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"skein/cmd/skein/internal/backupstore"
)

// Checks are the parts of a verification that read rows. They report damage as sqlstate.DataCorrupted.
type Checks struct {
	Base func(context.Context, Base) error
	File func(context.Context, File) error
	// Jobs is how many files are checked at a time.
	Jobs int
}

// Report is the result of Verify. Its spans are those that can be restored in spite of the damage.
type Report struct {
	*Survey
	Records, Files, Bytes int64
	// Locked counts the records that no key opens. Only their headers and checksums were checked.
	Locked int64
	// Unread counts the bases, records and files that could not be checked because of cold storage.
	Unread int64
}

// verification is one run of Verify.
type verification struct {
	*Log
	checks Checks
	report Report

	mu     sync.Mutex
	found  findings
	faults []fault
}

// fault is damage that matters as long as a record is not pruned.
type fault struct {
	number int64
	err    error
}

// Verify reads every base, record and file. Damage is in the report, and an error is a failure of the store.
func (l *Log) Verify(ctx context.Context, checks Checks) (*Report, error) {
	s, err := l.Survey(ctx)
	if err != nil {
		return nil, err
	}
	v := &verification{Log: l, checks: checks, found: findings{numbers{}, numbers{}, map[Base]bool{}, s.Next}}
	for _, b := range s.Bases {
		if err := checks.Base(ctx, b); isLost(err) {
			v.found.bases[b], v.faults = true, append(v.faults, fault{b.Next, err})
		} else if isCold(err) {
			v.report.Unread++
		} else if err != nil {
			return nil, err
		}
	}
	for _, r := range s.runs {
		if err := v.checkRecords(ctx, r.first.Number, r.last.Number); err != nil {
			return nil, err
		}
	}
	v.report.Survey = s
	if len(v.faults)+len(v.found.unlinked) == 0 {
		return &v.report, nil
	}
	v.report.Survey, err = l.survey(ctx, v.found)
	if err != nil {
		return nil, err
	}
	faults := slices.DeleteFunc(v.faults, func(f fault) bool { return f.number < v.report.start })
	if len(faults) < len(v.faults) { // Another process has pruned what was being read.
		return l.Verify(ctx, checks)
	}
	for _, f := range faults {
		v.report.report(f.err)
	}
	return &v.report, nil
}

func (v *verification) checkRecords(ctx context.Context, from, to int64) error {
	files, ctx := errgroup.WithContext(ctx)
	files.SetLimit(v.checks.Jobs)
	var previous *Header
	err := v.scan(ctx, from, to, true, func(n int64, r *Record, err error) error {
		if errors.Is(err, backupstore.ErrNoKey) {
			v.report.Locked++
		} else if err != nil {
			previous = nil
			return v.note(n, err)
		}
		if previous != nil && !r.follows(previous) {
			v.found.unlinked.add(n)
		}
		previous = &r.Header
		v.report.Records++
		for _, f := range r.Files {
			v.report.Files++
			v.report.Bytes += f.Bytes
			files.Go(func() error { return v.note(n, v.checks.File(ctx, f)) })
		}
		return nil
	})
	if failure := files.Wait(); failure != nil {
		return failure
	}
	return err
}

// note records that a record or one of its files is lost or cold, and returns any other error.
func (v *verification) note(number int64, err error) error {
	if !isUnreadable(err) {
		return err
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	if isCold(err) {
		v.report.Unread++
	} else if v.found.unusable.add(number); len(v.faults) < maxDamage {
		v.faults = append(v.faults, fault{number, err})
	}
	return nil
}
