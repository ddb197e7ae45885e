package querybind

import (
	"fmt"
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/internal/base/sqllex"
	"skein/internal/semantics"
	"skein/sql/internal/syntax"
)

// mayBeName reports whether a keyword such as user may stand for a name in the text that is being bound. It never
// does in stored SQL, which has quoted such names. Only a macro has not, because each call resolves its names.
func (b *ExprBinder) mayBeName(word string) bool {
	if b.names.inMacro() {
		return b.Semantics.Has(semantics.DuckDBExpressions)
	}
	if slices.Contains(b.FunctionKeywords, word) {
		return false
	}
	if view := b.names.view; view != nil {
		return b.KeywordsInBody && view.Defining && !b.names.resolving
	}
	return b.Semantics.Has(semantics.KeywordColumns)
}

// keywordAsName returns the reference to one of some names if n is a keyword that stands for it, and otherwise n.
func (b *ExprBinder) keywordAsName(n *pgquery.Node, names []string) *pgquery.Node {
	if name := spelledAs(syntax.ValueKeyword(n), names); name != "" && b.mayBeName(syntax.ValueKeyword(n)) {
		return syntax.AsName(b.Reporter, n, name)
	}
	return n
}

// spelledAs returns the one of some names that is a word in any case, or "". The word's own spelling comes first.
func spelledAs(word string, names []string) string {
	if word == "" || slices.Contains(names, word) {
		return word
	}
	if at := slices.IndexFunc(names, func(name string) bool { return strings.EqualFold(name, word) }); at >= 0 {
		return names[at]
	}
	return ""
}

// resolveKeyword returns a column reference if n is a keyword that stands for a visible name, and otherwise n. Outside
// DuckDB's dialect, a column that the keyword hides causes a notice.
func (b *ExprBinder) resolveKeyword(n *pgquery.Node, c *ExprContext) *pgquery.Node {
	word := syntax.ValueKeyword(n)
	if word == "" || c.noColumns != "" {
		return n
	}
	contexts := []*ExprContext{c}
	for f := b.Columns.frame; f != nil && f.context != nil; f = f.outer {
		contexts = append(contexts, f.context)
	}
	for _, level := range contexts {
		if level.Scope == nil || level.noColumns != "" {
			continue
		}
		switch column := spelledAs(word, NamesOf(level.Scope.Columns)); {
		case column == "":
			continue
		case b.mayBeName(word) && !meetsOwnColumn(b.Statement(), n, level.Scope):
			return syntax.AsName(b.Reporter, n, column)
		case b.names.view == nil:
			Notice(b.names, fmt.Sprintf("%s is read as a function, not as the column: for the column, write %s with the double quotes", word, sqllex.QuoteName(column)))
		}
		return n
	}
	names := b.otherNames(word, c)
	if spelledAs(word, names) != "" && meetsOwnColumn(b.Statement(), n, nil) {
		return n
	}
	return b.keywordAsName(n, names)
}

// otherNames returns the names besides columns that a keyword may stand for: parameters and aliases.
func (b *ExprBinder) otherNames(word string, c *ExprContext) (names []string) {
	if !b.mayBeName(word) {
		return nil
	}
	for _, p := range c.lambdas {
		names = append(names, p.name)
	}
	if b.names.inFunction() {
		for _, p := range b.names.view.call.Function.Params {
			names = append(names, p.Name)
		}
	}
	if alias := spelledAs(word, aliasNames(c.aliases)); alias != "" && (c.Clause != "WHERE" || b.filtersBy(alias, c)) {
		names = append(names, alias)
	}
	return names
}

// filtersBy reports whether WHERE can read an alias, which it cannot if that names an aggregate or a window function.
func (b *ExprBinder) filtersBy(alias string, c *ExprContext) bool {
	defer b.Columns.frame.mark()()
	_, err := b.selectAlias(&pgquery.ColumnRef{Fields: []*pgquery.Node{pgquery.MakeStrNode(alias)}, Location: -1}, c)
	return err == nil
}

// keywordTable returns the table or WITH query that an entry such as FROM user names, or nil.
func keywordTable(b *Binder, r *pgquery.RangeFunction) *pgquery.RangeVar {
	keyword := r.Functions[0].GetList().GetItems()[0]
	word := syntax.ValueKeyword(keyword)
	if word == "" || len(r.Functions) > 1 || !b.Scalar.mayBeName(word) {
		return nil
	}
	table := &pgquery.RangeVar{Relname: word, Inh: true, Relpersistence: "p", Alias: r.Alias, Location: syntax.Location(keyword)}
	if b.CTEs.findCTE(table) == nil {
		if _, missing := b.Resolver.Table(table); missing != nil {
			return nil
		}
	}
	syntax.AsName(b.Reporter, keyword, word)
	return table
}
