// Package formerfiles makes the stored queries of release 0.5 keep the types that it gave to the columns of files.
//
// Release 0.6 infers TIME for text such as 21:19, and lets // truncate a uint64. Neither release recorded which of them
// made a definition. The finalization and a restore can still tell, and record semantics.Release05 with this package.
//
// The meta group's state machine calls it, so its results must never change.
package formerfiles

import (
	"regexp"
	"slices"
	"strings"

	"skein/catalog"
	"skein/internal/base/sqllex"
	"skein/internal/semantics"
)

// readers are the functions of release 0.5 that read files which may have times of day or a uint64.
var readers = strings.Fields("read_csv read_csv_auto read_json read_json_auto read_ndjson read_ndjson_auto read_files read_parquet parquet_scan")

// beforeEntries are the words that precede a FROM entry.
var beforeEntries = strings.Fields("from join table pivot unpivot")

// path matches a quoted string that has a folder or an extension.
var path = regexp.MustCompile(`[\w*]/|/[\w*]|[\w*]\.[A-Za-z]\w*['$]`)

// MayBeFormer reports whether release 0.5 could have stored some SQL.
func MayBeFormer(stored string) bool {
	return !semantics.Marked(stored).Has(semantics.DuckDBExpressions | semantics.Versions)
}

// Affects reports whether a query that release 0.5 has stored may mean something else to release 0.6 because of its files.
func Affects(stored string) bool {
	infersTimes := semantics.Marked(stored).Has(semantics.DuckDBFiles)
	return MayBeFormer(stored) && (infersTimes || HasQuotient(stored)) && mayReadFiles(stored)
}

// HasQuotient reports whether a query has the operator //, or the function that stands for it.
func HasQuotient(query string) bool {
	lexer := sqllex.New(query)
	for t := lexer.Next(); t.Kind != sqllex.EOF; t = lexer.Next() {
		if t.Kind == sqllex.Operator && strings.Contains(t.Text, "//") || strings.EqualFold(t.Text, "divide") {
			return true
		}
	}
	return false
}

// mayReadFiles goes by the tokens, because the meta group has no parser. A record in a query without files has no effect.
func mayReadFiles(query string) bool {
	before, hasFrom, lexer := "", false, sqllex.New(query)
	for t := lexer.Next(); t.Kind != sqllex.EOF; t = lexer.Next() {
		if t.Text == "(" && slices.Contains(readers, strings.Trim(before, `"`)) {
			return true
		}
		isQuoted := t.Kind == sqllex.String || t.Kind == sqllex.QuotedName
		startsEntry := slices.Contains(beforeEntries, before)
		mayContinueList := hasFrom && (before == "," || before == "(")
		if t.Kind == sqllex.String && startsEntry || isQuoted && (startsEntry || mayContinueList) && path.MatchString(t.Text) {
			return true
		}
		before = strings.ToLower(t.Text)
		hasFrom = hasFrom || before == "from"
	}
	return false
}

// Relation returns a relation of release 0.5 with the record in its query and its policies. The result is t if none needs it.
func Relation(t *catalog.Table) *catalog.Table {
	out, changed := *t, false
	record := func(v *catalog.View) *catalog.View {
		marked := query(v)
		changed = changed || marked != v
		return marked
	}
	if t.View != nil {
		out.View = record(t.View)
	}
	if t.RowSecurity != nil {
		out.RowSecurity = new(*t.RowSecurity)
		out.RowSecurity.Policies = slices.Clone(t.RowSecurity.Policies)
		for i, p := range t.RowSecurity.Policies {
			out.RowSecurity.Policies[i] = p.MapConditions(record)
		}
	}
	if !changed {
		return t
	}
	return &out
}

// Object is Relation for a function or a type.
func Object(o *catalog.Object) *catalog.Object {
	if o.Function == nil || !Affects(o.Function.Body.Query) {
		return o
	}
	out, f := *o, *o.Function
	f.Body = *query(&f.Body)
	f.Qualifiers = shifted(f.Qualifiers, len(f.Body.Query)-len(o.Function.Body.Query), itself)
	out.Function = &f
	return &out
}

// query adds the record, which moves all names in the text.
func query(v *catalog.View) *catalog.View {
	if !Affects(v.Query) {
		return v
	}
	out := *v
	out.Query = semantics.Mark(v.Query, semantics.Marked(v.Query).WithVersion(semantics.Release05))
	by := len(out.Query) - len(v.Query)
	out.Sources = shifted(v.Sources, by, func(s *catalog.ViewSource) *int { return &s.Offset })
	out.Objects = shifted(v.Objects, by, func(u *catalog.ObjectUse) *int { return &u.Offset })
	out.Lakes = shifted(v.Lakes, by, func(s *catalog.LakeSource) *int { return &s.Offset })
	out.RowColumns = shifted(v.RowColumns, by, itself)
	return &out
}

func shifted[T any](list []T, by int, offset func(*T) *int) []T {
	list = slices.Clone(list)
	for i := range list {
		*offset(&list[i]) += by
	}
	return list
}

func itself(offset *int) *int { return offset }
