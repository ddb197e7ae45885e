package views

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// observation is a view's rows with the record of the refresh that has left them.
type observation struct {
	asOf, mode, reason string
	rows               []string
}

func (s session) observe(view string) (_ observation, err error) {
	if err := s.exec("BEGIN ISOLATION LEVEL REPEATABLE READ"); err != nil {
		return observation{}, err
	}
	defer func() { err = errors.Join(err, s.exec("ROLLBACK")) }()
	rows, err := s.rows("SELECT * FROM " + view)
	if err != nil {
		return observation{}, err
	}
	status, err := s.rows("SELECT as_of::text, last_mode, last_reason FROM skein.materialized_views " +
		"WHERE table_schema = current_schema() AND as_of IS NOT NULL AND table_name = '" + view + "'")
	if len(status) != 1 {
		return observation{}, errors.Join(fmt.Errorf("%s has the status %q", view, status), err)
	}
	fields := strings.SplitN(status[0], ",", 3)
	return observation{fields[0], fields[1], fields[2], rows}, nil
}

// compare checks the observed rows against those of a query.
func (s session) compare(o observation, query string) error {
	want, err := s.rows(query)
	if err != nil || slices.Equal(o.rows, want) {
		return err
	}
	return fmt.Errorf("after a refresh in the mode %s, the view lacks %q and has too many of %q, compared with\n%s",
		o.mode, without(want, o.rows), without(o.rows, want), query)
}

// without returns the first few rows of the multiset difference of two sorted lists.
func without(a, b []string) (out []string) {
	for _, row := range a {
		if i, found := slices.BinarySearch(b, row); found {
			b = b[i+1:]
		} else if len(out) < 10 {
			out = append(out, row)
		}
	}
	return out
}

// mostRowsChanged reports whether the documented share of a view's sources has changed in a period.
func (s session) mostRowsChanged(view *relation, from, to string) (bool, error) {
	var counts []string
	for _, r := range view.beneath() {
		count := fmt.Sprintf("SELECT (SELECT count(*) FROM changes('%s', '%s', '%s')) AS changed, count(*) AS kept FROM %[1]s AS OF SYSTEM TIME '%[3]s'", r.name, from, to)
		if r.storage >= materializedView && !slices.Contains(counts, count) {
			counts = append(counts, count)
		}
	}
	rows, err := s.rows("SELECT sum(kept) = 0 OR sum(changed) >= greatest(1000, sum(kept) * 0.8) FROM (" + strings.Join(counts, " UNION ALL ") + ")")
	return slices.Equal(rows, []string{"true"}), err
}
