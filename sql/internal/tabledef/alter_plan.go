package tabledef

import (
	"context"
	"slices"

	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/querybind"
	"skein/sqlstate"
)

// AlterMethod says how much work an ALTER TABLE takes. Each method includes the one
// before.
type AlterMethod int

const (
	// ByActions leaves the change to the meta group, which applies AlterPlan.Actions.
	ByActions AlterMethod = iota
	// ByDefinition replaces the columns and constraints by those of AlterPlan.Table.
	ByDefinition
	// ByValidation first locks writers out and runs AlterPlan.Validations.
	ByValidation
	// ByRewrite validates by copying AlterPlan.Rows into a new table.
	ByRewrite
)

// AlterPlan is an ALTER TABLE applied to one version of a table.
type AlterPlan struct {
	Method AlterMethod
	// Table has the new columns, constraints and partitioning.
	Table *catalog.Table
	// Actions are the actions that the meta group can apply, with exact column names.
	Actions []AlterAction
	// Restarts has the next values of identity sequences.
	Restarts map[catalog.SequenceID]int64
	// Unique are the new unique indexes, in which the stored rows must have no duplicates. The list also has the other
	// new indexes whose expressions may fail for a stored row, and those to which a wider type may give other keys.
	Unique []catalog.Index
	// ForeignKeys are those that the stored rows must be checked against.
	ForeignKeys []catalog.ForeignKey
	// Parents are the other tables that new foreign keys reference.
	Parents []catalog.TableID
	// Cascade allows the table to lose a key that foreign keys reference. They are then dropped.
	Cascade bool
	// RebindsReaders lets the views and policies on the table follow its new column types, instead of preventing them.
	RebindsReaders bool
	// Widened has the ids of the columns whose new types need no rewrite.
	Widened []int
	// Past is set for RESTORE TABLE. The rewrite copies the rows of this historical table instead of the current rows.
	Past *catalog.Table

	unchecked []string                // names of the constraints that the rows of Past are exempt from
	values    map[int]planner.Expr    // of new and converted columns by id, over the old columns
	notNull   []int                   // ids of the columns to validate
	checks    []string                // names of the constraints to validate
	domains   map[int]*catalog.Object // the constraints to validate, by column id
	aging     *aging                  // of the ttl's converted column, or nil
}

// Validation is a query that must have no rows.
type Validation struct {
	Query planner.Node
	// Failure is the statement's error if there is a row.
	Failure error
}

func validation(rows planner.Node, violation planner.Expr, failure *sqlstate.Error) Validation {
	found := &planner.Project{
		Input: &planner.Filter{Input: rows, Predicate: violation},
		Exprs: []planner.Expr{&planner.Literal{Value: true, DataType: catalog.Boolean}}, Names: []string{"found"},
	}
	return Validation{&planner.Limit{Input: found, Limit: 1}, failure}
}

// alterer builds an AlterPlan. Its table is the new definition.
type alterer struct {
	*creation
	defaultOf func(*catalog.Column) (planner.Expr, error) // of a new column
	plan      *AlterPlan
	old       *catalog.Table
	// later are the steps that run once all columns exist.
	later []func() error
	// last are the steps that run once all keys exist.
	last []func() error
	// namesTTLZone says that the statement sets ttl_time_zone, or resets the ttl.
	namesTTLZone bool
	// lastDropped is the column whose drop has left the table without any.
	lastDropped string
}

func newAlterer(b *Binder, old *catalog.Table, defaultOf func(*catalog.Column) (planner.Expr, error)) *alterer {
	t := *old
	t.Columns, t.Checks, t.Indexes = slices.Clone(t.Columns), slices.Clone(t.Checks), slices.Clone(t.Indexes)
	t.ForeignKeys = slices.Clone(t.ForeignKeys)
	t.AssignColumnIDs()
	return &alterer{
		creation: &creation{Binder: b, table: &t}, old: old, defaultOf: defaultOf,
		plan: &AlterPlan{Table: &t, Restarts: map[catalog.SequenceID]int64{}, values: map[int]planner.Expr{}, domains: map[int]*catalog.Object{}},
	}
}

// Plan applies actions to a copy of a table's description.
func (b *Binder) Plan(old *catalog.Table, actions []AlterAction, defaultOf func(*catalog.Column) (planner.Expr, error)) (*AlterPlan, error) {
	a := newAlterer(b, old, defaultOf)
	for _, action := range inApplicableOrder(old, actions) {
		if err := a.apply(action); err != nil {
			return nil, err
		}
		a.plan.Cascade = a.plan.Cascade || action.Cascade
	}
	if err := a.checkHasColumns(); err != nil {
		return nil, err
	}
	if err := alterRefresh(a, actions); err != nil {
		return nil, err
	}
	layout := func() error { return a.alterLayout(actions) }
	for _, step := range append(slices.Concat(a.later, a.last), layout, a.finishTTL, a.checkKeys, a.checkIndexes, a.verifyExpressions, a.revalidateWidened) {
		if err := step(); err != nil {
			return nil, err
		}
	}
	if err := alterSortKey(a, actions); err != nil {
		return nil, err
	}
	return a.plan, nil
}

func (a *alterer) needs(method AlterMethod) { a.plan.Method = max(a.plan.Method, method) }

func (a *alterer) apply(action AlterAction) error {
	fitsView := a.old.Kind() == catalog.KindMaterializedView && (action.changesIndex(a.old) || action.fitsMaterializedView())
	if a.old.View != nil && !fitsView && (action.cmd != nil || action.Kind == AddIndex || action.Kind == RenameConstraint || action.Kind == DropColumn) {
		return sqlstate.New(sqlstate.WrongObjectType, "%s is a %s, not a table", a.old.QualifiedName(), a.old.Kind())
	}
	switch action.Kind {
	case AlterConstraint:
		return a.alterConstraint(action.cmd)
	case AddIndex:
		return a.createIndex(action.index)
	case RenameConstraint:
		return a.renameConstraint(action.Name, action.NewName)
	case tuneHeap:
		return a.tuneHeap(action.cmd)
	case tuneIndex:
		return a.tuneIndex(action.Name, action.cmd)
	case SetMirror:
		if action.NewName != a.old.Mirror && a.old.View == nil {
			a.needs(ByValidation) // The validation's lock fences off the writes that were checked against the former value.
		}
	case SetRefresh, SetSortKey, setLayout:
		return nil // See alterRefresh, alterSortKey and alterLayout.
	case SetTTL:
		a.alterTTL(action.ttl)
		return nil
	case AddColumn, DropColumn, RenameColumn, AlterColumn:
		return a.applyToColumn(action)
	}
	a.plan.Actions = append(a.plan.Actions, action)
	return nil
}

func (a *alterer) applyToColumn(action AlterAction) error {
	if a.old.HasRowExpressions() || len(a.old.Indexes) > 0 || len(a.old.ForeignKeys) > 0 || action.Kind == AlterColumn {
		a.needs(ByDefinition)
	}
	if action.Kind == AddColumn {
		return a.add(action)
	}
	at, err := a.ordinal(action.Name, -1)
	switch missing := sqlstate.CodeOf(err) == sqlstate.UndefinedColumn; {
	case missing && action.Quiet:
		return nil
	case missing:
		return sqlstate.New(sqlstate.UndefinedColumn, "column %q of relation %q does not exist", action.Name, a.table.Name)
	case err != nil:
		return err
	}
	action.Name = a.table.Columns[at].Name
	switch action.Kind {
	case DropColumn:
		return a.drop(action)
	case RenameColumn:
		return a.renameColumn(action)
	}
	return columnAlterations[action.cmd.Subtype](a, &a.table.Columns[at], action.cmd)
}

// Copy returns the table that a rewrite fills. It lacks the foreign keys, and the other
// constraints that stored rows need not satisfy.
func (p *AlterPlan) Copy(locked *catalog.Table) *catalog.Table {
	t := *p.Table
	t.Columns = copiedColumns(p, locked)
	t.Layout, t.WriteEpoch, t.Tablets, t.ForeignKeys, t.Lock = 0, 0, nil, nil, locked.Lock
	t.Checks = slices.DeleteFunc(slices.Clone(t.Checks), func(c catalog.Check) bool { return c.NotValid || slices.Contains(p.unchecked, c.Name) })
	t.Indexes = slices.DeleteFunc(slices.Clone(t.Indexes), func(x catalog.Index) bool { return x.NotValid })
	for _, from := range p.Table.Tablets {
		t.Tablets = append(t.Tablets, catalog.Tablet{BucketLow: from.BucketLow, BucketHigh: from.BucketHigh, KeyLow: from.KeyLow, KeyHigh: from.KeyHigh})
	}
	if t.Keyless() {
		t.Tablets = []catalog.Tablet{{}}
	}
	return &t
}

// Rows returns the query that converts the rows of the locked table to the columns of
// target, which is the created Copy. The writer computes the generated columns.
func (p *AlterPlan) Rows(ctx context.Context, locked, target *catalog.Table) (_ planner.Node, err error) {
	if p.Past != nil {
		_, projection := querybind.TableRelation(p.Past, -1)
		return &planner.Scan{Table: p.Past, Alias: p.Past.Name, Projection: projection}, nil
	}
	_, projection := querybind.TableRelation(locked, -1)
	out := &planner.Project{Input: &planner.Scan{Table: locked, Alias: locked.Name, Projection: projection}}
	stored := out.Input.Schema()
	for i := range target.Columns {
		c := &target.Columns[i]
		value := p.values[c.ID]
		if at := locked.ColumnByID(c.ID); value == nil && at >= 0 {
			value = planner.ColumnOf(stored, at)
		} else if value == nil { // its sequence was created with the copy
			if value, err = DefaultIn(ctx, querybind.Session{}, c); err != nil {
				return nil, err
			}
		}
		out.Exprs, out.Names = append(out.Exprs, value), append(out.Names, c.Name)
	}
	return out, nil
}

// Validations returns the queries that find rows of the locked table which violate a new constraint. A rewrite checks
// the constraints as it copies, so it has only the query for rows whose TTL would expire earlier.
func (p *AlterPlan) Validations(ctx context.Context, locked *catalog.Table) (list []Validation, err error) {
	if p.Method == ByRewrite {
		if p.aging == nil {
			return nil, nil
		}
		_, projection := querybind.TableRelation(locked, -1)
		pairs := &planner.Project{Input: &planner.Scan{Table: locked, Alias: locked.Name, Projection: projection}, Exprs: p.aging.values, Names: []string{"old", "new"}}
		return []Validation{validation(pairs, p.aging.older, p.aging.failure)}, nil
	}
	t := p.Table
	rows, err := p.Rows(ctx, locked, t)
	if err != nil {
		return nil, err
	}
	if list, err = domainValidations(ctx, p, rows); err != nil {
		return nil, err
	}
	refuse := func(violation planner.Expr, failure *sqlstate.Error) {
		list = append(list, validation(rows, violation, failure))
	}
	for at, c := range t.Columns {
		if !c.Nullable && slices.Contains(p.notNull, c.ID) {
			refuse(&planner.Call{Func: "is null", Args: []planner.Expr{planner.ColumnOf(rows.Schema(), at)}, DataType: catalog.Boolean},
				sqlstate.New(sqlstate.NotNullViolation, "column %q of relation %q contains null values", c.Name, t.Name).
					WithHint("Update those rows first. A new column needs a DEFAULT.").About(sqlstate.Object{Table: t.Name, Column: c.Name}))
		}
	}
	for _, check := range t.Checks {
		if !slices.Contains(p.checks, check.Name) {
			continue
		}
		violation, err := Violates(ctx, t, check)
		if err != nil {
			return nil, err
		}
		refuse(violation, sqlstate.New(sqlstate.CheckViolation, "check constraint %q of relation %q is violated by some row", check.Name, t.Name).
			WithHint("Find the rows with WHERE NOT (%.200s).", check.Expr).About(sqlstate.Object{Table: t.Name, Constraint: check.Name}))
	}
	return list, nil
}
