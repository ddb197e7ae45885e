package tabledef

import (
	"cmp"
	"context"
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"skein/catalog"
	"skein/internal/base/sqllex"
	"skein/planner"
	"skein/sql/internal/ddltext"
	"skein/sql/internal/infobind"
	"skein/sql/internal/ir"
	"skein/sql/internal/querybind"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/syntax"
	"skein/sql/parse"
	"skein/sqlstate"
)

// selfContained refuses parameters, subqueries, settings and catalog lookups in an expression of a definition.
// A default may read settings.
func (b *Binder) selfContained(n *pgquery.Node, what string) error {
	if found := parse.FindAll[*pgquery.ParamRef](n); found != nil {
		return b.ErrorAt(sqlstate.UndefinedParameter, found[0].Location, "%s cannot have parameters", what)
	}
	if found := parse.FindAll[*pgquery.SubLink](n); found != nil {
		return b.Unsupported(found[0].Location, "a subquery in %s", what)
	}
	for _, f := range parse.FindAll[*pgquery.FuncCall](n) {
		if name := f.Funcname[len(f.Funcname)-1].GetString_().GetSval(); name == "current_setting" && what != inDefault || name == "set_config" || strings.HasPrefix(name, "pg_sleep") || infobind.ReadsDirectory(name) || infobind.UsesLocks(name) && name != "pg_advisory_unlock_all" {
			return b.Unsupported(f.Location, "%s in %s", name, what)
		}
	}
	return nil
}

// sessionOf returns the session whose zone and numeric rules a stored expression keeps.
func (b *Binder) sessionOf(n *pgquery.Node) (querybind.Session, error) {
	first := int32(-1)
	for _, part := range parse.FindAll[*pgquery.Node](n) {
		if at := syntax.Location(part); at >= 0 && (first < 0 || at < first) {
			first = at
		}
	}
	session, err := ddltext.DefinitionAt(b.Reporter, b.Statement().Text, b.Statement().Offset(first), b.definingSession())
	return session, b.WithLocation(err, first)
}

const inDefault = "a DEFAULT expression"

// storedDefault is the stored form of a DEFAULT expression.
type storedDefault struct {
	text     string
	calls    *catalog.Calls
	constant bool   // text is a value
	written  string // See catalog.Column.WrittenDefault.
}

// replace makes d the default of a column, whose stored rows keep their values.
func (d storedDefault) replace(c *catalog.Column) {
	c.SetDefault(d.text)
	c.Calls, c.WrittenDefault = d.calls, d.written
}

// defaultSQL checks a DEFAULT expression and returns its stored form. For one that is not
// constant, the column records the numeric rules.
func (b *Binder) defaultSQL(n *pgquery.Node, column *catalog.Column) (d storedDefault, err error) {
	if err := b.selfContained(n, inDefault); err != nil {
		return d, err
	}
	n = WithoutOwnDomain(b.Reporter, n, column)
	if clock, written := b.clockDefault(n); clock != nil {
		d, err = b.defaultSQL(clock, column)
		d.written = written
		return d, err
	}
	column.NumericRules = catalog.SkeinNumerics
	defer querybind.OnlyCheck(b.lookup)()
	defer endDefinition(b)
	n, e, err := b.bindDefinition(n, func(n *pgquery.Node) (planner.Expr, error) { return b.scalar.DefaultValue(n, column) })
	if err != nil {
		return d, err
	}
	d.calls, err = defaultCalls(b, n, e)
	if err != nil {
		return d, err
	}
	if d.calls == nil && !planner.IsVolatile(e) && !planner.HasParams(e) && !b.scalar.ReadsSession(n) && !b.dependsOnWriterZone(n, column) {
		l, err := ir.EvaluateUntil(b.scalar.Ctx, e)
		if err != nil {
			return d, b.WithLocation(err, syntax.Location(n))
		}
		return storedDefault{text: sqltype.FormatLiteral(l), constant: true, written: b.writtenDefault(n, column, l)}, nil
	}
	session, err := b.sessionOf(n)
	if err != nil {
		return d, err
	}
	n, column.NumericRules = proto.CloneOf(n), session.Semantics().Numerics()
	for call, name := range querybind.SequenceNames(n) {
		q, err := b.sequence(sqllex.SplitName(name.Sval))
		if err != nil {
			return d, b.WithLocation(err, call.Location)
		}
		_, canonical, err := querybind.ParseStored(q.NextValue())
		if err != nil {
			return d, err
		}
		call.Args[0] = canonical.GetFuncCall().Args[0]
	}
	if err := b.scalar.ExplicitQuotients(n); err != nil {
		return d, err
	}
	b.markEnums(n)
	b.qualifyCalls(n)
	d.text, err = parse.FormatExpr(n)
	d.text = syntax.Stored(b.Reporter, d.text)
	return d, err
}

// rowSQL returns the stored form of an expression over a row of the table, and the ids
// of the columns that it reads. Each column reference starts with a column's exact name.
func (c *creation) rowSQL(n *pgquery.Node) (text string, ids []int, err error) {
	n = proto.CloneOf(n)
	for _, ref := range parse.FindAll[*pgquery.ColumnRef](n) {
		qualifier := syntax.Strings(ref.Fields[:len(ref.Fields)-1])
		ref.Fields = ref.Fields[slices.Index(qualifier, c.table.Name)+1:]
		at, err := c.ordinal(ref.Fields[0].GetString_().GetSval(), ref.Location)
		if err != nil {
			return "", nil, c.Unsupported(ref.Location, "a whole-row reference in a table's definition")
		}
		ref.Fields[0] = pgquery.MakeStrNode(c.table.Columns[at].Name)
		if id := c.table.ColumnID(at); !slices.Contains(ids, id) {
			ids = append(ids, id)
		}
	}
	if err := c.scalar.ExplicitQuotients(n); err != nil {
		return "", nil, err
	}
	c.markEnums(n)
	c.qualifyCalls(n)
	text, err = parse.FormatExpr(n)
	return syntax.Stored(c.Reporter, text), ids, err
}

// renameIn replaces a column's name in a stored expression, which may be "". found
// reports whether the expression reads that column.
func renameIn(text, from, to string) (renamed string, found bool, err error) {
	if text == "" {
		return "", false, nil
	}
	_, n, err := querybind.ParseStored(text)
	if err != nil {
		return "", false, err
	}
	for _, ref := range parse.FindAll[*pgquery.ColumnRef](n) {
		if name := ref.Fields[0].GetString_(); name.GetSval() == from {
			name.Sval, found = to, true
		}
	}
	renamed, err = formatLike(n, text)
	return renamed, found, err
}

// generate sets the expression of a generated column.
func (c *creation) generate(column *catalog.Column, n *pgquery.Node) error {
	const what = "a generated column"
	if err := c.selfContained(n, what); err != nil {
		return err
	}
	defer endDefinition(c.Binder)
	n, e, err := c.bindDefinition(n, func(n *pgquery.Node) (planner.Expr, error) {
		return c.scalar.ColumnValue(n, column, querybind.RowContext(c.table, what))
	})
	if err != nil {
		return err
	}
	column.Calls, err = c.calls(what, true, n)
	if err != nil {
		return err
	}
	if planner.IsVolatile(e) || planner.HasParams(e) || c.scalar.ReadsSession(n) {
		return c.ErrorAt(sqlstate.InvalidObjectDefinition, syntax.Location(n), "the expression of generated column %q is not immutable", column.Name).
			WithHint("Use a DEFAULT for a value that does not follow from the row.")
	}
	text, ids, err := c.rowSQL(n)
	if err := cmp.Or(err, c.ignoresLabels(n, e, what)); err != nil {
		return err
	}
	for _, id := range ids {
		if read := &c.table.Columns[c.table.ColumnByID(id)]; read.Generated != "" {
			return c.ErrorAt(sqlstate.InvalidObjectDefinition, syntax.Location(n), "generated column %q cannot read generated column %q", column.Name, read.Name)
		}
	}
	session, err := c.sessionOf(n)
	column.Generated, column.Zone, column.NumericRules = text, session.Zone, session.Semantics().Numerics()
	c.warnOfScales(column, session.Semantics())
	return err
}

// check adds a CHECK constraint and returns its name.
func (c *creation) check(k *pgquery.Constraint) (string, error) {
	if err := cmp.Or(
		c.OnlyFields(k, "contype", "conname", "raw_expr", "initially_valid", "skip_validation", "is_no_inherit"),
		c.selfContained(k.RawExpr, "a CHECK constraint"),
	); err != nil {
		return "", err
	}
	defer endDefinition(c.Binder)
	n, e, err := c.bindDefinition(k.RawExpr, func(n *pgquery.Node) (planner.Expr, error) { return c.scalar.CheckCondition(n, c.table) })
	if err != nil {
		return "", err
	}
	if c.scalar.ReadsSession(k.RawExpr) || querybind.NeedsSession(e) {
		return "", c.Unsupported(k.Location, "a CHECK constraint that reads the session or a sequence")
	}
	session, err := c.sessionOf(k.RawExpr)
	if err != nil {
		return "", err
	}
	check := catalog.Check{Name: k.Conname, Zone: session.Zone, NumericRules: session.Semantics().Numerics(), NoInherit: k.IsNoInherit && querybind.Declares(c.lookup)}
	check.Calls, err = c.calls("a CHECK constraint", false, k.RawExpr)
	if err != nil {
		return "", err
	}
	check.Expr, check.Columns, err = c.rowSQL(n)
	if err != nil {
		return "", err
	}
	check = c.restoredCheck(check, session.Semantics())
	if check.Name == "" {
		stem := c.table.Name
		if len(check.Columns) == 1 {
			stem += "_" + c.table.Columns[c.table.ColumnByID(check.Columns[0])].Name
		}
		check.Name = catalog.DerivedName(stem, "check", c.hasConstraint)
	}
	return check.Name, c.addCheck(check, k.Location)
}

// verifyExpressions binds the stored expressions of the table as a write would.
func (c *creation) verifyExpressions() (err error) {
	for i := range c.table.Columns {
		if column := &c.table.Columns[i]; column.Generated != "" {
			_, err = Generated(c.scalar.Ctx, c.table, column)
		} else if column.Missing != "" && !querybind.DefaultSource(column).Calls.IsLive() {
			_, err = querybind.StoredDefault(c.scalar.Ctx, c.session, column)
		}
		if err != nil {
			return err
		}
	}
	for _, check := range c.table.Checks {
		if _, err := Violates(c.scalar.Ctx, c.table, check); err != nil {
			return err
		}
	}
	return nil
}

// DefaultIn returns the value that a column takes when a write omits it: its DEFAULT, or NULL. The expression has
// exactly the column's type. In it, now() is the transaction time in ctx, or else its statement time, or else the time of this call.
func DefaultIn(ctx context.Context, session querybind.Session, c *catalog.Column) (planner.Expr, error) {
	e, err := querybind.StoredDefault(ctx, session, c)
	if err != nil {
		return nil, err
	}
	return atCurrentTime(ctx, e)
}

// Generated is the value of a generated column, over the columns of its table.
func Generated(ctx context.Context, t *catalog.Table, c *catalog.Column) (planner.Expr, error) {
	return querybind.BindStored(ctx, querybind.Session{Zone: c.Zone, NumericRules: c.NumericRules}, c.Generated, c.Calls, func(b *querybind.ExprBinder, n *pgquery.Node) (planner.Expr, error) {
		return b.ColumnValue(n, c, querybind.RowContext(t, "a generated column"))
	})
}

// Violates returns a predicate that is true for the rows of a table that fail a check. In it, now() is as in DefaultIn.
func Violates(ctx context.Context, t *catalog.Table, check catalog.Check) (planner.Expr, error) {
	e, err := querybind.StoredCheck(ctx, t, check)
	if err != nil {
		return nil, err
	}
	return atCurrentTime(ctx, &planner.Call{Func: "not", Args: []planner.Expr{e}, DataType: catalog.Boolean, Null: true})
}

// ChecksReadClock reports whether a check of a table, or of one of its domains, calls now() or one of its relatives.
func ChecksReadClock(ctx context.Context, t *catalog.Table) (bool, error) {
	for _, check := range t.Checks {
		e, err := querybind.StoredCheck(ctx, t, check)
		if err != nil || planner.HasParams(e) {
			return err == nil, err
		}
	}
	return domainsReadClock(ctx, t)
}

// atCurrentTime replaces the clock, which is the only parameter that a stored expression has.
func atCurrentTime(ctx context.Context, e planner.Expr) (planner.Expr, error) {
	clock := querybind.ClockIn(ctx)
	return ir.Substitute(e, func(p *planner.Param) (planner.Expr, error) {
		if !querybind.IsClock(p) {
			return nil, sqlstate.New(sqlstate.UndefinedParameter, "there is no parameter $%d", p.Ordinal)
		}
		return clock.Value(p), nil
	})
}
