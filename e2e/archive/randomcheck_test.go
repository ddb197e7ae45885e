package archive

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"skein/e2e/internal/harness"
	"skein/e2e/internal/randomsql"
	"skein/internal/metastore"
)

// defined returns the last moment at which a table got its name or its columns.
func (o observation) defined() (at moment) {
	for _, t := range o.catalog.Tables {
		at = max(at, moment(t.Defined>>12)) // The lower bits are the clock's counter.
	}
	return at
}

func (h *history) commits(table string) []moment {
	return h.source.moments("_commit_time", fmt.Sprintf("FROM changes('%s', '%s')", table, h.seen[0].at))
}

// chooseMoments returns n moments after a given one. The kinds take turns. A commit comes with the microsecond before it.
func (h *history) chooseMoments(n int, after moment) (chosen []moment) {
	var defined, observed, arbitrary []moment
	for i, o := range h.seen[1:] {
		defined, observed = append(defined, o.defined()), append(observed, o.at)
		arbitrary = append(arbitrary, o.at-moment(h.random.Int64N(int64(o.at-h.seen[i].at))))
	}
	kinds := []struct {
		moments []moment
		commits bool
	}{
		{h.commits("fixed.ledger"), true}, {slices.Compact(defined), true}, {arbitrary, false}, {observed, false},
		{append(h.commits("fixed.idle0"), h.commits("fixed.idle1")...), false}, {arbitrary, false},
	}
	if h.last().at <= after {
		h.t.Fatalf("the history has ended before %s", after)
	}
	for i := 0; len(chosen) < n; i++ {
		kind := kinds[i%len(kinds)]
		inRange := slices.DeleteFunc(slices.Clone(kind.moments), func(at moment) bool { return at <= after || at > h.last().at })
		if len(inRange) == 0 {
			continue
		}
		at := anyOf(h.random, inRange)
		if chosen = append(chosen, at); kind.commits {
			chosen = append(chosen, at-1)
		}
	}
	return chosen[:n]
}

// setsBack matches the statements after which a sequence may be behind its earlier position.
var setsBack = regexp.MustCompile(`setval|RESTART|AS integer INCREMENT`)

// undoRenames gives enum values their first labels, because AS OF shows the present ones. The labels of a moment are
// compared with the definitions.
func undoRenames(tables map[string][]string) {
	for _, rows := range tables {
		for i, row := range rows {
			rows[i] = strings.ReplaceAll(row, randomsql.RenameMark, "")
		}
		slices.Sort(rows[1:])
	}
}

// check compares a restored database with the source as of a moment.
func (h *history) check(target *database, at moment) error {
	next := slices.IndexFunc(h.seen, func(o observation) bool { return o.at >= at })
	after, got := h.seen[next], target.snapshot()
	want := *after.snapshot
	if at < after.at {
		// One change lies between the observations. Unless a table has recorded its time, both states are right.
		before := h.seen[next-1]
		timed := after.defined() > before.at
		if timed && at < after.defined() || !timed && maps.Equal(got.definitions, before.definitions) {
			want = *before.snapshot
		}
		want.catalog = &metastore.MetaSnapshot{Tables: want.catalog.Tables}
		for _, q := range before.catalog.Sequences {
			stays := slices.ContainsFunc(after.catalog.Sequences, func(p *metastore.SequenceState) bool { return p.ID == q.ID })
			if stays && !setsBack.MatchString(after.cause) {
				want.catalog.Sequences = append(want.catalog.Sequences, q)
			}
		}
	}
	want.at, want.rows = at, h.source.rowsAsOf(want.catalog.Tables, at)
	undoRenames(want.rows)
	undoRenames(got.rows)
	if err := want.diff(got); err != nil {
		return fmt.Errorf("%w\nThe change at that time: %s", err, after.cause)
	}
	// The observed positions are older than the moment, but the ledger has values up to it.
	rows, err := harness.Query(harness.Context(h.t), target.sql, "SELECT nextval('fixed.ledger_id_seq') > (SELECT coalesce(max(id), 0) FROM fixed.ledger)")
	if err == nil && rows[0] != "true" {
		err = fmt.Errorf("after the restore to %s, the ledger's sequence repeats a value", at)
	}
	return err
}
