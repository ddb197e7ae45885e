package archive

import (
	"context"
	"slices"
)

// Scrubbed is what a scrub has found so far.
type Scrubbed struct {
	// Damage has at most maxDamage errors.
	Damage []error
	// Broken is the last record at the scrub's start, if lost or cold files keep the newest base from reaching it.
	Broken *Header
	// Uncovered is that of the survey.
	Uncovered bool
	// Records counts those that were read.
	Records int64
}

// Scrub is Verify for a follower. It goes from the newest base and its records to the oldest, and reports after each.
// It leaves out what is pruned meanwhile, so it ends however long it takes. The check of a base may join several errors.
func (l *Log) Scrub(ctx context.Context, checks Checks, report func(Scrubbed)) error {
	s, err := l.Survey(ctx)
	if err != nil {
		return err
	}
	found := Scrubbed{Damage: s.Damage, Uncovered: s.Uncovered}
	report(found)
	for _, r := range slices.Backward(s.runs) {
		to := r.last.Number
		for _, b := range slices.Backward(r.bases) {
			v, err := l.scrubBase(ctx, checks, b, to)
			if err != nil {
				return err
			}
			if start, err := l.start(ctx); err != nil || b.Next < start {
				return err
			}
			if spoiled := len(v.faults) > 0 || v.report.Unread > 0; spoiled && b == s.Bases[len(s.Bases)-1] {
				found.Broken = r.last
			}
			for _, f := range v.faults {
				s.report(f.err)
			}
			found.Damage, found.Records, to = s.Damage, found.Records+v.report.Records, b.Next-1
			report(found)
		}
	}
	return nil
}

// scrubBase checks a base, and the records from it up to a number.
func (l *Log) scrubBase(ctx context.Context, checks Checks, b Base, to int64) (*verification, error) {
	v := &verification{Log: l, checks: checks, found: findings{unusable: numbers{}, unlinked: numbers{}}}
	failures := []error{checks.Base(ctx, b)}
	if joined, ok := failures[0].(interface{ Unwrap() []error }); ok {
		failures = joined.Unwrap()
	}
	for _, failure := range failures {
		if err := v.note(b.Next, failure); err != nil {
			return nil, err
		}
	}
	if err := v.checkRecords(ctx, b.Next, to); err != nil {
		return nil, err
	}
	if n := v.found.unlinked.below(to + 1); n != 0 {
		v.faults = append(v.faults, fault{n, l.unlinked(n)})
	}
	return v, nil
}

// Answers reports whether the store serves reads.
func (l *Log) Answers(ctx context.Context) bool {
	_, err := l.store.Read(ctx, probePath)
	return ctx.Err() == nil && (err == nil || isUnreadable(err))
}
