package ddltext

import (
	"fmt"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/base/sqllex"
	"skein/sql/internal/querybind"
)

// IndexElement describes one column or expression of an index's key.
type IndexElement struct {
	// SQL is the element as CREATE INDEX takes it.
	SQL string
	// Name is that of the column or function, or "expr".
	Name string
	// Ordinal is that of the column, or -1 for an expression.
	Ordinal int
}

// IndexElements lists the key of an index.
func IndexElements(t *catalog.Table, x catalog.Index) (list []IndexElement) {
	if !x.Computed() {
		for _, at := range t.Ordinals(x.Columns) {
			list = append(list, IndexElement{QuoteIdent(t.Columns[at].Name), t.Columns[at].Name, at})
		}
	}
	for _, text := range x.Parts {
		element := IndexElement{"(" + text + ")", "expr", -1}
		_, n, _ := querybind.ParseStored(text) // Any text is valid in parentheses, so a parse error does not matter.
		if fields := n.GetColumnRef().GetFields(); len(fields) == 1 {
			name := fields[0].GetString_().GetSval()
			element = IndexElement{text, name, t.Column(name)}
		} else if f := n.GetFuncCall(); f.GetFuncformat() == pgquery.CoercionForm_COERCE_EXPLICIT_CALL {
			element.SQL, element.Name = text, f.Funcname[len(f.Funcname)-1].GetString_().GetSval()
		} else if n.GetCoalesceExpr() != nil {
			element.SQL, element.Name = text, "coalesce"
		}
		list = append(list, element)
	}
	return list
}

// FormatIndexKey writes the end of a CREATE INDEX: the key, its options, and the predicate if there is one.
func FormatIndexKey(t *catalog.Table, x catalog.Index) string {
	var list []string
	for i, element := range IndexElements(t, x) {
		list = append(list, element.SQL+FormatKeyOptions(x.Options.Key(i)))
	}
	key := "(" + strings.Join(list, ", ") + ")" + FormatIndexOptions(t, x.Options)
	if x.Where != "" {
		key += " WHERE (" + x.Where + ")"
	}
	return key
}

// FormatKeyOptions writes the clauses after one part of a key, without those that are implied.
func FormatKeyOptions(k catalog.KeyOptions) (out string) {
	if k.Collation != "" {
		out += " COLLATE " + QuoteIdent(k.Collation)
	}
	if k.Class != "" {
		out += " " + k.Class
	}
	if k.Parameters != "" {
		out += " (" + k.Parameters + ")"
	}
	switch {
	case k.Descending && k.NullsFirst:
		out += " DESC"
	case k.Descending:
		out += " DESC NULLS LAST"
	case k.NullsFirst:
		out += " NULLS FIRST"
	}
	return out
}

// FormatIndexOptions writes the clauses INCLUDE and WITH.
func FormatIndexOptions(t *catalog.Table, o catalog.IndexOptions) (out string) {
	if len(o.Include) > 0 {
		out = " INCLUDE (" + ColumnNames(t, t.Ordinals(o.Include)) + ")"
	}
	if len(o.Storage) > 0 {
		out += " WITH (" + FormatParameters(o.Storage) + ")"
	}
	return out
}

// FormatParameters writes a list of name=value with PostgreSQL's quotes.
func FormatParameters(list []string) string {
	var parameters []string
	for _, parameter := range list {
		name, value, _ := strings.Cut(parameter, "=")
		if !sqllex.IsPlain(value) || sqllex.QuoteIfNeeded(value) != value {
			value = sqllex.QuoteString(value)
		}
		parameters = append(parameters, name+"="+value)
	}
	return strings.Join(parameters, ", ")
}

// formatCreateIndexes writes a statement, after a semicolon, for each index that is no constraint.
func formatCreateIndexes(out *strings.Builder, t *catalog.Table, table string) {
	for _, x := range t.Indexes {
		kind := "INDEX"
		if x.Unique {
			kind = "UNIQUE INDEX"
		}
		method := ""
		if x.Options.Method != "" {
			method = "USING " + x.Options.Method + " "
		}
		if !x.Constraint {
			fmt.Fprintf(out, ";\nCREATE %s %s ON %s %s", kind, QuoteIdent(x.Name), table, method+FormatIndexKey(t, x))
		}
	}
}
