package tabledef

import (
	"time"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
)

// AlterKind is a kind of AlterAction.
type AlterKind string

// The kinds of AlterAction. Each table option has a kind too, whether or not it is named here: see OptionOf.
const (
	AddColumn    AlterKind = "add column"
	DropColumn   AlterKind = "drop column"
	RenameColumn AlterKind = "rename column"
	RenameTable  AlterKind = "rename"
	SetSchema    AlterKind = "set schema"
	SetAutoSplit AlterKind = "set auto_split"
	SetReplicas  AlterKind = "set replicas"

	SetHistoryRetention AlterKind = "set history_retention"
	SetTTL              AlterKind = "set ttl"
	SetMirror           AlterKind = "set mirror"
	SetRefresh          AlterKind = "set refresh"
	SetSortKey          AlterKind = "set sort_key" // In an AlterPlan, its value is the key of the plan's Table.

	AlterColumn      AlterKind = "alter column"
	AlterConstraint  AlterKind = "alter constraint" // ADD, ALTER, DROP or VALIDATE
	RenameConstraint AlterKind = "rename constraint"
	AddIndex         AlterKind = "add index"

	SetRowSecurity   AlterKind = "set row level security"
	ForceRowSecurity AlterKind = "force row level security"
	CreatePolicy     AlterKind = "create policy"
	AlterPolicy      AlterKind = "alter policy"
	RenamePolicy     AlterKind = "rename policy"
	CommentPolicy    AlterKind = "comment on policy"
	DropPolicy       AlterKind = "drop policy"
	SetBarrier       AlterKind = "set security_barrier"
	SetInvoker       AlterKind = "set security_invoker"

	// tuneHeap is an action that says how PostgreSQL stores rows, such as SET UNLOGGED. It changes nothing.
	tuneHeap AlterKind = "tune heap"
)

// AlterAction is one step of an AlterTable.
type AlterAction struct {
	Kind    AlterKind
	Name    string          // the column, constraint or policy
	NewName string          // of RenameColumn and RenameTable, the schema of SetSchema, the id of SetMirror or "" for RESET
	Column  *catalog.Column // of AddColumn, without an id
	// Quiet is IF NOT EXISTS or IF EXISTS.
	Quiet bool
	On    bool // of SetAutoSplit, and of the switches of row-level security
	// Cascade drops the views and foreign keys that use a dropped column or constraint.
	Cascade bool
	// Replicas is the count of SetReplicas. On stands for 'all'.
	Replicas int
	// Retention is the value of SetHistoryRetention. Nil resets the option.
	Retention *time.Duration
	// TTL is the value of SetTTL in an AlterPlan. Nil resets the option.
	TTL *catalog.TTL
	// Refresh is the value of SetRefresh in an AlterPlan. Nil resets all its options.
	Refresh *catalog.RefreshOptions
	// Value has the new value of an option that has no field here. See tableoption.Change.
	Value *catalog.Table
	// Policy has what the action sets of the policy Name.
	Policy *catalog.Policy

	ttl   *ttlOptions            // of SetTTL, nil for RESET. A map would make AlterAction incomparable.
	cmd   *pgquery.AlterTableCmd // has the clauses that Plan binds against the table
	index *pgquery.IndexStmt     // of AddIndex

	refresh refreshChange    // of SetRefresh
	sortKey *pgquery.DefElem // of SetSortKey, nil for RESET
	layout  *pgquery.DefElem // of setLayout
}

// changesIndex reports whether the action creates, alters or drops an index of t.
func (a AlterAction) changesIndex(t *catalog.Table) bool {
	return a.Kind == AddIndex || a.Kind == tuneIndex || t.IndexNamed(a.Name) >= 0 && (a.Kind == RenameConstraint || a.DropsConstraint())
}

// DropsConstraint reports whether the action drops the constraint or index Name.
func (a AlterAction) DropsConstraint() bool {
	return a.cmd.GetSubtype() == pgquery.AlterTableType_AT_DropConstraint
}

// IndexAction returns the action of a CREATE INDEX.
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
		case pgquery.AlterTableType_AT_EnableRowSecurity, pgquery.AlterTableType_AT_DisableRowSecurity:
			action = AlterAction{Kind: SetRowSecurity, On: cmd.Subtype == pgquery.AlterTableType_AT_EnableRowSecurity}
		case pgquery.AlterTableType_AT_ForceRowSecurity, pgquery.AlterTableType_AT_NoForceRowSecurity:
			action = AlterAction{Kind: ForceRowSecurity, On: cmd.Subtype == pgquery.AlterTableType_AT_ForceRowSecurity}
		case pgquery.AlterTableType_AT_ChangeOwner:
			err = b.Unsupported(stmt.Relation.Location, "OWNER TO together with other actions").WithHint("Run it as a statement of its own.")
		case pgquery.AlterTableType_AT_SetRelOptions, pgquery.AlterTableType_AT_ResetRelOptions:
			actions, err := b.setOptions(cmd)
			if err != nil {
				return nil, err
			}
			out = append(out, actions...)
			continue
		case pgquery.AlterTableType_AT_AddConstraint, pgquery.AlterTableType_AT_DropConstraint, pgquery.AlterTableType_AT_ValidateConstraint,
			pgquery.AlterTableType_AT_AlterConstraint:
			action = AlterAction{Kind: AlterConstraint, Name: cmd.Name, Cascade: cmd.Behavior == pgquery.DropBehavior_DROP_CASCADE, cmd: cmd}
			if k := cmd.Def.GetConstraint(); k.GetContype() == pgquery.ConstrType_CONSTR_EXCLUSION {
				err = b.Unsupported(k.Location, "%s", constraintName(k.Contype))
			}
		default:
			action, err = b.otherAction(cmd, stmt.Relation.Location)
		}
		if err != nil {
			return nil, err
		}
		out = append(out, action)
	}
	return out, nil
}

// otherAction binds an action that has no effect, or a form of ALTER COLUMN.
func (b *Binder) otherAction(cmd *pgquery.AlterTableCmd, location int32) (_ AlterAction, err error) {
	switch {
	case isHeapAction(cmd):
		return b.heapAction(cmd)
	case isColumnOptions(cmd):
		err = b.ignoreEstimates(cmd)
	case columnAlterations[cmd.Subtype] == nil:
		err = b.Unsupported(location, "ALTER TABLE ... %s", actionName(cmd))
	}
	return AlterAction{Kind: AlterColumn, Name: cmd.Name, cmd: cmd}, err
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
