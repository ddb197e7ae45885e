package bind

import (
	"context"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/exec/scalar/dateorder"
	"skein/planner"
	"skein/sql/internal/syntax"
	"skein/sql/internal/tabledef"
	"skein/sqlstate"
)

func init() {
	registerDDL((*ddlBinder).alterRelation)
	registerDDL((*ddlBinder).rename)
	registerDDL((*ddlBinder).setSchema)
}

// AlterTable changes the description of a table, all Actions or none.
type AlterTable struct {
	Name     TableName
	IfExists bool
	Actions  []AlterAction

	origin     *binder                    // the binder of the statement
	dateOrders map[string]dateorder.Order // see alteredDateOrders
}

func (a *AlterTable) substitute(*substitution) (Statement, error) { return a, nil }

// Plan applies the actions to a copy of a table's description.
func (a *AlterTable) Plan(ctx context.Context, old *catalog.Table) (*AlterPlan, error) {
	return a.PlanWith(ctx, old, func(c *catalog.Column) (planner.Expr, error) { return DefaultIn(ctx, a.origin.Session, c) })
}

// PlanWith is Plan with a function that binds the defaults of new columns, such as WriterDefault.
func (a *AlterTable) PlanWith(ctx context.Context, old *catalog.Table, defaultOf func(*catalog.Column) (planner.Expr, error)) (*AlterPlan, error) {
	b := newBinder(ctx, a.origin.Statement(), a.origin.Session, a.origin.Env.Catalog, nil)
	b.Types.Dates.Columns = a.dateOrders
	return b.ddl().definitions().Plan(old, a.Actions, defaultOf)
}

// alterRelation binds ALTER TABLE, ALTER INDEX, SET LOGGED of a sequence, SET and RESET of a view, or OWNER TO of any relation.
func (b *ddlBinder) alterRelation(stmt *pgquery.AlterTableStmt) (Statement, error) {
	if cmd := stmt.Cmds[0].GetAlterTableCmd(); len(stmt.Cmds) == 1 && cmd.Subtype == pgquery.AlterTableType_AT_ChangeOwner {
		mayBeIndex := stmt.Objtype == pgquery.ObjectType_OBJECT_INDEX || stmt.Objtype == pgquery.ObjectType_OBJECT_TABLE
		if mayBeIndex && b.namesIndex(stmt.Relation) {
			return b.alterIndex(stmt)
		}
		return b.alterRelationOwner(stmt, cmd.Newowner)
	}
	if kind := stmt.Cmds[0].GetAlterTableCmd().Subtype; stmt.Objtype == pgquery.ObjectType_OBJECT_SEQUENCE && len(stmt.Cmds) == 1 &&
		(kind == pgquery.AlterTableType_AT_SetLogged || kind == pgquery.AlterTableType_AT_SetUnLogged) {
		return b.changeSequence(stmt.Relation, stmt.MissingOk, func(*DefineSequence) error { return nil }) // Every sequence is durable.
	}
	if stmt.Objtype == pgquery.ObjectType_OBJECT_VIEW {
		return b.setViewOptions(stmt)
	}
	if stmt.Objtype == pgquery.ObjectType_OBJECT_INDEX ||
		stmt.Objtype == pgquery.ObjectType_OBJECT_TABLE && tabledef.FitsIndex(stmt) && b.namesIndex(stmt.Relation) {
		return b.alterIndex(stmt)
	}
	return b.alterTable(stmt)
}

// alterTable binds ALTER TABLE or ALTER MATERIALIZED VIEW with its list of actions. Whether the actions fit
// the table is checked by Plan.
func (b *ddlBinder) alterTable(stmt *pgquery.AlterTableStmt) (*AlterTable, error) {
	if err := b.OnlyFields(stmt, "relation", "cmds", "objtype", "missing_ok"); err != nil {
		return nil, err
	}
	if stmt.Objtype == pgquery.ObjectType_OBJECT_MATVIEW { // The statement reports a missing relation when it runs.
		if t, err := b.lookup.Resolver.Table(stmt.Relation); err == nil && t.Kind() != catalog.KindMaterializedView {
			return nil, b.ErrorAt(sqlstate.WrongObjectType, stmt.Relation.Location, "%s is a %s, not a materialized view", t.QualifiedName(), t.Kind())
		}
	} else if stmt.Objtype != pgquery.ObjectType_OBJECT_TABLE {
		return nil, b.Unsupported(-1, "ALTER %s", syntax.ObjectName(stmt.Objtype))
	}
	out, err := b.alteration(stmt.Relation, stmt.MissingOk)
	if err != nil {
		return nil, err
	}
	out.Actions, err = b.definitions().Actions(stmt)
	if err != nil {
		return nil, err
	}
	out.dateOrders, err = b.lookup.alteredDateOrders(stmt)
	return out, err
}

// alteration names the table of an ALTER TABLE, without looking it up.
func (b *ddlBinder) alteration(r *pgquery.RangeVar, ifExists bool) (*AlterTable, error) {
	if err := b.CheckTableRef(r); err != nil {
		return nil, err
	}
	return &AlterTable{Name: TableName{r.Schemaname, r.Relname}, IfExists: ifExists, origin: b.lookup}, nil
}

// rename binds ALTER TABLE ... RENAME.
func (b *ddlBinder) rename(stmt *pgquery.RenameStmt) (Statement, error) {
	if stmt.RenameType == pgquery.ObjectType_OBJECT_TABLE && b.namesIndex(stmt.Relation) {
		return b.renameIndex(stmt)
	}
	if err := b.OnlyFields(stmt, "rename_type", "relation_type", "relation", "object", "subname", "newname", "behavior", "missing_ok"); err != nil {
		return nil, err
	}
	action := AlterAction{Kind: RenameTable, Name: stmt.Newname}
	switch {
	case stmt.RenameType == pgquery.ObjectType_OBJECT_COLUMN && stmt.RelationType == pgquery.ObjectType_OBJECT_TABLE:
		action = AlterAction{Kind: RenameColumn, Name: stmt.Subname, NewName: stmt.Newname}
	case stmt.RenameType == pgquery.ObjectType_OBJECT_TABCONSTRAINT:
		action = AlterAction{Kind: RenameConstraint, Name: stmt.Subname, NewName: stmt.Newname}
	case stmt.RenameType == pgquery.ObjectType_OBJECT_TABLE:
	default:
		return nil, b.Unsupported(-1, "renaming this kind of object (%s)", syntax.ObjectName(stmt.RenameType))
	}
	if stmt.Newname == "" {
		return nil, b.ErrorAt(sqlstate.SyntaxError, -1, "a new name cannot be empty")
	}
	out, err := b.alteration(stmt.Relation, stmt.MissingOk)
	if err != nil {
		return nil, err
	}
	if action.Kind == RenameTable {
		action = AlterAction{Kind: RenameTable, NewName: stmt.Newname}
	}
	out.Actions = []AlterAction{action}
	return out, nil
}

// setSchema binds ALTER TABLE ... SET SCHEMA.
func (b *ddlBinder) setSchema(stmt *pgquery.AlterObjectSchemaStmt) (*AlterTable, error) {
	if err := b.OnlyFields(stmt, "object_type", "relation", "object", "newschema", "missing_ok"); err != nil {
		return nil, err
	}
	if stmt.ObjectType != pgquery.ObjectType_OBJECT_TABLE {
		return nil, b.Unsupported(-1, "ALTER %s ... SET SCHEMA", syntax.ObjectName(stmt.ObjectType))
	}
	out, err := b.alteration(stmt.Relation, stmt.MissingOk)
	if err != nil {
		return nil, err
	}
	out.Actions = []AlterAction{{Kind: SetSchema, NewName: stmt.Newschema}}
	return out, nil
}
