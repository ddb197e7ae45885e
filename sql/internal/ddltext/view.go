package ddltext

import (
	"fmt"
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/base/sqllex"
	"skein/internal/schema/tableoption"
	"skein/internal/semantics"
	"skein/sql/parse"
)

// FormatViewQuery returns a query that has the result of a view, written with the
// current names of its sources. relation finds a source by its id.
func FormatViewQuery(v *catalog.Table, relation func(catalog.TableID) *catalog.Table) string {
	return viewQuery(v, relation, onDefaultPath)
}

// onDefaultPath reports whether the default search path has the schema of a relation.
func onDefaultPath(t *catalog.Table) bool {
	return t.Schema == catalog.DefaultSchema || t.Temporary != nil
}

// viewQuery is like FormatViewQuery. bare reports whether a relation needs no schema.
func viewQuery(v *catalog.Table, relation func(catalog.TableID) *catalog.Table, bare func(*catalog.Table) bool) string {
	query := currentQuery(v.View, relation, bare)
	if list := viewColumnList(v); list != "" && !(hasUnstableNames(v.View) && strings.HasSuffix(query, ") AS "+QuoteIdent(v.Name)+list)) {
		text, rules := semantics.Cut(query)
		return semantics.Mark("SELECT * FROM ("+text+") AS "+QuoteIdent(v.Name)+list, rules)
	}
	return query
}

// FormatCreateView returns the statement that creates a view or materialized view, and those of its indexes.
func FormatCreateView(v *catalog.Table, relation func(catalog.TableID) *catalog.Table) string {
	return createView(v, currentQuery(v.View, relation, onDefaultPath))
}

func createView(v *catalog.Table, query string) string {
	kind, name := strings.ToUpper(string(v.Kind())), QuoteIdent(v.Schema)+"."+QuoteIdent(v.Name)
	if v.Temporary != nil {
		kind, name = "TEMPORARY VIEW", QuoteIdent(v.Name)
	}
	var out strings.Builder
	fmt.Fprintf(&out, "CREATE %s %s%s AS %s", kind, name, viewColumnList(v)+formatWith(tableoption.OfView(v)), query)
	formatCreateIndexes(&out, v, name)
	return out.String()
}

// viewColumnList is "" if the columns have the names that the query gives them.
func viewColumnList(v *catalog.Table) string {
	if slices.EqualFunc(v.Columns, v.View.Outputs, func(c catalog.Column, name string) bool { return c.Name == name }) && !hasUnstableNames(v.View) {
		return ""
	}
	names := make([]string, len(v.Columns))
	for i, c := range v.Columns {
		names[i] = QuoteIdent(c.Name)
	}
	return " (" + strings.Join(names, ", ") + ")"
}

// hasUnstableNames reports whether a column may be named by the text of an expression in which printing qualifies or
// renames a relation, a function or a type.
func hasUnstableNames(v *catalog.View) bool {
	return semantics.Marked(v.Query).Has(semantics.PreserveNames) && slices.ContainsFunc(v.Outputs, func(name string) bool {
		return strings.Contains(name, "(") && (len(v.Objects) > 0 || mentions(name, "from"))
	})
}

// currentQuery replaces each name of a table or view by an equivalent FROM entry.
func currentQuery(view *catalog.View, relation func(catalog.TableID) *catalog.Table, bare func(*catalog.Table) bool) string {
	var out strings.Builder
	view, last := withLakeColumns(withoutTableForms(view, relation)), 0
	for i := range view.Sources {
		source := &view.Sources[i]
		t := relation(source.Table)
		if t == nil {
			t = &catalog.Table{Schema: source.Schema, Name: source.Name, System: true}
		}
		before := view.Query[last:source.Offset]
		for _, keyword := range [][2]string{{"only", ""}, {"table", "SELECT * FROM "}} { // These keywords accept only a table name, not a subquery.
			if trimmed := strings.TrimRight(before, " \t\r\n"); strings.HasSuffix(strings.ToLower(trimmed), keyword[0]) && !strings.Contains(before, "--") {
				before = trimmed[:len(trimmed)-len(keyword[0])] + keyword[1]
			}
		}
		out.WriteString(before + fromEntry(source, t, view.Query, bare(t) && !hiddenByWith(view.Query, t)))
		last = source.Offset + nameLength(view.Query[source.Offset:])
	}
	return parse.FromStorage(out.String() + view.Query[last:])
}

// hiddenByWith reports whether a query has a WITH query with the name of a permanent relation.
func hiddenByWith(query string, t *catalog.Table) bool {
	if t.Temporary != nil || !mentions(query, "with") {
		return false
	}
	statements, err := parse.Stored(query)
	return err != nil || slices.ContainsFunc(parse.FindAll[*pgquery.CommonTableExpr](statements[0].Tree), func(c *pgquery.CommonTableExpr) bool {
		return strings.EqualFold(c.Ctename, t.Name)
	})
}

// readsUnnamedColumns reports whether a query may read a new column without naming it, although it does not read all columns.
func readsUnnamedColumns(query string) bool {
	return slices.ContainsFunc([]string{"natural", "exclude", "columns", "pivot", "unpivot"}, func(word string) bool { return mentions(query, word) }) ||
		strings.Contains(query, "*") && mentions(query, "replace")
}

// nameLength is the length of the qualified name with which text begins.
func nameLength(text string) int {
	lexer := sqllex.New(text)
	for {
		if part := lexer.Next(); lexer.Next().Text != "." {
			return part.End()
		}
	}
}

// fromEntry writes t as a FROM entry for a view's query. A subquery restores the original columns if they have changed
// in a way that could affect the query.
func fromEntry(source *catalog.ViewSource, t *catalog.Table, query string, bare bool) string {
	entry := QuoteIdent(t.Name)
	if !bare {
		entry = QuoteIdent(t.Schema) + "." + entry
	}
	if t.System {
		return entry
	}
	var list []string
	changed, star := false, true
	for i, c := range source.Columns {
		at, item := c.Ordinal(t), QuoteIdent(c.Name)
		switch {
		case at < 0:
			item = "NULL AS " + item
		case t.Columns[at].Name != c.Name:
			item, changed = QuoteIdent(t.Columns[at].Name)+" AS "+item, true
		}
		if !c.Used() && len(t.ACL.ColumnGrants()) > 0 { // A reader may lack SELECT on the unused column.
			item = "NULL AS " + QuoteIdent(c.Name)
		}
		list, changed, star = append(list, item), changed || at != i, star && c.Used()
	}
	for _, added := range t.Columns[min(len(list), len(t.Columns)):] {
		changed = changed || star || mentions(query, added.Name) || readsUnnamedColumns(query)
	}
	if changed {
		entry = "(SELECT " + strings.Join(list, ", ") + " FROM " + entry + ")"
	}
	if !source.Aliased && (changed || t.Name != source.Name) {
		entry += " AS " + QuoteIdent(source.Name)
	}
	return entry
}

// mentions reports whether a query has a word, in any case.
func mentions(query, word string) bool { return countMentions(query, word) > 0 }

func countMentions(query, word string) (n int) {
	lexer := sqllex.New(query)
	for t := lexer.Next(); t.Kind != sqllex.EOF; t = lexer.Next() {
		if strings.EqualFold(t.Text, word) || t.Kind == sqllex.QuotedName && strings.EqualFold(t.Text, sqllex.QuoteName(word)) {
			n++
		}
	}
	return n
}
