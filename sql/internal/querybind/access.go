package querybind

import (
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/privilege"
	"skein/internal/semantics"
	"skein/sql/internal/syntax"
	"skein/sql/parse"
)

// Require checks privileges on a whole relation, or on files if t is nil.
func (b *Resolver) Require(t *catalog.Table, wanted privilege.Set, location int32) error {
	access := b.Env.Access.Privileges
	if access == nil || wanted == 0 {
		return nil
	}
	return b.asReader(t, location, func(view *catalog.Table) error { return access.Require(t, wanted, view) })
}

// asReader runs a privilege check for each role that must pass it. The argument of check is the view whose owner is
// checked, or nil for the session's role. A view reads with the privileges of its owner. EXPLAIN shows statistics of
// the tables beneath a view, so it needs the privileges of the session's role too. Beneath a SECURITY DEFINER function it
// hides the statistics instead, except those of files, for which t is nil.
func (b *Resolver) asReader(t *catalog.Table, location int32, check func(view *catalog.Table) error) error {
	if b.resolving && t == nil {
		return b.Unsupported(location, "reading files in a body that check_function_bodies has left unresolved").WithHint("Run CREATE OR REPLACE FUNCTION again.")
	}
	if b.skipsChecks() && t != nil { // Binding itself reads files.
		return nil
	}
	if view := b.view; view != nil && view.View != nil {
		if err := check(view.View); err != nil || !b.Explaining || b.definer != nil && t != nil {
			return b.WithLocation(err, location)
		}
	}
	return b.WithLocation(check(nil), location)
}

// RequireTarget checks privileges on the table that a statement changes. It adds SELECT if one
// of the clauses may name a column of that table.
func (b *Resolver) RequireTarget(t *catalog.Table, r *pgquery.RangeVar, wanted privilege.Set, clauses ...*pgquery.Node) error {
	names := []string{t.Name, t.Schema, TempSchema, r.Alias.GetAliasname()}
	for i := range t.Columns {
		names = append(names, t.Columns[i].Name)
	}
	for _, clause := range clauses {
		if clause == nil {
			continue
		}
		if _, all := isStar(clause.GetResTarget().GetVal()); all {
			wanted |= privilege.Select
		}
		for _, keyword := range syntax.ValueKeywords(clause) {
			if b.Semantics.Has(semantics.KeywordColumns) && spelledAs(syntax.ValueKeyword(keyword), names) != "" {
				wanted |= privilege.Select
			}
		}
		for _, ref := range parse.FindAll[*pgquery.ColumnRef](clause) {
			first := ref.Fields[0].GetString_()
			if first != nil && slices.ContainsFunc(names, func(name string) bool { return strings.EqualFold(name, first.Sval) }) {
				wanted |= privilege.Select
			}
		}
	}
	return b.RequireColumns(t, wanted, r.Location)
}
