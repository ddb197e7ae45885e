package archive

import (
	"cmp"
	"context"
	"slices"
)

// maxDamage bounds the errors that a survey holds.
const maxDamage = 1000

// Span is a range of moments that can all be restored. It includes both ends.
type Span struct{ From, To int64 }

func (s Span) String() string { return FormatMoment(s.From) + " to " + FormatMoment(s.To) }

// Survey says what an archive covers. Its lists are in the order of the log. That is the order of time, unless
// the clock of a later chain was behind.
type Survey struct {
	Spans []Span
	Bases []Base
	// Damage has the missing records and bases, and the damaged ones among those that were read.
	Damage []error
	// Cold names the newest record or base that was needed and is in cold storage, or is nil. Spans may be missing then.
	Cold error
	// Next is the number of the next record, so 1 says that there is no archive.
	Next int64
	// Cluster wrote the last record that can be read.
	Cluster string
	// Uncovered says that the log goes on after the last span, with records that are lost or have no base.
	Uncovered bool

	coldAt  int64 // the number of Cold
	start   int64
	runs    []*run
	entries []string // of the bases
}

// run is a longest series of records of which each follows the one before.
type run struct {
	first, last *Header
	gaps        []Gap
	bases       []Base
}

func (r *run) spans() (spans []Span) {
	if len(r.bases) == 0 {
		return nil
	}
	from := r.bases[0].Moment
	for _, g := range slices.SortedFunc(slices.Values(r.gaps), func(a, b Gap) int { return cmp.Compare(a.After, b.After) }) {
		if g.Before-g.After < 2 {
			continue
		}
		if from <= g.After {
			spans = append(spans, Span{from, g.After})
		}
		from = max(from, g.Before)
	}
	return append(spans, Span{from, r.last.UpTo})
}

// Complete returns the last complete moment, or 0.
func (s *Survey) Complete() int64 {
	if len(s.Spans) == 0 {
		return 0
	}
	return s.Spans[len(s.Spans)-1].To
}

func (s *Survey) report(err error) {
	if len(s.Damage) < maxDamage {
		s.Damage = append(s.Damage, err)
	}
}

// findings are what the caller has found and reports, and a survey alone would not see.
type findings struct {
	unusable, unlinked numbers
	bases              map[Base]bool
	// next, unless it is 0, is the first record that was written too late to be verified.
	next int64
}

// Survey lists the log, and reads only the records at the ends of spans and at the bases.
func (l *Log) Survey(ctx context.Context) (*Survey, error) { return l.survey(ctx, findings{}) }

func (l *Log) survey(ctx context.Context, known findings) (*Survey, error) {
	start, err := l.start(ctx)
	for err == nil {
		s := &Survey{start: start, Next: 1}
		if err := l.fill(ctx, s, known); err != nil {
			return nil, err
		}
		// What another process has pruned meanwhile would look like damage.
		if start, err = l.start(ctx); err == nil && start == s.start {
			return s, nil
		}
	}
	return nil, err
}

func (l *Log) fill(ctx context.Context, s *Survey, known findings) (err error) {
	// The start, the bases and the rows prove that records have existed, and so reveal a lost end of the log.
	if s.start > 1 {
		s.Next = s.start + 1
	}
	s.entries, err = l.listBases(ctx, s.start)
	if err != nil {
		return err
	}
	var bases []Base
	for _, name := range s.entries {
		switch b, err := l.readBase(ctx, name); {
		case isLost(err):
			s.report(err)
		case isCold(err):
			s.noteCold(numberOf(name), err)
		case err != nil:
			return err
		case !known.bases[b]:
			bases, s.Next = append(bases, b), max(s.Next, b.Next)
		}
	}
	listed := numbers{}
	err = l.walk(ctx, logFolder, "*.json", func(e entry) error {
		listed.add(e.number)
		s.Next = max(s.Next, e.number+1)
		return nil
	})
	if err != nil {
		return err
	}
	s.Next, err = l.lastBegun(ctx, s.Next)
	if err != nil {
		return err
	}
	s.Next = cmp.Or(known.next, s.Next)
	if err := l.findRuns(ctx, s, listed, bases, known); err != nil {
		return err
	}
	s.Uncovered = s.Next > 1
	for _, r := range s.runs {
		for _, b := range bases {
			if ok, err := l.liesIn(ctx, b, r); isLost(err) {
				s.report(err)
			} else if isCold(err) {
				s.noteCold(b.Next, err)
			} else if err != nil {
				return err
			} else if ok {
				r.bases = append(r.bases, b)
			}
		}
		s.Spans, s.Bases, s.Cluster = append(s.Spans, r.spans()...), append(s.Bases, r.bases...), r.last.Cluster
		s.Uncovered = len(r.bases) == 0 || r.last.Number < s.Next-1
	}
	return nil
}

// lastBegun returns the last record from next on for which rows were written. It stops at a later block without any.
func (l *Log) lastBegun(ctx context.Context, next int64) (_ int64, err error) {
	for block := next / blockRecords; block <= next/blockRecords+1 && err == nil; block++ {
		err = l.walk(ctx, rowsFolder, blockGlob(block), func(e entry) error {
			next = max(next, e.number)
			return nil
		})
	}
	return next, err
}

// findRuns goes backwards through the log. It tries to read a record before it reports it as missing, because a listing
// of a folder may show a new file without the one that was written just before.
func (l *Log) findRuns(ctx context.Context, s *Survey, listed numbers, bases []Base, known findings) error {
	var later *run
	for n := s.Next - 1; n >= s.start; n-- {
		if known.unusable.has(n) {
			continue
		}
		last, err := l.header(ctx, n)
		switch {
		case isMissing(err):
			from := max(listed.below(n)+1, s.start)
			s.report(l.missing(from, n))
			n = from
			continue
		case isCold(err):
			s.noteCold(n, err)
			if n, err = l.skipCold(ctx, n, bases); err != nil {
				return err
			}
			continue
		case isDamage(err):
			s.report(err)
			continue
		case err != nil:
			return err
		}
		for n > max(last.Since, s.start) && listed.has(n-1) && !known.unusable.has(n-1) && !known.unlinked.has(n) {
			n--
		}
		first, err := l.firstReadable(ctx, n, last)
		if err != nil {
			return err
		}
		n = first.Number
		if later != nil && later.first.follows(last) {
			later.first, later.gaps = first, append(later.gaps, first.Gaps...)
			continue
		}
		if later != nil && later.first.Number == last.Number+1 && later.first.Previous != "" {
			s.report(l.unlinked(later.first.Number))
		}
		later = &run{first: first, last: last, gaps: first.Gaps}
		s.runs = append(s.runs, later)
	}
	slices.Reverse(s.runs)
	return nil
}

// firstReadable returns the first record from a number on that belongs to the chain of last.
func (l *Log) firstReadable(ctx context.Context, from int64, last *Header) (*Header, error) {
	for n := from; n < last.Number; n++ {
		h, err := l.header(ctx, n)
		if isCold(err) { // The later ones may be cold too, but last says that they continue its chain without gaps.
			return &Header{Number: n + 1, Chain: last.Chain}, nil
		}
		if err == nil && h.Chain == last.Chain || err != nil && !isLost(err) {
			return h, err
		}
	}
	return last, nil
}

// liesIn reports whether a base is at one of the boundaries of a run's records.
func (l *Log) liesIn(ctx context.Context, b Base, r *run) (bool, error) {
	switch {
	case b.Chain != r.last.Chain || b.Next < r.first.Number || b.Next > r.last.Number+1:
		return false, nil
	case b.Next > r.last.Number:
		return b.Moment == r.last.UpTo, nil
	}
	h, err := l.header(ctx, b.Next)
	return err == nil && h.After == b.Moment, err
}

func (l *Log) missing(from, to int64) error {
	if from == to {
		return l.damaged(recordPath(from), "is missing")
	}
	return l.damaged(recordPath(from), "is missing, and so are the records up to %d", to)
}
