package querybind

import (
	"cmp"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/privilege"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/internal/syntax"
	"skein/sql/parse"
	"skein/sqlstate"
)

// Source is a bound part of FROM: a node, its names and how many columns it has.
type Source struct {
	Node  planner.Node
	Scope *Scope
	Width int
}

// from binds a FROM list as the cross join of its entries. Without FROM the source is one row. That row has a column,
// because a batch needs one, but no name refers to it.
func (b *Binder) from(items []*pgquery.Node) (*Source, error) {
	if len(items) == 0 {
		return &Source{Node: ir.OneRow(), Scope: &Scope{}, Width: 1}, nil
	}
	left, err := b.FromItem(items[0])
	if err != nil {
		return nil, err
	}
	for _, item := range items[1:] {
		if size, percent := b.Statement().Sample(item); size != nil {
			return b.usingSample(left, size, parse.SampleSeed(item), percent)
		}
		if isLateral(item) {
			if left, err = b.lateral(planner.CrossJoin, left, item, nil); err != nil {
				return nil, err
			}
			continue
		}
		if j := item.GetJoinExpr(); j != nil && hasLateral(item) && startsFrom(j) {
			if left, err = b.join(j, left); err != nil {
				return nil, err
			}
			continue
		}
		right, err := b.FromItem(item)
		if err == nil {
			left, err = b.Joins.Cross(left, right)
		} else {
			left, err = b.impliedLateral(planner.CrossJoin, left, item, nil, err)
		}
		if err != nil {
			return nil, err
		}
	}
	return left, nil
}

// countReference counts one FROM entry against MaxTableRefs.
func (b *Binder) countReference(location int32) error {
	if !b.budget.take() {
		return b.ErrorAt(sqlstate.ProgramLimitExceeded, location,
			"the statement refers to tables more than %d times, counting inside its WITH queries", MaxTableRefs)
	}
	return b.Ctx.Err()
}

// FromItem binds one entry of FROM.
func (b *Binder) FromItem(n *pgquery.Node) (*Source, error) {
	if err := b.countReference(syntax.Location(n)); err != nil {
		return nil, err
	}
	switch item := n.GetNode().(type) {
	case *pgquery.Node_RangeVar:
		return b.rangeVar(item.RangeVar)
	case *pgquery.Node_RangeTableSample:
		return b.sampledOrPast(item.RangeTableSample)
	case *pgquery.Node_RangeSubselect:
		return b.derived(item.RangeSubselect)
	case *pgquery.Node_JoinExpr:
		return b.join(item.JoinExpr, nil)
	case *pgquery.Node_RangeFunction:
		return b.rangeFunction(item.RangeFunction)
	case *pgquery.Node_JsonTable:
		entry, err := b.jsonTableEntry(item.JsonTable, &Scope{})
		if err != nil {
			return nil, err
		}
		return b.planFunctions(entry, nil, false)
	}
	return nil, b.UnsupportedNode(n, "")
}

func (b *Binder) rangeVar(r *pgquery.RangeVar) (*Source, error) {
	if scan := b.locked[r]; scan != nil {
		return scan, nil
	}
	if r.Catalogname != "" {
		return b.Files.catalogTable(r, nil)
	}
	if err := b.CheckTableRef(r, "alias"); err != nil {
		return nil, err
	}
	if c := b.CTEs.findCTE(r); c != nil {
		return b.CTEs.cteReference(c, r)
	}
	if b.Files.readsFrame(r) {
		return b.Files.frame(r)
	}
	from, err := b.namedRelation(r)
	if err != nil {
		return b.Files.bareFile(r, err)
	}
	return from, nil
}

// sampledOrPast binds an entry with AS OF SYSTEM TIME, TABLESAMPLE or both.
func (b *Binder) sampledOrPast(entry *pgquery.RangeTableSample) (from *Source, err error) {
	at, sample := b.Statement().AsOf(entry)
	if at != nil {
		from, err = b.pastRelation(entry.Relation.GetRangeVar(), at)
	} else {
		from, err = b.FromItem(entry.Relation)
	}
	if err != nil || sample == nil {
		return from, err
	}
	return b.tableSample(sample, from)
}

// namedRelation binds a table or a view.
func (b *Binder) namedRelation(r *pgquery.RangeVar) (*Source, error) {
	t, pinned, err := b.Resolver.resolve(r)
	if sqlstate.CodeOf(err) == sqlstate.UndefinedTable && r.Schemaname == "" {
		if from, err := b.duckDBListing(r.Relname, r.Alias, r.Location); from != nil || err != nil { // DuckDB has each as a view too.
			return from, err
		}
	}
	if err == nil {
		err = b.Resolver.RequireColumns(t, privilege.Select, r.Location)
	}
	if err != nil {
		return nil, err
	}
	if query := UnresolvedQuery(t); query != "" {
		return b.unresolvedView(t, query, r)
	}
	return b.relationSource(t, r, pinned)
}

// relationSource makes a table or a view a FROM entry. Pinned may be nil.
func (b *Binder) relationSource(t *catalog.Table, r *pgquery.RangeVar, pinned *catalog.ViewSource) (*Source, error) {
	rel := &Relation{Alias: t.Name, Schema: t.Schema, Location: r.Location, table: t}
	if t.AsOf != 0 { // The table may have had another name at that time.
		rel.Alias, rel.Schema = r.Relname, cmp.Or(r.Schemaname, t.Schema)
	}
	scan := &planner.Scan{Table: t, Projection: make([]int, len(t.Columns))}
	for i := range t.Columns {
		scan.Projection[i] = i
		rel.Columns = append(rel.Columns, tableColumn(t, i))
	}
	var node planner.Node
	switch {
	case t.Kind() == catalog.KindView:
		out, err := b.ExpandView(t, r.Location)
		if err != nil {
			return nil, err
		}
		node = out.Node
		for i, f := range out.Fields {
			rel.Columns[i].Type, rel.Columns[i].Null, rel.Columns[i].traits = f.Type, f.Nullable, out.Traits(i)
		}
	case t.View != nil && t.View.Unpopulated && !b.ReadsNoRows:
		return nil, b.ErrorAt(sqlstate.ObjectNotInState, r.Location, "materialized view %s has not been populated", t.QualifiedName()).
			WithHint("Run REFRESH MATERIALIZED VIEW.")
	}
	withheld, err := b.Resolver.Withheld(t, r.Location)
	if err != nil {
		return nil, err
	}
	rel.Columns = slices.DeleteFunc(rel.Columns, func(c ScopeColumn) bool { return slices.Contains(withheld, c.Index) })
	if pinned != nil {
		rel.pin(pinned)
	}
	if err := b.Resolver.ApplyAlias(rel, r.Alias); err != nil {
		return nil, err
	}
	if pinned != nil || len(withheld) > 0 {
		rel.trim()
	}
	if node == nil {
		if err := b.Files.readsPresent(t.QualifiedName(), r.Location); err != nil {
			return nil, err
		}
		scan.Alias, rel.scan = rel.Alias, scan
		if node, err = b.visibleRows(scan, r.Location); err != nil {
			return nil, err
		}
	}
	return &Source{node, &Scope{[]*Relation{rel}, rel.Columns}, len(t.Columns)}, nil
}

// derived binds (SELECT ...) AS alias, which cannot refer to the other entries of FROM. A LATERAL subquery gets here
// only if no entry precedes it.
func (b *Binder) derived(r *pgquery.RangeSubselect) (*Source, error) {
	if err := b.OnlyFields(r, "subquery", "alias", "lateral"); err != nil {
		return nil, err
	}
	sel := r.Subquery.GetSelectStmt()
	if sel == nil {
		return nil, b.UnsupportedNode(r.Subquery, "")
	}
	out, err := b.SelectStmt(sel, nil)
	if err != nil {
		return nil, err
	}
	rel := &Relation{Location: -1}
	return b.Resolver.subquery(out, rel, r.Alias)
}

// subquery makes a bound query a FROM entry.
func (b *Resolver) subquery(out *Output, rel *Relation, alias *pgquery.Alias) (*Source, error) {
	for i, f := range out.Fields {
		rel.Columns = append(rel.Columns, ScopeColumn{Name: f.Name, Index: i, Type: f.Type, Null: f.Nullable, traits: out.Traits(i)})
	}
	if err := b.ApplyAlias(rel, alias); err != nil {
		return nil, err
	}
	s := &Scope{Columns: rel.Columns, Relations: []*Relation{rel}}
	return &Source{out.Node, s, len(out.Fields)}, nil
}
