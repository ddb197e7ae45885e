package tabledef

import (
	"cmp"
	"fmt"
	"slices"
	"unicode/utf8"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/types/arrowtype"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/internal/sqltype"
	"skein/sqlstate"
)

// columnAlterations are the forms of ALTER COLUMN.
var columnAlterations = map[pgquery.AlterTableType]func(*alterer, *catalog.Column, *pgquery.AlterTableCmd) error{
	pgquery.AlterTableType_AT_AlterColumnType: (*alterer).setType,
	pgquery.AlterTableType_AT_ColumnDefault:   (*alterer).setDefault,
	pgquery.AlterTableType_AT_SetNotNull:      (*alterer).setNotNull,
	pgquery.AlterTableType_AT_DropNotNull:     (*alterer).dropNotNull,
	pgquery.AlterTableType_AT_AddIdentity:     (*alterer).addIdentity,
	pgquery.AlterTableType_AT_SetIdentity:     (*alterer).setIdentity,
	pgquery.AlterTableType_AT_DropIdentity:    (*alterer).dropIdentity,
	pgquery.AlterTableType_AT_SetExpression:   (*alterer).setExpression,
	pgquery.AlterTableType_AT_SetOptions:      (*alterer).setArrowType,
	pgquery.AlterTableType_AT_ResetOptions:    (*alterer).setArrowType,
	pgquery.AlterTableType_AT_DropExpression:  (*alterer).dropExpression,
}

// columnError returns an error whose message continues "column c of relation t".
func (a *alterer) columnError(code sqlstate.Code, column, format string, args ...any) *sqlstate.Error {
	return sqlstate.New(code, "column %q of relation %q %s", column, a.table.Name, fmt.Sprintf(format, args...))
}

func (a *alterer) add(action AlterAction) error {
	if hasColumn(a.creation, action.Name, "") {
		if action.Quiet {
			return nil
		}
		return a.columnError(sqlstate.DuplicateColumn, action.Name, "already exists")
	}
	a.plan.Actions = append(a.plan.Actions, action)
	a.table.Columns = append(a.table.Columns, *action.Column)
	a.table.AssignColumnIDs()
	c := &a.table.Columns[len(a.table.Columns)-1]
	clauses, err := columnClauses(a.Binder, action.cmd.Def.GetColumnDef())
	if err != nil {
		return err
	}
	for _, k := range clauses {
		switch k.Contype {
		case pgquery.ConstrType_CONSTR_GENERATED:
			if err := a.generate(c, k.RawExpr); err != nil {
				return err
			}
		case pgquery.ConstrType_CONSTR_CHECK, pgquery.ConstrType_CONSTR_PRIMARY, pgquery.ConstrType_CONSTR_UNIQUE:
			a.later = append(a.later, func() error { return a.addConstraint(k, []string{action.Name}) })
		case pgquery.ConstrType_CONSTR_FOREIGN:
			a.last = append(a.last, func() error { return a.addForeignKey(k, []string{action.Name}) })
		}
	}
	return a.fill(c)
}

// fill determines the value that a new column has in the existing rows.
func (a *alterer) fill(c *catalog.Column) error {
	if c.Sequence != nil || c.Generated != "" {
		a.needs(ByRewrite)
		return nil
	}
	value, err := a.defaultOf(c)
	if err != nil {
		return err
	}
	a.plan.values[c.ID] = value
	if planner.IsVolatile(value) {
		a.needs(ByRewrite)
		return nil
	}
	constant, err := ir.EvaluateUntil(a.scalar.Ctx, value)
	if err != nil {
		return err
	}
	if n := longestText(constant); c.MaxLength > 0 && n > c.MaxLength {
		return a.columnError(sqlstate.StringTooLong, c.Name, "holds %d characters, but its default has %d", c.MaxLength, n).
			WithHint("Shorten the default, or give the column a greater length.")
	}
	if validateDomain(a, c); c.Missing != "" || c.Domain != nil { // The default is an expression, or may be that of the domain.
		c.Missing = sqltype.FormatLiteral(constant)
		a.needs(ByDefinition)
	}
	if constant.Value == nil && !c.Nullable {
		a.validateNotNull(c)
	}
	return nil
}

// longestText returns the characters of a text, or of the longest element of an array.
func longestText(l *planner.Literal) int {
	text, _ := l.Value.(string)
	n := utf8.RuneCountInString(text)
	for _, part := range l.Parts() {
		n = max(n, longestText(part))
	}
	return n
}

// generatedFrom returns the names of the generated columns that read a column.
func (a *alterer) generatedFrom(column string) (names []string, err error) {
	for _, c := range a.table.Columns {
		_, reads, err := renameIn(c.Generated, column, column)
		if err != nil {
			return nil, err
		}
		if reads {
			names = append(names, c.Name)
		}
	}
	return names, nil
}

// drop removes a column and the constraints and indexes that read it.
func (a *alterer) drop(action AlterAction) error {
	readers, err := a.generatedFrom(action.Name)
	if err != nil {
		return err
	}
	for _, name := range readers {
		if !action.Cascade {
			return a.columnError(sqlstate.DependentObjects, action.Name, "cannot be dropped because generated column %q reads it", name).
				WithHint("Use CASCADE to drop that column too.")
		}
		if err := a.drop(AlterAction{Kind: DropColumn, Name: name, Cascade: true}); err != nil {
			return err
		}
	}
	t, before, at := a.table, *a.table, a.table.Column(action.Name)
	if slices.Contains(t.PrimaryKey, at) {
		a.dropKey()
	}
	if slices.Contains(t.Partitioning.Columns, at) {
		return a.columnError(sqlstate.FeatureNotSupported, action.Name, "partitions it and cannot be dropped")
	}
	if len(t.Columns) == 1 {
		a.needs(ByDefinition) // The meta group applies actions one by one, and never leaves a table without columns.
		a.lastDropped = action.Name
	}
	t.Checks = slices.DeleteFunc(t.Checks, func(k catalog.Check) bool { return slices.Contains(k.Columns, t.ColumnID(at)) })
	t.Indexes = slices.DeleteFunc(t.Indexes, func(x catalog.Index) bool {
		return slices.Contains(x.Columns, t.ColumnID(at)) || slices.Contains(x.Options.Include, t.ColumnID(at))
	})
	t.ForeignKeys = slices.DeleteFunc(t.ForeignKeys, func(k catalog.ForeignKey) bool { return slices.Contains(k.Columns, t.ColumnID(at)) })
	t.Columns = slices.Concat(t.Columns[:at], t.Columns[at+1:])
	t.PrimaryKey, t.Partitioning.Columns = t.SameColumns(&before, t.PrimaryKey), t.SameColumns(&before, t.Partitioning.Columns)
	a.plan.Actions = append(a.plan.Actions, action)
	return nil
}

// checkHasColumns refuses a statement that drops all columns and adds none.
func (a *alterer) checkHasColumns() error {
	if len(a.table.Columns) > 0 {
		return nil
	}
	return a.columnError(sqlstate.FeatureNotSupported, a.lastDropped, "is the only one and cannot be dropped").
		WithHint("Add another column in the same statement, or drop the table.")
}

func (a *alterer) renameColumn(action AlterAction) (err error) {
	t := a.table
	if hasColumn(a.creation, action.NewName, action.Name) {
		return a.columnError(sqlstate.DuplicateColumn, action.NewName, "already exists")
	}
	t.Columns[t.Column(action.Name)].Name = action.NewName
	a.plan.Actions = append(a.plan.Actions, action)
	for i := 0; i < len(t.Columns) && err == nil; i++ {
		t.Columns[i].Generated, _, err = renameIn(t.Columns[i].Generated, action.Name, action.NewName)
	}
	for i := 0; i < len(t.Checks) && err == nil; i++ {
		t.Checks[i].Expr, _, err = renameIn(t.Checks[i].Expr, action.Name, action.NewName)
	}
	for i := 0; i < len(t.Indexes) && err == nil; i++ {
		t.Indexes[i], err = t.Indexes[i].Rewritten(func(text string) (string, error) {
			text, _, err := renameIn(text, action.Name, action.NewName)
			return text, err
		})
	}
	return err
}

func (a *alterer) setDefault(c *catalog.Column, cmd *pgquery.AlterTableCmd) (err error) {
	if c.Identity != "" || c.Generated != "" {
		return a.columnError(sqlstate.SyntaxError, c.Name, "is an identity or generated column and has no default").
			WithHint("Use DROP IDENTITY or DROP EXPRESSION first.")
	}
	if err := a.unchanged(c); err != nil {
		return err
	}
	var d storedDefault
	if cmd.Def != nil && (!cmd.Def.GetAConst().GetIsnull() || c.Domain != nil) { // NULL overrides the default of a domain.
		d, err = a.defaultSQL(cmd.Def, c)
	}
	d.replace(c)
	c.Sequence = nil
	return err
}

// unchanged refuses a column whose sequence or generated values the statement has yet to
// create.
func (a *alterer) unchanged(c *catalog.Column) error {
	if c.Sequence != nil && c.Sequence.ID == 0 || c.Generated != "" && (a.plan.values[c.ID] != nil || a.old.ColumnByID(c.ID) < 0) {
		return a.Unsupported(-1, "this second change to column %q in one statement", c.Name).WithHint("Use two statements.")
	}
	return nil
}

func (a *alterer) validateNotNull(c *catalog.Column) {
	c.Nullable, a.plan.notNull = false, append(a.plan.notNull, c.ID)
	a.needs(ByValidation)
}

func (a *alterer) setNotNull(c *catalog.Column, _ *pgquery.AlterTableCmd) error {
	if c.Nullable {
		a.validateNotNull(c)
	}
	return nil
}

func (a *alterer) dropNotNull(c *catalog.Column, _ *pgquery.AlterTableCmd) error {
	switch {
	case c.Identity != "":
		return a.columnError(sqlstate.SyntaxError, c.Name, "is an identity column and must be NOT NULL")
	case slices.Contains(a.table.PrimaryKey, a.table.Column(c.Name)):
		return a.columnError(sqlstate.InvalidTableDefinition, c.Name, "belongs to the primary key and must be NOT NULL")
	}
	c.Nullable = true
	return nil
}

func (a *alterer) addIdentity(c *catalog.Column, cmd *pgquery.AlterTableCmd) error {
	if c.Nullable || c.Default != "" || c.Sequence != nil || c.Generated != "" {
		return a.columnError(sqlstate.ObjectNotInState, c.Name, "must be NOT NULL and have no default, identity or expression before an identity is added")
	}
	return a.identity(c, cmd.Def.GetConstraint())
}

func (a *alterer) setIdentity(c *catalog.Column, cmd *pgquery.AlterTableCmd) error {
	if c.Identity == "" {
		return a.columnError(sqlstate.ObjectNotInState, c.Name, "is not an identity column")
	}
	given, err := a.sequenceClauses(cmd.Def.GetList().GetItems(), "restart", "generated")
	if err := cmp.Or(err, a.unchanged(c)); err != nil {
		return err
	}
	if def := given["generated"]; def != nil {
		c.Identity = identityKind(string(def.Arg.GetInteger().GetIval()))
	}
	c.Sequence = new(*c.Sequence)
	restart, err := a.applyClauses(c.Sequence, given)
	if restart != nil {
		a.plan.Restarts[c.Sequence.ID] = *restart
	}
	return err
}

func (a *alterer) dropIdentity(c *catalog.Column, cmd *pgquery.AlterTableCmd) (err error) {
	switch {
	case c.Identity != "":
		err = a.unchanged(c)
		c.SetDefault("")
		c.Identity, c.Sequence = "", nil
	case !cmd.MissingOk:
		return a.columnError(sqlstate.ObjectNotInState, c.Name, "is not an identity column")
	}
	return err
}

func (a *alterer) setExpression(c *catalog.Column, cmd *pgquery.AlterTableCmd) error {
	if c.Generated == "" {
		return a.columnError(sqlstate.ObjectNotInState, c.Name, "is not a generated column")
	}
	if err := a.keepsForeignKeys(c); err != nil {
		return err
	}
	a.needs(ByRewrite)
	a.plan.values[c.ID] = &planner.Literal{DataType: c.Type}
	return a.generate(c, cmd.Def)
}

func (a *alterer) dropExpression(c *catalog.Column, cmd *pgquery.AlterTableCmd) error {
	if c.Generated == "" && !cmd.MissingOk {
		return a.columnError(sqlstate.ObjectNotInState, c.Name, "is not a generated column")
	}
	err := a.unchanged(c)
	if c.Generated != "" {
		c.Generated, c.Zone, c.Calls = "", "", nil
	}
	return err
}

// setArrowType binds SET (arrow_type = '...') and RESET (arrow_type).
func (a *alterer) setArrowType(c *catalog.Column, cmd *pgquery.AlterTableCmd) error {
	for _, item := range cmd.Def.GetList().GetItems() {
		def := item.GetDefElem()
		if columnParameters.has(def.Defname) { // ignoreEstimates has checked it.
			continue
		}
		if def.Defname != "arrow_type" {
			return a.Unsupported(def.Location, "the column option %s", def.Defname)
		}
		was, formerTypes := c.Categories(), formerTypesOf(c)
		c.ArrowType = def.Arg.GetString_().GetSval()
		if formerTypesOf(c) != formerTypes { // Generated columns, checks and indexes depend on them.
			a.needs(ByRewrite)
		}
		if _, err := arrowtype.Ingested(arrow.Field{Type: c.Type}, c.ArrowType); err != nil {
			return a.ErrorAt(sqlstate.InvalidParameter, def.Location, "%v", err)
		}
		if err := changeCategories(a, c, was, def.Location); err != nil {
			return err
		}
	}
	return nil
}
