package tabledef

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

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

// IndexAction returns the action of a CREATE INDEX on plain columns.
func IndexAction(stmt *pgquery.IndexStmt) AlterAction {
	return AlterAction{Kind: AddIndex, index: stmt}
}

// DropConstraintAction returns the action that drops a constraint or an index.
func DropConstraintAction(name string, ifExists, cascade bool) AlterAction {
	drop := &pgquery.AlterTableCmd{Subtype: pgquery.AlterTableType_AT_DropConstraint, Name: name, MissingOk: ifExists}
	return AlterAction{Kind: AlterConstraint, Name: name, Cascade: cascade, cmd: drop}
}

// Actions binds the list of an ALTER TABLE. Plan checks whether the actions fit the table.
func (b *Binder) Actions(stmt *pgquery.AlterTableStmt) (out []AlterAction, err error) {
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
			out = append(out, actions...)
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
		out = append(out, action)
	}
	return out, nil
}

// setOptions binds SET (auto_split = ..., replicas = ...).
func (b *Binder) setOptions(cmd *pgquery.AlterTableCmd) (actions []AlterAction, err error) {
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

// addColumn binds ADD COLUMN as CREATE TABLE binds a column.
func (b *Binder) addColumn(cmd *pgquery.AlterTableCmd) (AlterAction, error) {
	if err := b.OnlyFields(cmd, "subtype", "def", "behavior", "missing_ok"); err != nil {
		return AlterAction{}, err
	}
	def := cmd.Def.GetColumnDef()
	c := &creation{Binder: b, table: &catalog.Table{}}
	if err := c.column(def); err != nil {
		return AlterAction{}, err
	}
	column := &c.table.Columns[0]
	return AlterAction{Kind: AddColumn, Name: column.Name, Column: column, Quiet: cmd.MissingOk, cmd: cmd}, nil
}
