package ddltext

import (
	"cmp"
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/exec/aggregate"
	"skein/sql/internal/syntax"
	"skein/sql/parse"
)

// withoutTableForms adapts a query to the subqueries that fromEntry puts in place of its changed tables. A subquery has no
// primary key on which GROUP BY could rely, and no schema that could qualify a column. It also updates the schema before the columns
// of a table that has moved.
func withoutTableForms(view *catalog.View, relation func(catalog.TableID) *catalog.Table) *catalog.View {
	var edits []edit
	var stmt *parse.Statement
	for i := range view.Sources {
		source := &view.Sources[i]
		t := relation(source.Table)
		if t == nil {
			continue
		}
		isSubquery := strings.HasPrefix(fromEntry(source, t, view.Query, true), "(")
		if !isSubquery && t.Schema == source.Schema && t.Name == source.Name {
			continue
		}
		if stmt == nil {
			statements, err := parse.Stored(view.Query)
			if err != nil { // The printed text fails in the same way.
				return view
			}
			stmt = statements[0]
		}
		if !isSubquery && t.Name == source.Name {
			edits = withQualifier(edits, stmt, source, QuoteIdent(t.Schema)+"."+QuoteIdent(t.Name))
			continue
		}
		for _, query := range parse.FindAll[*pgquery.SelectStmt](stmt.Tree) {
			if entry := tableAt(stmt, source.Offset, query.FromClause...); entry != nil && isSubquery {
				edits = append(edits, groupedColumns(stmt, query, entry, source, t)...)
			}
		}
		hasNamesake := slices.ContainsFunc(view.Sources, func(s catalog.ViewSource) bool { return s.Name == source.Name && s.Offset != source.Offset })
		if !hasNamesake {
			edits = append(edits, withoutSchema(stmt, source)...)
		}
	}
	if edits == nil {
		return view
	}
	return edited(*view, edits)
}

// tableAt returns the table at an offset, if it is one of some FROM entries or of their joins.
func tableAt(stmt *parse.Statement, offset int, entries ...*pgquery.Node) (found *pgquery.RangeVar) {
	for _, n := range entries {
		if table := n.GetRangeVar(); table != nil && stmt.Offset(table.Location) == offset {
			return table
		}
		if join := n.GetJoinExpr(); join != nil && join.Alias == nil && found == nil {
			found = tableAt(stmt, offset, join.Larg, join.Rarg)
		}
	}
	return found
}

// withoutSchema removes the schema before the columns of a source, unless an alias has the source's name.
func withoutSchema(stmt *parse.Statement, source *catalog.ViewSource) []edit {
	if slices.ContainsFunc(parse.FindAll[*pgquery.Alias](stmt.Tree), func(a *pgquery.Alias) bool { return a.Aliasname == source.Name }) {
		return nil
	}
	return withQualifier(nil, stmt, source, QuoteIdent(source.Name))
}

// withQualifier adds the edits that replace the schema and the table before the columns of a source.
func withQualifier(edits []edit, stmt *parse.Statement, source *catalog.ViewSource, qualifier string) []edit {
	for _, ref := range parse.FindAll[*pgquery.ColumnRef](stmt.Tree) {
		if len(ref.Fields) != 3 || !slices.Equal(syntax.Strings(ref.Fields[:2]), []string{source.Schema, source.Name}) {
			continue
		}
		at := stmt.Offset(ref.Location)
		names, ends := dottedNames(stmt.Text[at:])
		table := 1
		if len(names) > 3 || len(names) == 3 && names[0] != source.Schema { // The text starts with the database.
			table = 2
		}
		if len(ends) > table && !slices.ContainsFunc(edits, func(e edit) bool { return e.at == at }) {
			edits = append(edits, edit{at, ends[table], qualifier})
		}
	}
	return edits
}

// groupedColumns extends a GROUP BY that has the primary key of a table by the columns that rely on that key.
func groupedColumns(stmt *parse.Statement, query *pgquery.SelectStmt, entry *pgquery.RangeVar, source *catalog.ViewSource, t *catalog.Table) []edit {
	alias, renamed := cmp.Or(entry.Alias.GetAliasname(), source.Name), syntax.Strings(entry.Alias.GetColnames())
	names := func(refs []*pgquery.ColumnRef, column string) bool {
		return slices.ContainsFunc(refs, func(ref *pgquery.ColumnRef) bool {
			last := len(ref.Fields) - 1
			ofTable := last == 0 || ref.Fields[last-1].GetString_().GetSval() == alias
			return ofTable && (ref.Fields[last].GetAStar() != nil || strings.EqualFold(ref.Fields[last].GetString_().GetSval(), column))
		})
	}
	keys, end := groupKeys(stmt, query)
	read, keyColumns, added := outsideAggregates(query), 0, ""
	for i, c := range source.Columns {
		name := c.Name
		if i < len(renamed) {
			name = renamed[i]
		}
		switch grouped := names(keys, name); {
		case !c.Used():
		case grouped && slices.Contains(t.PrimaryKey, c.Ordinal(t)):
			keyColumns++
		case !grouped && names(read, name):
			added += ", " + QuoteIdent(alias) + "." + QuoteIdent(name)
		}
	}
	if keyColumns == 0 || keyColumns < len(t.PrimaryKey) {
		return nil
	}
	return []edit{{end, 0, added}}
}

// groupKeys returns the columns that a GROUP BY without grouping sets lists, and the offset at which one of them ends.
func groupKeys(stmt *parse.Statement, query *pgquery.SelectStmt) (keys []*pgquery.ColumnRef, end int) {
	isStar := func(n *pgquery.Node) bool { return parse.FindAll[*pgquery.A_Star](n) != nil }
	for _, n := range query.GroupClause {
		if n.GetGroupingSet() != nil {
			return nil, 0
		}
		ref, position := n.GetColumnRef(), int(n.GetAConst().GetIval().GetIval())
		if position > 0 && position <= len(query.TargetList) && !slices.ContainsFunc(query.TargetList[:position], isStar) {
			ref = query.TargetList[position-1].GetResTarget().GetVal().GetColumnRef()
		}
		if ref != nil && !isStar(n) {
			at := stmt.Offset(syntax.Location(n))
			keys, end = append(keys, ref), at+nameLength(stmt.Text[at:])
		}
	}
	return keys, end
}

// outsideAggregates lists the names that a query evaluates after its grouping.
func outsideAggregates(query *pgquery.SelectStmt) []*pgquery.ColumnRef {
	after := &pgquery.SelectStmt{
		TargetList: query.TargetList, HavingClause: query.HavingClause, SortClause: query.SortClause,
		DistinctClause: query.DistinctClause, WindowClause: query.WindowClause,
	}
	aggregated := map[*pgquery.ColumnRef]bool{}
	for _, f := range parse.FindAll[*pgquery.FuncCall](after) {
		if f.Over == nil && aggregate.Get(f.Funcname[len(f.Funcname)-1].GetString_().GetSval()).New != nil {
			for _, ref := range parse.FindAll[*pgquery.ColumnRef](f) {
				aggregated[ref] = true
			}
		}
	}
	return slices.DeleteFunc(parse.FindAll[*pgquery.ColumnRef](after), func(ref *pgquery.ColumnRef) bool { return aggregated[ref] })
}
