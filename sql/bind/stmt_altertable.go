package bind

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"skein/catalog"
	"skein/sql/internal/syntax"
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

	origin *binder // that bound the statement
}

func (a *AlterTable) substitute(*substitution) (Statement, error) { return a, nil }

// AlterKind is a kind of AlterAction.
type AlterKind string

// What can be altered.
const (
	AddColumn    AlterKind = "add column"
	DropColumn   AlterKind = "drop column"
	RenameColumn AlterKind = "rename column"
	RenameTable  AlterKind = "rename"
	SetSchema    AlterKind = "set schema"
	SetAutoSplit AlterKind = "set auto_split"
	SetReplicas  AlterKind = "set replicas"

	AlterColumn      AlterKind = "alter column"
	AlterConstraint  AlterKind = "alter constraint" // ADD, DROP or VALIDATE
	RenameConstraint AlterKind = "rename constraint"
	AddIndex         AlterKind = "add index"
)

// AlterAction is one step of an AlterTable.
type AlterAction struct {
	Kind    AlterKind
	Name    string          // the column or constraint
	NewName string          // of RenameColumn and RenameTable, the schema of SetSchema
	Column  *catalog.Column // of AddColumn, without an id
	// Quiet is IF NOT EXISTS or IF EXISTS.
	Quiet bool
	On    bool // of SetAutoSplit
	// Cascade drops the views and foreign keys that use a dropped column or constraint.
	Cascade bool
	// Replicas is the count of SetReplicas.
	Replicas int

	cmd   *pgquery.AlterTableCmd // has the clauses that Plan binds against the table
	index *pgquery.IndexStmt     // of AddIndex
}

// alterRelation binds ALTER TABLE, or OWNER TO of any relation.
func (b *ddlBinder) alterRelation(stmt *pgquery.AlterTableStmt) (Statement, error) {
	if cmd := stmt.Cmds[0].GetAlterTableCmd(); len(stmt.Cmds) == 1 && cmd.Subtype == pgquery.AlterTableType_AT_ChangeOwner {
		return b.alterRelationOwner(stmt, cmd.Newowner)
	}
	return b.alterTable(stmt)
}

// alterTable binds ALTER TABLE with its list of actions. Whether the actions fit
// the table is checked by Plan.
func (b *ddlBinder) alterTable(stmt *pgquery.AlterTableStmt) (*AlterTable, error) {
	if err := b.OnlyFields(stmt, "relation", "cmds", "objtype", "missing_ok"); err != nil {
		return nil, err
	}
	if stmt.Objtype != pgquery.ObjectType_OBJECT_TABLE {
		return nil, b.Unsupported(-1, "ALTER %s", syntax.ObjectName(stmt.Objtype))
	}
	out, err := b.alteration(stmt.Relation, stmt.MissingOk)
	if err != nil {
		return nil, err
	}
	for _, n := range stmt.Cmds {
		cmd := n.GetAlterTableCmd()
		var action AlterAction
		switch cmd.GetSubtype() {
		case pgquery.AlterTableType_AT_AddColumn:
			action, err = b.addColumn(cmd)
		case pgquery.AlterTableType_AT_DropColumn:
			err = b.OnlyFields(cmd, "subtype", "name", "behavior", "missing_ok")
			action = AlterAction{Kind: DropColumn, Name: cmd.Name, Quiet: cmd.MissingOk, Cascade: cmd.Behavior == pgquery.DropBehavior_DROP_CASCADE}
		case pgquery.AlterTableType_AT_ChangeOwner:
			err = b.Unsupported(stmt.Relation.Location, "OWNER TO together with other actions").WithHint("Run it as a statement of its own.")
		case pgquery.AlterTableType_AT_SetRelOptions:
			actions, err := b.setOptions(cmd)
			if err != nil {
				return nil, err
			}
			out.Actions = append(out.Actions, actions...)
			continue
		case pgquery.AlterTableType_AT_AddConstraint, pgquery.AlterTableType_AT_DropConstraint, pgquery.AlterTableType_AT_ValidateConstraint:
			action = AlterAction{Kind: AlterConstraint, Name: cmd.Name, Cascade: cmd.Behavior == pgquery.DropBehavior_DROP_CASCADE, cmd: cmd}
			if k := cmd.Def.GetConstraint(); k.GetContype() == pgquery.ConstrType_CONSTR_EXCLUSION {
				err = b.Unsupported(k.Location, "%s", constraintName(k.Contype))
			}
		default:
			action = AlterAction{Kind: AlterColumn, Name: cmd.Name, cmd: cmd}
			if columnAlterations[cmd.GetSubtype()] == nil {
				err = b.Unsupported(stmt.Relation.Location, "ALTER TABLE ... %s", syntax.NodeName(cmd.GetSubtype().String()[len("AT_"):]))
			}
		}
		if err != nil {
			return nil, err
		}
		out.Actions = append(out.Actions, action)
	}
	return out, nil
}

// setOptions binds SET (auto_split = ..., replicas = ...).
func (b *ddlBinder) setOptions(cmd *pgquery.AlterTableCmd) (actions []AlterAction, err error) {
	if err := b.OnlyFields(cmd, "subtype", "def", "behavior"); err != nil {
		return nil, err
	}
	given := map[string]bool{}
	for _, item := range cmd.Def.GetList().GetItems() {
		var action AlterAction
		def := item.GetDefElem()
		switch plain := def.Defnamespace == ""; {
		case given[def.Defname]:
			err = b.ErrorAt(sqlstate.SyntaxError, def.Location, "option %s is given twice", def.Defname)
		case plain && def.Defname == "auto_split":
			action.Kind = SetAutoSplit
			action.On, err = b.BoolOption(def)
		case plain && def.Defname == "replicas":
			action.Kind = SetReplicas
			action.Replicas, err = b.IntOption(def, 1, maxReplicas)
		default:
			err = b.Unsupported(-1, "ALTER TABLE ... SET of other options than auto_split and replicas")
		}
		if err != nil {
			return nil, err
		}
		given[def.Defname] = true
		actions = append(actions, action)
	}
	return actions, nil
}

// alteration names the table of an ALTER TABLE, without looking it up.
func (b *ddlBinder) alteration(r *pgquery.RangeVar, ifExists bool) (*AlterTable, error) {
	r = proto.CloneOf(r)
	r.Inh = true // ONLY changes nothing, because no table has children
	if err := b.CheckTableRef(r); err != nil {
		return nil, err
	}
	return &AlterTable{Name: TableName{r.Schemaname, r.Relname}, IfExists: ifExists, origin: b.lookup}, nil
}

// addColumn binds ADD COLUMN as CREATE TABLE binds a column.
func (b *ddlBinder) addColumn(cmd *pgquery.AlterTableCmd) (AlterAction, error) {
	if err := b.OnlyFields(cmd, "subtype", "def", "behavior", "missing_ok"); err != nil {
		return AlterAction{}, err
	}
	def := cmd.Def.GetColumnDef()
	c := &creation{ddlBinder: b, table: &catalog.Table{}}
	if err := c.column(def); err != nil {
		return AlterAction{}, err
	}
	column := &c.table.Columns[0]
	return AlterAction{Kind: AddColumn, Name: column.Name, Column: column, Quiet: cmd.MissingOk, cmd: cmd}, nil
}

// rename binds ALTER TABLE ... RENAME.
func (b *ddlBinder) rename(stmt *pgquery.RenameStmt) (*AlterTable, error) {
	if err := b.OnlyFields(stmt, "rename_type", "relation_type", "relation", "subname", "newname", "behavior", "missing_ok"); err != nil {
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
	if err := b.OnlyFields(stmt, "object_type", "relation", "newschema", "missing_ok"); err != nil {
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
