package tabledef

import (
	"cmp"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/ddltext"
	"skein/sql/internal/ir"
	"skein/sql/internal/querybind"
	"skein/sql/internal/sqltype"
	"skein/sqlstate"
)

// setType is ALTER COLUMN TYPE. It rewrites the table unless all stored values can stay as they are.
func (a *alterer) setType(c *catalog.Column, cmd *pgquery.AlterTableCmd) (err error) {
	def, was := cmd.Def.GetColumnDef(), *c
	if err := cmp.Or(declareType(a.Binder, c, def), a.OnlyFields(def, "type_name", "raw_default", "coll_clause")); err != nil {
		return err
	}
	switch readers, err := a.generatedFrom(c.Name); {
	case err != nil:
		return err
	case len(readers) > 0:
		return a.Unsupported(def.Location, "changing the type of column %q, which generated column %q reads,", c.Name, readers[0])
	case c.Identity != "" && c.Domain != nil:
		return a.columnError(sqlstate.InvalidParameter, c.Name, "is an identity column and cannot have a domain")
	case a.old.ColumnByID(c.ID) < 0 || c.Generated == "" && a.plan.values[c.ID] != nil:
		return a.Unsupported(def.Location, "giving column %q two types in one statement", c.Name)
	}
	c.ArrowType = sqltype.MapsOf(def.TypeName).Remembered()
	if err := changeCategories(a, c, was.Categories(), def.Location); err != nil {
		return err
	}
	if c.DomainID() != was.DomainID() {
		validateDomain(a, c)
	}
	// The padding of CHAR(n) may matter to the expressions that read it.
	repads := was.Declared.Text == catalog.Char && (a.old.HasRowExpressions() || slices.ContainsFunc(a.old.Indexes, catalog.Index.Computed)) &&
		(c.Declared.Text != catalog.Char || c.MaxLength != was.MaxLength)
	if keepsValues(&was, c) && !repads && (def.RawDefault == nil || a.restates(def, &was)) {
		return nil
	}
	if def.RawDefault != nil || !arrow.IsSignedInteger(was.Type.ID()) || !arrow.IsSignedInteger(c.Type.ID()) {
		if err := a.keepsForeignKeys(c); err != nil {
			return err
		}
	}
	if widensInPlace(a, &was, c, def) {
		err = widenInPlace(a, &was, c)
	} else {
		err = a.rewriteColumn(&was, c, def.RawDefault)
	}
	if err != nil {
		return err
	}
	if c.Identity != "" {
		c.Sequence = new(*c.Sequence)
		return a.setSequenceType(&c.Sequence.SequenceOptions, c.Type, def.Location)
	}
	a.later = append(a.later, func() error { return a.convertDefault(&was) })
	return nil
}

// rewriteColumn plans the rewrite that gives a column its new type. using may be nil.
func (a *alterer) rewriteColumn(was, c *catalog.Column, using *pgquery.Node) (err error) {
	a.needs(ByRewrite)
	a.plan.values[c.ID], err = a.converted(was, c, using)
	if err != nil {
		return err
	}
	if p := &a.table.Partitioning; p.Buckets == 0 && slices.Contains(p.Columns, a.table.Column(c.Name)) {
		a.table.Tablets = []catalog.Tablet{{}} // the range bounds are values of the old type
		if id := a.table.Columns[p.Columns[0]].Type.ID(); id != arrow.DATE32 && id != arrow.TIMESTAMP {
			p.Kind = catalog.Range
		}
	}
	c.Missing = "NULL" // the rewrite stores a value in every row
	c.WasShortDecimal = false
	return nil
}

// restates reports whether USING only casts a text column to the new type, as migration tools write it.
func (a *alterer) restates(def *pgquery.ColumnDef, was *catalog.Column) bool {
	t, ok := a.castOf(def.RawDefault, was)
	return ok && sqltype.IsText(was.Type) && keepsValues(was, &catalog.Column{Type: t.DataType, MaxLength: t.MaxLength, Declared: t.Declared})
}

// castOf returns the type to which USING casts a column, if it does nothing else.
func (a *alterer) castOf(using *pgquery.Node, was *catalog.Column) (_ sqltype.Type, ok bool) {
	cast := using.GetTypeCast()
	if !namesColumn(cast.GetArg(), was) {
		return sqltype.Type{}, false
	}
	t, err := sqltype.Resolve(a.Reporter, cast.TypeName)
	return t, err == nil
}

// namesColumn reports whether a part of USING is just the column that is converted.
func namesColumn(n *pgquery.Node, was *catalog.Column) bool {
	fields := n.GetColumnRef().GetFields()
	return len(fields) == 1 && fields[0].GetString_().GetSval() == was.Name && was.Generated == ""
}

// converted returns the new value of a column, over the old columns. using may be nil.
func (a *alterer) converted(was, c *catalog.Column, using *pgquery.Node) (planner.Expr, error) {
	switch {
	case c.Generated != "" && using != nil:
		return nil, a.columnError(sqlstate.InvalidTableDefinition, c.Name, "is generated and takes no USING")
	case c.Generated != "":
		return &planner.Literal{DataType: c.Type}, nil
	case using == nil && !sqltype.Assignable(was.Type, c.Type):
		return nil, a.columnError(sqlstate.DatatypeMismatch, c.Name, "cannot be cast automatically to type %s", catalog.TypeName(c.Type)).
			WithHint("Add USING %s::%s.", ddltext.QuoteIdent(c.Name), catalog.TypeName(c.Type))
	case using == nil:
		return a.assigned(c)
	}
	if err := a.selfContained(using, "USING"); err != nil {
		return nil, err
	}
	defer a.types.Dates.Converting(was.Name)()
	value, err := a.scalar.ColumnValue(using, c, querybind.RowContext(a.old, querybind.UsingClause))
	if err != nil {
		return nil, err
	}
	return atCurrentTime(a.scalar.Ctx, value)
}

// assigned returns the stored value of a column in its new type.
func (a *alterer) assigned(c *catalog.Column) (planner.Expr, error) {
	at := a.old.ColumnByID(c.ID)
	return a.widened(planner.ColumnOf(a.old.ArrowSchema(), at), &a.old.Columns[at], c)
}

// assignNow converts e to the type of a column at the present time, on which the offset of a timetz may depend.
func (a *alterer) assignNow(e planner.Expr, c *catalog.Column) (planner.Expr, error) {
	e, err := a.types.Assign(e, c)
	if err != nil || !planner.HasParams(e) {
		return e, err
	}
	return atCurrentTime(a.scalar.Ctx, e)
}

// convertDefault casts a column's default to its new type, unless the statement has
// replaced that default.
func (a *alterer) convertDefault(was *catalog.Column) error {
	at := a.table.ColumnByID(was.ID)
	if at < 0 || was.Default == "" || a.table.Columns[at].Default != was.Default {
		return nil
	}
	c := &a.table.Columns[at]
	var value planner.Expr
	var err error
	if !was.Calls.IsLive() {
		value, err = querybind.StoredDefault(a.scalar.Ctx, a.session, was)
	}
	if err != nil {
		return err
	}
	constant, _ := value.(*planner.Literal)
	switch {
	case constant != nil && constant.Value == nil && c.Calls == nil && c.Domain == nil:
		c.Default, c.WrittenDefault = "", ""
		return nil
	case !sqltype.Assignable(was.Type, c.Type):
		return a.columnError(sqlstate.DatatypeMismatch, c.Name, "has a default that cannot be cast automatically to type %s", catalog.TypeName(c.Type)).
			WithHint("Drop or replace the default in the same statement.")
	case constant == nil || sqltype.FormatLiteral(constant) != was.Default:
		return nil // each write casts the expression
	}
	if was.WrittenDefault != "" && sqltype.IsNumber(was.Type) && sqltype.IsNumber(c.Type) { // The old type may have rounded it.
		value, err = querybind.StoredDefault(a.scalar.Ctx, a.session, a.withWrittenDefault(c, was.WrittenDefault))
	} else {
		value, err = a.assignNow(constant, c)
	}
	if err != nil {
		return err
	}
	if constant, err = ir.EvaluateUntil(a.scalar.Ctx, value); err == nil {
		c.Default = sqltype.FormatLiteral(constant)
	}
	if c.WrittenDefault != "" { // The written default is kept if it also denotes the new value.
		_, written, failed := querybind.ParseStored(c.WrittenDefault)
		c.WrittenDefault = ""
		if err == nil && failed == nil {
			c.WrittenDefault = a.writtenDefault(written, c, constant)
		}
	}
	return err
}
