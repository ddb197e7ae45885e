package ddltext

import (
	"slices"
	"strings"

	"skein/catalog"
	"skein/internal/semantics"
	"skein/sql/internal/querybind"
)

// Redefinition returns the stored form of a query that defines a view again, on the default search path, after its sources
// were replaced. c has the former sources.
//
// If successor is nil, a star stands for the columns that its source will have. Otherwise the query sees only the former
// columns. successor then returns the present form of a source, or nil if there is none.
func Redefinition(c querybind.StoredCatalog, stored *catalog.Table, successor func(*catalog.Table) *catalog.Table) string {
	v := WithObjectNames(stored, c.Object)
	text, _ := semantics.Cut(currentQuery(v.View, func(id catalog.TableID) *catalog.Table {
		t := c.Relation(id)
		if t == nil {
			return nil
		}
		var next *catalog.Table
		if successor != nil {
			next = successor(t)
		}
		return asSource(stored.View, t, next)
	}, onDefaultPath))
	if names := givenNames(v); names != nil {
		text = "SELECT * FROM (" + text + ") AS " + QuoteIdent(v.Name) + " (" + strings.Join(names, ", ") + ")"
	}
	d, active := storedQuery(c, stored.View, nil), c.Version
	if maySubscriptJSON(stored.View) { // The column may come back as a list, whose subscripts count from 1 in a later version.
		active = semantics.VersionOf(d.text)
	}
	return semantics.Mark(text, withActiveVersion(d, withDuckDBSwitches(d), active))
}

// maySubscriptJSON reports whether a query has a bracket, and uses a column with JSON.
func maySubscriptJSON(v *catalog.View) bool {
	hasJSON := func(c catalog.ViewColumn) bool { return strings.Contains(c.Type, "json") }
	usesJSON := func(s catalog.ViewSource) bool { return slices.ContainsFunc(s.Columns, hasJSON) }
	return strings.Contains(v.Query, "[") && slices.ContainsFunc(v.Sources, usesJSON)
}

// withActiveVersion returns some behaviors of a definition with the active version, if that makes no difference to it yet.
// Otherwise they get the definition's own version. It records only the version that it needs, and other columns may need more.
func withActiveVersion(d *definition, behaviors semantics.Set, active int) semantics.Set {
	own := semantics.VersionOf(d.text)
	if active <= own {
		return behaviors.WithVersion(own)
	}
	latest := settings{behaviors | semantics.DuckDBExpressions, d.own.zone} // The casts of version 7 extend that switch.
	if !d.meansTheSame(latest) {
		latest.behaviors = behaviors
	}
	if d.under(d.own).err != nil || d.dependsOnVersion(latest, active) {
		return behaviors.WithVersion(own)
	}
	return latest.behaviors.WithVersion(active)
}

// givenNames returns the names of a view's columns up to the last one that is not from its query.
func givenNames(v *catalog.Table) (names []string) {
	given := 0
	for i, c := range v.Columns {
		if names = append(names, QuoteIdent(c.Name)); i >= len(v.View.Outputs) || c.Name != v.View.Outputs[i] {
			given = i + 1
		}
	}
	if given == 0 {
		return nil
	}
	return names[:given]
}

// withDuckDBSwitches returns the behaviors of a definition, and those of DuckDB that make no difference to it yet. A definition
// stores only the switches that it needs, and other columns may need more.
func withDuckDBSwitches(d *definition) semantics.Set {
	all := d.own
	for _, behaviors := range []semantics.Set{semantics.PreserveNames, semantics.DuckDBDialect, semantics.FloatDivision} {
		wider := all
		wider.behaviors |= behaviors
		if d.meansTheSame(wider) {
			all = wider
		}
	}
	return all.behaviors
}

// asSource returns the descriptor for which currentQuery must write a source t of a view. It has the columns of next, with the
// ids by which the view knows them, and then the used columns that next lacks. If next is nil, it has those that the view knows.
func asSource(v *catalog.View, t, next *catalog.Table) *catalog.Table {
	var known []catalog.Column
	used := map[string]bool{}
	for i, c := range t.Columns {
		c.ID = t.ColumnID(i)
		for _, source := range v.Sources {
			at := slices.IndexFunc(source.Columns, func(was catalog.ViewColumn) bool { return was.Ordinal(t) == i })
			if source.Table != t.ID || at < 0 {
				continue
			}
			if _, listed := used[c.Name]; !listed {
				known = append(known, c)
			}
			used[c.Name] = used[c.Name] || source.Columns[at].Used()
		}
	}
	out := &catalog.Table{Schema: t.Schema, Name: t.Name, Temporary: t.Temporary, Columns: known}
	if next == nil {
		return out
	}
	out.Columns = nil
	for _, c := range next.Columns {
		c.ID = -1 // No view knows this id.
		if at := slices.IndexFunc(known, func(was catalog.Column) bool { return was.Name == c.Name }); at >= 0 {
			c.ID = known[at].ID
		}
		out.Columns = append(out.Columns, c)
	}
	for _, c := range known {
		if used[c.Name] && next.Column(c.Name) < 0 {
			out.Columns = append(out.Columns, c)
		}
	}
	return out
}
