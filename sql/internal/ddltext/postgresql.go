package ddltext

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/base/sqllex"
	"skein/internal/schema/tableoption"
	"skein/internal/semantics"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/inline"
	"skein/sql/internal/querybind"
	"skein/sql/internal/sqltype"
	"skein/sql/parse"
)

// PostgreSQL writes definitions as PostgreSQL's catalog functions do. Its clients parse these texts,
// and pg_dump copies them. A name has its schema unless the search path finds the object.
type PostgreSQL struct {
	Relation func(catalog.TableID) *catalog.Table
	Object   func(catalog.ObjectID) *catalog.Object
	// FindsRelation reports whether a name alone means the table, view or sequence of that schema.
	FindsRelation func(schema, name string) bool
	// FindsObject reports whether a name alone means a function or a type.
	FindsObject func(*catalog.Object) bool

	system  func(schema, name string) (*catalog.Table, bool)
	version int
	reader  *querybind.Session
}

func (p PostgreSQL) printer() Printer {
	stored := querybind.StoredCatalog{Relation: p.Relation, Object: p.Object, System: p.system, Version: p.version}
	hasSearchPath := p.FindsRelation != nil && p.FindsRelation(catalog.DefaultSchema, "") // pg_dump has none.
	return Printer{Catalog: stored, Reader: p.reader, dumps: true, inspects: hasSearchPath}
}

// RelationName is the shortest name of a table, view or sequence.
func (p PostgreSQL) RelationName(schema, name string) string {
	if p.FindsRelation(schema, name) {
		return QuoteIdent(name)
	}
	return QuoteIdent(schema) + "." + QuoteIdent(name)
}

// TypeName spells a type without the parameters that a constant or an argument does not need.
func (p PostgreSQL) TypeName(dt arrow.DataType) string {
	leaf, dims := coltype.Leaf(dt)
	name := catalog.TypeName(leaf)
	switch t := leaf.(type) {
	case *arrow.StructType:
		return sqltype.FormatStruct(dt)
	case *coltype.EnumType:
		if o := p.Object(catalog.ObjectID(t.Object)); o == nil || !p.FindsObject(o) {
			name = catalog.QualifiedTypeName(t)
		} else {
			name = QuoteIdent(o.Name)
		}
	case arrow.DecimalType, *coltype.NumericType:
		name = "numeric"
	case *arrow.Time64Type:
		name = "time without time zone"
	case *coltype.PackedType:
		if leaf == coltype.TimeTZ {
			name = "time with time zone"
		}
	case *arrow.TimestampType:
		if name = "timestamp"; t.Unit == arrow.Nanosecond {
			name += "(9)"
		}
		if t.TimeZone == "" {
			name += " without time zone"
		} else {
			name += " with time zone"
		}
	}
	return name + strings.Repeat("[]", dims)
}

// ViewQuery is the result of pg_get_viewdef.
func (p PostgreSQL) ViewQuery(stored *catalog.Table) string {
	v := withObjectNames(stored, p.Object, p.FindsObject)
	return " " + p.printer().query(viewQuery(v, p.Relation, p.bareIn(v.View)), stored.View, nil) + ";"
}

// bareIn returns a function that reports whether a query may name a relation without its schema. A WITH query could
// hide any unqualified name.
func (p PostgreSQL) bareIn(view *catalog.View) func(*catalog.Table) bool {
	with := mentions(view.Query, "with")
	return func(t *catalog.Table) bool { return t.Temporary != nil || !with && p.FindsRelation(t.Schema, t.Name) }
}

// Function spells a function.
func (p PostgreSQL) Function(o *catalog.Object) FunctionText {
	if o.IsRoutine() {
		return formatRoutine(o.WithCurrentRowTypes(p.Relation), p.signatureType, p.Default)
	}
	body := bodyOf(o, p.Object, unlessOwnPath(o, p.FindsObject))
	query := p.printer().query(currentQuery(body, p.Relation, unlessOwnPath(o, p.bareIn(body))), &o.Function.Body, o)
	return formatFunction(o, query, p.signatureType, p.Default)
}

// ForeignKey writes the clause that declares a foreign key.
func (p PostgreSQL) ForeignKey(r catalog.Reference) string {
	return formatForeignKey(r, p.RelationName(r.Parent.Schema, r.Parent.Name))
}

// Default writes the default of a column or a parameter, or "".
func (p PostgreSQL) Default(c *catalog.Column) string {
	text := cmp.Or(c.WrittenDefault, c.DeclaredDefault())
	if text == "" || text == "true" || text == "false" {
		return text
	}
	_, n, err := querybind.ParseStored(text)
	if err != nil {
		return text
	}
	text, rules := semantics.Cut(text)
	if number, ok := p.numberDefault(c, n); ok {
		return number
	}
	switch {
	case n.GetSqlvalueFunction() != nil:
		return strings.ToUpper(text)
	case c.WrittenDefault != "":
		if !isOperand(n) && n.GetAArrayExpr() == nil {
			text = "(" + text + ")"
		}
		return p.writtenDefault(text, c)
	}
	if value, ok := constantText(c, n); ok && rules == semantics.Skein {
		return sqllex.QuoteString(value) + "::" + p.constantType(c)
	}
	if call := n.GetFuncCall(); call != nil && call.Args == nil && c.Calls != nil { // ORMs recognize generated keys by the bare name.
		if o := c.Calls.Named[0]; o.ExtensionName() != "" && !inline.IsPostgresName(o.Name) && p.FindsObject(o) {
			return o.Name + "()"
		}
	}
	draws := false
	for _, name := range querybind.SequenceNames(n) {
		schema, sequence := storedSequence(name.Sval)
		name.Sval, draws = p.RelationName(schema, sequence), true
	}
	if renamed, err := parse.FormatExpr(n); draws && err == nil {
		text = renamed
	}
	if !isOperand(n) {
		text = "(" + text + ")"
	}
	return p.printer().defaultAs(semantics.Mark(text, rules), c, c.NumericRules)
}

// writtenDefault adds the comment to the SQL of a constant default, which has its value under PostgreSQL's profile.
func (p PostgreSQL) writtenDefault(text string, c *catalog.Column) string {
	bind := func(b *querybind.ExprBinder, n *pgquery.Node) (planner.Expr, error) { return b.DefaultValue(n, c) }
	d := expression(querybind.StoredCatalog{}, semantics.Mark(text, semantics.ValueRules|semantics.OwnScales), catalog.PostgreSQLNumerics, nil, bind)
	d.unmarked = true
	return p.printer().commented(text, d, semantics.Skein)
}

// constantType is the type of the cast that follows a column's constant default.
func (p PostgreSQL) constantType(c *catalog.Column) string {
	leaf, dims := coltype.Leaf(c.Type)
	switch {
	case c.Declared.OID:
		return DeclaredType(c)
	case c.TextKind() == catalog.Char:
		return "bpchar" + strings.Repeat("[]", dims)
	case c.TextKind() == catalog.Varchar:
		return "character varying" + strings.Repeat("[]", dims)
	case arrow.IsDecimal(leaf.ID()): // Plain numeric may have too few digits.
		return strings.Replace(catalog.TypeName(c.Type), "decimal", "numeric", 1)
	}
	return p.TypeName(c.Type)
}

// constantText returns the text of a default that PostgreSQL would write as a string with a cast.
func constantText(c *catalog.Column, n *pgquery.Node) (string, bool) {
	if constant := n.GetAConst(); constant != nil {
		return constant.GetSval().GetSval(), constant.GetSval() != nil
	}
	if leaf, _ := coltype.Leaf(c.Type); leaf.ID() == arrow.STRUCT || n.GetTypeCast() == nil ||
		parse.FindAll[*pgquery.FuncCall](n) != nil || parse.FindAll[*pgquery.SQLValueFunction](n) != nil {
		return "", false
	}
	e, err := querybind.StoredDefault(context.Background(), querybind.Session{}, &catalog.Column{Type: catalog.Text, Default: "(" + c.Default + ")::text"})
	l, ok := e.(*planner.Literal)
	if err != nil || !ok {
		return "", false
	}
	text, ok := l.Value.(string)
	return text, ok
}

// isOperand reports whether DEFAULT takes an expression without parentheses.
func isOperand(n *pgquery.Node) bool {
	return n.GetAConst() != nil || n.GetTypeCast() != nil || n.GetSqlvalueFunction() != nil || n.GetRowExpr() != nil ||
		n.GetFuncCall().GetFuncformat() == pgquery.CoercionForm_COERCE_EXPLICIT_CALL
}

// storedSequence splits the name of a sequence in a stored default.
func storedSequence(text string) (schema, name string) {
	parts := append([]string{"", catalog.DefaultSchema}, sqllex.SplitName(text)...)
	return parts[len(parts)-2], parts[len(parts)-1]
}

// DefaultSequences lists the schemas and names of the sequences that a column's default draws from.
func DefaultSequences(c *catalog.Column) (names [][2]string) {
	if !strings.Contains(c.Default, "val(") {
		return nil
	}
	if _, n, err := querybind.ParseStored(c.Default); err == nil {
		for _, text := range querybind.SequenceNames(n) {
			schema, name := storedSequence(text.Sval)
			names = append(names, [2]string{schema, name})
		}
	}
	return names
}

// Generated writes the expression of a generated column.
func (p PostgreSQL) Generated(t *catalog.Table, c *catalog.Column) string {
	return p.printer().Generated(t, c)
}

// Condition writes the expression of a CHECK constraint.
func (p PostgreSQL) Condition(t *catalog.Table, check catalog.Check) string {
	return p.printer().Condition(t, check)
}

// Index returns a copy of an index whose expressions are written for printing.
func (p PostgreSQL) Index(t *catalog.Table, x catalog.Index) catalog.Index {
	return p.printer().Index(t, x)
}

// Options lists the options of a table or materialized view that pg_dump's statements would not restore. pg_dump
// declares the columns first, and the primary key after the rows. A table with the defaults has no options, so
// PostgreSQL accepts its definition. Automatic splits are omitted, because the restored table splits again.
func (PostgreSQL) Options(t *catalog.Table, defaultReplicas, defaultBuckets int) []tableoption.Entry {
	options := slices.DeleteFunc(append(tableoption.OfTable(t), tableoption.ImpliedZone(t)...), func(o tableoption.Entry) bool {
		switch o.Name {
		case "tablets", "splits":
			return o.Value == "1" && o.Name == "tablets" || t.Layout != 0 && !t.ManualSplit
		case "buckets":
			return o.Value == fmt.Sprint(defaultBuckets)
		}
		return o.Name == "replicas" && o.Value == fmt.Sprint(defaultReplicas)
	})
	usual := t.Partitioning.Kind == catalog.Hash && len(t.PrimaryKey) > 0 && slices.Equal(t.Partitioning.Columns, t.PrimaryKey[:1]) &&
		!slices.ContainsFunc(options, func(o tableoption.Entry) bool { return o.Name == "tablets" || o.Name == "buckets" })
	if key := FormatPartitionKey(t); key != "" && !usual {
		options = slices.Insert(options, 0, tableoption.Entry{Name: tableoption.PartitionBy.Name, Value: key, IsText: true})
	}
	return options
}
