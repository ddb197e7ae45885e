package querybind

import (
	"context"
	"slices"
	"testing"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/sql/parse"
	"skein/sqlstate"
)

// oneTable is a catalog with the table t (a, b).
type oneTable struct{}

func (oneTable) Table(_ context.Context, _, name string) (*catalog.Table, error) {
	if name != "t" {
		return nil, nil
	}
	columns := []catalog.Column{{Name: "a", Type: catalog.Integer}, {Name: "b", Type: catalog.Text}}
	return &catalog.Table{ID: 1, Schema: catalog.DefaultSchema, Name: name, Columns: columns}, nil
}

func (oneTable) TableNames(context.Context, string) []string { return []string{"t"} }

func newBinder(t *testing.T, text string) (*Binder, *pgquery.SelectStmt) {
	t.Helper()
	statements, err := parse.Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	return New(t.Context(), statements[0], Session{}, oneTable{}, nil), statements[0].Tree.GetSelectStmt()
}

// Package bind goes on with the same Binder after a query, even after one that has failed.
func TestQueryLeavesNoNamesBehind(t *testing.T) {
	for text, want := range map[string]sqlstate.Code{
		"WITH w AS (SELECT a FROM t) SELECT (SELECT max(w.a) FROM t WHERE t.a = w.a GROUP BY b) FROM w": sqlstate.GroupingError,
		"WITH w AS (SELECT a FROM t) SELECT (SELECT (SELECT z)) FROM w":                                 sqlstate.UndefinedColumn,
		"WITH w AS (SELECT a FROM v), v AS (SELECT 1 AS a) SELECT a FROM w":                             sqlstate.UndefinedTable,
	} {
		b, query := newBinder(t, text)
		if _, err := b.SelectStmt(query, nil); sqlstate.CodeOf(err) != want {
			t.Errorf("%s: %v, want code %s", text, err, want)
		}
		if len(b.CTEs.visible) > 0 || b.Scalar.Columns.frame != nil {
			t.Errorf("%s: a WITH query or an outer scope is still visible", text)
		}
	}
}

func TestUnionCountsItsLargestBranch(t *testing.T) {
	b, query := newBinder(t, "SELECT 1 FROM t UNION ALL SELECT 1 FROM t, t u, t v UNION ALL SELECT 1 FROM t, t u")
	if _, err := b.SelectStmt(query, nil); err != nil {
		t.Fatal(err)
	}
	if want := (refBudget{refs: 3, unionRefs: 3}); b.budget != want {
		t.Errorf("the budget is %+v, want %+v", b.budget, want)
	}
}

func TestOnlyLimitsWithParametersAreDeferred(t *testing.T) {
	b, query := newBinder(t, "SELECT a FROM (SELECT a FROM t LIMIT 5) s LIMIT $1")
	if _, err := b.SelectStmt(query, nil); err != nil || len(b.Limits.Deferred) != 1 {
		t.Errorf("%d limits are deferred, %v", len(b.Limits.Deferred), err)
	}
}

func TestNewViewRecordsWhatItReads(t *testing.T) {
	b, _ := newBinder(t, "SELECT 1")
	view := &ViewScope{Defining: true}
	if _, err := b.ViewQuery("SELECT (SELECT b) FROM t", view); err != nil {
		t.Fatal(err)
	}
	if len(view.Sources) != 1 || b.Resolver.view != nil {
		t.Fatalf("the sources are %+v, and the Resolver is in view %+v", view.Sources, b.Resolver.view)
	}
	if used := slices.IndexFunc(view.Sources[0].Columns, func(c catalog.ViewColumn) bool { return c.Type != "" }); used != 1 {
		t.Errorf("the first used column is %d, want 1", used)
	}
}
