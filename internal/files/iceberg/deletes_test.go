package iceberg

import (
	"bytes"
	"testing"

	"skein/internal/files/lake"
	"skein/internal/files/lakescan"
)

// Each commit replaces the key 1. The files have no bounds.
func TestLayoutsOfUpsertsAreLinear(test *testing.T) {
	const commits = 1500
	t := newTestTable(test)
	data := t.data(1, 2)
	files := []contentFile{data, t.equality(1), t.position(t.data(3), 0)}
	var entries []manifestEntry
	for sequence := range int64(commits) {
		for _, f := range files {
			entries = append(entries, manifestEntry{Status: statusExisting, Sequence: new(sequence + 1), File: f})
		}
	}
	t.addEntries(commits, 0, nil, entries...)
	t.add(commits-2, 0, nil, t.position(data, 1))
	t.commit()
	t.has(nil, "1|NULL 2|NULL 2|NULL")

	s, err := t.snapshot(nil)
	t.check(err)
	table, err := lakescan.NewTable(s, nil)
	t.check(err)
	s, err = s.Select(t.Context(), lake.Selection{})
	t.check(err)
	splits := func(*lake.DataFile) bool { return false }
	plan, err := table.Plan(t.Context(), t.store, s, splits)
	t.check(err)
	if l := plan.Files[0].Layout; !bytes.Contains(l, []byte(`"Positions":[0,-1500],"Equalities":[0,-1498]`)) {
		t.Errorf("got the layout %s", l)
	}
}
