package bind

import (
	"cmp"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/base/sqllex"
	"skein/internal/privilege"
	"skein/internal/semantics"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/ddltext"
	"skein/sql/internal/syntax"
	"skein/sql/parse"
	"skein/sqlstate"
)

// columnFields are the result columns of DESCRIBE, named as in skein.columns. DESCRIBE of a query returns only the
// first few.
var columnFields = []arrow.Field{
	{Name: "column_name", Type: catalog.Text},
	{Name: "type", Type: catalog.Text},
	{Name: "nullable", Type: catalog.Boolean},
	{Name: "default_value", Type: catalog.Text, Nullable: true},
	{Name: "primary_key", Type: catalog.BigInt, Nullable: true}, // the position in the key, from 1
}

// describer binds DESCRIBE and SHOW CREATE. Each becomes a query of constant rows.
type describer struct {
	*syntax.Reporter
	lookup    *binder // finds or binds what is described
	describes parse.Description
}

// describe binds the statements that describe the table or query in the tree.
func (b *describer) describe(n *pgquery.Node) (*Query, error) {
	switch s := n.GetNode().(type) {
	case *pgquery.Node_SelectStmt:
		defer b.lookup.SkipCalls(true)()
		q, err := describedQuery(b.lookup, s.SelectStmt)
		if err != nil {
			return nil, err
		}
		if b.Follows(semantics.DuckDBListings) {
			return describeQueryAsDuckDB(q), nil
		}
		return describeQuery(q), nil
	case *pgquery.Node_ReindexStmt: // see parse.Description
		if err := b.OnlyFields(s.ReindexStmt, "kind", "relation"); err != nil {
			return nil, err
		}
		if s.ReindexStmt.Kind == pgquery.ReindexObjectType_REINDEX_OBJECT_INDEX {
			return b.showCreateType(s.ReindexStmt.Relation)
		}
		return b.describeTable(s.ReindexStmt.Relation)
	}
	return nil, b.Unsupported(-1, "DESCRIBE of this statement")
}

func (b *describer) showCreateType(r *pgquery.RangeVar) (*Query, error) {
	o, err := b.lookup.ddl().typeNamed(slices.DeleteFunc([]string{r.Catalogname, r.Schemaname, r.Relname}, func(part string) bool { return part == "" }))
	if err != nil {
		return nil, err
	}
	return constants([]arrow.Field{{Name: "ddl", Type: catalog.Text}}, [][]any{{ddltext.FormatCreateType(b.printer(), o)}}), nil
}

func (b *describer) printer() Printer {
	names, env := b.lookup.Resolver, b.lookup.Env
	p := Printer{Reader: &b.lookup.Session, Catalog: StoredCatalog{Relation: names.RelationByID, Object: names.ObjectByID}}
	if cluster := env.Upgrade.Version; cluster != nil {
		p.Catalog.Version = cluster.Compatibility().Active
	}
	p.Catalog.System = func(schema, name string) (*catalog.Table, bool) {
		defer env.EnterFlight()()
		t, err := env.Catalog.Table(b.lookup.Ctx, schema, name)
		return t, err == nil && t != nil
	}
	if path := env.Session.Caller; path != nil {
		p.FindsRelation = func(schema, name string) bool {
			found := path.RelationOn(nil, "", name)
			return found != nil && found.Schema == schema
		}
		p.FindsObject = func(o *catalog.Object) bool {
			found := path.ObjectOn(nil, "", o.Name, o)
			return found != nil && found.ID == o.ID
		}
	}
	return p
}

func describeQuery(q *Query) *Query {
	fields := q.Schema.Fields()
	rows := make([][]any, len(fields))
	for i, f := range fields {
		rows[i] = []any{f.Name, catalog.TypeName(f.Type), f.Nullable}
	}
	return constants(columnFields[:3], rows)
}

func (b *describer) describeTable(r *pgquery.RangeVar) (*Query, error) {
	if r.Catalogname != "" && b.describes != parse.Definition { // a table of an Iceberg catalog
		return b.describe(&pgquery.Node{Node: &pgquery.Node_SelectStmt{SelectStmt: selectAll(r)}})
	}
	if err := b.CheckTableRef(r); err != nil {
		return nil, err
	}
	t, err := b.lookup.Resolver.Table(r)
	if err != nil {
		return nil, err
	}
	if b.describes == parse.Definition {
		if t.System {
			return nil, b.ErrorAt(sqlstate.WrongObjectType, r.Location, "%s is a system table: no statement creates it", t.QualifiedName())
		}
		if err := b.lookup.Resolver.Require(t, privilege.Select, r.Location); err != nil { // The split points are values from the table's rows.
			return nil, err
		}
		result := []arrow.Field{{Name: "ddl", Type: catalog.Text}}
		if t.View != nil { // A view has no policies.
			return constants(result, [][]any{{b.printer().Create(t)}}), nil
		}
		policies, err := b.lookup.Policies(t, r.Location)
		if err != nil {
			return nil, err
		}
		if policies.Apply() && len(t.Tablets) > 1 && len(t.Tablets[1].KeyLow) > 0 { // A split point may be the key of a hidden row.
			t = new(*t)
			t.Tablets = t.Tablets[:1]
		}
		return constants(result, [][]any{{b.printer().Create(t)}}), nil
	}
	if UnresolvedQuery(t) != "" { // Its stored columns say nothing about its query.
		return b.describe(&pgquery.Node{Node: &pgquery.Node_SelectStmt{SelectStmt: selectAll(r)}})
	}
	rows := make([][]any, len(t.Columns))
	columns := b.currentColumns(b.printer().Table(t), r.Location)
	if b.Follows(semantics.DuckDBListings) {
		return describeAsDuckDB(t, columns), nil
	}
	for i := range columns {
		c := &columns[i]
		fixed := &catalog.Column{Type: coltype.FixedType(c.Type), MaxLength: c.MaxLength}
		rows[i] = []any{c.Name, ddltext.ColumnType(fixed), c.Nullable, nil, nil}
		if b.lookup.Semantics.Has(semantics.ExactDeclarations) {
			rows[i][1] = ddltext.DeclaredType(c)
		}
		if value := cmp.Or(ddltext.GeneratedClause(c), c.Default); value != "" {
			rows[i][3] = value
		}
		if place := slices.Index(t.PrimaryKey, i); place >= 0 {
			rows[i][4] = int64(place + 1)
		}
	}
	return constants(columnFields, rows), nil
}

// currentColumns returns the columns of a relation. Earlier releases gave the computed decimals
// of a view more places than its query has now, and the types of files may change. A view that cannot
// be read keeps its stored types.
func (b *describer) currentColumns(t *catalog.Table, location int32) []catalog.Column {
	wide := func(c catalog.Column) bool {
		d, ok := c.Type.(*arrow.Decimal128Type)
		return ok && d.Precision == catalog.MaxDecimalPrecision
	}
	if t.Kind() != catalog.KindView {
		return t.Columns
	}
	checker := b.lookup.checker()
	out, err := checker.ExpandView(t, location)
	if err != nil {
		return t.Columns
	}
	columns := slices.Clone(t.Columns)
	for i, c := range columns {
		if wide(c) || checker.Files.Scans > 0 && !arrow.TypeEqual(c.Type, out.Fields[i].Type) {
			columns[i].Type = out.Fields[i].Type
		}
	}
	return columns
}

// constants is a query with these rows.
func constants(fields []arrow.Field, rows [][]any) *Query {
	values := &planner.Values{Fields: arrow.NewSchema(fields, nil), Rows: make([][]planner.Expr, len(rows))}
	for i, row := range rows {
		for column, value := range row {
			values.Rows[i] = append(values.Rows[i], &planner.Literal{Value: value, DataType: fields[column].Type})
		}
	}
	return &Query{Node: values, Schema: values.Fields}
}

// ReservedWords lists the keywords that cannot name a table or column, sorted.
func ReservedWords() []string { return slices.Clone(sqllex.Reserved) }
