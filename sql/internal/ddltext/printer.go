package ddltext

import (
	"context"
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/semantics"
	"skein/planner"
	"skein/sql/internal/querybind"
)

// Printer writes definitions so that they keep their meaning when the reader's session runs them.
type Printer struct {
	Catalog querybind.StoredCatalog
	// Reader may be nil. A text then has only the comment with which it is stored.
	Reader *querybind.Session
	// FindsRelation and FindsObject report whether a name alone is enough for the reader. They are nil for the default search path.
	FindsRelation func(schema, name string) bool
	FindsObject   func(*catalog.Object) bool

	// dumps says that the text may also be restored, with PostgreSQL's profile and in UTC.
	dumps bool
	// inspects says that the reader is a PostgreSQL client other than pg_dump, which may parse the text or compare it.
	inspects bool
}

// PostgreSQL returns the printer of PostgreSQL's forms for the same reader.
func (p Printer) PostgreSQL() PostgreSQL {
	return PostgreSQL{p.Catalog.Relation, p.Catalog.Object, p.FindsRelation, p.FindsObject, p.Catalog.System, p.Catalog.Version, p.Reader}
}

// commented replaces the stored comment of a definition's printed text by the one that its readers need.
// That names at least the switches in always.
func (p Printer) commented(text string, d *definition, always semantics.Set) string {
	text, _ = semantics.Cut(text)
	if d.fixedScales && (p.dumps || p.Reader != nil) {
		text = semantics.Comment([]string{scalesWord + "=fixed"}) + text
	} else if d.ownScales {
		text = semantics.Comment([]string{scalesWord + "=own"}) + text
	}
	var readers []settings
	if p.Reader != nil {
		if p.Reader.Semantics().Has(semantics.KeywordColumns) && d.mayCaptureKeyword(text) {
			always |= semantics.DuckDBDialect
		}
		readers = append(readers, settingsOf(p.Reader.Semantics(), p.Reader.Zone))
	}
	if p.dumps {
		if HasWordBoundary(text) { // Without the comment, a restore takes it for a definition of release 0.4.
			always |= semantics.ValueRules
		}
		readers = append(readers, settings{behaviors: semantics.PostgreSQL})
		words := shortestComment(d, always, readers...).words(d.own, semantics.PostgreSQL)
		return semantics.Comment(p.withVersion(words, d, readers)) + text
	}
	words := shortestComment(d, always|d.own.behaviors&^semantics.NumericRules, readers...).words(d.own, semantics.Text)
	return semantics.Comment(p.withVersion(words, d, readers)) + text
}

// query is commented for the text of a stored query. A dump always names Skein's numeric rules, because the types of
// the query's sources may change later.
func (p Printer) query(text string, v *catalog.View, function *catalog.Object) string {
	always := semantics.Skein.With(semantics.NumericRules, p.dumps && v.NumericRules == catalog.SkeinNumerics)
	return p.commented(text, storedQuery(p.Catalog, v, function), always)
}

// Default writes the default of a column or a parameter, or "".
func (p Printer) Default(c *catalog.Column) string { return p.defaultAs(c.Default, c, c.NumericRules) }

// defaultAs is Default for another spelling of it.
func (p Printer) defaultAs(text string, c *catalog.Column, rules catalog.NumericRules) string {
	if text == "" {
		return ""
	}
	bind := func(b *querybind.ExprBinder, n *pgquery.Node) (planner.Expr, error) {
		if n.GetAConst() != nil { // The column's type alone decides its value.
			return &planner.Literal{DataType: c.Type}, nil
		}
		return b.DefaultValue(n, c)
	}
	return p.commented(text, expression(p.Catalog, text, rules, c.Calls, bind), semantics.Skein)
}

// Generated writes the expression of a generated column, or "".
func (p Printer) Generated(t *catalog.Table, c *catalog.Column) string {
	if c.Generated == "" {
		return ""
	}
	d := generated(p.Catalog, t, c, c.Generated)
	// Without the comment, a restore warns that the column may be one of release 0.5.
	d.ownScales = p.Reader != nil && p.Reader.WritesDump && GeneratesByOwnScales(t, c)
	return p.commented(c.Generated, d, semantics.Skein)
}

// generated describes a stored text as the expression of a generated column.
func generated(stored querybind.StoredCatalog, t *catalog.Table, c *catalog.Column, text string) *definition {
	bind := func(b *querybind.ExprBinder, n *pgquery.Node) (planner.Expr, error) {
		return b.ColumnValue(n, c, querybind.RowContext(t, "a generated column"))
	}
	return expression(stored, text, c.NumericRules, c.Calls, bind).inZone(c.Zone).over(t)
}

// GeneratesByOwnScales reports whether a generated column has its own scales, and may get other values with fixed ones.
func GeneratesByOwnScales(t *catalog.Table, c *catalog.Column) bool {
	own := semantics.Marked(c.Generated)
	fixed := semantics.Mark(c.Generated, own&^semantics.OwnScales)
	return own.Has(semantics.OwnScales) && generated(querybind.StoredCatalog{}, t, c, fixed).fixedScales
}

// Condition writes the expression of a CHECK constraint.
func (p Printer) Condition(t *catalog.Table, k catalog.Check) string {
	bind := func(b *querybind.ExprBinder, n *pgquery.Node) (planner.Expr, error) { return b.CheckCondition(n, t) }
	d := expression(p.Catalog, k.Expr, k.NumericRules, k.Calls, bind).inZone(k.Zone).over(t)
	// Without the comment, a restore takes it for a check of release 0.5.
	d.ownScales = p.Reader != nil && p.Reader.WritesDump && querybind.NeedsOwnScales(context.Background(), t, k)
	return p.commented(k.Expr, d, semantics.Skein)
}

// Index returns a copy of an index whose expressions are written for printing.
func (p Printer) Index(t *catalog.Table, x catalog.Index) catalog.Index {
	bind := func(b *querybind.ExprBinder, n *pgquery.Node) (planner.Expr, error) {
		return b.IndexPart(n, t, x, false)
	}
	out, _ := x.Rewritten(func(text string) (string, error) { // Rewritten fails only if the callback does.
		return p.commented(text, expression(p.Catalog, text, x.NumericRules, x.Calls, bind).inZone(x.Zone), semantics.Skein), nil
	})
	return out
}

// Table is like Index for all expressions of a table.
func (p Printer) Table(t *catalog.Table) *catalog.Table {
	out := *t
	out.Columns, out.Checks, out.Indexes = slices.Clone(t.Columns), slices.Clone(t.Checks), slices.Clone(t.Indexes)
	for i := range t.Columns {
		out.Columns[i].Default, out.Columns[i].Generated = p.Default(&t.Columns[i]), p.Generated(t, &t.Columns[i])
	}
	for i, check := range t.Checks {
		out.Checks[i].Expr = p.Condition(t, check)
	}
	for i, x := range t.Indexes {
		out.Indexes[i] = p.Index(t, x)
	}
	return &out
}

// Create returns the statements that create a table or a view, with its indexes and policies.
func (p Printer) Create(t *catalog.Table) string {
	if t.View != nil {
		v := withObjectNames(p.Table(t), p.Catalog.Object, p.bareObject)
		return createView(v, p.query(currentQuery(v.View, p.Catalog.Relation, p.bareRelation), t.View, nil))
	}
	create := []string{createTable(p.Table(t), p.Catalog.Relation, p.behaviors())}
	return strings.Join(slices.Concat(create, p.shapes(t), p.rowSecurity(t)), ";\n")
}

// ViewQuery returns a query that has the result of a view.
func (p Printer) ViewQuery(v *catalog.Table) string {
	return p.query(viewQuery(withObjectNames(v, p.Catalog.Object, p.bareObject), p.Catalog.Relation, p.bareRelation), v.View, nil)
}

// Function returns the SQL of a function.
func (p Printer) Function(o *catalog.Object) FunctionText {
	if o.IsRoutine() {
		return formatRoutine(o.WithCurrentRowTypes(p.Catalog.Relation), functionType, p.Default)
	}
	body := currentQuery(bodyOf(o, p.Catalog.Object, unlessOwnPath(o, p.bareObject)), p.Catalog.Relation, unlessOwnPath(o, p.bareRelation))
	return formatFunction(o, p.query(body, &o.Function.Body, o), functionType, p.Default)
}

// behaviors returns those of the reader. Without one, columns are printed as they were declared.
func (p Printer) behaviors() semantics.Set {
	if p.Reader == nil {
		return semantics.ExactDeclarations
	}
	return p.Reader.Semantics()
}

func (p Printer) bareRelation(t *catalog.Table) bool {
	return onDefaultPath(t) && (t.Temporary != nil || p.FindsRelation == nil || p.FindsRelation(t.Schema, t.Name))
}

func (p Printer) bareObject(o *catalog.Object) bool {
	return inDefaultSchema(o) && (p.FindsObject == nil || p.FindsObject(o))
}
