package viewdelta

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"skein/catalog"
	"skein/planner"
	"skein/sql"
	"skein/sqlstate"
)

// These tests check the shape of plans. e2e/testdata/slt/incremental_views.slt checks their rows.

// tables has t1 to t9, each with the key id and the nullable columns k and n. It applies itself to each, unless it is nil.
type tables func(*catalog.Table)

func (alter tables) Table(_ context.Context, _, name string) (*catalog.Table, error) {
	t := &catalog.Table{ID: catalog.TableID(name[1] - '0'), Schema: "public", Name: name, PrimaryKey: []int{0}, Columns: []catalog.Column{
		{Name: "id", Type: catalog.Integer}, {Name: "k", Type: catalog.Integer, Nullable: true}, {Name: "n", Type: catalog.BigInt, Nullable: true},
	}}
	if alter != nil {
		alter(t)
	}
	return t, nil
}

func (tables) TableNames(context.Context, string) []string { return nil }

func bound(t *testing.T, text string, in tables) planner.Node {
	t.Helper()
	parsed, err := sql.Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	b, err := sql.Bind(t.Context(), parsed[0], in, nil)
	if err != nil {
		t.Fatal(err)
	}
	return b.Statement.(*sql.Query).Node
}

func analyzed(t *testing.T, text string, in tables) *View {
	t.Helper()
	v, err := Analyze(bound(t, text, in))
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return v
}

// inputsFor returns a refresh from timestamp 1 to 2, without changes.
func inputsFor(v *View) Inputs {
	in := Inputs{From: 1, To: 2, Changes: map[catalog.TableID]Changes{}, View: &catalog.Table{ID: 100, Name: "view"}}
	in.State = &catalog.Table{ID: 101, Name: "state", Columns: append([]catalog.Column{{Name: "stage", Type: catalog.Integer}}, v.StateColumns()...)}
	for _, f := range planner.OutputFields(v.root) {
		in.View.Columns = append(in.View.Columns, catalog.Column{Name: f.Name, Type: f.Type, Nullable: true})
	}
	return in
}

// incremental returns the optimized plan for changes of some tables.
func incremental(t *testing.T, text string, changed ...catalog.TableID) planner.Node {
	t.Helper()
	return incrementalFor(t, text, Changes{Inserts: 5, Deletes: 5}, changed...)
}

func incrementalFor(t *testing.T, text string, changes Changes, changed ...catalog.TableID) planner.Node {
	t.Helper()
	v := analyzed(t, text, nil)
	in := inputsFor(v)
	for _, id := range changed {
		in.Changes[id] = changes
	}
	n, err := planner.Optimize(v.Incremental(in), nil)
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return n
}

// snapshots lists the scans of sources that read more than changes.
func snapshots(n planner.Node) (names []string) {
	if scan, ok := n.(*planner.Scan); ok && scan.Table.AsOf != 0 && scan.Table.ChangesAfter == 0 {
		return []string{scan.Table.Name}
	}
	for _, in := range n.Inputs() {
		names = append(names, snapshots(in)...)
	}
	slices.Sort(names)
	return names
}

func TestDifferencesReadNoSnapshotOfTheChangedTable(t *testing.T) {
	for text, want := range map[string][]string{
		"SELECT k, count(*), sum(n), avg(n) FILTER (WHERE id > 1) FROM t1 GROUP BY k":          nil,
		"SELECT k, avg(n) FROM t1 GROUP BY ROLLUP (k)":                                         nil,
		"SELECT DISTINCT n::float8 FROM t1":                                                    nil,
		"SELECT max(n) FROM (SELECT sum(n) AS n FROM t1 GROUP BY k) s":                         nil,
		"SELECT t3.n, count(*) FROM t1, t2, t3 WHERE t1.k = t2.id AND t2.k = t3.id GROUP BY 1": {"t2", "t3"},
		"SELECT t1.n, t2.n FROM t1 LEFT JOIN t2 USING (k)":                                     {"t2"},
	} {
		if got := snapshots(incremental(t, text, 1)); !slices.Equal(got, want) {
			t.Errorf("%s reads %v, want %v", text, got, want)
		}
	}
}

func TestInsertsReadNoSnapshot(t *testing.T) {
	for _, text := range []string{
		"SELECT DISTINCT ON (k) * FROM t1 ORDER BY k, n DESC",
		"SELECT * FROM (SELECT *, rank() OVER (PARTITION BY k ORDER BY n) AS r FROM t1) s WHERE r <= 3",
		"SELECT k, sum(n), min(n), arg_max(n, id), last(n ORDER BY id), count(DISTINCT n) FROM t1 GROUP BY k",
		"SELECT k, max(n) FROM t1 GROUP BY ROLLUP (k)",
		"SELECT k, rank() OVER (ORDER BY sum(n)) FROM t1 GROUP BY k ORDER BY 2 LIMIT 3",
		"TABLE t1 ORDER BY n LIMIT 3 OFFSET 2",
		"TABLE t1 ORDER BY n FETCH FIRST 3 ROWS WITH TIES",
	} {
		if got := snapshots(incrementalFor(t, text, Changes{Inserts: 5}, 1)); got != nil {
			t.Errorf("%s reads %v", text, got)
		}
	}
}

func TestRelease05(t *testing.T) {
	for _, text := range []string{"TABLE t1 OFFSET 1", "SELECT sum(n) OVER () FROM t1", "SELECT 'today'::date + k FROM t1"} {
		analyzed(t, text, nil)
		if _, err := AnalyzeAsRelease05(bound(t, text, nil)); sqlstate.CodeOf(err) != sqlstate.FeatureNotSupported {
			t.Errorf("%s: got %v, want a refusal", text, err)
		}
	}
	for text, sameState := range map[string]bool{
		"SELECT k, sum(n) FROM t1 GROUP BY k":            true,
		"SELECT k, max(n), median(n) FROM t1 GROUP BY k": true,
		"SELECT k, max(n) FROM t1 GROUP BY k":            false,
		"SELECT count(DISTINCT n) FROM t1":               false,
		"SELECT DISTINCT ON (k) * FROM t1 ORDER BY k, n": false,
	} {
		old, err := AnalyzeAsRelease05(bound(t, text, nil))
		if err != nil || (old.Fingerprint() == analyzed(t, text, nil).Fingerprint()) != sameState {
			t.Errorf("%s: want the same fingerprint: %t; error: %v", text, sameState, err)
		}
	}
}

func TestRestrictionReachesTheScan(t *testing.T) {
	var restricts func(n planner.Node) bool
	restricts = func(n planner.Node) bool {
		j, ok := n.(*planner.Join)
		return ok && j.Kind == planner.SemiJoin && !j.On[0].NullSafe && readsOneTable(j.Left) && slices.Contains(snapshots(j.Left), "t1") ||
			slices.ContainsFunc(n.Inputs(), restricts)
	}
	for _, text := range []string{
		"SELECT t1.n, t2.n, t3.n FROM t1 LEFT JOIN t3 USING (id) LEFT JOIN t2 ON t1.k = t2.id",
		"SELECT t1.k, median(t2.n) FROM t2 LEFT JOIN t1 USING (id) GROUP BY 1",
		"SELECT rank() OVER (PARTITION BY k ORDER BY n) FROM (TABLE t1 UNION ALL TABLE t2) s",
	} {
		if n := incremental(t, text, 2); !restricts(n) {
			t.Errorf("%s:\n%s", text, planner.ExplainLite(n))
		}
	}
}

func TestEightJoinsStaySmall(t *testing.T) {
	for kind, most := range map[string]int{"INNER": 44, "LEFT": 60, "RIGHT": 120, "FULL": 180} {
		text := "SELECT t1.n, t9.n FROM t1"
		for i := 2; i <= 9; i++ {
			text += fmt.Sprintf(" %s JOIN t%d ON t%d.k = t%d.id", kind, i, i-1, i)
		}
		if got := len(snapshots(incremental(t, text, 1, 2, 3, 4, 5, 6, 7, 8, 9))); got > most {
			t.Errorf("%s joins have %d scans, want at most %d", kind, got, most)
		}
	}
}

func TestRefusalsNameThePart(t *testing.T) {
	doubling := "WITH c0 AS (TABLE t1)"
	for i := range 11 {
		doubling += fmt.Sprintf(", c%d AS (TABLE c%d UNION ALL TABLE c%d)", i+1, i, i)
	}
	for text, part := range map[string]string{
		"SELECT gen_random_uuid() FROM t1":                        "gen_random_uuid()",
		"SELECT array_agg(k) FROM (TABLE t1 ORDER BY n) s":        "array_agg()",
		"WITH RECURSIVE s(n) AS (SELECT 1 UNION TABLE s) TABLE s": `recursive query "s"`,
		doubling + " TABLE c11":                                   "more than 1024 times",
	} {
		if _, err := Analyze(bound(t, text, nil)); sqlstate.CodeOf(err) != sqlstate.FeatureNotSupported || !strings.Contains(err.Error(), part) {
			t.Errorf("%s: got %v, want a refusal of %s", text, err, part)
		}
	}
}

func TestFingerprint(t *testing.T) {
	const text = "SELECT a.k, sum(b.n) FROM t1 a(id, k, n) JOIN t2 b(id, k, n) USING (id) WHERE b.n > 1 GROUP BY 1"
	want := analyzed(t, text, nil).Fingerprint()
	for name, c := range map[string]struct {
		alter tables
		same  bool
	}{
		"renames":       {func(t *catalog.Table) { t.Name, t.Columns[1].Name = "other", "other" }, true},
		"a new column":  {func(t *catalog.Table) { t.Columns = append(t.Columns, catalog.Column{Name: "z", Type: catalog.Text}) }, true},
		"another table": {func(t *catalog.Table) { t.ID += 10 }, false},
		"NOT NULL":      {func(t *catalog.Table) { t.Columns[1].Nullable = false }, false},
		"no key":        {func(t *catalog.Table) { t.PrimaryKey = nil }, false},
	} {
		if same := analyzed(t, text, c.alter).Fingerprint() == want; same != c.same {
			t.Errorf("%s: the fingerprint is the same: %t, want %t", name, same, c.same)
		}
	}
	for from, to := range map[string]string{"> 1": "> 2", ">": "<", "sum": "max", "a.k": "b.k", "USING (id)": "USING (k)"} {
		if analyzed(t, strings.Replace(text, from, to, 1), nil).Fingerprint() == want {
			t.Errorf("%s in place of %s keeps the fingerprint", to, from)
		}
	}
}
