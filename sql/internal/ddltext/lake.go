package ddltext

import (
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/base/sqllex"
	"skein/sql/internal/dialect"
	"skein/sql/internal/syntax"
	"skein/sql/parse"
)

// withLakeColumns returns a definition whose text lists the columns that it sees in its Delta and Iceberg tables. A
// table is replaced by a subquery of those columns if an added column could change the result. The table's current
// columns do not matter, because it may gain one before the text runs.
func withLakeColumns(view *catalog.View) *catalog.View {
	if len(view.Lakes) == 0 {
		return view
	}
	statements, err := parse.Parse(view.Query)
	if err != nil || len(statements) != 1 { // Binding the definition reports the error.
		return view
	}
	var edits []edit
	for _, lake := range view.Lakes {
		entry, ok := dialect.FromEntryAt(view.Query, lake.Offset)
		if !ok {
			continue
		}
		if columns, pins := visibleColumns(statements[0], lake, entry); pins {
			edits = append(edits, subqueryEdits(view.Query, lake.Offset, entry, columns)...)
		}
	}
	return edited(*view, edits)
}

// subqueryEdits turn a FROM entry into a subquery with the same alias.
func subqueryEdits(query string, offset int, entry dialect.FromEntry, columns []string) (edits []edit) {
	list := []string{"NULL"}
	if len(columns) > 0 {
		list = nil
	}
	for _, name := range columns {
		list = append(list, QuoteIdent(name))
	}
	from, start := offset, "(SELECT "+strings.Join(list, ", ")+" FROM "
	switch before := strings.ToLower(entry.Before.Text); before { // These keywords accept only a table name, not a subquery.
	case "table":
		from, start = entry.Before.Start, "SELECT * FROM "+start
	case "only":
		from = entry.Before.Start
	}
	inner, alias := query[offset:entry.End], " AS "+entry.Name[len(entry.Name)-1]
	if entry.AliasTo > entry.AliasFrom {
		inner, alias = query[offset:entry.AliasFrom]+query[entry.AliasTo:entry.End], " "+strings.TrimLeft(query[entry.AliasFrom:entry.AliasTo], " ")
	} else if len(entry.Name) > 1 {
		edits = qualifierEdits(query, entry.Name)
	}
	return append(edits, edit{from, entry.End - from, start + inner + ")" + alias})
}

// qualifierEdits remove the catalog and the namespace from references such as prod.sales.orders.id.
// A subquery has neither.
func qualifierEdits(query string, name []string) (edits []edit) {
	var tokens []sqllex.Token
	lexer := sqllex.New(query)
	for t := lexer.Next(); t.Kind != sqllex.EOF; t = lexer.Next() {
		tokens = append(tokens, t)
	}
	for i, t := range tokens {
		for first := 0; first < len(name)-1 && (i == 0 || tokens[i-1].Text != "."); first++ {
			parts, matches := name[first:], i+2*len(name[first:]) < len(tokens)
			for k := 0; matches && k < len(parts); k++ {
				matches = slices.Equal(sqllex.SplitName(tokens[i+2*k].Text), sqllex.SplitName(parts[k])) && tokens[i+2*k+1].Text == "."
			}
			// A catalog may have the name of its namespace, and the table's own name has no dot after it.
			if matches && (first == 0 || !slices.Equal(sqllex.SplitName(parts[0]), sqllex.SplitName(name[0]))) {
				edits = append(edits, edit{t.Start, tokens[i+2*len(parts)-2].Start - t.Start, ""})
				break
			}
		}
	}
	return edits
}

// visibleColumns returns the recorded columns of a lake table that its query may use. pins is false
// if that query reads only this table, and names nothing but those columns.
func visibleColumns(stmt *parse.Statement, lake catalog.LakeSource, entry dialect.FromEntry) (columns []string, pins bool) {
	selects := parse.FindAll[*pgquery.SelectStmt](stmt.Tree)
	at := slices.IndexFunc(selects, func(s *pgquery.SelectStmt) bool {
		return slices.ContainsFunc(s.FromClause, func(n *pgquery.Node) bool { return hasEntry(stmt, n, lake.Offset) })
	})
	if at >= 0 && entry.AliasTo == entry.AliasFrom && strings.HasPrefix(stmt.Text[entry.End:], ")") && listsColumns(selects[at], lake) {
		return nil, false
	}
	if at < 0 || slices.ContainsFunc([]string{"columns", "natural", "pivot", "unpivot", "summarize", "#"}, func(word string) bool { return mentions(stmt.Text, word) }) ||
		slices.ContainsFunc(parse.FindAll[*pgquery.Alias](selects[at]), func(a *pgquery.Alias) bool { return len(a.Colnames) > 0 }) {
		return lake.Columns, true
	}
	query := selects[at]
	pins = len(query.FromClause) > 1 || query.FromClause[0].GetJoinExpr() != nil
	var names []string
	for _, join := range parse.FindAll[*pgquery.JoinExpr](query) {
		names = append(names, syntax.Strings(join.UsingClause)...)
	}
	for _, ref := range parse.FindAll[*pgquery.ColumnRef](query) {
		if slices.ContainsFunc(ref.Fields, func(n *pgquery.Node) bool { return n.GetString_() == nil }) { // a star
			return lake.Columns, true
		}
		parts := syntax.Strings(ref.Fields)
		names = append(names, parts...)
		switch last := parts[len(parts)-1]; {
		case slices.Contains(lake.Columns, last), sortsByOutput(query, ref):
		case namesEntry(query, last): // a whole row
			return lake.Columns, true
		default:
			pins = true
		}
	}
	return slices.DeleteFunc(slices.Clone(lake.Columns), func(column string) bool {
		return !slices.ContainsFunc(names, func(name string) bool { return strings.EqualFold(name, column) })
	}), pins
}

// listsColumns reports whether a query already looks like a subquery from subqueryEdits, and so needs no further
// subquery.
func listsColumns(query *pgquery.SelectStmt, lake catalog.LakeSource) bool {
	return len(query.FromClause) == 1 && query.FromClause[0].GetJoinExpr() == nil && len(query.DistinctClause) == 0 &&
		!slices.ContainsFunc(query.TargetList, func(n *pgquery.Node) bool {
			value := n.GetResTarget().GetVal()
			name := value.GetColumnRef().GetFields()
			return value.GetAConst() == nil && (len(name) != 1 || !slices.Contains(lake.Columns, name[0].GetString_().GetSval()))
		})
}

// hasEntry reports whether an item of FROM is or joins the entry at an offset.
func hasEntry(stmt *parse.Statement, item *pgquery.Node, offset int) bool {
	switch n := item.GetNode().(type) {
	case *pgquery.Node_JoinExpr:
		return hasEntry(stmt, n.JoinExpr.Larg, offset) || hasEntry(stmt, n.JoinExpr.Rarg, offset)
	case *pgquery.Node_RangeTableSample:
		return hasEntry(stmt, n.RangeTableSample.Relation, offset)
	case *pgquery.Node_RangeVar:
		return stmt.Offset(n.RangeVar.Location) == offset
	case *pgquery.Node_RangeFunction:
		return stmt.Offset(n.RangeFunction.Functions[0].GetList().GetItems()[0].GetFuncCall().GetLocation()) == offset
	}
	return false
}

// sortsByOutput reports whether a reference is a key of ORDER BY that names a result column, which takes precedence.
func sortsByOutput(query *pgquery.SelectStmt, ref *pgquery.ColumnRef) bool {
	return len(ref.Fields) == 1 &&
		slices.ContainsFunc(query.SortClause, func(n *pgquery.Node) bool { return n.GetSortBy().GetNode().GetColumnRef() == ref }) &&
		slices.ContainsFunc(query.TargetList, func(n *pgquery.Node) bool { return n.GetResTarget().GetName() == ref.Fields[0].GetString_().GetSval() })
}

// namesEntry reports whether a name may be that of a FROM entry of a query.
func namesEntry(query *pgquery.SelectStmt, name string) bool {
	return dialect.FileFormat(name) != "" ||
		slices.ContainsFunc(parse.FindAll[*pgquery.Alias](query), func(a *pgquery.Alias) bool { return a.Aliasname == name }) ||
		slices.ContainsFunc(parse.FindAll[*pgquery.RangeVar](query), func(r *pgquery.RangeVar) bool { return r.Relname == name })
}
