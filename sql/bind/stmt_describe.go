package bind

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/base/coltype"
	"skein/internal/base/sqllex"
	"skein/internal/privilege"
	"skein/planner"
	"skein/sql/internal/sqltype"
	"skein/sql/parse"
	"skein/sqlstate"
)

// columnFields are the result of DESCRIBE, named as in skein.columns. Of a query's
// columns the first few say all.
var columnFields = []arrow.Field{
	{Name: "column_name", Type: catalog.Text},
	{Name: "type", Type: catalog.Text},
	{Name: "nullable", Type: catalog.Boolean},
	{Name: "default_value", Type: catalog.Text, Nullable: true},
	{Name: "primary_key", Type: catalog.BigInt, Nullable: true}, // the place in it, from 1
}

// describe binds the statements that describe the table or query in the tree.
func (b *binder) describe(n *pgquery.Node) (*Query, error) {
	switch s := n.GetNode().(type) {
	case *pgquery.Node_SelectStmt:
		q, err := b.query(s.SelectStmt)
		if err != nil {
			return nil, err
		}
		return describeQuery(q), nil
	case *pgquery.Node_ReindexStmt: // see parse.Description
		if err := b.OnlyFields(s.ReindexStmt, "kind", "relation"); err != nil {
			return nil, err
		}
		return b.describeTable(s.ReindexStmt.Relation)
	}
	return nil, b.Unsupported(-1, "DESCRIBE of this statement")
}

func describeQuery(q *Query) *Query {
	fields := q.Schema.Fields()
	rows := make([][]any, len(fields))
	for i, f := range fields {
		rows[i] = []any{f.Name, catalog.TypeName(f.Type), f.Nullable}
	}
	return constants(columnFields[:3], rows)
}

func (b *binder) describeTable(r *pgquery.RangeVar) (*Query, error) {
	if err := b.CheckTableRef(r); err != nil {
		return nil, err
	}
	t, err := b.Table(r)
	if err != nil {
		return nil, err
	}
	if b.describes == parse.Definition {
		if t.System {
			return nil, b.ErrorAt(sqlstate.WrongObjectType, r.Location, "%s is a system table: no statement creates it", t.QualifiedName())
		}
		if err := b.Require(t, privilege.Select, r.Location); err != nil { // The splits are values of the table.
			return nil, err
		}
		ddl := FormatCreateTableIn(t, b.RelationByID)
		if t.View != nil {
			ddl = FormatCreateView(t, b.RelationByID)
		}
		return constants([]arrow.Field{{Name: "ddl", Type: catalog.Text}}, [][]any{{ddl}}), nil
	}
	rows := make([][]any, len(t.Columns))
	for i := range t.Columns {
		c := &t.Columns[i]
		rows[i] = []any{c.Name, columnType(c), c.Nullable, nil, nil}
		if value := cmp.Or(generatedClause(c), c.Default); value != "" {
			rows[i][3] = value
		}
		if place := slices.Index(t.PrimaryKey, i); place >= 0 {
			rows[i][4] = int64(place + 1)
		}
	}
	return constants(columnFields, rows), nil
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

// listing is the query that a SHOW of more than settings stands for, "" for none.
// Temporary tables have the schema by which their session can name them.
func listing(name string) string {
	const relations = `SELECT CASE WHEN table_schema LIKE 'pg\_temp\_%' THEN 'pg_temp' ELSE table_schema END AS table_schema, table_name
		FROM information_schema.tables WHERE table_schema NOT IN ('skein', 'information_schema', 'pg_catalog')`
	switch name {
	case "tables":
		return relations + ` ORDER BY 1, 2`
	case "views":
		return relations + ` AND table_type <> 'BASE TABLE' ORDER BY 1, 2`
	case "schemas":
		return `SELECT schema_name FROM information_schema.schemata
			WHERE schema_name NOT IN ('skein', 'information_schema') AND schema_name NOT LIKE 'pg\_%' ORDER BY 1`
	case "roles":
		return `SELECT * FROM skein.roles ORDER BY 1`
	case "grants":
		return `SELECT * FROM skein.grants ORDER BY 1, 2, 3, 4, 5`
	case "databases":
		return `SELECT catalog_name AS database_name FROM information_schema.information_schema_catalog_name`
	}
	return ""
}

// list binds a query of ours.
func (b *binder) list(query string) (Statement, error) {
	statements, err := parse.Parse(query)
	if err != nil {
		return nil, err
	}
	bound, err := Bind(b.Ctx, statements[0], b.Session, b.Tables, nil)
	if err != nil {
		return nil, err
	}
	return bound.Statement, nil
}

// FormatCreateTable writes the canonical CREATE TABLE statement of a table,
// with every default visible. Binding it yields the same table without ids;
// a table that is not placed yet counts as one tablet. It omits the foreign keys
// that reference other tables.
func FormatCreateTable(t *catalog.Table) string {
	return FormatCreateTableIn(t, func(catalog.TableID) *catalog.Table { return nil })
}

// FormatCreateTableIn is FormatCreateTable with the foreign keys whose parents relation finds.
func FormatCreateTableIn(t *catalog.Table, relation func(catalog.TableID) *catalog.Table) string {
	var out strings.Builder
	name := quoteIdent(t.Name)
	if t.Schema == "" || t.Temporary != nil {
		fmt.Fprintf(&out, "CREATE TEMPORARY TABLE %s (\n", name)
	} else {
		name = quoteIdent(t.Schema) + "." + name
		fmt.Fprintf(&out, "CREATE TABLE %s (\n", name)
	}
	for i := range t.Columns {
		if i > 0 {
			out.WriteString(",\n")
		}
		out.WriteString("    " + formatColumn(&t.Columns[i]))
	}
	if len(t.PrimaryKey) > 0 {
		out.WriteString(",\n    ")
		if t.KeyName != "" {
			out.WriteString("CONSTRAINT " + quoteIdent(t.KeyName) + " ")
		}
		out.WriteString(FormatPrimaryKey(t))
	}
	for _, x := range t.Indexes {
		if x.Constraint {
			fmt.Fprintf(&out, ",\n    CONSTRAINT %s %s", quoteIdent(x.Name), FormatUnique(t, x))
		}
	}
	for _, check := range t.Checks {
		fmt.Fprintf(&out, ",\n    CONSTRAINT %s %s", quoteIdent(check.Name), FormatCheck(check))
	}
	afterIndexes := ""
	for _, key := range t.ForeignKeys {
		r := catalog.Reference{Key: key, Child: t, Parent: t}
		if key.Parent != 0 {
			r.Parent = relation(key.Parent)
		}
		if r.Parent == nil || !r.Fits() {
			continue
		}
		clause := "CONSTRAINT " + quoteIdent(key.Name) + " " + FormatForeignKey(r)
		if at := t.IndexNamed(r.ParentKeyName()); key.Parent == 0 && at >= 0 && !t.Indexes[at].Constraint {
			afterIndexes += ";\nALTER TABLE " + name + " ADD " + clause
		} else {
			out.WriteString(",\n    " + clause)
		}
	}
	out.WriteString("\n)")
	if key := FormatPartitionKey(t); key != "" {
		out.WriteString(" PARTITION BY " + key)
	}
	var options []string
	for _, o := range TableOptions(t) {
		if o.IsText {
			o.Value = sqltype.Quote(o.Value)
		}
		options = append(options, o.Name+" = "+o.Value)
	}
	fmt.Fprintf(&out, " WITH (%s)", strings.Join(options, ", "))
	formatCreateIndexes(&out, t, name)
	return out.String() + afterIndexes
}

// FormatPrimaryKey writes the clause that declares a table's primary key.
func FormatPrimaryKey(t *catalog.Table) string {
	return "PRIMARY KEY (" + columnNames(t, t.PrimaryKey) + ")"
}

// FormatCheck writes the clause that declares a CHECK constraint.
func FormatCheck(check catalog.Check) string {
	if check.NotValid {
		return "CHECK (" + check.Expr + ") NOT VALID"
	}
	return "CHECK (" + check.Expr + ")"
}

func formatColumn(c *catalog.Column) string {
	if serial := serialType(c); serial != "" {
		return quoteIdent(c.Name) + " " + serial + " NOT NULL"
	}
	out := quoteIdent(c.Name) + " " + columnType(c)
	if leaf, dims := coltype.Leaf(c.Type); leaf.ID() == arrow.STRUCT {
		fields := strings.TrimSuffix(strings.TrimPrefix(catalog.TypeName(leaf), "struct<"), ">")
		out = quoteIdent(c.Name) + " struct(" + sqltype.Quote(fields) + ")" + strings.Repeat("[]", dims)
	}
	if !c.Nullable {
		out += " NOT NULL"
	}
	switch clause := generatedClause(c); {
	case clause != "":
		out += " " + clause
	case c.Missing != "" && strings.Contains(c.Default, " "): // DEFAULT takes some operators only in parentheses
		out += " DEFAULT (" + c.Default + ")"
	case c.Default != "":
		out += " DEFAULT " + c.Default
	}
	return out
}

// columnType is the type of a column as CREATE TABLE has it.
func columnType(c *catalog.Column) string {
	if c.MaxLength > 0 {
		_, dims := coltype.Leaf(c.Type)
		return fmt.Sprintf("varchar(%d)", c.MaxLength) + strings.Repeat("[]", dims)
	}
	return catalog.TypeName(c.Type)
}

func columnNames(t *catalog.Table, ordinals []int) string {
	names := make([]string, len(ordinals))
	for i, at := range ordinals {
		names[i] = quoteIdent(t.Columns[at].Name)
	}
	return strings.Join(names, ", ")
}

// quoteIdent quotes a name that is no bare identifier, keywords included.
func quoteIdent(name string) string {
	if slices.Contains(sqllex.Reserved, name) {
		return `"` + name + `"`
	}
	return catalog.QuoteIdent(name)
}

// ReservedWords lists the keywords that cannot name a table or column, sorted.
func ReservedWords() []string { return slices.Clone(sqllex.Reserved) }

// FormatPartitionKey writes what follows PARTITION BY, or "" for a table without the clause.
func FormatPartitionKey(t *catalog.Table) string {
	switch p := &t.Partitioning; p.Kind {
	case catalog.Hash, catalog.Tenant:
		return "HASH (" + columnNames(t, p.Columns) + ")"
	case catalog.Range, catalog.TimeRange:
		return "RANGE (" + columnNames(t, p.Columns) + ")"
	}
	return ""
}

// TableOption is an entry of a table's WITH clause.
type TableOption struct {
	Name, Value string
	IsText      bool // SQL writes the value in quotes
}

// TableOptions lists the options that recreate a table.
func TableOptions(t *catalog.Table) []TableOption {
	// Splits that no option describes are left out. The new table splits as it grows.
	options := []TableOption{{Name: "tablets", Value: "1"}}
	tablets := fmt.Sprint(max(len(t.Tablets), 1))
	p := &t.Partitioning
	switch p.Kind {
	case catalog.Hash, catalog.Tenant:
		options[0].Value = tablets
		options = append(options, TableOption{Name: "buckets", Value: fmt.Sprint(p.Buckets)})
	case catalog.Range, catalog.TimeRange:
		if splits := formatSplits(t); splits != "" {
			options[0].Value = tablets
			options = append(options, TableOption{"splits", splits, true})
		}
	}
	if p.Kind == catalog.Tenant || p.Kind == catalog.TimeRange {
		options = append(options, TableOption{"partition_kind", string(p.Kind), true})
	}
	if t.Replicas > 0 {
		options = append(options, TableOption{Name: "replicas", Value: fmt.Sprint(t.Replicas)})
	}
	if t.ManualSplit {
		options = append(options, TableOption{Name: "auto_split", Value: "false"})
	}
	return options
}

// formatSplits shows where range tablets are cut, when it is on the values of
// one column.
func formatSplits(t *catalog.Table) string {
	if len(t.Partitioning.Columns) != 1 || len(t.Tablets) < 2 {
		return ""
	}
	dt := t.Columns[t.Partitioning.Columns[0]].Type
	var splits []string
	for _, tablet := range t.Tablets[1:] {
		text, err := catalog.KeyText([]arrow.DataType{dt}, tablet.KeyLow)
		if err != nil || len(text) != 1 {
			return ""
		}
		splits = append(splits, text[0])
	}
	return strings.Join(splits, ", ")
}
