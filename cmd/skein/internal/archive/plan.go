package archive

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"

	"skein/sqlstate"
)

// Latest stands for the last complete moment.
const Latest = math.MaxInt64

// maxNamed bounds the spans and the damaged files that one message names.
const maxNamed = 10

// Plan says what a restore of a moment reads.
type Plan struct {
	Moment int64
	// Base is the newest base at or before Moment. If it is damaged, the caller may replace it by one of Earlier.
	Base    Base
	Earlier []Base // the newest first
	// Notes are for the user.
	Notes []string
	// Uncovered is set by PlanInGap. It is the refusal of a restore that needs all tables.
	Uncovered error

	last int64 // a record that ends at or after Moment
}

// Plan finds the base for a moment, or refuses it. Of two chains that cover it, the later one counts.
func (l *Log) Plan(ctx context.Context, moment int64) (*Plan, error) {
	s, err := l.Survey(ctx)
	if err != nil {
		return nil, err
	}
	p := &Plan{Moment: moment}
	if moment == Latest {
		p.Moment = s.Complete()
		if s.Uncovered && len(s.Damage) > 0 {
			return nil, l.unreachableEnd(s)
		} else if s.endIsCold() {
			return nil, l.coldEnd(s)
		}
	}
	for _, r := range slices.Backward(s.runs) {
		if !slices.ContainsFunc(r.spans(), func(s Span) bool { return s.From <= p.Moment && p.Moment <= s.To }) {
			continue
		}
		bases := slices.DeleteFunc(r.bases, func(b Base) bool { return b.Moment > p.Moment })
		slices.Reverse(bases)
		p.Base, p.Earlier, p.last = bases[0], bases[1:], r.last.Number
		if moment == Latest && s.Uncovered {
			p.Notes = []string{fmt.Sprintf("the last complete moment is %s; the archive has later records, but they have no base backup yet", FormatMoment(p.Moment))}
		}
		return p, nil
	}
	return nil, l.refusal(s, moment)
}

// unreachableEnd refuses Latest, because only the operator may decide to lose archived commits.
func (l *Log) unreachableEnd(s *Survey) error {
	instead := "leave out --to to restore a backup"
	if len(s.Spans) > 0 {
		instead = "give up the later commits with --to " + FormatMoment(s.Complete())
	}
	return sqlstate.New(sqlstate.DataCorrupted, "the end of the archive in %s cannot be restored: %s", l.store.Root(), strings.Join(s.damageTexts(), "; ")).
		WithHint("Put back a copy of what is damaged, or %s. --list shows all spans and backups.", instead)
}

func (s *Survey) damageTexts() (texts []string) {
	for _, err := range s.Damage[:min(len(s.Damage), maxNamed)] {
		texts = append(texts, message(err))
	}
	return texts
}

// message is the text of an error without its code and its hint.
func message(err error) string {
	if e := (*sqlstate.Error)(nil); errors.As(err, &e) {
		return e.Message
	}
	return err.Error()
}

func (l *Log) refusal(s *Survey, moment int64) error {
	refuse := func(hint, format string, args ...any) error {
		texts := append([]string{fmt.Sprintf(format, args...)}, s.damageTexts()...)
		if s.Cold != nil {
			texts = append(texts, "it may cover more once its older objects are retrieved: "+message(s.Cold))
		}
		return sqlstate.New(sqlstate.ObjectNotInState, "%s", strings.Join(texts, "; ")).WithHint("%s", hint)
	}
	switch {
	case s.Next == 1:
		return refuse("Only skein backup --follow writes one. Leave out --to to restore a backup.", "%s has no archive", l.store.Root())
	case len(s.Spans) == 0:
		return refuse("Let skein backup --follow finish one. --list shows the other backups.", "the archive in %s covers no moment, because its records have no base backup", l.store.Root())
	}
	near := slices.IndexFunc(s.Spans, func(s Span) bool { return s.From > moment })
	if near < 0 {
		near = len(s.Spans)
	}
	from := max(0, min(near-maxNamed/2, len(s.Spans)-maxNamed))
	var named []string
	for _, span := range s.Spans[from:min(from+maxNamed, len(s.Spans))] {
		named = append(named, span.String())
	}
	if more := len(s.Spans) - len(named); more > 0 {
		named = append(named, fmt.Sprintf("%d more that --list shows", more))
	}
	return refuse("Give --to a time in a covered span, or latest.", "the archive in %s does not cover %s; it covers %s", l.store.Root(), FormatMoment(moment), strings.Join(named, " and "))
}

var errStop = errors.New("the scan has reached its end")

// Records visits the records from the base of a plan up to the one with its moment, in order.
func (l *Log) Records(ctx context.Context, p *Plan, visit func(*Record) error) error {
	reached := p.Base.Moment
	if reached == p.Moment {
		return nil
	}
	var previous *Header
	err := l.scan(ctx, p.Base.Next, p.last, true, func(n int64, r *Record, err error) error {
		if err == nil && (r.Chain != p.Base.Chain || r.After != reached || previous != nil && !r.follows(previous) ||
			p.Uncovered == nil && r.hasGapAt(p.Moment)) {
			err = l.unlinked(n)
		}
		if isLost(err) {
			return l.interrupted(ctx, n, reached, err)
		} else if err != nil {
			return err
		}
		h := r.Header
		previous, reached = &h, h.UpTo
		if err := visit(r); err != nil || reached < p.Moment {
			return err
		}
		return errStop
	})
	if err == nil {
		return l.unlinked(p.last)
	} else if errors.Is(err, errStop) {
		return nil
	}
	return err
}

// interrupted explains why a restore cannot get past the moment at which a record begins.
func (l *Log) interrupted(ctx context.Context, number, reached int64, cause error) error {
	if start, err := l.start(ctx); err == nil && number < start {
		return sqlstate.New(sqlstate.ObjectNotInState, "--keep-for has removed %s%s meanwhile", l.store.Root(), recordPath(number)).
			WithHint("--list shows what the archive covers now.")
	}
	if isMissing(cause) {
		cause = l.missing(number, number)
	}
	return sqlstate.New(sqlstate.DataCorrupted, "%s", message(cause)).
		WithHint("Put back a copy of the file. The records before it reach %s, and --verify shows all spans that can be restored.", FormatMoment(reached))
}

// scan visits the records with a range of numbers in order, or the errors of reading them.
func (l *Log) scan(ctx context.Context, from, to int64, withBody bool, visit func(number int64, r *Record, err error) error) error {
	records, failures := make([]*Record, l.readAhead), make([]error, l.readAhead)
	for ; from <= to; from += l.readAhead {
		count := min(l.readAhead, to-from+1)
		var reads sync.WaitGroup
		for i := range count {
			reads.Go(func() { records[i], failures[i] = l.read(ctx, from+i, withBody) })
		}
		if reads.Wait(); ctx.Err() != nil {
			return context.Cause(ctx)
		}
		for i := range count {
			if err := visit(from+i, records[i], failures[i]); err != nil {
				return err
			}
		}
	}
	return nil
}
