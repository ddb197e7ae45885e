package tabledef

import (
	"slices"
	"strings"
	"time"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

// AlterKind is a kind of AlterAction.
type AlterKind string

// The kinds of AlterAction.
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
	// Policy has what the action sets of the policy Name.
	Policy *catalog.Policy

	ttl   *ttlOptions            // of SetTTL, nil for RESET. A map would make AlterAction incomparable.
	cmd   *pgquery.AlterTableCmd // has the clauses that Plan binds against the table
	index *pgquery.IndexStmt     // of AddIndex

	refresh refreshChange    // of SetRefresh
	sortKey *pgquery.DefElem // of SetSortKey, nil for RESET
}

// changesIndex reports whether the action creates, renames or drops an index of t.
func (a AlterAction) changesIndex(t *catalog.Table) bool {
	return a.Kind == AddIndex || t.IndexNamed(a.Name) >= 0 && (a.Kind == RenameConstraint || a.DropsConstraint())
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
		case pgquery.AlterTableType_AT_SetLogged, pgquery.AlterTableType_AT_SetUnLogged, pgquery.AlterTableType_AT_ClusterOn,
			pgquery.AlterTableType_AT_DropCluster, pgquery.AlterTableType_AT_ReplicaIdentity, pgquery.AlterTableType_AT_SetStatistics,
			pgquery.AlterTableType_AT_SetStorage, pgquery.AlterTableType_AT_SetCompression:
			action = AlterAction{Kind: tuneHeap, cmd: cmd}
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

// setOptions binds SET (option = value, ...) and RESET (option, ...).
func (b *Binder) setOptions(cmd *pgquery.AlterTableCmd) (actions []AlterAction, err error) {
	if err := b.OnlyFields(cmd, "subtype", "def", "behavior"); err != nil {
		return nil, err
	}
	given, ttl := map[string]bool{}, ttlOptions{}
	for _, item := range cmd.Def.GetList().GetItems() {
		var action AlterAction
		def := item.GetDefElem()
		switch {
		case tunesHeap(def):
			action = AlterAction{Kind: tuneHeap, cmd: cmd}
		case given[def.Defname]:
			err = b.ErrorAt(sqlstate.SyntaxError, def.Location, "option %s is given twice", def.Defname)
		case def.Defnamespace != "":
			err = b.Unsupported(def.Location, "table option %s.%s", def.Defnamespace, def.Defname)
		case viewOptions[def.Defname] != "":
			action, err = viewOption(b.Reporter, def, cmd.Subtype == pgquery.AlterTableType_AT_ResetRelOptions)
		case cmd.Subtype == pgquery.AlterTableType_AT_ResetRelOptions:
			action, err = b.resetOption(def, cmd.Def.GetList().GetItems())
		default:
			action, err = b.setOption(def, ttl)
		}
		if err != nil {
			return nil, err
		}
		given[def.Defname] = true
		if action.Kind != SetTTL || len(ttl) <= 1 { // One action holds all options of the TTL.
			actions = append(actions, action)
		}
	}
	return actions, nil
}

func (b *Binder) setOption(def *pgquery.DefElem, ttl ttlOptions) (action AlterAction, err error) {
	if isRefreshOption(def) {
		return AlterAction{Kind: SetRefresh, refresh: refreshChange{def: def}}, nil
	}
	switch def.Defname {
	case "auto_split":
		action.Kind = SetAutoSplit
		action.On, err = b.BoolOption(def)
	case catalog.MirrorOption:
		action.Kind = SetMirror
		action.NewName, err = b.mirrorOption(def)
	case catalog.SortKeyOption:
		action.Kind, action.sortKey = SetSortKey, def
	case "replicas":
		action.Kind = SetReplicas
		action.Replicas, action.On, err = replicasOption(b.Reporter, def)
	case catalog.HistoryRetentionSetting:
		action.Kind = SetHistoryRetention
		action.Retention, err = b.retentionOption(def)
	case catalog.TTLOption, catalog.TTLColumnOption, catalog.TTLZoneOption:
		action.Kind, action.ttl, ttl[def.Defname] = SetTTL, &ttl, def
	default:
		err = b.Unsupported(def.Location, "ALTER TABLE ... SET of the option %s", def.Defname).
			WithHint("SET takes replicas, auto_split, sort_key, %s. A materialized view has %s.",
				strings.Join(lifetimeOptions, ", "), strings.Join(refreshOptions, ", "))
	}
	return action, err
}

// resetOption binds one option of a list.
func (b *Binder) resetOption(def *pgquery.DefElem, list []*pgquery.Node) (AlterAction, error) {
	if def.Arg != nil {
		return AlterAction{}, b.ErrorAt(sqlstate.SyntaxError, def.Location, "RESET takes no value for option %s", def.Defname)
	}
	if isRefreshOption(def) {
		return AlterAction{Kind: SetRefresh, refresh: refreshChange{def: def, reset: true}}, nil
	}
	switch def.Defname {
	case "auto_split":
		return AlterAction{Kind: SetAutoSplit, On: true}, nil
	case catalog.MirrorOption:
		return AlterAction{Kind: SetMirror}, nil
	case catalog.SortKeyOption:
		return AlterAction{Kind: SetSortKey}, nil
	case catalog.HistoryRetentionSetting:
		return AlterAction{Kind: SetHistoryRetention}, nil
	case catalog.TTLOption, catalog.TTLColumnOption, catalog.TTLZoneOption:
		if !slices.ContainsFunc(list, func(n *pgquery.Node) bool { return n.GetDefElem().Defname == catalog.TTLOption }) {
			return AlterAction{}, b.ErrorAt(sqlstate.InvalidParameter, def.Location, "option %s cannot be reset without ttl", def.Defname).
				WithHint("SET gives it another value, and RESET (ttl) turns expiry off.")
		}
		return AlterAction{Kind: SetTTL}, nil
	}
	return AlterAction{}, b.Unsupported(def.Location, "ALTER TABLE ... RESET of the option %s", def.Defname).
		WithHint("RESET takes auto_split, freeze_after, history_retention, mirror, refresh, refresh_every, sort_key and ttl.")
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
